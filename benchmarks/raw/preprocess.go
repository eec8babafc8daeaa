package raw

import (
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// spec returns the preprocessing that the model's manifest specifies.
func (m *Model) spec() imaging.Spec {
	in := m.manifest.Inputs[0]
	s := imaging.Spec{
		Width:        in.Width,
		Height:       in.Height,
		ChannelsLast: in.Layout == models.NHWC,
		Uint8:        in.Type == models.Uint8,
		Scaled:       in.Decode == models.DecodeScaled,
		Center:       in.Anchor != models.TopLeft,
		Pad:          in.Pad,
		Scale:        in.Scale,
		Mean:         in.Mean,
		Std:          in.Std,
		Colour: map[models.Color]imaging.Colour{
			models.Gray: imaging.Gray,
			models.RGB:  imaging.RGB,
			models.BGR:  imaging.BGR,
		}[in.Color],
		Filter: map[models.Interpolation]imaging.Filter{
			models.Antialias: imaging.Antialias,
			models.Nearest:   imaging.Nearest,
			models.Linear:    imaging.Linear,
			models.Area:      imaging.Area,
		}[in.Interpolation],
		Resize: map[models.Resize]imaging.Resize{
			models.Letterbox:  imaging.Letterbox,
			models.Stretch:    imaging.Stretch,
			models.Crop:       imaging.Crop,
			models.ResizeNone: imaging.ResizeNone,
		}[in.Resize],
		CropShare: in.CropShare,
	}
	for _, source := range in.Sources {
		s.Sources = append(s.Sources, map[models.Source]imaging.Source{
			models.SourceFrame:      imaging.FromFrame,
			models.SourceReference:  imaging.FromReference,
			models.SourceDifference: imaging.FromDifference,
		}[source])
	}
	return s
}

// preprocessor turns frames into input tensors. It is not safe for concurrent use.
type preprocessor struct {
	worker    *imaging.Worker
	img       *imaging.Image
	spec      imaging.Spec
	templates map[string]*imaging.Template
}

func (m *Model) newPreprocessor(templates []inspection.Template) (*preprocessor, error) {
	w, err := imaging.NewWorker(imaging.DefaultLimits())
	if err != nil {
		return nil, err
	}
	h := &preprocessor{
		worker:    w,
		img:       imaging.NewImage(),
		spec:      m.spec(),
		templates: map[string]*imaging.Template{},
	}
	for _, t := range templates {
		if h.templates[t.Key], err = w.NewTemplate(t, h.spec, false); err != nil {
			h.close()
			return nil, err
		}
	}
	return h, nil
}

func (h *preprocessor) close() {
	for _, t := range h.templates {
		if t != nil {
			t.Close()
		}
	}
	h.img.Close()
	h.worker.Close()
}

// fill decodes a frame and writes the model's input tensor to dst. It does not align the frame with its template image.
func (h *preprocessor) fill(dst []byte, f inspection.Frame) (inspection.Placement, error) {
	defer h.img.Clear()
	if err := h.worker.DecodeFor(f.Image, []imaging.Spec{h.spec}, false, h.img); err != nil {
		return inspection.Placement{}, err
	}
	return h.worker.Fill(dst, h.spec, h.img, h.templates[f.ReferenceKey()], imaging.Shift{})
}

// Expected runs the model on each frame to obtain the expected detections. It also returns the preprocessed inputs,
// which can be passed to Loop.
func (m *Model) Expected(
	frames []inspection.Frame,
	templates []inspection.Template,
) (samples [][]byte, found [][]inspection.Candidate, err error) {
	h, err := m.newPreprocessor(templates)
	if err != nil {
		return nil, nil, err
	}
	defer h.close()
	session, err := m.session(1, false)
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, session.Destroy()) }()
	l, err := m.newBinding(session, 1)
	if err != nil {
		return nil, nil, err
	}
	defer l.close()
	for i, f := range frames {
		place, err := h.fill(l.inputBytes, f)
		if err == nil {
			err = l.run()
		}
		if err != nil {
			return nil, nil, fmt.Errorf("image %d: %w", i, err)
		}
		outs, err := m.read(l)
		if err != nil {
			return nil, nil, err
		}
		answer, err := m.decoder.Decode(outs, 0, place)
		if err != nil {
			return nil, nil, fmt.Errorf("image %d: %w", i, err)
		}
		samples = append(samples, append([]byte(nil), l.inputBytes...))
		found = append(found, answer.Best())
	}
	return samples, found, nil
}

package learn

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

// SampleLabel is the user's label for one image of a NewProduct.
type SampleLabel struct {
	Image     int // Image is the image's index, counting NewProduct.Files first and then NewProduct.Results.
	Defective bool
	Boxes     []inspection.Box // Boxes marks the defects, in pixels of the image.
	Serial    string           // optional serial of the part in an uploaded file
}

// labelsOf returns a label for each image of a request. The error wraps inspection.ErrInvalid.
func labelsOf(req NewProduct) ([]SampleLabel, error) {
	labels := make([]SampleLabel, len(req.Files)+len(req.Results))
	seen := map[int]bool{}
	for _, l := range req.Labels {
		if l.Image < 0 || l.Image >= len(labels) || seen[l.Image] {
			return nil, fmt.Errorf("%w: a label for image %d: give at most one for each of 0 to %d",
				inspection.ErrInvalid, l.Image, len(labels)-1)
		}
		if len(l.Boxes) > maxRegions || len(l.Boxes) > 0 && !l.Defective {
			return nil, fmt.Errorf("%w: image %d has %d boxes: give at most %d, and only with defective",
				inspection.ErrInvalid, l.Image, len(l.Boxes), maxRegions)
		}
		for _, b := range l.Boxes {
			if hasArea := b.W() > 0 && b.H() > 0; !hasArea {
				return nil, fmt.Errorf("%w: a box of image %d is empty: give x1 < x2 and y1 < y2",
					inspection.ErrInvalid, l.Image)
			}
		}
		seen[l.Image] = true
		labels[l.Image] = l
	}
	return labels, nil
}

// samples converts a request's images to frames, uploaded files first. It also returns a Source that loads the images.
// An uploaded file uses its name as its ID, and takes View and Reference from the argument `like`. A good file
// is refused if it shows a part that was judged bad under like.Recipe.
func (s *Service) samples(
	ctx context.Context,
	req NewProduct,
	like inspection.Frame,
) (frames []frame, _ worker.Source, _ error) {
	labels, err := labelsOf(req)
	if err != nil {
		return nil, nil, err
	}
	files := map[string]func(context.Context) (inspection.Image, error){}
	// Files from different folders may have the same name.
	unique := func(name string) string {
		key := name
		for n := 2; files[key] != nil; n++ {
			key = fmt.Sprintf("%s (%d)", name, n)
		}
		return key
	}
	var goodFiles []inspection.TestItem
	for i, file := range req.Files {
		asResult := inspection.Result{Frame: inspection.Frame{Serial: labels[i].Serial}}
		if im, err := file.Image(); err == nil {
			asResult.Image = models.Checksums(im.Data.Bytes())
		} else if !errors.Is(err, inspection.ErrImage) { // Training reports a file that is no image.
			return nil, nil, err
		}
		key := unique(file.Name)
		files[key] = func(context.Context) (inspection.Image, error) { return file.Image() }
		f := frame{
			Frame: worker.Frame{ID: inspection.ResultID(key), View: like.View, Reference: like.Reference},
			file:  key,
			part:  partKeys(asResult, s.noRead()),
			boxes: labels[i].Boxes,
		}
		if labels[i].Defective {
			f.label = defective
		} else {
			goodFiles = append(goodFiles, inspection.TestItem{ID: key, Frame: like, Image: asResult.Image})
		}
		frames = append(frames, f)
	}
	if err := s.refuseBadCopies(ctx, goodFiles); err != nil {
		return nil, nil, err
	}
	for _, id := range req.Results {
		f, err := s.recordedSample(ctx, id, labels[len(frames)])
		if err != nil {
			return nil, nil, err
		}
		frames = append(frames, f)
	}
	for _, it := range req.items {
		if !slices.Contains(req.Results, it.Result) {
			key := unique(it.Name())
			files[key] = func(ctx context.Context) (inspection.Image, error) { return s.deps.TestSets.Image(ctx, it.Image) }
			frames = append(frames, itemSample(it, key))
		}
	}
	return frames, func(ctx context.Context, key string) (inspection.Image, error) {
		read, found := files[key]
		if !found {
			return testset.ReadImage(ctx, s.deps.Images, inspection.ResultID(key))
		}
		return read(ctx)
	}, nil
}

// recordedSample loads a recorded result and applies the user's label. It fails if the label contradicts a disposition.
func (s *Service) recordedSample(ctx context.Context, id inspection.ResultID, l SampleLabel) (frame, error) {
	r, err := s.deps.Results.Get(ctx, id)
	if err != nil {
		return frame{}, err
	}
	judgedBad, err := s.deps.TestSets.JudgedBad(ctx, id)
	if err != nil {
		return frame{}, err
	}
	decided := newFrame(r, s.noRead())
	f := frame{Frame: decided.Frame, part: decided.part, boxes: l.Boxes}
	switch {
	// Refuse an image that was stored at reduced size. A new model's input size and image limits must be derived from
	// full images.
	case r.Image.Format == inspection.FormatReduced:
		return f, refusal("only a reduced image of result %s was kept: capture the part in setup mode", id)
	case l.Defective && decided.label == good:
		return f, refusal("an operator judged result %s (serial %q) good: correct that decision, or leave it out",
			id, r.Frame.Serial)
	case l.Defective:
		f.label = defective
		f.called = !r.Frame.Simulated && decided.called && len(r.Primary().Defects) > 0
		if len(f.boxes) == 0 {
			f.boxes = decided.boxes
		}
	case judgedBad[id]:
		return f, refusal("an operator found a defect in result %s (serial %q): leave it out, or give it as a bad part",
			id, r.Frame.Serial)
	}
	return f, nil
}

// addSamples adds a training example to the task for each frame, or for each region that the model inspects. It also
// records which frames show the same physical part.
func addSamples(t *worker.TrainTask, frames []frame) {
	parts := partGroups{}
	for _, f := range frames {
		parts.join(string(f.ID), f.part)
	}
	t.Parts = map[string]string{}
	for i, f := range frames {
		if f.reserved {
			continue
		}
		regions := []string{""}
		if t.For != nil {
			f.Recipe = t.For.Name
			regions = regionsOf(t.For, t.Model, f.View)
		}
		for _, f.Region = range regions {
			t.Parts[f.Key()] = parts.find(string(f.ID))
			t.New = append(t.New, worker.Example{Frame: f.Frame, Origin: f.origin(), Image: i, Selected: f.called})
		}
	}
}

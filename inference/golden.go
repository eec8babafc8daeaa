package inference

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/png"
	"math"
	"path"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// GoldenInput is one image of a golden set: the test images, with known outputs, that are used to verify a model.
// Reference is the image's template, if the model needs one.
type GoldenInput struct {
	Name             string // identifies the image in error messages
	Image, Reference []byte // PNG or JPEG
}

// checkGolden runs a model on its golden set and compares the results. It tests the smallest batch size, and also the
// largest if `full` is true. Each batch runs on one thread and, if supported, on all threads.
//
// Wrong outputs give a *goldenMismatchError. If the set cannot be read, the error wraps inspection.ErrInvalid.
func (e *Engine) checkGolden(ctx context.Context, l *loadedModel, r *replica, full bool) error {
	m := l.source
	set := m.Manifest.GoldenOf(variantOf(m, r.graph).Name)
	if len(set.Images) == 0 {
		return nil
	}
	expected, inputs, err := readGoldenSet(m, set)
	if err != nil {
		return err
	}
	prepared, err := e.goldenTensors(r.session, l.specs, inputs)
	if err != nil {
		return fmt.Errorf("%w: model %s@%s: golden set: %w", inspection.ErrInvalid, m.Ref.Name, m.Ref.Version, err)
	}
	for _, p := range prepared {
		e.warnAliasing(l, image.Pt(p.place.Width, p.place.Height))
	}
	var mismatches []string
	err = e.runGoldenSet(ctx, l, r, prepared, full, func(index int, a decode.Answer) {
		for _, miss := range expected[index].compare(set, a) {
			if !slices.Contains(mismatches, miss) {
				mismatches = append(mismatches, miss)
			}
		}
	})
	// Treat an invalid output, such as NaN or a value out of range, as a mismatch.
	if errors.Is(err, inspection.ErrModelOutput) {
		mismatches = append(mismatches, err.Error())
		err = nil
	}
	if err != nil {
		return fmt.Errorf("model %s@%s: golden set: %w", m.Ref.Name, m.Ref.Version, err)
	}
	if len(mismatches) > 0 {
		return &goldenMismatchError{
			graph:      fmt.Sprintf("model %s@%s, graph %s on %s", m.Ref.Name, m.Ref.Version, r.graph, r.device.ID),
			mismatches: mismatches,
		}
	}
	return nil
}

// goldenMismatchError reports that a model does not produce the expected outputs for its test images on this machine.
// It wraps inspection.ErrGolden.
type goldenMismatchError struct {
	graph string // describes the model, graph and device
	// mismatches describes each difference between the actual and the expected output. There is at least one.
	mismatches []string
}

func (w *goldenMismatchError) Error() string {
	return fmt.Sprintf(
		"%v: %s: %s: correct the graph, the library or the driver, or record a new golden set in a new version",
		inspection.ErrGolden, w.graph, strings.Join(w.mismatches, "; "),
	)
}

func (w *goldenMismatchError) Unwrap() error { return inspection.ErrGolden }

// summary returns the first mismatch, followed by a count of the remaining mismatches.
func (w *goldenMismatchError) summary() string {
	if more := len(w.mismatches) - 1; more > 0 {
		return fmt.Sprintf("%s (and %d more)", w.mismatches[0], more)
	}
	return w.mismatches[0]
}

// runGoldenSet runs the model on every test image, at the smallest batch size, and passes each output to visit. If
// `full` is true, it also runs one batch of the largest size.
func (e *Engine) runGoldenSet(
	ctx context.Context,
	l *loadedModel,
	r *replica,
	images []goldenTensor,
	full bool,
	visit func(index int, a decode.Answer),
) error {
	sizes := r.session.BatchSizes()
	smallest := sizes[0]
	largest := sizes[len(sizes)-1]
	for at := 0; at < len(images); at += smallest {
		if err := e.runGoldenBatch(ctx, l, r, images, smallest, at, visit); err != nil {
			return err
		}
	}
	if !full || largest == smallest {
		return nil
	}
	return e.runGoldenBatch(ctx, l, r, images, largest, 0, visit)
}

// goldenTensor is one of a model's test images, converted to input tensors.
type goldenTensor struct {
	inputs [][]byte // inputs contains the tensor data for each of the model's image inputs.
	place  inspection.Placement
}

// goldenTensors converts a model's test images to input tensors. It runs on the calling goroutine, so it occupies no
// inference worker.
func (e *Engine) goldenTensors(session backend.Session, specs []imaging.Spec, inputs []GoldenInput) ([]goldenTensor, error) {
	w, err := imaging.NewWorker(e.limits)
	if err != nil {
		return nil, err
	}
	defer w.Close()
	img := imaging.NewImage()
	defer img.Close()
	smallest := session.BatchSizes()[0]
	batch, err := session.Lease(smallest)
	if err != nil {
		return nil, err
	}
	defer batch.Release()
	slots := slotsOf(batch, smallest, 0)
	var out []goldenTensor
	for _, in := range inputs {
		t, err := prepareGoldenTensor(w, img, specs, in, slots)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", in.Name, err)
		}
		out = append(out, t)
	}
	return out, nil
}

// prepareGoldenTensor preprocesses one test image in the same way as a camera frame. It uses `slots` as scratch space
// and returns a copy of the tensor data.
func prepareGoldenTensor(
	w *imaging.Worker,
	img *imaging.Image,
	specs []imaging.Spec,
	in GoldenInput,
	slots [][]byte,
) (goldenTensor, error) {
	defer img.Clear() // Clear img afterwards, so that it keeps no pointer into in.Image.
	var out goldenTensor
	im := inspection.Image{Format: goldenFormat(in.Image), Data: inspection.NewBuffer(nil, in.Image)}
	if err := w.DecodeFor(im, specs, false, img); err != nil {
		return out, err
	}
	for i, spec := range specs {
		place, err := fillGoldenSlot(w, img, spec, in, slots[i])
		if err != nil {
			return out, err
		}
		if i == 0 {
			out.place = place
		}
		out.inputs = append(out.inputs, bytes.Clone(slots[i]))
	}
	return out, nil
}

func fillGoldenSlot(
	w *imaging.Worker,
	img *imaging.Image,
	spec imaging.Spec,
	in GoldenInput,
	slot []byte,
) (inspection.Placement, error) {
	var template *imaging.Template
	if spec.NeedsReference() {
		if in.Reference == nil {
			return inspection.Placement{}, fmt.Errorf("%w: the model compares an image with its template: name one",
				inspection.ErrInvalid)
		}
		var err error
		template, err = w.NewTemplate(
			inspection.Template{
				Key:    in.Name,
				Path:   "golden set",
				Format: goldenFormat(in.Reference),
				Data:   in.Reference,
			},
			spec,
			false,
		)
		if err != nil {
			return inspection.Placement{}, err
		}
		defer template.Close()
	}
	return w.Fill(slot, spec, img, template, imaging.Shift{})
}

// pngMagic is the start of the PNG signature.
const pngMagic = "\x89PNG"

func goldenFormat(data []byte) inspection.ImageFormat {
	if bytes.HasPrefix(data, []byte(pngMagic)) {
		return inspection.FormatPNG
	}
	return inspection.FormatJPEG
}

// fillGoldenBatch fills a batch by cycling through the images, starting with images[from].
func fillGoldenBatch(batch backend.Batch, size int, images []goldenTensor, from int) {
	for at := range size {
		for i, slot := range slotsOf(batch, size, at) {
			copy(slot, images[(from+at)%len(images)].inputs[i])
		}
	}
}

// runGoldenBatch runs the model on one batch of self-test images, starting at images[from], and calls visit with the
// answer for each image. It runs the batch single-threaded, and again multi-threaded if the session supports that.
func (e *Engine) runGoldenBatch(
	ctx context.Context,
	l *loadedModel,
	r *replica,
	images []goldenTensor,
	size, from int,
	visit func(index int, a decode.Answer),
) error {
	batch, err := r.session.Lease(size)
	if err != nil {
		return err
	}
	defer batch.Release()
	fillGoldenBatch(batch, size, images, from)
	modes := []func() ([]decode.Output, error){batch.Run}
	if w, ok := batch.(backend.ParallelBatch); ok {
		modes = append(modes, w.RunParallel)
	}
	for i, run := range modes {
		var outs []decode.Output
		threads := 1
		if i > 0 {
			threads = e.threads
		}
		warmUp := func() error {
			outs, err = run()
			return err
		}
		if err := e.runWarmUp(ctx, r.device, threads, warmUp); err != nil {
			return err
		}
		for at := range size {
			index := (from + at) % len(images)
			a, err := l.decoder.Decode(outs, at, images[index].place)
			if err != nil {
				return err
			}
			a.Candidates = a.Best()
			a.Suppressed = nil
			visit(index, a)
		}
	}
	return nil
}

// GoldenRecord is a model's output for one test image, ready to be saved in the manifest as the expected output. The
// caller chooses the file names.
type GoldenRecord struct {
	Expect    []models.GoldenCandidate
	Heatmap   []byte // an 8-bit grey PNG, or nil if the model outputs no heatmap
	Low, High float64
}

// RecordGolden computes the expected outputs for a new golden set. It returns each image's detections with a score of
// at least reportAt.
//
// The model's default graph runs in a separate, single-threaded session. Any existing golden set is ignored. Errors
// wrap inspection.ErrUnknownModel, ErrInvalid, ErrUnavailable or ErrClosed.
func (e *Engine) RecordGolden(
	ctx context.Context,
	name, version string,
	reportAt float64,
	inputs []GoldenInput,
) ([]GoldenRecord, error) {
	return e.RecordVariantGolden(ctx, name, version, models.DefaultVariant, reportAt, inputs)
}

// RecordVariantGolden is like RecordGolden for the named variant, in its own runtime and precision.
func (e *Engine) RecordVariantGolden(
	ctx context.Context,
	name, version, variant string,
	reportAt float64,
	inputs []GoldenInput,
) ([]GoldenRecord, error) {
	m, err := e.models.Get(name, version)
	if err != nil {
		return nil, err
	}
	e.loadMu.Lock()
	defer e.loadMu.Unlock()
	l, err := newLoadedModel(m)
	if err != nil {
		return nil, err
	}
	r, err := e.openGraph(ctx, m, e.cpu, variant, false)
	if err != nil {
		return nil, err
	}
	defer r.close()
	out := make([]GoldenRecord, len(inputs))
	prepared, err := e.goldenTensors(r.session, l.specs, inputs)
	size := r.session.BatchSizes()[0]
	for at := 0; err == nil && at < len(prepared); at += size {
		err = e.runGoldenBatch(ctx, l, r, prepared, size, at, func(index int, a decode.Answer) {
			out[index] = toGoldenRecord(a, reportAt)
		})
	}
	return out, err
}

// GoldenRecordOf is like Engine.RecordGolden for a caller that has already run the model. The outputs must belong to one
// image that has the size of the model's input.
func GoldenRecordOf(m models.Manifest, outputs []decode.Output, reportAt float64) (GoldenRecord, error) {
	decoder, err := decode.New(m)
	if err != nil {
		return GoldenRecord{}, err
	}
	unscaled := inspection.Placement{ScaleX: 1, ScaleY: 1, Width: m.Inputs[0].Width, Height: m.Inputs[0].Height}
	a, err := decoder.Decode(outputs, 0, unscaled)
	if err != nil {
		return GoldenRecord{}, err
	}
	a.Candidates = a.Best()
	return toGoldenRecord(a, reportAt), nil
}

// toGoldenRecord converts a model's output to the form stored in a manifest. It rounds scores to 0.0001 and boxes to
// 0.01 px.
func toGoldenRecord(a decode.Answer, reportAt float64) GoldenRecord {
	out := GoldenRecord{Expect: []models.GoldenCandidate{}}
	for _, c := range a.Candidates {
		if c.Score < reportAt {
			continue
		}
		x := models.GoldenCandidate{Class: c.Class, Score: math.Max(math.Round(c.Score*1e4)/1e4, reportAt)}
		for _, v := range boxCoordinates(c.Box) {
			x.Box = append(x.Box, math.Round(v*100)/100)
		}
		if c.Mask != nil {
			x.Mask = c.Mask.Counts
		}
		out.Expect = append(out.Expect, x)
	}
	if h := a.Heatmap; h != nil {
		out.Heatmap, out.Low, out.High = quantizeHeatmap(h)
	}
	return out
}

func quantizeHeatmap(h *decode.Map) (data []byte, low, high float64) {
	low = math.Inf(1)
	high = math.Inf(-1)
	for _, v := range h.Values {
		low = min(low, float64(v))
		high = max(high, float64(v))
	}
	if !(high > low) {
		high = low + 1
	}
	gray := image.NewGray(image.Rect(0, 0, h.Width, h.Height))
	for i, v := range h.Values {
		gray.Pix[i] = byte(math.Round((float64(v) - low) / (high - low) * 255))
	}
	var b bytes.Buffer
	_ = png.Encode(&b, gray) // writing to memory cannot fail
	return b.Bytes(), low, high
}

// GoldenFile returns the path at which a model's test image is stored, relative to the folder of the model version.
func GoldenFile(name string, data []byte) string {
	ext := ".jpg"
	if goldenFormat(data) == inspection.FormatPNG {
		ext = ".png"
	}
	return path.Join("golden", name+ext)
}

package inference

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"math"
	"path"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// GoldenInput is one image of a golden set, with its template if the model needs one.
type GoldenInput struct {
	Name             string // for errors
	Image, Reference []byte // PNG or JPEG
}

// checkGolden runs a model's golden set in the smallest batch and, if full, in the largest one, with and without
// intra-op parallelism. The error is a *goldenMismatchError, or wraps inspection.ErrInvalid if the set cannot be read.
func (e *Engine) checkGolden(ctx context.Context, m *models.Model, l *loadedModel, full bool) error {
	set := m.Manifest.Golden
	if len(set.Images) == 0 {
		return nil
	}
	expected, inputs, err := readGoldenSet(m)
	if err != nil {
		return err
	}
	prepared, err := e.goldenTensors(l.session, l.specs, inputs)
	if err != nil {
		return fmt.Errorf("%w: model %s@%s: golden set: %w", inspection.ErrInvalid, m.Ref.Name, m.Ref.Version, err)
	}
	for _, p := range prepared {
		e.warnAliasing(l, image.Pt(p.place.Width, p.place.Height))
	}
	var mismatches []string
	err = e.runGoldenSet(ctx, l, prepared, full, func(index int, a decode.Answer) {
		for _, miss := range expected[index].compare(set, a) {
			if !slices.Contains(mismatches, miss) {
				mismatches = append(mismatches, miss)
			}
		}
	})
	if errors.Is(err, inspection.ErrModelOutput) { // NaN or out of range
		mismatches = append(mismatches, err.Error())
		err = nil
	}
	if err != nil {
		return fmt.Errorf("model %s@%s: golden set: %w", m.Ref.Name, m.Ref.Version, err)
	}
	if len(mismatches) > 0 {
		return &goldenMismatchError{
			graph: fmt.Sprintf(
				"model %s@%s, graph %s on %s",
				m.Ref.Name,
				m.Ref.Version,
				l.graph,
				l.session.Device(),
			),
			mismatches: mismatches,
		}
	}
	return nil
}

// goldenMismatchError reports that a graph fails its golden set here. It wraps inspection.ErrGolden.
type goldenMismatchError struct {
	graph      string   // with its model and device
	mismatches []string // each with the actual and the expected value; never empty
}

func (w *goldenMismatchError) Error() string {
	return fmt.Sprintf(
		"%v: %s: %s: correct the graph, the library or the driver, or the golden set in a version of its own",
		inspection.ErrGolden,
		w.graph,
		strings.Join(w.mismatches, "; "),
	)
}

func (w *goldenMismatchError) Unwrap() error { return inspection.ErrGolden }

// summary returns the first mismatch and the number of others.
func (w *goldenMismatchError) summary() string {
	if more := len(w.mismatches) - 1; more > 0 {
		return fmt.Sprintf("%s (and %d more)", w.mismatches[0], more)
	}
	return w.mismatches[0]
}

// runGoldenSet runs each image in the smallest batch, then, if full, the largest batch full of them.
func (e *Engine) runGoldenSet(
	ctx context.Context,
	l *loadedModel,
	images []goldenTensor,
	full bool,
	visit func(index int, a decode.Answer),
) error {
	sizes := l.session.BatchSizes()
	smallest := sizes[0]
	largest := sizes[len(sizes)-1]
	for at := 0; at < len(images); at += smallest {
		if err := e.runGoldenBatch(ctx, l, images, smallest, at, visit); err != nil {
			return err
		}
	}
	if !full || largest == smallest {
		return nil
	}
	return e.runGoldenBatch(ctx, l, images, largest, 0, visit)
}

// goldenTensor is a preprocessed golden image.
type goldenTensor struct {
	inputs [][]byte // one for each image input
	place  inspection.Placement
}

// goldenTensors preprocesses golden images. Like loading, it runs outside the worker pool.
func (e *Engine) goldenTensors(session Session, specs []imaging.Spec, inputs []GoldenInput) ([]goldenTensor, error) {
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

// prepareGoldenTensor preprocesses one image into slots, as a frame would be, and returns a copy of them.
func prepareGoldenTensor(
	w *imaging.Worker,
	img *imaging.Image,
	specs []imaging.Spec,
	in GoldenInput,
	slots [][]byte,
) (goldenTensor, error) {
	defer img.Clear() // it may have borrowed the bytes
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
			return inspection.Placement{}, fmt.Errorf(
				"%w: the model compares an image with its template: name one",
				inspection.ErrInvalid,
			)
		}
		var err error
		if template, err = w.NewTemplate(
			inspection.Template{
				Key:    in.Name,
				Path:   "golden set",
				Format: goldenFormat(in.Reference),
				Data:   in.Reference,
			},
			spec,
			false,
		); err != nil {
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

// fillGoldenBatch fills a batch by cycling through the images, starting at from.
func fillGoldenBatch(batch Batch, size int, images []goldenTensor, from int) {
	for at := range size {
		for i, slot := range slotsOf(batch, size, at) {
			copy(slot, images[(from+at)%len(images)].inputs[i])
		}
	}
}

// runGoldenBatch runs one batch of golden images, starting at from: single-threaded and, if the session supports it,
// with intra-op parallelism. It calls visit with each answer.
func (e *Engine) runGoldenBatch(
	ctx context.Context,
	l *loadedModel,
	images []goldenTensor,
	size, from int,
	visit func(index int, a decode.Answer),
) error {
	batch, err := l.session.Lease(size)
	if err != nil {
		return err
	}
	defer batch.Release()
	fillGoldenBatch(batch, size, images, from)
	modes := []func() ([]decode.Output, error){batch.Run}
	if w, ok := batch.(ParallelBatch); ok {
		modes = append(modes, w.RunParallel)
	}
	for i, run := range modes {
		var outs []decode.Output
		threads := 1
		if i > 0 {
			threads = len(e.workerStates)
		}
		if err := e.runWarmUp(ctx, threads, func() error {
			outs, err = run()
			return err
		}); err != nil {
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

// goldenExpectation is the expected answer for a golden image.
type goldenExpectation struct {
	models.GoldenImage
	heatmap *image.Gray // nil: not compared
}

// readGoldenSet reads the images of a golden set.
func readGoldenSet(m *models.Model) ([]goldenExpectation, []GoldenInput, error) {
	var (
		all    []goldenExpectation
		inputs []GoldenInput
	)
	for _, p := range m.Manifest.Golden.Images {
		in := GoldenInput{Name: p.Image}
		x := goldenExpectation{GoldenImage: p}
		var err error
		if in.Image, err = m.File(p.Image); err != nil {
			return nil, nil, err
		}
		if p.Reference != "" {
			if in.Reference, err = m.File(p.Reference); err != nil {
				return nil, nil, err
			}
		}
		if p.Heatmap.File != "" {
			data, err := m.File(p.Heatmap.File)
			if err != nil {
				return nil, nil, err
			}
			if x.heatmap, err = readHeatmap(data); err != nil {
				return nil, nil, fmt.Errorf(
					"model %s@%s: golden set: %s: %w",
					m.Ref.Name,
					m.Ref.Version,
					p.Heatmap.File,
					err,
				)
			}
		}
		all = append(all, x)
		inputs = append(inputs, in)
	}
	return all, inputs, nil
}

// maxHeatmapSide bounds the sides of an expected heatmap, px.
const maxHeatmapSide = 8192

func readHeatmap(data []byte) (*image.Gray, error) {
	header, err := png.DecodeConfig(bytes.NewReader(data))
	if err != nil || header.ColorModel != color.GrayModel || header.Width > maxHeatmapSide ||
		header.Height > maxHeatmapSide {
		return nil, fmt.Errorf(
			"%w: want an 8-bit grey PNG of at most %d px a side: record the golden set again",
			inspection.ErrInvalid,
			maxHeatmapSide,
		)
	}
	decoded, err := png.Decode(bytes.NewReader(data))
	if err != nil {
		return nil, fmt.Errorf("%w: the PNG is damaged: %w", inspection.ErrInvalid, err)
	}
	gray, ok := decoded.(*image.Gray)
	if !ok {
		return nil, fmt.Errorf("%w: the PNG is not grey", inspection.ErrInvalid)
	}
	return gray, nil
}

// compare matches expected and actual candidates greedily by score, and describes each difference beyond the
// tolerance.
func (x goldenExpectation) compare(set models.Golden, a decode.Answer) []string {
	var mismatches []string
	report := func(format string, args ...any) {
		mismatches = append(mismatches, x.Image+": "+fmt.Sprintf(format, args...))
	}
	taken := make([]bool, len(a.Candidates))
	for _, i := range indicesByScore(x.Expect) {
		want := x.Expect[i]
		at, distancePx := nearestCandidate(want, a.Candidates, taken)
		if at < 0 || distancePx > max(10*set.Tolerance.BoxPx, 10) {
			report("no %s at %s, want one of score %.3f", want.Class, boxText(want.Box), want.Score)
			continue
		}
		taken[at] = true
		got := a.Candidates[at]
		if d := math.Abs(got.Score - want.Score); !(d <= set.Tolerance.Score) {
			report(
				"%s at %s score %.3f, want %.3f +- %g",
				want.Class,
				boxText(want.Box),
				got.Score,
				want.Score,
				set.Tolerance.Score,
			)
		}
		if distancePx > set.Tolerance.BoxPx {
			report(
				"%s at %s, want %s +- %g px: off by %.1f",
				want.Class,
				boxText(boxCoordinates(got.Box)),
				boxText(want.Box),
				set.Tolerance.BoxPx,
				distancePx,
			)
		}
		if want.Mask != "" {
			if iou, err := maskIoU(want.Mask, got.Mask); err != nil {
				report("mask of %s at %s: %v", want.Class, boxText(want.Box), err)
			} else if iou < set.Tolerance.MaskIoU {
				report(
					"mask of %s at %s overlaps the expected one by %.3f, want %g or more",
					want.Class,
					boxText(want.Box),
					iou,
					set.Tolerance.MaskIoU,
				)
			}
		}
	}
	for i, c := range a.Candidates {
		// A lower score may have crossed report_at within the tolerance.
		if !taken[i] && c.Score >= set.ReportAt+set.Tolerance.Score {
			report("%s at %s score %.3f is not expected", c.Class, boxText(boxCoordinates(c.Box)), c.Score)
		}
	}
	if x.heatmap != nil {
		if text := compareHeatmap(x, set.Tolerance.Heatmap, a.Heatmap); text != "" {
			report("%s", text)
		}
	}
	return mismatches
}

// indicesByScore returns the candidates' indices by descending score.
func indicesByScore(all []models.GoldenCandidate) []int {
	opts := make([]int, len(all))
	for i := range opts {
		opts[i] = i
	}
	slices.SortStableFunc(opts, func(a, b int) int {
		return cmp.Compare(all[b].Score, all[a].Score)
	})
	return opts
}

// nearestCandidate returns the unmatched candidate of the same class whose box has the smallest Chebyshev distance,
// and that distance. The index is -1 if there is none.
func nearestCandidate(
	want models.GoldenCandidate,
	all []inspection.Candidate,
	taken []bool,
) (at int, distancePx float64) {
	at, distancePx = -1, math.Inf(1)
	for i, c := range all {
		if taken[i] || c.Class != want.Class {
			continue
		}
		d := 0.0
		for side, v := range boxCoordinates(c.Box) {
			d = max(d, math.Abs(v-want.Box[side]))
		}
		if d < distancePx {
			at, distancePx = i, d
		}
	}
	return at, distancePx
}

func boxCoordinates(b inspection.Box) []float64 {
	return []float64{b.X1, b.Y1, b.X2, b.Y2}
}

func boxText(b []float64) string {
	return fmt.Sprintf("[%.1f %.1f %.1f %.1f]", b[0], b[1], b[2], b[3])
}

// maskIoU returns the intersection over union of two masks.
func maskIoU(want string, got *inspection.Mask) (float64, error) {
	if got == nil {
		return 0, errors.New("there is none")
	}
	g, err := got.Decode()
	if err != nil {
		return 0, err
	}
	w, err := (&inspection.Mask{
		Width:  got.Width,
		Height: got.Height,
		Counts: want,
	}).Decode()
	if err != nil {
		return 0, fmt.Errorf("the expected one is none for an image of %dx%d: %w", got.Width, got.Height, err)
	}
	intersection, union := 0, 0
	for i := range g {
		if g[i] && w[i] {
			intersection++
		}
		if g[i] || w[i] {
			union++
		}
	}
	if union == 0 {
		return 1, nil
	}
	return float64(intersection) / float64(union), nil
}

// compareHeatmap describes how a heatmap differs from the expected one, or returns "".
func compareHeatmap(x goldenExpectation, tolerance float64, got *decode.Map) string {
	size := x.heatmap.Rect.Size()
	switch {
	case got == nil:
		return "there is no heatmap"
	case got.Width != size.X || got.Height != size.Y:
		return fmt.Sprintf(
			"the heatmap is of %dx%d, want %dx%d as in %s",
			got.Width,
			got.Height,
			size.X,
			size.Y,
			x.Heatmap.File,
		)
	}
	sum := 0.0
	for i, v := range got.Values {
		row, column := i/size.X, i%size.X
		gray := float64(x.heatmap.Pix[row*x.heatmap.Stride+column])
		aboveLow := gray / 255 * (x.Heatmap.High - x.Heatmap.Low)
		sum += math.Abs(float64(v) - x.Heatmap.Low - aboveLow)
	}
	if mean := sum / float64(len(got.Values)); !(mean <= tolerance) {
		return fmt.Sprintf("the heatmap is off by %.4f on average, want %g at most", mean, tolerance)
	}
	return ""
}

// GoldenRecord is a model's answer for one image, in the form of a manifest's golden set. The caller names the files.
type GoldenRecord struct {
	Expect    []models.GoldenCandidate
	Heatmap   []byte // an 8-bit grey PNG; nil where the model gives none
	Low, High float64
}

// RecordGolden runs a model's default graph on the images, single-threaded, and returns the candidates that reach
// reportAt. It opens its own session and checks no golden set. Errors wrap inspection.ErrUnknownModel, ErrInvalid,
// ErrUnavailable or ErrClosed.
func (e *Engine) RecordGolden(
	ctx context.Context,
	name, version string,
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
	if l.session, err = e.openGraph(ctx, m, models.DefaultVariant, false); err != nil {
		return nil, err
	}
	out := make([]GoldenRecord, len(inputs))
	prepared, err := e.goldenTensors(l.session, l.specs, inputs)
	size := l.session.BatchSizes()[0]
	for at := 0; err == nil && at < len(prepared); at += size {
		err = e.runGoldenBatch(ctx, l, prepared, size, at, func(index int, a decode.Answer) {
			out[index] = toGoldenRecord(a, reportAt)
		})
	}
	return out, errors.Join(err, l.session.Close())
}

// toGoldenRecord rounds an answer for a manifest: scores to 0.0001 and boxes to 0.01 px.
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
	_ = png.Encode(&b, gray) // to memory
	return b.Bytes(), low, high
}

// GoldenFile returns the path of a golden image within a version's folder.
func GoldenFile(name string, data []byte) string {
	ext := ".jpg"
	if goldenFormat(data) == inspection.FormatPNG {
		ext = ".png"
	}
	return path.Join("golden", name+ext)
}

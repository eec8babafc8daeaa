package golden

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// expectation is the output that a model must produce for one of its test images.
type expectation struct {
	models.GoldenImage
	heatmap *image.Gray // nil if the heatmap is not compared
}

// readSet reads the test images and expected outputs of one of a model's golden sets.
func readSet(m *models.Model, set models.Golden) ([]expectation, []Input, error) {
	var (
		all    []expectation
		inputs []Input
	)
	files, err := m.GoldenFiles()
	if err != nil {
		return nil, nil, err
	}
	for _, p := range set.Images {
		in := Input{Name: p.Image, Image: files[p.Image], Reference: files[p.Reference]}
		x := expectation{GoldenImage: p}
		if data := files[p.Heatmap.File]; data != nil {
			if x.heatmap, err = readHeatmap(data); err != nil {
				return nil, nil, fmt.Errorf("model %s@%s: golden set: %s: %w",
					m.Ref.Name, m.Ref.Version, p.Heatmap.File, err)
			}
		}
		all = append(all, x)
		inputs = append(inputs, in)
	}
	return all, inputs, nil
}

// maxHeatmapSide is the maximum width and height of an expected heatmap, in pixels.
const maxHeatmapSide = 8192

func readHeatmap(data []byte) (*image.Gray, error) {
	header, err := png.DecodeConfig(bytes.NewReader(data))
	tooLarge := header.Width > maxHeatmapSide || header.Height > maxHeatmapSide
	if err != nil || header.ColorModel != color.GrayModel || tooLarge {
		return nil, fmt.Errorf("%w: want an 8-bit grey PNG of at most %d px a side: record the golden set again",
			inspection.ErrInvalid, maxHeatmapSide)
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

// compare checks the model's output for a test image against the expected output. It returns a message for each
// difference beyond the tolerance.
// Each expected detection is matched with the nearest actual detection. Detections with higher scores are matched
// first.
func (x expectation) compare(set models.Golden, a decode.Answer) []string {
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
			report("%s at %s score %.3f, want %.3f +- %g",
				want.Class, boxText(want.Box), got.Score, want.Score, set.Tolerance.Score)
		}
		if distancePx > set.Tolerance.BoxPx {
			report("%s at %s, want %s +- %g px: off by %.1f",
				want.Class, boxText(boxCoordinates(got.Box)), boxText(want.Box), set.Tolerance.BoxPx, distancePx)
		}
		if want.Mask != "" {
			if iou, err := maskIoU(want.Mask, got.Mask); err != nil {
				report("mask of %s at %s: %v", want.Class, boxText(want.Box), err)
			} else if iou < set.Tolerance.MaskIoU {
				report("mask of %s at %s overlaps the expected one by %.3f, want %g or more",
					want.Class, boxText(want.Box), iou, set.Tolerance.MaskIoU)
			}
		}
	}
	for i, c := range a.Candidates {
		// Report unexpected detections, unless they score only just above ReportAt. Those may have scored just below it
		// when the expected output was recorded, and so been left out.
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

// nearestCandidate finds the detection whose box is closest to want's box. It considers only detections of the same
// class that are not yet taken. The distance is the largest difference in any box coordinate. The index is -1 if no
// detection qualifies.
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
		return 0, fmt.Errorf("the expected mask is invalid for an image of %dx%d: %w", got.Width, got.Height, err)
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

// compareHeatmap describes how a heatmap differs from the expected heatmap. It returns "" if they match within the
// tolerance.
func compareHeatmap(x expectation, tolerance float64, got *decode.Map) string {
	size := x.heatmap.Rect.Size()
	switch {
	case got == nil:
		return "there is no heatmap"
	case got.Width != size.X || got.Height != size.Y:
		return fmt.Sprintf("the heatmap is of %dx%d, want %dx%d as in %s",
			got.Width, got.Height, size.X, size.Y, x.Heatmap.File)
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

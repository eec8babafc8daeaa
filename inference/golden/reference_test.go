package golden

import (
	"slices"
	"testing"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

const (
	anchors      = 100
	yoloManifest = `{task: detect, labels: [dent], nms: {iou: 0.45},
inputs: [{name: x, layout: NCHW, width: 64, height: 64, color: gray, resize: stretch, scale: 1}],
output: {decoder: yolov8, tensors: {output: y}}}`
)

// yoloOutput returns a row for each of x, y, width, height and score. Anchors 0 and 1 see the same dent, in a near tie.
func yoloOutput() []float32 {
	data := slices.Concat(
		slices.Repeat([]float32{30}, 2*anchors),
		slices.Repeat([]float32{20}, 2*anchors),
		slices.Repeat([]float32{0.001}, anchors),
	)
	data[1] = 34
	data[4*anchors] = 0.9001
	data[4*anchors+1] = 0.9
	return data
}

func TestReferenceToleratesRoundingButNoBlindness(t *testing.T) {
	manifest, err := models.ParseManifest("model.yaml", []byte(yoloManifest))
	if err != nil {
		t.Fatal(err)
	}
	decoder, err := decode.New(manifest)
	if err != nil {
		t.Fatal(err)
	}
	outputsOf := func(data []float32) []decode.Output {
		return []decode.Output{{Name: "y", Shape: []int64{int64(len(data)) / 5 / anchors, 5, anchors}, Data: data}}
	}
	sample := Sample{Place: inspection.Placement{ScaleX: 1, ScaleY: 1, Width: 64, Height: 64}}
	reference := NewReference(manifest, decoder, false).Case("part", sample, outputsOf(yoloOutput()), 1)
	const scores = 4 * anchors
	for _, c := range []struct {
		name   string
		change func(data []float32)
		agrees bool
	}{
		{"the same", func([]float32) {}, true},
		{"the tie goes the other way", func(d []float32) { d[scores+1] = 0.9002 }, true},
		{"a score is rounded coarsely", func(d []float32) { d[scores], d[scores+1] = 0.88, 0.88 }, true},
		{"a faint detection crosses the floor", func(d []float32) { d[50], d[scores+50] = 5, 0.011 }, true},
		{"the defect is lost", func(d []float32) { d[scores], d[scores+1] = 0, 0 }, false},
		{"the defect is much weaker", func(d []float32) { d[scores], d[scores+1] = 0.8, 0.8 }, false},
		{"a defect is invented", func(d []float32) { d[50], d[scores+50] = 5, 0.7 }, false},
		{"the boxes of the background are wrong", func(d []float32) { clear(d[2:anchors]) }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			second := yoloOutput()
			c.change(second)
			if got := reference.Check(outputsOf(slices.Concat(yoloOutput(), second)), 1); (len(got) == 0) != c.agrees {
				t.Errorf("got the mismatches %q, want agreement: %v", got, c.agrees)
			}
		})
	}
}

// A cell of a map gets the class with the highest score, so a near tie makes a whole region come or go.
func TestReferenceToleratesANearTieInAMap(t *testing.T) {
	manifest, err := models.ParseManifest("model.yaml", []byte(`{task: segment, labels: [dent],
inputs: [{name: x, layout: NCHW, width: 64, height: 64, color: gray, resize: stretch, scale: 1}],
output: {decoder: segmentation, tensors: {scores: s}, activation: none, background: 0}}`))
	if err != nil {
		t.Fatal(err)
	}
	decoder, err := decode.New(manifest)
	if err != nil {
		t.Fatal(err)
	}
	const side = 16
	withDent := func(score float32) []decode.Output {
		background, dent := slices.Repeat([]float32{1}, side*side), make([]float32, side*side)
		for cell := range 8 {
			background[cell], dent[cell] = 1-score, score
		}
		return []decode.Output{{Name: "s", Shape: []int64{1, 2, side, side}, Data: slices.Concat(background, dent)}}
	}
	sample := Sample{Place: inspection.Placement{ScaleX: 1, ScaleY: 1, Width: 64, Height: 64}}
	for _, c := range []struct {
		cpu, device float32
		agrees      bool
	}{{0.501, 0.499, true}, {0.499, 0.501, true}, {0.6, 0.4, false}, {0.9, 0, false}} {
		reference := NewReference(manifest, decoder, false).Case("part", sample, withDent(c.cpu), 1)
		if got := reference.Check(withDent(c.device), 0); (len(got) == 0) != c.agrees {
			t.Errorf("%v and %v: got the mismatches %q, want agreement: %v", c.cpu, c.device, got, c.agrees)
		}
	}
}

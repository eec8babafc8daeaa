package session

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/session/sessiontest"
)

// A sample must give the same outputs in a batch as on its own. Lists of detections are allowed to differ in order and
// length. All other outputs are compared element by element.
func TestBatchInconsistency(t *testing.T) {
	rows := &Session{
		signature: Signature{Manifest: sessiontest.Export(t, "found", "image", 4, 4, sessiontest.FoundOutput).Manifest},
	}
	found := func(n int, boxes, labels, scores []float32) []decode.Output {
		k := int64(len(scores) / n)
		return []decode.Output{
			{Name: "boxes", Shape: []int64{int64(n), k, 4}, Data: boxes},
			{Name: "labels", Shape: []int64{int64(n), k}, Data: labels},
			{Name: "scores", Shape: []int64{int64(n), k}, Data: scores},
		}
	}
	a := []float32{1, 2, 3, 4}
	b := []float32{5, 6, 7, 8}
	none := []float32{0, 0, 0, 0}
	both := found(2, slices.Concat(a, b, a, b), []float32{0, 1, 0, 1}, []float32{0.9, 0.9, 0.9, 0.9})
	for name, c := range map[string]struct {
		two, alone []decode.Output
		want       string
	}{
		"the same":         {both, found(1, slices.Concat(a, b), []float32{0, 1}, []float32{0.9, 0.9}), ""},
		"in another order": {both, found(1, slices.Concat(b, a), []float32{1, 0}, []float32{0.9, 0.9}), ""},
		"another number":   {both, found(1, a, []float32{0}, []float32{0.9}), ""},
		"alone it fails":   {both, nil, ""},
		"nothing found":    {found(2, nil, nil, nil), found(1, nil, nil, nil), ""},
		"others alone": {
			both, found(1, slices.Concat(b, b), []float32{0, 1}, []float32{0.9, 0.9}),
			`output "boxes" of an image is not the same in a batch of 2 as alone`,
		},
		"none in the second": {
			found(2, slices.Concat(a, b, none, none), []float32{0, 1, 0, 0}, []float32{0.9, 0.9, 0, 0}), nil,
			`output "boxes" of a batch of 2 is not the same for both`,
		},
		"labels differ": {found(2, slices.Concat(a, b, a, b), []float32{0, 1, 1, 1}, []float32{0.9, 0.9, 0.9, 0.9}), nil, `output "labels"`},
	} {
		got := rows.batchInconsistency(c.two, c.alone)
		if (got == "") != (c.want == "") || !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOutputsDiffer(t *testing.T) {
	nan := float32(math.NaN())
	inf := float32(math.Inf(1))
	many := func(v float32, others ...float32) []float32 {
		return append(slices.Repeat([]float32{v}, 100), others...)
	}
	for _, c := range []struct {
		name string
		a, b []float32
		want bool
	}{
		{"equal", []float32{1, 0, -3}, []float32{1, 0, -3}, false},
		{"nothing", nil, nil, false},
		{"zeros", make([]float32, 9), make([]float32, 9), false},
		{"rounding", []float32{1, 100, -0.5}, []float32{1.0001, 100.01, -0.50001}, false},
		{"a step of int8", []float32{1, 0.5, 0.004}, []float32{0.996, 0.504, 0}, false},
		{"none for the second", []float32{1, 2, 3}, []float32{0, 0, 0}, true},
		{"few peaks, and none", append(make([]float32, 1000), 0.3, 0.4), make([]float32, 1002), true},
		{"a choice that fell the other way", many(1, 5), many(1, 50), false},
		{"another length", []float32{1}, []float32{1, 1}, true},
		{"no numbers", []float32{nan, inf}, []float32{nan, inf}, false},
		{"no number and one", []float32{nan}, []float32{1}, true},
		{"infinite and not", []float32{inf, 1}, []float32{2, 1}, true},
	} {
		if got := outputsDiffer(c.a, c.b); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

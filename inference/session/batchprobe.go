package session

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/models"
)

// These tolerances are for testing whether a model supports batching. That test looks only for gross errors, such as no
// output for the second image of a batch. So they are loose enough for a different summation order, float16 rounding,
// or one int8 step (1/255 of the range).
const (
	absoluteTolerance = 1e-2 // allowed difference, as a fraction of the output's largest value
	relativeTolerance = 1e-2 // further allowed difference, as a fraction of the smaller value compared
	// maxMismatchFraction is the fraction of non-zero output values that may differ by more than the tolerances above.
	// Some mismatches are normal, because rounding can swap the order of two nearly equal scores.
	maxMismatchFraction = 0.1
)

// fillNoise fills every sample with the same deterministic noise, in the input's normalized range.
func (t *tensors) fillNoise() {
	for i, in := range t.session.signature.Manifest.Inputs {
		slab := t.slabs[i]
		rng := rand.New(rand.NewPCG(1, uint64(i)))
		sample := slab[:len(slab)/t.Size]
		if in.Type == models.Uint8 {
			for k := range sample {
				sample[k] = byte(rng.IntN(256))
			}
		} else {
			values := Floats(sample)
			for k := range values {
				values[k] = float32((float64(rng.IntN(256))*in.Scale - in.Mean[0]) / in.Std[0])
			}
		}
		for at := 1; at < t.Size; at++ {
			copy(slab[at*len(sample):], sample)
		}
	}
}

// batchInconsistency checks that batching does not change a model's outputs. It describes the first mismatch, or
// returns "".
//
// `two` is the model's output for a batch of two identical images. Its halves must match each other and, unless it is
// nil, `alone`, the output for that image by itself. The order of detections is ignored. A list of detections is
// compared with `alone` only if the lengths are equal.
func (s *Session) batchInconsistency(two, alone []decode.Output) string {
	axes := s.signature.Manifest.OutputAxes()
	for _, role := range slices.Sorted(maps.Keys(axes)) {
		name := s.signature.Manifest.Output.Tensors[role]
		at := slices.IndexFunc(two, func(o decode.Output) bool { return o.Name == name })
		// Skip an output with the wrong number of axes, because no decoder could read it anyway.
		if _, ok := models.AxesOfRank(axes[role], len(two[at].Shape)); !ok {
			continue
		}
		found := slices.IndexFunc(axes[role], func(a models.Axis) bool {
			return a.MayBeEmpty
		})
		parts := [][]float32{two[at].Data[:len(two[at].Data)/2], two[at].Data[len(two[at].Data)/2:]}
		if alone != nil && (found < 0 || len(alone[at].Data) == len(parts[0])) {
			parts = append(parts, alone[at].Data)
		}
		if found >= 0 {
			width := 1
			for _, n := range two[at].Shape[found+1:] {
				width *= int(n)
			}
			for i, p := range parts {
				parts[i] = sortedColumns(p, width)
			}
		}
		switch {
		case outputsDiffer(parts[0], parts[1]):
			return fmt.Sprintf(
				"output %q of a batch of 2 is not the same for both samples when they are the same image", name,
			)
		case len(parts) > 2 && outputsDiffer(parts[0], parts[2]):
			return fmt.Sprintf("output %q of an image is not the same in a batch of 2 as alone", name)
		}
	}
	return ""
}

// sortedColumns sorts each column of a row-major matrix independently, and returns the columns one after another.
func sortedColumns(rows []float32, width int) []float32 {
	out := make([]float32, 0, len(rows))
	for c := range width {
		from := len(out)
		for i := c; i < len(rows); i += width {
			out = append(out, rows[i])
		}
		slices.Sort(out[from:])
	}
	return out
}

// outputsDiffer reports whether two outputs differ beyond the tolerances. NaN equals NaN.
func outputsDiffer(a, b []float32) bool {
	if len(a) != len(b) {
		return true
	}
	largest := 0.0
	for _, v := range slices.Concat(a, b) {
		if v := math.Abs(float64(v)); v <= math.MaxFloat32 {
			largest = max(largest, v)
		}
	}
	compared, mismatched := 0, 0
	for i := range a {
		x, y := float64(a[i]), float64(b[i])
		if x == 0 && y == 0 {
			continue
		}
		compared++
		alike := x == y || math.IsNaN(x) && math.IsNaN(y) ||
			math.Abs(x-y) <= absoluteTolerance*largest+relativeTolerance*min(math.Abs(x), math.Abs(y))
		if !alike {
			mismatched++
		}
	}
	return float64(mismatched) > maxMismatchFraction*float64(compared)
}

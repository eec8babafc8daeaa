package golden

import (
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// A disagreement takes a device away from a running line and holds its parts, so these tolerances leave room for
// another order of summation, for float16, and for a near tie that is decided the other way.
const (
	// scoreTolerance is how far the score of a detection may differ between two devices.
	scoreTolerance = 0.05
	// A raw value differs if it is off by more than rawTolerance of its own size, plus that share of the output's
	// largest value. Two outputs differ if more than rawOutliers of their values do.
	rawTolerance = 0.01
	rawOutliers  = 0.1
	// selectionFloor is the highest threshold that exporters commonly build into a graph's own suppression.
	selectionFloor = 0.3
)

// Reference turns a model's outputs on the CPU into cases for other devices.
type Reference struct {
	decoder decode.Decoder
	// selects is true if the graph picks or sorts rows by their scores. A near tie then changes its raw outputs
	// entirely.
	selects bool
	// bestOnly is true for an anomaly map, whose weaker regions come and go with a threshold for the pixels.
	bestOnly bool
	// clearScore is the score from which a detection cannot vanish by rounding.
	clearScore float64
}

// NewReference returns the Reference for a model. Set `selects` if its graph has an operator such as TopK.
func NewReference(m models.Manifest, d decode.Decoder, selects bool) Reference {
	floor := m.Output.ScoreFloor
	if selects {
		floor = max(floor, selectionFloor)
	}
	return Reference{
		decoder:    d,
		selects:    selects,
		bestOnly:   m.Task == models.TaskAnomaly,
		clearScore: floor + scoreTolerance,
	}
}

// IsClear reports whether a device must reproduce a detection with this score.
func (r Reference) IsClear(score float64) bool { return score > r.clearScore }

// Case returns the case in which a device must reproduce `want`, the CPU's outputs for a batch of `size` whose first
// sample is s. It compares both the raw outputs and the detections. The raw outputs expose a dead device even on a good
// part, whereas one lost defect changes too few of their values to be noticed there.
func (r Reference) Case(name string, s Sample, want []decode.Output, size int) Case {
	answer, invalid := r.decoder.Decode(want, 0, s.Place)
	var raw [][]float32
	for _, out := range want {
		raw = append(raw, slices.Clone(out.Data[:len(out.Data)/size]))
	}
	compare := func(outs []decode.Output, at int) (mismatches []string) {
		// An anomaly map has no fixed scale, so a small change of its values can be a large change of its score.
		onlyRounded := !r.bestOnly
		for i, out := range outs {
			onlyRounded = onlyRounded && allValuesAreClose(raw[i], out.Data, at)
			if !r.selects && rawValuesDiffer(raw[i], out.Data, at) {
				mismatches = append(mismatches, fmt.Sprintf("%s: output %q is not the CPU's", name, out.Name))
			}
		}
		if invalid != nil { // Noise can drive a model out of its range, on any device.
			return mismatches
		}
		got, err := r.decoder.Decode(outs, at, s.Place)
		if err != nil {
			return append(mismatches, fmt.Sprintf("%s: %v", name, err))
		}
		if onlyRounded { // The detections can then differ only by a near tie, such as that of a map's two classes.
			return mismatches
		}
		if c, ok := r.firstMissing(answer, got); ok {
			text := fmt.Sprintf(
				"%s: the CPU finds %s with a score of %.2f, and the device does not",
				name,
				c.Class,
				c.Score,
			)
			mismatches = slices.Insert(mismatches, 0, text)
		}
		if c, ok := r.firstMissing(got, answer); ok {
			text := fmt.Sprintf(
				"%s: the device finds %s with a score of %.2f, and the CPU does not",
				name,
				c.Class,
				c.Score,
			)
			mismatches = append(mismatches, text)
		}
		return mismatches
	}
	return Case{Sample: s, compare: compare}
}

// rawValuesDiffer compares one sample's values with those of the sample `at` in a batch.
func rawValuesDiffer(want, batch []float32, at int) bool {
	if len(batch) < (at+1)*len(want) {
		return true
	}
	largest := 1.0
	for _, v := range want {
		if size := math.Abs(float64(v)); size <= math.MaxFloat32 {
			largest = max(largest, size)
		}
	}
	outliers := 0
	for i, got := range batch[at*len(want):][:len(want)] {
		x, y := float64(want[i]), float64(got)
		isSame := x == y || math.IsNaN(x) && math.IsNaN(y)
		if !isSame && !(math.Abs(x-y) <= rawTolerance*(largest+math.Abs(x))) {
			outliers++
		}
	}
	return float64(outliers) > rawOutliers*float64(len(want))
}

// allValuesAreClose reports whether no value of the sample `at` in a batch is off by more than rounding explains.
func allValuesAreClose(want, batch []float32, at int) bool {
	isClose := func(x, y float32) bool { return math.Abs(float64(x-y)) <= rawTolerance*(1+math.Abs(float64(x))) }
	return len(batch) >= (at+1)*len(want) && slices.EqualFunc(want, batch[at*len(want):][:len(want)], isClose)
}

// firstMissing returns a clear detection of `from` for which `in` has no overlapping one of the same class that is
// about as strong. Boxes need only overlap, because suppression may keep either of two boxes with nearly the same
// score.
func (r Reference) firstMissing(from, in decode.Answer) (_ inspection.Candidate, found bool) {
	for _, c := range from.Candidates {
		matches := func(other inspection.Candidate) bool {
			return other.Class == c.Class && other.Score >= c.Score-scoreTolerance && touch(c.Box, other.Box)
		}
		mayBeCutOff := c.Score <= in.TruncatedAt+scoreTolerance
		if r.IsClear(c.Score) && !mayBeCutOff && !slices.ContainsFunc(in.Candidates, matches) {
			return c, true
		}
		if r.bestOnly {
			break
		}
	}
	return inspection.Candidate{}, false
}

func touch(a, b inspection.Box) bool {
	return a.X1 <= b.X2 && b.X1 <= a.X2 && a.Y1 <= b.Y2 && b.Y1 <= a.Y2
}

package benchmarks

import (
	"math"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// A node's answer may differ from the model's own output by these amounts, because the batch size affects
// floating-point rounding.
const (
	scoreTolerance = 0.01
	// boxTolerance is in pixels of the frame. For a large box, the tolerance grows to 1% of the longer side.
	boxTolerance = 1.0
)

// reportAt is the lowest score that the benchmarks' recipes report.
const reportAt = 0.05

// checker contains the detections that a node should return, computed by running the model directly. There is one set
// for each of the model's ONNX graphs, because the node may use any of them.
type checker [][][]inspection.Candidate // indexed by graph, then by image

// isCorrect reports whether an answer contains exactly the defects expected in an image. A defect is optional if its
// score is close to the reporting threshold, reportAt.
func (c checker) isCorrect(img int, a *assayv1.Answer) bool {
	j := proto.ToJudgement(a.GetJudgement())
	for _, found := range c {
		if agrees(j, found[img%len(found)]) {
			return true
		}
	}
	return false
}

// isCorrectInInt8 is like isCorrect for an int8 variant of the model, whose scores may differ as much as another server's.
func (c checker) isCorrectInInt8(img int, a *assayv1.Answer) bool {
	var found []inspection.Candidate
	for _, d := range proto.ToJudgement(a.GetJudgement()).Defects {
		found = append(found, inspection.Candidate{Class: d.Class, Score: d.Score, Box: d.Box})
	}
	return reference{found: c, reportAt: reportAt, detects: true}.accepts(img%len(c[0]), found)
}

func agrees(j inspection.Judgement, expected []inspection.Candidate) bool {
	taken := make([]bool, len(expected))
	fails := false
	for _, d := range j.Defects {
		if !match(d, expected, taken) && d.Score > reportAt+scoreTolerance {
			return false
		}
		fails = fails || d.Called
	}
	for i, e := range expected {
		if !taken[i] && e.Score > reportAt+scoreTolerance {
			return false
		}
	}
	if fails {
		return j.Verdict == inspection.Fail
	}
	return j.Verdict == inspection.Pass
}

// match searches expected for the defect d, and reports whether it was found. It marks the matching entry in taken, so
// that each entry is used only once.
func match(d inspection.Defect, expected []inspection.Candidate, taken []bool) bool {
	for i, e := range expected {
		if !taken[i] && e.Class == d.Class && math.Abs(e.Score-d.Score) <= scoreTolerance && near(e.Box, d.Box) {
			taken[i] = true
			return true
		}
	}
	return false
}

func near(a, b inspection.Box) bool {
	slack := max(boxTolerance, 0.01*max(a.W(), a.H()))
	for _, d := range [...]float64{a.X1 - b.X1, a.Y1 - b.Y1, a.X2 - b.X2, a.Y2 - b.Y2} {
		if !(math.Abs(d) <= slack) {
			return false
		}
	}
	return true
}

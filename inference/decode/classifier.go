package decode

import (
	"cmp"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// classifier decodes the output of an image classifier, which has one score for each class.
type classifier struct {
	baseDecoder
	binary bool // binary is true for a two-class model that outputs only the score of the second class.
	// numbers contains the numbers of a taught classifier's classes. The score for "unsure" follows their scores.
	numbers []int
}

var _ Decoder = (*classifier)(nil)

// Decode implements Decoder.
func (d *classifier) Decode(outs []Output, sample int, p inspection.Placement) (Answer, error) {
	out, err := d.tensor(outs, models.RoleScores, sample)
	if err != nil {
		return Answer{}, err
	}
	if err := checkPlacement(p); err != nil {
		return Answer{}, err
	}
	scores := make([]float64, len(d.labels))
	if err := d.activate(out, 0, scores[len(scores)-len(out.data):]); err != nil {
		return Answer{}, err
	}
	if d.binary {
		scores[0] = 1 - scores[1]
	}
	var answer Answer
	if n := len(d.numbers); n > 0 {
		answer.Sorted = d.sortAnswer(scores)
		scores = scores[:n+1] // The reasons for "unsure" are no candidates.
	}
	softmax := d.binary || d.isSoftmax(scores)
	for class, s := range scores {
		candidate := inspection.Candidate{
			Class: d.labels[class],
			Score: roundScoreUp(s),
			Box:   wholeFrame(p),
		}
		if s >= d.floor {
			answer.Candidates = append(answer.Candidates, candidate)
		}
		if softmax {
			answer.Distribution = append(answer.Distribution, candidate)
		}
	}
	slices.SortStableFunc(answer.Candidates,
		func(a, b inspection.Candidate) int { return cmp.Compare(b.Score, a.Score) })
	return answer, nil
}

// sortAnswer interprets the scores of a taught classifier. Their order is that of the manifest's labels.
func (d *classifier) sortAnswer(scores []float64) inspection.SortAnswer {
	n := len(d.numbers)
	ranked := make([]int, n)
	for i := range ranked {
		ranked[i] = i
	}
	slices.SortStableFunc(ranked, func(a, b int) int { return cmp.Compare(scores[b], scores[a]) })
	answer := inspection.SortAnswer{Number: d.numbers[ranked[0]], Clear: scores[n] < inspection.UnsureAt}
	for i, class := range ranked[1:min(n, 1+len(answer.RunnersUp))] {
		if scores[class] > 0 {
			answer.RunnersUp[i] = d.numbers[class]
		}
	}
	if reasons := scores[n+1:]; !answer.Clear {
		answer.Reason = inspection.UnsureReason(models.UnsureReasons[slices.Index(reasons, slices.Max(reasons))])
	}
	return answer
}

// softmaxTolerance is how far the sum of softmax scores may be from 1. It allows for the rounding in models with 8-bit
// outputs.
const softmaxTolerance = 0.05

// isSoftmax reports whether the classes are mutually exclusive. The manifest does not say whether the graph ends in a
// softmax, so this checks whether the scores sum to 1.
func (d *classifier) isSoftmax(scores []float64) bool {
	sum := 0.0
	for _, s := range scores {
		sum += s
	}
	return d.activation != models.ActivationSigmoid && math.Abs(sum-1) <= softmaxTolerance
}

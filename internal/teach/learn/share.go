package learn

import (
	"context"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
)

// leastShare is the review share that stands for a threshold above all good scores. It is less than one in
// teach.LineParts, so teach.Threshold flags no part with it.
const leastShare = 0.001

// MatchShare returns the review share with which learning would flag as many good parts as version `ref` flags from
// the score reviewAt on (ADR 0094). The result is zero if no share applies or can be measured: for an imported model,
// for a recipe with tiles, and for a version without held-out scores that has judged too few parts.
func (s *Service) MatchShare(
	ctx context.Context,
	r *inspection.Recipe,
	ref inspection.ModelRef,
	reviewAt float64,
) (none teach.MatchedShare, _ error) {
	m, err := s.deps.Models.Get(ref.Name, ref.Version)
	p := product{model: m, recipes: map[string]*inspection.Recipe{r.Name: r}, noRead: s.noRead()}
	if err != nil || len(m.TrainingImages()) == 0 || p.tiled() {
		return none, err
	}
	frames, err := s.decisions(ctx, p, trainingOf(m))
	if err != nil {
		return none, err
	}
	c := comparison{plan: newPlan(trainingOf(m), frames)}
	c.plan.addNothing()
	if c.line, err = s.sampleLine(ctx, p, c.plan); err != nil {
		return none, err
	}
	// The recorded scores of another version have another scale.
	c.line.parts = slices.DeleteFunc(c.line.parts, func(part linePart) bool {
		return !slices.Contains(part.results[0].Primary().Model.Members(), ref)
	})
	recorded := calls{}
	for _, part := range c.line.parts {
		for _, result := range part.results {
			recorded.add(string(result.ID), new(result.Primary()))
		}
	}
	d := worker.Draft{Validation: validationOf(m), Scores: map[string]float64{}}
	for key, one := range recorded {
		d.Scores[key] = one.score
	}
	return c.matchShare(d, reviewAt), nil
}

// matchShare inverts comparison.score: it returns the stated share for which that method's limit flags as many of the
// good scores as reviewAt does.
func (c *comparison) matchShare(d worker.Draft, reviewAt float64) (matched teach.MatchedShare) {
	c.line.stated = leastShare
	s := c.score(d)
	if !s.fromLine && len(d.Validation.Scores) == 0 {
		return matched
	}
	flagged := countFrom(s.good, reviewAt)
	// The fraction s.share of the scores is proportional to the stated share.
	share := float64(flagged) / float64(len(s.good)) * c.line.stated / s.share
	matched.Share = min(max(math.Ceil(share*1e4-1e-6)/1e4, leastShare), teach.MaxReviewShare)
	matched.FlagsNone = flagged == 0
	matched.Parts = len(s.good)
	if !s.fromLine {
		_, taughtParts, _ := c.plan.goodScores(outOfFold(d.Validation))
		matched.Parts = len(distinct(taughtParts))
	}
	return matched
}

package teach

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/teach/worker"
)

// maxInReview limits how many frames one teaching may send to operators for review. It is enough for the parts that
// normally decide the new threshold: the highest-scoring 5 % of 300 parts, which is 15.
const maxInReview = 20

// suspects returns the frames that passed in production but look defective to the candidate, so that they may be
// escapes. Frames that an operator has reviewed are left out. The highest score comes first.
func (c *comparison) suspects(d worker.Draft) (results []inspection.Result) {
	passed := c.score(d).passed
	slices.SortStableFunc(passed, func(a, b lineFrame) int { return cmp.Compare(d.Scores[b.Key()], d.Scores[a.Key()]) })
	seen := map[inspection.ResultID]bool{}
	for _, f := range passed {
		if d.Scores[f.Key()] >= train.ProposedScore && !seen[f.ID] {
			seen[f.ID] = true
			results = append(results, *f.result)
		}
	}
	return results
}

// sendToReview queues the suspects for review. It fills the queue up to maxInReview, never queues a frame twice, and
// returns how many of the suspects are waiting.
//
// Queueing adds a judgement to the frame but leaves its verdict alone, so no part is stopped.
func (s *Service) sendToReview(
	ctx context.Context, recipe string, candidate inspection.ModelRef, suspects []inspection.Result,
) (waiting int32, err error) {
	if len(suspects) == 0 {
		return 0, nil
	}
	if waiting, err = s.countWaiting(ctx, recipe, suspects); err != nil {
		return 0, err
	}
	var entries []inspection.Entry
	for _, r := range suspects {
		isSent := slices.ContainsFunc(r.Judgements, func(j inspection.Judgement) bool { return j.SpotCheck })
		if !isSent && int(waiting)+len(entries) < maxInReview {
			entries = append(entries, inspection.Entry{Key: r.Frame.Key, Judgement: &inspection.Judgement{
				Kind:      inspection.JudgementRejudge,
				Verdict:   inspection.Review,
				Source:    inspection.SourceModel,
				Detail:    "a learned candidate calls this frame",
				Model:     candidate,
				Node:      s.deps.Node,
				SpotCheck: true,
				At:        time.Now(),
			}})
		}
	}
	if err := s.deps.Results.Commit(ctx, entries); err != nil {
		return 0, fmt.Errorf("send passed frames to review: %w", err)
	}
	return s.countWaiting(ctx, recipe, suspects)
}

// countWaiting returns how many of the given frames are waiting for review. It has to ask the database, because a frame
// is left out of the review queue if it is a duplicate or its part has been inspected again.
func (s *Service) countWaiting(ctx context.Context, recipe string, frames []inspection.Result) (n int32, _ error) {
	page, err := s.deps.Results.List(ctx, inspection.Query{Recipe: recipe, Open: true, Limit: maxDecisions})
	for _, r := range page.Results {
		n += count(slices.ContainsFunc(frames, func(f inspection.Result) bool { return f.ID == r.ID }))
	}
	return n, err
}

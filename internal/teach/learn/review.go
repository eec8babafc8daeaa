package learn

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
)

const (
	// maxInReview limits how many frames retraining may send to operators for review. It is enough for the parts that
	// normally decide the new threshold: the highest-scoring 5 % of 300 parts, which is 15.
	maxInReview = 20
	// tiledSample is roughly how many passed frames are inspected again to test a new tiled model. Such a model is
	// trained on tiles of an image, so training provides no scores for whole frames.
	tiledSample = 60
)

// suspects returns the frames that passed in production but may look defective to the new model version. Frames that an
// operator has reviewed are left out. The highest score comes first.
func (c *comparison) suspects(d worker.Draft) (frames []frame) {
	passed := c.score(d).passed
	for i, f := range passed {
		if d.Scores[f.Key()] >= teach.ProposedScore || c.tiled && i%(1+len(passed)/tiledSample) == 0 {
			frames = append(frames, f)
		}
	}
	slices.SortStableFunc(frames, func(a, b frame) int { return cmp.Compare(d.Scores[b.Key()], d.Scores[a.Key()]) })
	return frames
}

// sendToReview queues the frames in `called` for operator review. These frames passed in production, but the candidate
// model flags them. It fills the queue up to maxInReview, never queues a frame twice, and returns how many are waiting.
//
// Queueing adds a judgement to the frame but leaves its verdict alone, so no part is stopped.
func (s *Service) sendToReview(
	ctx context.Context, p product, line lineSample, candidate inspection.ModelRef, called []frame,
) (waiting int, err error) {
	if len(called) == 0 {
		return 0, nil
	}
	if waiting, err = s.countWaiting(ctx, p, called); err != nil {
		return 0, err
	}
	unsent := map[inspection.ResultID]inspection.Result{}
	for _, part := range line.parts {
		for _, r := range part.results {
			if !slices.ContainsFunc(r.Judgements, func(j inspection.Judgement) bool { return j.SpotCheck }) {
				unsent[r.ID] = r
			}
		}
	}
	var entries []inspection.Entry
	for _, f := range called {
		if r, ok := unsent[f.ID]; ok && waiting+len(entries) < maxInReview {
			delete(unsent, f.ID)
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
	return s.countWaiting(ctx, p, called)
}

// countWaiting returns how many of the given frames are waiting for review. It has to ask the database, because a frame
// is left out of the review queue if it is a duplicate or its part has been inspected again.
func (s *Service) countWaiting(ctx context.Context, p product, frames []frame) (n int, _ error) {
	for name := range p.recipes {
		page, err := s.deps.Results.List(ctx, inspection.Query{Recipe: name, Open: true, Limit: maxDecisions})
		if err != nil {
			return 0, err
		}
		for _, r := range page.Results {
			if slices.ContainsFunc(frames, func(f frame) bool { return f.ID == r.ID }) {
				n++
			}
		}
	}
	return n, nil
}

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
	// maxInReview bounds the work that learning gives operators. It exceeds the 15 parts that set the default cap.
	maxInReview = 20
	// tiledSample is the number of passed frames that are replayed where the worker cannot score them.
	tiledSample = 60
)

// suspects returns the undecided passed frames that a finished draft may call, the highest score first.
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

// sendToReview puts the first of the passed frames that a candidate calls into the review queue, until maxInReview of
// them wait. It returns how many do.
//
// Each gets a judgement that counts for no verdict, so no part is held. A frame is sent only once.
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
				Role:      inspection.RoleRejudge,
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

// countWaiting asks the queue, because that takes no copies and no superseded runs.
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

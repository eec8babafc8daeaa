package learn

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

const (
	maxDecisions  = 1000 // read for each recipe and verdict
	recentFrames  = 500  // of each recipe, for the control set
	controlFrames = 60
)

// decisions returns a product's decided frames and the frames behind training images, the oldest first.
func (s *Service) decisions(ctx context.Context, p product, t models.Training) ([]frame, error) {
	byID := map[inspection.ResultID]inspection.Result{}
	for recipe := range p.recipes {
		for _, v := range []inspection.Verdict{inspection.Pass, inspection.Fail, inspection.Review, inspection.Undetermined} {
			results, err := s.deps.Results.DecidedResults(ctx, recipe, v, maxDecisions)
			if err != nil {
				return nil, err
			}
			for _, r := range results {
				byID[r.ID] = r
			}
		}
	}
	for _, im := range t.Images {
		if _, known := byID[im.Result]; known || im.Result == "" {
			continue
		}
		if r, err := s.deps.Results.Get(ctx, im.Result); err == nil {
			byID[r.ID] = r
		} else if !errors.Is(err, inspection.ErrNotFound) {
			return nil, err
		}
	}
	var frames []frame
	byNumber := func(a, b inspection.Result) int {
		return cmp.Compare(a.Number, b.Number)
	}
	type run struct{ line, station, serial, id string }
	runOf := func(f inspection.Frame) run { return run{f.Key.Line, f.Key.Station, f.Serial, f.RunID} }
	runs := map[run][]inspection.Result{}
	for _, r := range byID {
		if r.Frame.Serial+r.Frame.RunID != "" {
			runs[runOf(r.Frame)] = append(runs[runOf(r.Frame)], r)
		}
	}
	for _, r := range slices.SortedFunc(maps.Values(byID), byNumber) {
		frames = append(frames, p.examplesOf(r, runs[runOf(r.Frame)]...)...)
	}
	return frames, nil
}

// sampleControlSet samples the frames that the active version judged recently.
func (s *Service) sampleControlSet(ctx context.Context, p product, pl *plan) (c controlSet, err error) {
	var passed []frame
	all, called := 0, 0
	var decidedCalls FrameCounts
	for _, recipe := range p.recipeNames() {
		page, err := s.deps.Results.List(ctx, inspection.Query{Recipe: recipe, Products: true, Limit: recentFrames})
		if err != nil {
			return c, err
		}
		var frames []frame
		for _, r := range page.Results {
			if j := r.Primary(); j.Source == inspection.SourceModel && slices.Contains(j.Model.Members(), p.model.Ref) {
				frames = append(frames, p.examplesOf(r)...)
			}
		}
		for _, f := range frames {
			if f.called && (f.label == good || f.label == defective) {
				count(&decidedCalls, f)
			}
			if f.label == defective {
				continue
			}
			all++
			trained := slices.ContainsFunc(f.part, func(key string) bool {
				return pl.trained[pl.parts.find(key)]
			})
			if f.called {
				called++
			} else if f.label == undecided && f.usable && !trained {
				passed = append(passed, f)
			}
		}
	}
	n := min(len(passed), controlFrames)
	for i := range n {
		c.passed = append(c.passed, passed[i*len(passed)/n])
	}
	c.callRate = float64(called) / float64(max(all, 1))
	if d := decidedCalls; d.Good > 0 {
		falseCalls := float64((called+d.Defective)*d.Good) / float64(d.Good+d.Defective)
		c.falseCallRate = falseCalls / (falseCalls + float64(all-called))
	}
	return c, nil
}

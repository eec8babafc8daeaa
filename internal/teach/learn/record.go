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

// maxDecisions is the maximum number of reviewed results that are read per recipe and verdict.
const maxDecisions = 1000

// runKey identifies one run of a part at a station, which may consist of several frames.
type runKey struct{ line, station, serial, id string }

func runOf(f inspection.Frame) runKey { return runKey{f.Key.Line, f.Key.Station, f.Serial, f.RunID} }

// decisions returns, oldest first, all of p's frames that were reviewed by an operator or used in the training t.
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
	runs := map[runKey][]inspection.Result{}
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

package replay

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
)

const (
	// DefaultLiveTime is how long a live replay runs unless its request says otherwise: one shift.
	DefaultLiveTime = 8 * time.Hour
	maxLiveTime     = 30 * 24 * time.Hour
	// A live replay ends early at these limits, so that it cannot fill the database if somebody forgets to stop it.
	maxLiveImages = 250_000
	maxLiveBytes  = 2 << 30
)

// liveFilter validates a request to replay incoming frames, and returns the query that selects those frames. The
// query's time range begins when the replay starts.
func liveFilter(r Replay) (*inspection.Query, error) {
	var q inspection.Query
	if f := r.Filter; f != nil {
		q = inspection.Query{Line: f.Line, Station: f.Station, Lot: f.Lot, Lines: f.Lines}
	}
	switch {
	case !(r.LiveShare > 0 && r.LiveShare <= 1):
		return nil, fmt.Errorf("%w: the share of live frames is %g %%: give more than 0, and at most 100 %%",
			inspection.ErrInvalid, 100*r.LiveShare)
	case r.LiveFor < 0 || r.LiveFor > maxLiveTime:
		return nil, fmt.Errorf("%w: a live replay cannot last %v: give at most 30 days",
			inspection.ErrInvalid, r.LiveFor)
	case r.TestSet != "" || r.Filter != nil && !(r.Filter.From.IsZero() && r.Filter.To.IsZero()):
		return nil, fmt.Errorf("%w: a live replay sees the frames from now on: give no test set and no time range",
			inspection.ErrInvalid)
	}
	q.Recipe = r.Recipe()
	q.Products = true
	q.From = r.Started
	q.To = r.Started.Add(DefaultLiveTime)
	if r.LiveFor > 0 {
		q.To = r.Started.Add(r.LiveFor)
	}
	return &q, nil
}

// WithLiveReport recomputes r.Report if r is a live replay, which tests a change on incoming frames. Such a report is
// never final, because operators may label the frames much later. Other replays are returned unchanged.
func (s *Service) WithLiveReport(ctx context.Context, r Replay) (_ Replay, err error) {
	if r.Live() && r.State != Failed {
		r.Report, err = s.report(ctx, r)
	}
	return r, err
}

// LaterTruth returns a function that updates an image's Truth from the operators' latest dispositions. A live replay
// needs this because it judges frames before anyone has reviewed them. For other replays, the returned function does
// nothing.
func (s *Service) LaterTruth(ctx context.Context, r Replay) (func(*ReplayImage), error) {
	decided := map[inspection.ResultID]inspection.Truth{}
	calls := map[inspection.ResultID]inspection.DecidedCalls{}
	apply := func(im *ReplayImage) {
		if t, ok := decided[im.Result]; ok {
			im.Truth = t
			im.Decided = calls[im.Result]
		}
	}
	if !r.Live() {
		return apply, nil
	}
	q := *r.Filter
	q.Decided = true
	q.Limit = pageSize
	for {
		page, err := s.deps.Store.List(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, result := range page.Results {
			calls[result.ID] = truth.DecidedCalls(result)
			if decided[result.ID], err = s.truthOf(ctx, result); err != nil {
				return nil, err
			}
		}
		if q.Cursor = page.Next; q.Cursor == "" {
			return apply, nil
		}
	}
}

// stopLive ends a live replay and writes its report. It is idempotent.
func (s *Service) stopLive(ctx context.Context, r Replay, by string) (Replay, error) {
	if r.State == Running {
		if err := s.writeReport(ctx, r, "stopped by "+by); err != nil && !errors.Is(err, inspection.ErrStale) {
			return r, err
		}
	}
	return s.Get(ctx, r.ID)
}

// LiveImage returns a live replay's own copy of a frame's image. The error wraps inspection.ErrNotFound if the replay
// stored no copy.
func (s *Service) LiveImage(
	ctx context.Context,
	id string,
	result inspection.ResultID,
) (info inspection.ImageInfo, image inspection.Image, _ error) {
	found, err := s.deps.Store.ReplayImagesOf(ctx, id, []inspection.ResultID{result})
	if err != nil {
		return info, image, err
	}
	if len(found) == 0 || found[0].Image.State != inspection.ImageKept {
		return info, image, fmt.Errorf("%w: replay %s keeps no image of result %s", inspection.ErrNotFound, id, result)
	}
	image, err = s.deps.TestSets.Image(ctx, found[0].Image)
	return found[0].Image, image, err
}

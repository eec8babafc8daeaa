package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/inspection/truth"
)

// fixFilter returns the query that selects the frames for replay r. Frames that arrived after r started are excluded.
// Otherwise the replay would never finish while production continues.
func fixFilter(q inspection.Query, r Replay) (*inspection.Query, error) {
	q.Recipe = r.Recipe()
	q.Products = true
	q.Ascending = true
	q.Cursor = ""
	q.Limit = 0
	if q.To.IsZero() || q.To.After(r.Started) {
		q.To = r.Started
	}
	if !q.From.Before(q.To) {
		return nil, fmt.Errorf(
			"%w: the time range begins at %s, which is not before its end, %s: give an earlier start",
			inspection.ErrInvalid, q.From.UTC().Format(time.RFC3339), q.To.UTC().Format(time.RFC3339),
		)
	}
	return &q, nil
}

// addItems adds test items to a new replay, one page at a time.
func (s *Service) addItems(ctx context.Context, r Replay, items []inspection.TestItem) error {
	id := r.ID
	stop := s.keepLeading(ctx, id)
	defer stop()
	known, err := s.earlierOutcomes(ctx, r)
	if err != nil {
		return err
	}
	for total := 0; ; total += pageSize {
		var page []ReplayImage
		for _, it := range items[total:min(total+pageSize, len(items))] {
			page = append(page, known.apply(ImageOfItem(it)))
		}
		if total+pageSize >= len(items) {
			return s.deps.Store.AddReplayImages(ctx, id, total, page, "")
		}
		if err := s.deps.Store.AddReplayImages(ctx, id, total, page, strconv.Itoa(total+pageSize)); err != nil {
			return err
		}
	}
}

func (s *Service) keepLeading(ctx context.Context, id string) (stop func()) {
	return s.renewing(ctx, func(ctx context.Context) error {
		return s.deps.Store.LeadReplay(ctx, id, s.deps.Node, s.limits.lease)
	})
}

// listFrames adds the frames that match a replay's filter to the replay. It resumes at r.Cursor, in case another node
// began the listing.
func (s *Service) listFrames(ctx context.Context, r RunningReplay) error {
	q := *r.Filter
	q.Limit = pageSize
	q.Cursor = r.Cursor
	for total := r.Total; ; {
		start := time.Now()
		page, err := s.deps.Store.List(ctx, q)
		if errors.Is(err, inspection.ErrInvalid) || errors.Is(err, inspection.ErrDeadline) {
			s.fail(ctx, r.ID, fmt.Errorf("its frames could not be listed: %w", err))
			return nil
		}
		if err != nil {
			return err
		}
		var images []ReplayImage
		for _, result := range page.Results {
			im := imageOfResult(result, r.Baseline)
			if im.Truth, err = s.truthOf(ctx, result); err != nil {
				return err
			}
			images = append(images, im)
		}
		if err := s.deps.Store.AddReplayImages(ctx, r.ID, total, images, page.Next); err != nil {
			return err
		}
		s.changed.Notify()
		total += len(images)
		// Sleep as long as the page took, to leave at least half of the database's time for production.
		if q.Cursor = page.Next; q.Cursor == "" || !syncutil.Sleep(ctx, time.Since(start)) {
			return nil
		}
	}
}

// truthOf returns the ground-truth label that a frame would have in a test set.
func (s *Service) truthOf(ctx context.Context, r inspection.Result) (inspection.Truth, error) {
	f := r.Frame
	if kind := truth.Kind(r, nil); kind != inspection.TestEscape || f.Serial == "" && f.RunID == "" {
		return kind.Truth(), nil
	}
	// The part was judged bad, but no defect was found in this frame. Check the part's other frames, because the defect
	// may be visible only there.
	q := inspection.Query{Line: f.Key.Line, Station: f.Key.Station, Serial: f.Serial, RunID: f.RunID}
	q.Limit = inspection.MaxDispositions
	part, err := s.deps.Store.List(ctx, q)
	return truth.Kind(r, part.Results).Truth(), err
}

func imageOfFrame(f inspection.Frame, info inspection.ImageInfo) ReplayImage {
	info.Ref = "" // Forget the image's location, because the file may be moved before the image is judged.
	info.Node = ""
	return ReplayImage{
		State:     ImageOpen,
		Image:     info,
		Line:      f.Key.Line,
		Station:   f.Key.Station,
		View:      f.View,
		Reference: f.Reference,
		Serial:    f.Serial,
		RunID:     f.RunID,
		Stated:    f.Identity(),
		Budget:    f.Budget,

		Camera:      f.Key.Camera,
		Sensor:      f.Sensor,
		Calibration: f.Calibration,
		LocalTime:   f.LocalTime,
		Expiry:      f.Expiry,
	}
}

// frame returns the frame in which the named recipe judges the image again.
func (im *ReplayImage) frame(recipe string, image inspection.Image) inspection.Frame {
	return inspection.Frame{
		Key:       inspection.FrameKey{Line: im.Line, Station: im.Station, Camera: im.Camera},
		View:      im.View,
		Reference: im.Reference,
		Serial:    im.Stated.Serial,
		Lot:       im.Stated.Lot,
		Recipe:    recipe,
		// Mark the frame as simulated, so that an old image does not affect the monitoring of current lighting.
		Simulated: true,
		Image:     image,

		Sensor:      im.Sensor,
		Calibration: im.Calibration,
		LocalTime:   im.LocalTime,
		Expiry:      im.Expiry,
	}
}

// ImageOfItem returns a test image in the form in which a replay judges it.
func ImageOfItem(it inspection.TestItem) ReplayImage {
	im := imageOfFrame(it.Frame, it.Image)
	im.Serial = cmp.Or(it.Serial, im.Serial)
	im.Result = it.Result
	im.Item = it.ID
	im.File = it.File
	im.Truth = it.Kind.Truth()
	im.Independent = it.Independent()
	im.Class = it.Class
	im.Boxes = it.KnownDefect().Marks
	im.Decided = it.Decided
	if it.Image.State == inspection.ImageLost {
		im.State = ImageMissing
		im.Problem = cmp.Or(it.Missing, "the image is lost")
	}
	return im
}

func imageOfResult(r inspection.Result, baseline Side) ReplayImage {
	im := imageOfFrame(r.Frame, r.Image)
	im.Result = r.ID
	im.Stated = r.StatedIdentity()
	im.Repeated = r.Frozen()
	im.Decided = truth.DecidedCalls(r)
	switch {
	case r.Image.Size == 0:
		im.Problem = "no image of this frame has arrived"
	case r.Image.State == inspection.ImageEvicted:
		im.Problem = "the image was not kept, or retention has deleted it"
	case r.Image.State == inspection.ImageLost:
		im.Problem = "the image is lost"
	}
	if im.Problem != "" {
		im.State = ImageMissing
		im.Image = inspection.ImageInfo{State: r.Image.State}
		return im
	}
	for _, j := range r.Judgements {
		// If production already judged this image with the baseline recipe and model, reuse that judgement. Skip
		// judgements of a resent frame, whose image may have differed. Also skip verdicts that did not come from a
		// model, because their cause may have been temporary.
		ofThisImage := j.Kind == inspection.JudgementPrimary || j.Kind == inspection.JudgementLate
		by := Side{Recipe: j.Recipe, Model: j.Model}
		if ofThisImage && j.Source == inspection.SourceModel && by.Key() == baseline.Key() {
			im.Baseline = stored(j, true)
			im.Recorded = true
			break
		}
	}
	return im
}

// stored returns a copy of j without the heatmap, to save database space. A replay of production frames (ofFilter) can
// have millions of PASS judgements, so those are cut down further, to their verdict, source, timings and classes.
func stored(j inspection.Judgement, ofFilter bool) *inspection.Judgement {
	if ofFilter && j.Verdict == inspection.Pass {
		short := inspection.Judgement{Verdict: j.Verdict, Source: j.Source, Timings: j.Timings}
		short.Regions = slices.DeleteFunc(slices.Clone(j.Regions), func(g inspection.RegionResult) bool {
			return len(inspection.ClassesOf([]inspection.RegionResult{g})) == 0
		})
		if len(short.Regions) == 0 {
			short.Regions = nil
			return &short
		}
		// A containment records this judgement as its evidence if a class has changed.
		short.Recipe = j.Recipe
		short.Model = j.Model
		short.Node = j.Node
		short.At = j.At
		short.Facts = j.Facts
		return &short
	}
	j.Heatmap = nil
	return &j
}

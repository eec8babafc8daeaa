package arming

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

const (
	// maxSeen limits Station.seen, the cache of recent frames. The cache lets a station recognise a resent frame before
	// the original has reached the database.
	maxSeen = 4096
	// clockTick is the resolution of file times and of the Windows clock.
	clockTick = 16 * time.Millisecond

	noRequestReason = "the station was not armed at this node when the image was taken: " +
		"trigger after armed, and let the camera reach the node that runs the station"
	beltReason = "the product has a belt, on which a part can pass unseen, so its station cannot be armed: " +
		"remove the station's PLC, or use a trigger instead of the belt"
)

// assignment remembers which request a frame was assigned to, so that a redelivered frame goes to the same request.
type assignment struct {
	image   image
	request *request // nil if the frame belongs to no request
}

// Delivery is returned by Station.Assign, and tracks a frame until it has been processed. The zero Delivery is for
// frames that need not be matched to a PLC request, and its methods do nothing.
type Delivery struct {
	station *Station
	frame   *assignment
	inDoubt bool
}

// Assign matches a frame to the PLC's current request, and copies that request's serial and RunID into the frame. If
// the match is doubtful, job.ArmDoubt says why.
//
// Callers must assign frames in order of arrival. They must call Prepare on the returned Delivery before recording the
// frame, and must always call Done. The receiver may be nil.
func (s *Station) Assign(ctx context.Context, job *inspection.Job) Delivery {
	f := &job.Frame
	if s != nil && f.IsSetup() {
		s.assignSetup(job)
	}
	if s != nil && !f.Simulated && job.Recipe != nil && job.Recipe.Belt != nil {
		job.ArmDoubt = beltReason // The window matches no request, so a waiting request ends without OK.
		return Delivery{}
	}
	// A frame with a RunID already belongs to a run, and need not be matched to a request. That is not so for a segment
	// from a line-scan camera, whose RunID only links the segments of one long image.
	if s == nil || f.Simulated || f.RunID != "" && f.Segments == 0 {
		return Delivery{}
	}
	recorded := s.isRecorded(ctx, f.Key)
	// Assume that no PLC requested this frame, until a request is found below. A resent frame that is already recorded
	// may keep this mark, but is unaffected because it gets its stored answer.
	job.ArmDoubt = noRequestReason
	var d Delivery
	s.step(func(now time.Time) {
		a := s.seen[f.Key]
		if a == nil {
			if recorded {
				return
			}
			a = &assignment{image: imageOf(job)}
			s.recipe = f.Recipe
			s.views = a.image.requiredViews
			a.request = s.seq.assign(a.image, now)
			s.remember(f.Key, a)
		}
		if r := a.request; r != nil {
			f.Serial = r.serial
			f.RunID = r.runID
			job.ArmDoubt = r.fault
			if r.setup {
				job.ArmDoubt = "the part was requested while the station was in setup mode: inspect it again"
			}
			s.inFlight[r]++
		} else {
			s.warning = inspection.Problemf("IMAGE_WITHOUT_REQUEST", "%s", noRequestReason)
			s.warnedAt = now
		}
		d = Delivery{station: s, frame: a, inDoubt: job.ArmDoubt != ""}
	})
	return d
}

// isRecorded reports whether the store already has a result for the frame, even one that only marks the frame as lost.
// It returns false if the lookup fails, so the frame is then handled as new.
func (s *Station) isRecorded(ctx context.Context, key inspection.FrameKey) bool {
	r, _ := s.recorder.Lookup(ctx, key)
	return len(r.Judgements) > 0
}

func imageOf(job *inspection.Job) image {
	f := &job.Frame
	tick := clockTick
	// The camera's timestamps appear to have whole seconds only, so allow an extra second.
	if !f.CapturedAt.IsZero() && f.CapturedAt.Nanosecond() == 0 {
		tick += time.Second
	}
	im := image{
		view:          f.View,
		requiredViews: job.Recipe.PartSpec().Views,
		latest:        f.Capture.Received.Add(-f.Capture.Age),
	}
	im.earliest = im.latest.Add(-max(0, f.Capture.Uncertainty-tick))
	if f.Exposure > 0 {
		im.exposed = im.earliest.Add(-f.Exposure)
	}
	if !inspection.IsNoRead(f.Serial, nil) {
		im.serial = f.Serial
	}
	return im
}

// remember adds an assignment to a FIFO cache of maxSeen entries. The caller must hold s.mu.
func (s *Station) remember(key inspection.FrameKey, a *assignment) {
	s.seen[key] = a
	s.seenOrder = append(s.seenOrder, key)
	if len(s.seenOrder) > maxSeen {
		delete(s.seen, s.seenOrder[0])
		s.seenOrder = s.seenOrder[1:]
	}
}

// NoteGap handles a camera's report of lost frames. Any part that those frames may have shown is prevented from
// passing. Call Prepare on the returned Delivery before recording g. s may be nil.
func (s *Station) NoteGap(ctx context.Context, g inspection.Gap) Delivery {
	key := g.Key
	key.Seq = g.Last
	if s == nil || g.Simulated || g.RunID != "" || s.isRecorded(ctx, key) {
		return Delivery{}
	}
	s.step(func(now time.Time) {
		if s.seen[key] != nil {
			return
		}
		s.remember(key, &assignment{image: image{earliest: now, latest: now}})
		if g.Part != nil {
			s.recipe = g.Recipe
			s.views = g.Part.Views
		}
		s.seq.noteLostImages(int(g.Last-g.First+1), s.views, now)
	})
	return Delivery{station: s, inDoubt: true}
}

// Prepare must succeed before the frame is recorded. If the frame was unexpected, it may invalidate the runs of other
// parts, and Prepare stores those faults.
//
// This order is safe against crashes and errors: the camera resends any frame that was not recorded, so the faults are
// detected again.
func (d Delivery) Prepare(ctx context.Context) error {
	if !d.inDoubt {
		return nil
	}
	if d.frame != nil && d.frame.request == nil {
		if err := d.station.failStoredRun(ctx, d.frame.image); err != nil {
			return err
		}
	}
	return d.station.recordPending(ctx)
}

// failStoredRun is called when an image arrives without a request. That may be a late image of the previous part, which
// would mean that the part was judged on the wrong image, so failStoredRun keeps the part from passing. It finds the
// part in the database, in case it was requested before a restart or on another node.
func (s *Station) failStoredRun(ctx context.Context, im image) error {
	s.mu.Lock()
	since := s.seq.earliest(im).Add(-s.seq.suspectWindow())
	from := since.Add(-s.seq.timeout)
	s.mu.Unlock()
	page, err := s.store.ListRuns(ctx, trace.RunQuery{
		Line:    s.name.Line,
		Station: s.name.Station,
		From:    from,
		To:      im.latest,
		Limit:   16,
	})
	if err != nil {
		return fmt.Errorf("find the part before an image without a request: %w", err)
	}
	for _, run := range page.Runs {
		if !strings.HasPrefix(run.RunID, inspection.ArmedRunPrefix) {
			continue
		}
		s.step(func(now time.Time) {
			known := s.find(func(r *request) bool { return r.runID == run.RunID }) != nil
			if run.Last.After(since) && !known && run.RunID != s.lastFailedRunID {
				s.lastFailedRunID = run.RunID
				s.seq.fail(
					&request{runID: run.RunID, serial: run.Serial},
					"an image without a request followed, across a restart or at another node, "+
						"and may show this part: inspect it again",
					now,
				)
			}
		})
		break
	}
	return nil
}

// Done marks the frame as no longer being processed, and wakes any goroutines that watch the frame's request.
func (d Delivery) Done() {
	if d.frame == nil || d.frame.request == nil {
		return
	}
	s, r := d.station, d.frame.request
	s.step(func(time.Time) {
		if s.inFlight[r]--; s.inFlight[r] == 0 {
			delete(s.inFlight, r)
		}
		s.wake(r.runID)
	})
}

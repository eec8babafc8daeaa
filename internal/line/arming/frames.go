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
	// maxSeen is how many frames of a station are remembered, to recognise redeliveries before they are recorded.
	maxSeen = 4096
	// clockTick is the resolution of file times and of the Windows clock.
	clockTick = 16 * time.Millisecond

	noRequestReason = "the station was not armed at this node when the image was taken: " +
		"trigger after armed, and let the camera reach the station's holder"
)

// assignment caches the request that a frame got at its first delivery, so that a redelivery gets the same one.
type assignment struct {
	image   image
	request *request // nil: none
}

// Delivery is one attempt to deliver a frame. The zero value stands for a frame that is not subject to arming.
type Delivery struct {
	station *Station
	frame   *assignment
	inDoubt bool
}

// Assign gives a frame the serial and run id of its request, and sets job.ArmDoubt where it may show another part. Call
// it in the order of receipt, then Prepare before the frame is recorded, and Done in any case. s may be nil.
func (s *Station) Assign(ctx context.Context, job *inspection.Job) Delivery {
	f := &job.Frame
	if s != nil && f.IsSetup() {
		s.assignSetup(job)
	}
	// A line-scan client makes up a run id only to join its segments.
	if s == nil || f.Simulated || f.RunID != "" && f.Segments == 0 {
		return Delivery{}
	}
	recorded := s.isRecorded(ctx, f.Key)
	job.ArmDoubt = noRequestReason // does not affect a frame that is answered from its record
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
			s.warning = noRequestReason
			s.warnedAt = now
		}
		d = Delivery{station: s, frame: a, inDoubt: job.ArmDoubt != ""}
	})
	return d
}

// isRecorded reports whether the store has a frame or its gap. After a lookup error the frame counts as new, and its
// capture time decides which request it gets.
func (s *Station) isRecorded(ctx context.Context, key inspection.FrameKey) bool {
	r, _ := s.recorder.Lookup(ctx, key)
	return len(r.Judgements) > 0
}

func imageOf(job *inspection.Job) image {
	f := &job.Frame
	tick := clockTick
	if !f.CapturedAt.IsZero() && f.CapturedAt.Nanosecond() == 0 { // an upload with whole seconds
		tick += time.Second
	}
	im := image{
		view:          f.View,
		requiredViews: job.Recipe.PartSpec().Views,
		latest:        f.Capture.Received.Add(-f.Capture.Age),
	}
	im.earliest = im.latest.Add(-max(0, f.Capture.Doubt-tick))
	if f.Exposure > 0 {
		im.exposed = im.earliest.Add(-f.Exposure)
	}
	if !inspection.IsNoRead(f.Serial, nil) {
		im.serial = f.Serial
	}
	return im
}

// remember adds an assignment to a FIFO cache of maxSeen entries. It is called under mu.
func (s *Station) remember(key inspection.FrameKey, a *assignment) {
	s.seen[key] = a
	s.seenOrder = append(s.seenOrder, key)
	if len(s.seenOrder) > maxSeen {
		delete(s.seen, s.seenOrder[0])
		s.seenOrder = s.seenOrder[1:]
	}
}

// NoteDrop accounts for frames that a camera dropped. Call Prepare before the drop is recorded. s may be nil.
func (s *Station) NoteDrop(ctx context.Context, d inspection.Drop) Delivery {
	key := d.Key
	key.Seq = d.Last
	if s == nil || d.Simulated || d.RunID != "" || s.isRecorded(ctx, key) {
		return Delivery{}
	}
	s.step(func(now time.Time) {
		if s.seen[key] != nil {
			return
		}
		s.remember(key, &assignment{image: image{earliest: now, latest: now}})
		if d.Part != nil {
			s.recipe = d.Recipe
			s.views = d.Part.Views
		}
		s.seq.noteLostImages(int(d.Last-d.First+1), s.views, now)
	})
	return Delivery{station: s, inDoubt: true}
}

// Prepare records the faults that the frame has caused. After an error the frame must stay unrecorded: the camera then
// keeps it, and it causes the faults again if the node dies meanwhile.
func (d Delivery) Prepare(ctx context.Context) error {
	if !d.inDoubt {
		return nil
	}
	if d.frame != nil && d.frame.request == nil {
		if err := d.station.failStoredPart(ctx, d.frame.image); err != nil {
			return err
		}
	}
	return d.station.recordPending(ctx)
}

// failStoredPart fails the part that preceded a stray image, if only the store knows its request: it was made before a
// restart, or at another node.
func (s *Station) failStoredPart(ctx context.Context, im image) error {
	s.mu.Lock()
	since := s.seq.earliest(im).Add(-s.seq.suspectWindow())
	from := since.Add(-s.seq.timeout)
	s.mu.Unlock()
	page, err := s.store.ListParts(ctx, trace.RunQuery{
		Line:    s.name.Line,
		Station: s.name.Station,
		From:    from,
		To:      im.latest,
		Limit:   16,
	})
	if err != nil {
		return fmt.Errorf("find the part before an image without a request: %w", err)
	}
	for _, p := range page.Parts {
		if !strings.HasPrefix(p.RunID, inspection.ArmedRunPrefix) {
			continue
		}
		s.step(func(now time.Time) {
			known := s.find(func(r *request) bool { return r.runID == p.RunID }) != nil
			if p.Last.After(since) && !known && p.RunID != s.lastFailedRunID {
				s.lastFailedRunID = p.RunID
				s.seq.fail(
					&request{runID: p.RunID, serial: p.Serial},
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

// Done ends the delivery.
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

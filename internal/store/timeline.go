package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// maxEpochGap bounds how far a wall clock can advance the timeline. It exceeds any part timeout.
	maxEpochGap = 48 * time.Hour
	// maxEpochs is how many epochs back an age is followed. An older image may have been taken at any time.
	maxEpochs = 64
)

// timeline maps this process's monotonic clock to inspection.Instant.
type timeline struct{ atomic.Pointer[clockSync] }

// clockSync is one moment by both clocks. It is never changed.
type clockSync struct {
	local         time.Time
	at            inspection.Instant
	uncertainty   time.Duration      // at may be off by this much; 0 where the timeline is this process's own
	wall          time.Time          // by a shared database's clock
	epochs        []epoch            // the newest first
	epochsVersion string             // of topicEpochs, when they were read
	first         inspection.Instant // since when this process watches a shared database's clock
}

// epoch begins where no monotonic clock connects the timeline with its past, as after a restart.
type epoch struct {
	start inspection.Instant
	gap   time.Duration // the jump to start, by the wall clock; the real gap is unknown
	// continuous: this process ran through it, and its monotonic clock agrees with the jump.
	continuous bool
}

func (c *clockSync) instant(t time.Time) inspection.Instant {
	return c.at.Add(t.Sub(c.local))
}

func (l *timeline) now() inspection.Instant { return l.Load().instant(time.Now()) }

// Now returns the present on the store's timeline.
func (s *Store) Now() inspection.Instant { return s.w.timeline.now() }

// CaptureTime places a capture on the store's timeline.
func (s *Store) CaptureTime(c inspection.Capture) inspection.CaptureTime {
	return s.w.timeline.Load().captureTime(c)
}

func (c *clockSync) captureTime(of inspection.Capture) inspection.CaptureTime {
	received := c.instant(of.Received)
	taken := received.Add(-of.Age)
	at := inspection.CaptureTime{
		Earliest: taken.Add(-of.Doubt),
		Taken:    taken,
		Latest:   taken,
		Received: received,
	}
	slack := c.uncertaintyAt(of.Received)
	at.Earliest = at.Earliest.Add(-slack)
	at.Latest = at.Latest.Add(slack)
	if len(c.epochs) > 0 { // the interruption may have been much longer than its gap
		at.Latest = max(at.Latest, c.epochs[0].start)
		at.Received = max(at.Received, c.epochs[0].start)
	}
	for i, e := range c.epochs { // or it may have taken no time at all
		if at.Earliest >= e.start {
			break
		}
		if at.Earliest = at.Earliest.Add(-e.gap); i == maxEpochs-1 {
			at.Earliest = 0
		}
	}
	at.Earliest = max(at.Earliest, 0)
	return at
}

// entryCaptureTime returns an entry's capture time. One that says nothing of it was taken when it was received.
func (c *clockSync) entryCaptureTime(e *inspection.Entry) inspection.CaptureTime {
	switch {
	case e.At != inspection.CaptureTime{}:
		return e.At
	case e.Frame != nil && !e.Frame.Capture.Received.IsZero():
		return c.captureTime(e.Frame.Capture)
	}
	exact := *c
	exact.uncertainty = 0
	return exact.captureTime(inspection.Capture{Received: cmp.Or(e.Received, time.Now())})
}

// firstInstant is the minimum start of a new timeline, so that ages can be subtracted even if the clock shows 1970.
const firstInstant = inspection.Instant(1 << 50)

// resumeTimeline goes on after the last instant that was recorded.
func (s *Store) resumeTimeline(ctx context.Context) error {
	if s.cfg.shared() {
		p, err := s.syncClock(ctx, "")
		if err == nil {
			s.lastPulse.Store(&p)
		}
		return err
	}
	sync := &clockSync{local: time.Now()}
	wall := s.cfg.Now()
	err := s.nodePool.Snapshot(ctx, func(q Querier) error {
		var last inspection.Instant
		var lastWall time.Time
		columns := []Column{{"instant", &last}, {"wall", TimeColumn{&lastWall}}}
		err := ReadRow(ctx, q, columns, "revision_counter WHERE one = 1")
		if err != nil {
			return err
		}
		if last == 0 {
			sync.at = max(inspection.Instant(wall.UnixMicro()), firstInstant)
			return nil
		}
		gap := min(max(wall.Sub(lastWall), time.Microsecond), maxEpochGap)
		sync.at = last.Add(gap)
		sync.epochs, err = epochsQuery.All(ctx, q)
		sync.epochs = slices.Insert(sync.epochs, 0, epoch{start: sync.at, gap: gap})
		return err
	})
	if err != nil {
		return fmt.Errorf("store: read the timeline: %w", err)
	}
	s.w.timeline.Store(sync)
	s.w.newEpoch = len(sync.epochs) > 0
	return nil
}

// epochsQuery selects the last epochs, the newest first.
var epochsQuery = SelectRows(func(e *epoch) []Column {
	return []Column{{"start", &e.start}, {"gap_ns", &e.gap}}
}, "epochs ORDER BY start DESC LIMIT $1", maxEpochs)

const insertEpoch = "INSERT INTO epochs (start, gap_ns) VALUES ($1, $2) ON CONFLICT DO NOTHING"

// writeEpoch records this start's epoch with its first change: a node must be able to start on a full disk.
func (t *Tx) writeEpoch() error {
	if !t.w.newEpoch {
		return nil
	}
	e := t.w.timeline.Load().epochs[0]
	_, err := t.Exec(insertEpoch, int64(e.start), int64(e.gap))
	return err
}

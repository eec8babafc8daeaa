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
	// maxClockBreakGap caps how far the store's clock advances across a restart, in case the wall clock is wrong. It is
	// still long enough for every unfinished part to time out.
	maxClockBreakGap = 48 * time.Hour
	// maxClockBreaks is how many breaks in the monotonic clock, such as restarts, are used to estimate capture times.
	// An image taken before the oldest of these breaks is treated as arbitrarily old.
	maxClockBreaks = 64
)

// monotonicClock maps this process's monotonic clock to inspection.Instant.
type monotonicClock struct{ atomic.Pointer[clockSync] }

// clockSync is an immutable pair of simultaneous readings of this process's monotonic clock and the store's clock. It
// is used to convert from the first to the second.
type clockSync struct {
	local       time.Time
	at          inspection.Instant
	uncertainty time.Duration // uncertainty is the maximum error of the field `at`. It is 0 with SQLite.
	wall        time.Time     // wall is the shared database's wall time at the moment `local`.
	// breaks lists the interruptions of the monotonic clock, such as restarts, newest first.
	breaks []clockBreak
	// breaksVersion is the version of the table from which `breaks` was loaded. If the table's version differs,
	// `breaks` is stale.
	breaksVersion string
	first         inspection.Instant // when this process first read the shared database's clock
}

// clockBreak records a break in the store's monotonic clock, such as a restart. No monotonic clock ran during the
// break, so its duration is uncertain.
type clockBreak struct {
	start inspection.Instant
	gap   time.Duration // gap is the length of the interruption, estimated from the wall clock.
	// continuous is true if `gap` is reliable, because this process was running throughout the gap and saw no clock
	// jump.
	continuous bool
}

func (c *clockSync) instant(t time.Time) inspection.Instant {
	return c.at.Add(t.Sub(c.local))
}

func (l *monotonicClock) now() inspection.Instant { return l.Load().instant(time.Now()) }

// Now returns the current time on the store's own clock, which is used to order runs.
func (s *Store) Now() inspection.Instant { return s.w.monotonic.now() }

// CaptureTime converts the time at which an image was captured to the store's clock, with error bounds.
func (s *Store) CaptureTime(c inspection.Capture) inspection.CaptureTime {
	return s.w.monotonic.Load().captureTime(c)
}

func (c *clockSync) captureTime(of inspection.Capture) inspection.CaptureTime {
	received := c.instant(of.Received)
	taken := received.Add(-of.Age)
	at := inspection.CaptureTime{
		Earliest: taken.Add(-of.Uncertainty),
		Taken:    taken,
		Latest:   taken,
		Received: received,
	}
	slack := c.uncertaintyAt(of.Received)
	at.Earliest = at.Earliest.Add(-slack)
	at.Latest = at.Latest.Add(slack)
	// c.breaks[0].start is when the store's clock last resumed after an interruption, such as a restart. The
	// interruption's length is only an estimate, so an image that seems to predate it may really have been taken during
	// it. Extend the latest possible time accordingly.
	if len(c.breaks) > 0 {
		at.Latest = max(at.Latest, c.breaks[0].start)
		at.Received = max(at.Received, c.breaks[0].start)
	}
	// The interruptions may also have been shorter than estimated. Assume the worst case, that they took no time, and
	// move at.Earliest back by the gap of every clock break that starts after it.
	for i, e := range c.breaks {
		if at.Earliest >= e.start {
			break
		}
		if at.Earliest = at.Earliest.Add(-e.gap); i == maxClockBreaks-1 {
			at.Earliest = 0
		}
	}
	at.Earliest = max(at.Earliest, 0)
	return at
}

// entryCaptureTime returns an entry's capture time, which defaults to its time of receipt.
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

// firstInstant is the earliest time at which a new store's clock starts, even if the wall clock shows 1970. It is far
// above zero, so that subtracting an image's age still gives a positive time.
const firstInstant = inspection.Instant(1 << 50)

// resumeClock initialises the monotonic clock so that it continues after the last recorded instant.
func (s *Store) resumeClock(ctx context.Context) error {
	if s.cfg.shared() {
		p, err := s.syncClock(ctx, "")
		if err == nil {
			s.lastPoll.Store(&p)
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
		gap := min(max(wall.Sub(lastWall), time.Microsecond), maxClockBreakGap)
		sync.at = last.Add(gap)
		sync.breaks, err = clockBreaksQuery.All(ctx, q)
		sync.breaks = slices.Insert(sync.breaks, 0, clockBreak{start: sync.at, gap: gap})
		return err
	})
	if err != nil {
		return fmt.Errorf("store: read the timeline: %w", err)
	}
	s.w.monotonic.Store(sync)
	s.w.hasUnsavedBreak = len(sync.breaks) > 0
	return nil
}

// clockBreaksQuery selects the latest interruptions of the store's clock, newest first. Their table is named epochs.
var clockBreaksQuery = SelectRows(func(e *clockBreak) []Column {
	return []Column{{"start", &e.start}, {"gap_ns", &e.gap}}
}, "epochs ORDER BY start DESC LIMIT $1", maxClockBreaks)

const insertClockBreak = "INSERT INTO epochs (start, gap_ns) VALUES ($1, $2) ON CONFLICT DO NOTHING"

// writeClockBreak records the break in the monotonic clock that this node's restart caused. It does so once, with the
// node's first write. Doing it at startup would prevent a node from starting on a full disk.
func (t *Tx) writeClockBreak() error {
	if !t.w.hasUnsavedBreak {
		return nil
	}
	e := t.w.monotonic.Load().breaks[0]
	_, err := t.Exec(insertClockBreak, int64(e.start), int64(e.gap))
	return err
}

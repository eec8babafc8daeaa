package store

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// In a cluster, all nodes order events by the database server's clock plus an offset. Each node detects jumps of that
// clock by comparing it with its own monotonic clock, and records each jump as a clock break. After a backward jump the
// node also raises the offset, so that time never goes backwards.

const (
	// stepTolerance is the largest jump of the database server's clock that is ignored.
	stepTolerance = 100 * time.Millisecond
	// driftDivisor bounds the drift between two clocks to 1/2000 of the elapsed time. That is 500 ppm, the fastest rate
	// at which NTP adjusts a clock.
	driftDivisor = 2000
)

// WallClock returns the current wall time. In a cluster it follows the database server's clock, so that all nodes
// agree.
func (s *Store) WallClock() time.Time { return s.cfg.Now() }

func (s *Store) sharedWall() time.Time {
	c := s.w.monotonic.Load()
	return c.wall.Add(time.Since(c.local))
}

// clockSample is one reading of the server's clock.
type clockSample struct {
	clockSync
	poll changePoll
	// newest is the latest timestamp stored in the database. sampleClock reads it only when it reloads the clock
	// breaks, and otherwise leaves it zero.
	newest inspection.Instant
}

// sampleClock reads the database server's clock, together with the state of the given journal. It reloads the list of
// clock breaks only if that list has changed.
func (s *Store) sampleClock(ctx context.Context, journal string) (c clockSample, err error) {
	if known := s.w.monotonic.Load(); known != nil {
		before := time.Now()
		if c.poll, err = s.pollChanges(ctx, s.leases, journal); err != nil {
			return c, err
		}
		if c.setClock(before); c.breaksVersion == known.breaksVersion {
			c.breaks = slices.Clone(known.breaks)
			return c, nil
		}
	}
	err = sharedSnapshot(ctx, s.leases, func(q Querier) error {
		const newestInstant = `SELECT greatest(instant, (SELECT max(renewed) FROM journals), (SELECT max(start) FROM epochs))
			FROM revision_counter`
		before := time.Now()
		err := readBatch{
			changePollQuery(journal).oneInto(&c.poll),
			clockBreaksQuery.allInto(&c.breaks),
			SelectValues[inspection.Instant](newestInstant).oneInto(&c.newest),
		}.run(ctx, q)
		c.setClock(before)
		return err
	})
	return c, err
}

// setClock fills in the sample's times from the server's reply in c.poll. The argument `before` is the local time at
// which the query was sent.
func (c *clockSample) setClock(before time.Time) {
	c.uncertainty = time.Since(before)/2 + time.Microsecond
	c.local = before.Add(c.uncertainty)
	c.at = c.poll.server.now()
	c.wall = c.poll.server.clock
	c.breaksVersion = c.poll.version(topicClockBreaks)
}

// syncClock synchronises this process with the cluster's clock. It also returns the current status of the database and
// of the given journal.
func (s *Store) syncClock(ctx context.Context, journal string) (changePoll, error) {
	s.syncing.Lock()
	defer s.syncing.Unlock()
	c, err := s.sampleClock(ctx, journal)
	if err != nil {
		return changePoll{}, fmt.Errorf("read the database's clock: %w", err)
	}
	known := s.w.monotonic.Load()
	if raise, begin := c.correction(known); raise > 0 || begin != nil {
		if err = s.correctClock(ctx, c.poll.server, raise, begin); err == nil {
			c, err = s.sampleClock(ctx, journal)
		}
		if err != nil {
			return changePoll{}, fmt.Errorf("follow a step of the database's clock: %w", err)
		}
	}
	c.markContinuousBreaks(known)
	// A slow round trip makes a clock reading imprecise. If the previous reading (`known`) is still more precise than c
	// and agrees with it, keep using that one.
	if known != nil {
		at := known.instant(c.local)
		slack := known.uncertaintyAt(c.local)
		if slack < c.uncertainty && at.Sub(c.at).Abs() <= slack+c.uncertainty {
			c.wall = c.wall.Add(at.Sub(c.at))
			c.at = at
			c.uncertainty = slack
		}
	}
	s.w.monotonic.Store(&c.clockSync)
	return c.poll, nil
}

// correction checks whether the database server's clock has jumped between the previous reading, `known` (nil at
// startup), and c. If so, `raise` is the amount to add to the clock offset, and `begin` is the new clock break that
// marks the jump.
func (c *clockSample) correction(known *clockSync) (raise time.Duration, begin *clockBreak) {
	if known == nil {
		switch gap := c.at.Sub(c.newest); {
		case gap < -stepTolerance:
			return -gap, &clockBreak{start: c.newest + 1}
		// No node has been running for a while, so the clock may have jumped unnoticed.
		case c.newest > 0 && gap > DefaultLease:
			return 0, &clockBreak{start: c.at, gap: gap}
		}
		return 0, nil
	}
	step := c.at.Sub(known.instant(c.local))
	slack := known.uncertaintyAt(c.local) + c.uncertainty
	// If the clock has jumped, we do not know exactly when. Assume the latest possible moment, so that every frame
	// captured before this reading counts as before the jump.
	latest := c.at.Add(c.uncertainty)
	switch {
	case step < -slack-stepTolerance:
		// The clock jumped backwards. The size of the jump is known only to within ±slack, so assume the worst case.
		// The correction may then be up to 2*slack too large.
		raise = slack - step
		return raise, &clockBreak{start: latest.Add(raise), gap: 2 * slack}
	// The clock jumped forwards, and no other node has recorded the jump yet.
	case step > slack+stepTolerance && c.lastBreak() <= known.lastBreak():
		return 0, &clockBreak{start: latest, gap: step + slack}
	}
	return 0, nil
}

// markContinuousBreaks marks the recorded clock breaks that are false alarms. A node that starts after a database
// outage records a jump just in case. If this process ran through the outage and saw a steady clock, it can ignore that
// jump. Its frames from the outage then keep their exact order.
func (c *clockSync) markContinuousBreaks(known *clockSync) {
	if c.first = c.at; known == nil {
		return
	}
	c.first = known.first
	steady := c.at.Sub(known.instant(c.local)).Abs() <= known.uncertaintyAt(c.local)+c.uncertainty+stepTolerance
	for i, e := range c.breaks {
		e.continuous = true
		c.breaks[i].continuous = slices.Contains(known.breaks, e) ||
			steady && e.start > known.lastBreak() && e.start.Add(-e.gap) >= known.first
	}
}

func (s *Store) correctClock(ctx context.Context, server serverRow, raise time.Duration, begin *clockBreak) error {
	if begin != nil {
		if _, err := s.leases.ExecContext(ctx, insertClockBreak, int64(begin.start), int64(begin.gap)); err != nil {
			return err
		}
	}
	if raise > 0 {
		s.log.Warn("the database's clock was set back: let its machine follow an NTP server",
			"by", raise.Round(time.Millisecond))
		_, err := s.leases.ExecContext(ctx, "UPDATE server SET clock_offset = $2 WHERE clock_offset = $1",
			server.offset, server.offset+raise.Microseconds())
		if err != nil {
			return err
		}
	}
	return nil
}

// uncertaintyAt returns the maximum error in converting the local time t to an Instant. It is 0 with SQLite, where
// Instants come from the local clock.
func (c *clockSync) uncertaintyAt(t time.Time) time.Duration {
	if c.uncertainty == 0 {
		return 0
	}
	return c.uncertainty + t.Sub(c.local).Abs()/driftDivisor
}

// lastBreak returns when the store's clock was last interrupted, for example by a restart. It returns 0 if that has
// never happened.
func (c *clockSync) lastBreak() inspection.Instant {
	if len(c.breaks) == 0 {
		return 0
	}
	return c.breaks[0].start
}

// widenByBreaks widens the error bounds of `at` to cover clock breaks that were unknown when `at` was computed. `known`
// is the start of the latest clock break that was known then.
func (c *clockSync) widenByBreaks(at inspection.CaptureTime, known inspection.Instant) inspection.CaptureTime {
	for _, e := range slices.Backward(c.breaks) {
		// A clock jump may have happened up to DefaultLease before it was recorded, so include frames received in that
		// period.
		if e.start > known && !e.continuous && at.Received > e.start.Add(-e.gap-DefaultLease) {
			at.Earliest = min(at.Earliest, e.start)
			at.Latest = at.Latest.Add(e.gap)
			at.Received = at.Received.Add(e.gap)
		}
	}
	now := c.instant(time.Now()).Add(c.uncertaintyAt(time.Now()))
	return inspection.CaptureTime{
		Earliest: min(at.Earliest, now),
		Taken:    min(at.Taken, now),
		Latest:   min(at.Latest, now),
		Received: min(at.Received, now),
	}
}

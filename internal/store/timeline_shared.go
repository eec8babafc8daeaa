package store

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// On a shared database the timeline is the server's clock plus an offset. The nodes' monotonic clocks watch it: where
// it steps they begin an epoch, and where it steps back they also raise the offset.

const (
	// stepTolerance is by how much the server's clock may step unnoticed.
	stepTolerance = 100 * time.Millisecond
	// driftDivisor bounds how fast two clocks drift apart: 1/2000 is 500 ppm, the most that NTP slews.
	driftDivisor = 2000
)

// WallClock returns the date by the database's clock, which is the same at all nodes.
func (s *Store) WallClock() time.Time { return s.cfg.Now() }

func (s *Store) sharedWall() time.Time {
	c := s.w.timeline.Load()
	return c.wall.Add(time.Since(c.local))
}

// clockSample is one reading of the server's clock.
type clockSample struct {
	clockSync
	server serverRow
	newest inspection.Instant // that was recorded
}

func (s *Store) sampleClock(ctx context.Context) (c clockSample, err error) {
	err = sharedSnapshot(ctx, s.leases, func(q querier) error {
		const newestInstant = `SELECT greatest(instant, (SELECT max(renewed) FROM journals), (SELECT max(start) FROM epochs))
			FROM revision_counter`
		before := time.Now()
		err := readBatch{
			serverQuery.oneInto(&c.server),
			epochsQuery.allInto(&c.epochs),
			selectValues[inspection.Instant](newestInstant).oneInto(&c.newest),
		}.run(ctx, q)

		c.uncertainty = time.Since(before)/2 + time.Microsecond
		c.local = before.Add(c.uncertainty)
		c.at = c.server.now()
		c.wall = c.server.clock
		return err
	})
	return c, err
}

// syncClock ties this process's monotonic clock to the timeline.
func (s *Store) syncClock(ctx context.Context) (serverRow, error) {
	s.syncing.Lock()
	defer s.syncing.Unlock()
	c, err := s.sampleClock(ctx)
	if err != nil {
		return serverRow{}, fmt.Errorf("read the database's clock: %w", err)
	}
	known := s.w.timeline.Load()
	if raise, begin := c.correction(known); raise > 0 || begin != nil {
		if c, err = s.correctClock(ctx, c, raise, begin); err != nil {
			return serverRow{}, fmt.Errorf("follow a step of the database's clock: %w", err)
		}
	}
	c.markContinuousEpochs(known)
	if known != nil { // an earlier sample with a shorter round trip may be more precise
		at := known.instant(c.local)
		slack := known.uncertaintyAt(c.local)
		if slack < c.uncertainty && at.Sub(c.at).Abs() <= slack+c.uncertainty {
			c.wall = c.wall.Add(at.Sub(c.at))
			c.at = at
			c.uncertainty = slack
		}
	}
	s.w.timeline.Store(&c.clockSync)
	return c.server, nil
}

// correction compares a sample with the previous state, which is nil at the start.
func (c *clockSample) correction(known *clockSync) (raise time.Duration, begin *epoch) {
	if known == nil {
		switch gap := c.at.Sub(c.newest); {
		case gap < -stepTolerance:
			return -gap, &epoch{start: c.newest + 1}
		case c.newest > 0 && gap > DefaultLease: // no node was watching the clock
			return 0, &epoch{start: c.at, gap: gap}
		}
		return 0, nil
	}
	step := c.at.Sub(known.instant(c.local))
	slack := known.uncertaintyAt(c.local) + c.uncertainty
	latest := c.at.Add(c.uncertainty) // an epoch must begin after every frame that was taken before the sample
	switch {
	case step < -slack-stepTolerance:
		// The step is known only to within slack. Raised by its upper bound, the timeline jumps ahead by up to twice
		// that.
		raise = slack - step
		return raise, &epoch{start: latest.Add(raise), gap: 2 * slack}
	case step > slack+stepTolerance && c.epoch() <= known.epoch(): // else another node has noticed it
		return 0, &epoch{start: latest, gap: step + slack}
	}
	return 0, nil
}

// markContinuousEpochs marks the new epochs over which this process saw no step. A node that starts at the end of an
// outage begins one, and that must not put in doubt the order of all that the other nodes journaled meanwhile.
func (c *clockSync) markContinuousEpochs(known *clockSync) {
	if c.first = c.at; known == nil {
		return
	}
	c.first = known.first
	steady := c.at.Sub(known.instant(c.local)).Abs() <= known.uncertaintyAt(c.local)+c.uncertainty+stepTolerance
	for i, e := range c.epochs {
		e.continuous = true
		c.epochs[i].continuous = slices.Contains(known.epochs, e) ||
			steady && e.start > known.epoch() && e.start.Add(-e.gap) >= known.first
	}
}

func (s *Store) correctClock(
	ctx context.Context,
	c clockSample,
	raise time.Duration,
	begin *epoch,
) (clockSample, error) {
	if begin != nil {
		if _, err := s.leases.ExecContext(ctx, insertEpoch, int64(begin.start), int64(begin.gap)); err != nil {
			return c, err
		}
	}
	if raise > 0 {
		s.log.Warn(
			"the database's clock was set back: let its machine follow an NTP server",
			"by",
			raise.Round(time.Millisecond),
		)
		if _, err := s.leases.ExecContext(
			ctx,
			"UPDATE server SET clock_offset = $2 WHERE clock_offset = $1",
			c.server.offset,
			c.server.offset+raise.Microseconds(),
		); err != nil {
			return c, err
		}
	}
	return s.sampleClock(ctx)
}

// uncertaintyAt bounds the error of instant(t). It is 0 for a store whose timeline is this process's own.
func (c *clockSync) uncertaintyAt(t time.Time) time.Duration {
	if c.uncertainty == 0 {
		return 0
	}
	return c.uncertainty + t.Sub(c.local).Abs()/driftDivisor
}

// epoch returns the start of the newest epoch, or 0.
func (c *clockSync) epoch() inspection.Instant {
	if len(c.epochs) == 0 {
		return 0
	}
	return c.epochs[0].start
}

// widenByEpochs widens a capture time by the epochs that began after known, which its node had not seen.
func (c *clockSync) widenByEpochs(at inspection.CaptureTime, known inspection.Instant) inspection.CaptureTime {
	for _, e := range slices.Backward(c.epochs) {
		// An epoch begins when the step is noticed, which is within a lease of it.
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

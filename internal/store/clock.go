package store

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// clockWatch detects jumps of the wall clock by comparing it with the monotonic clock.
type clockWatch struct {
	mu sync.Mutex
	// wall is the wall clock reading against which jumps are detected. WatchClock sets it on the first call and after
	// each jump.
	wall time.Time
	at   time.Time // monotonic time at which wall was read
}

const (
	// clockTolerance is the smallest jump of the wall clock that is detected. Smaller jumps go unnoticed, so two
	// timestamps that are closer than this may be in the wrong order.
	clockTolerance = time.Second
	// maxClockReadTime is the longest allowed gap between reading the wall clock and the monotonic clock. A longer gap
	// suggests that the goroutine was preempted, so the pair of readings is discarded.
	maxClockReadTime = 100 * time.Millisecond
)

// WatchClock checks whether the wall clock has jumped since the last call, and records and logs any jump (see
// interlock.Facts.ClockSteps). Call it about once a second. A system suspend counts as a jump. The first call compares
// the clock with the time of the last recorded result.
func (s *Store) WatchClock(ctx context.Context) error {
	w := &s.clock
	w.mu.Lock()
	defer w.mu.Unlock()
	before := time.Now()
	wall := s.cfg.Now().Round(0)
	at := time.Now()
	if at.Sub(before) > maxClockReadTime {
		return nil
	}
	var moved time.Duration
	if w.wall.IsZero() {
		last, err := s.lastRecorded(ctx)
		if err != nil {
			return fmt.Errorf("store: compare the clock with the last record: %w", err)
		}
		moved = min(wall.Sub(last), 0)
	} else {
		moved = wall.Sub(w.wall) - at.Sub(w.at)
	}
	if moved.Abs() >= clockTolerance {
		if err := s.recordClockStep(ctx, moved.Abs()); err != nil {
			return fmt.Errorf("store: note that the clock was set: %w", err)
		}
		s.log.Warn("the clock was set: times of earlier parts are off by as much; let the machine follow an NTP server",
			"by", moved.Round(time.Millisecond))
	} else if !w.wall.IsZero() {
		return nil
	}
	w.wall = wall
	w.at = at
	return nil
}

// lastRecorded returns when the last result was recorded; the zero time if there is none.
func (s *Store) lastRecorded(ctx context.Context) (time.Time, error) {
	columns := func(at *time.Time) []Column {
		return []Column{{"recorded", TimeColumn{at}}}
	}
	return ReadFirst(ctx, s.nodePool, SelectRows(columns, "results ORDER BY n DESC LIMIT 1"))
}

func (s *Store) recordClockStep(ctx context.Context, by time.Duration) error {
	const upsert = `INSERT INTO clock_steps (n, step_us) SELECT revision, $1 FROM revision_counter WHERE one = 1
		ON CONFLICT (n) DO UPDATE SET step_us = clock_steps.step_us + excluded.step_us`
	return s.w.transact(ctx, func(t *Tx) error {
		_, err := t.Exec(upsert, by.Microseconds())
		return err
	})
}

// readClockSteps prepares a query for the total size of all wall clock jumps since `run` was recorded. Running the
// query stores that total in *steps.
func readClockSteps(run *runRow, steps *time.Duration) batchedRead {
	const query = "SELECT coalesce(sum(step_us), 0) FROM clock_steps WHERE n >= $1"
	return SelectValues[int64](query, run.n).then(func(sum []int64) {
		*steps = time.Duration(firstOrZero(sum)) * time.Microsecond
	})
}

package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

const (
	oneDay = 24 * time.Hour
	// checkpointEvery is how often the age clock is saved. An image may outlive its retention by that much.
	checkpointEvery = time.Hour
	// longestStop is the longest downtime that counts towards age: a long weekend. A longer one is indistinguishable
	// from a wrong clock and counts as zero.
	longestStop = 4 * oneDay
	// A wall clock step above doubtfulStep suspends deletion for doubtFor, so that NTP or an admin can correct it.
	doubtfulStep = oneDay
	doubtFor     = time.Hour
	// firstYear is before any release of this program. A clock that shows an earlier year was never set.
	firstYear = 2025
)

// ageClock measures the store's time: monotonic uptime plus plausible downtime. Deletion is irreversible, so an image
// must be old by both this clock and the wall clock. The zero value is not loaded yet.
type ageClock struct {
	loaded         bool
	offset         time.Duration // the store's time minus ImagesConfig.Monotonic
	elapsed        time.Duration // the store's time at the last tick
	wall           time.Time     // the same moment
	nextCheckpoint time.Duration
	doubtUntil     time.Duration
}

// resume continues from the last checkpoint, which elapsed and wall hold.
func (c *ageClock) resume(wall time.Time, monotonic time.Duration) {
	if c.wall.IsZero() {
		c.wall = wall
	}
	if stop := wall.Sub(c.wall); stop >= 0 && stop <= longestStop {
		c.elapsed = c.elapsed + stop
		c.wall = wall
	}
	c.loaded = true
	c.offset = c.elapsed - monotonic
}

// tick advances the clock, and reports whether the wall clock is in doubt.
func (c *ageClock) tick(wall time.Time, monotonic time.Duration) (doubt bool) {
	elapsed := c.offset + monotonic
	if wall.Sub(c.wall.Add(elapsed-c.elapsed)).Abs() > doubtfulStep {
		c.doubtUntil = elapsed + doubtFor
	}
	c.elapsed = elapsed
	c.wall = wall
	return elapsed < c.doubtUntil || wall.Year() < firstYear
}

// advanceClock ticks the store's time and records it when that is due.
func (im *Images) advanceClock(ctx context.Context, now time.Time) error {
	c := &im.clock
	monotonic := im.cfg.Monotonic()
	node := im.store.cfg.holder()
	if !c.loaded {
		var elapsed int64
		err := im.store.snapshot(ctx, im.store.nodePool, func(q querier) error {
			rows, err := q.QueryContext(
				ctx,
				"SELECT elapsed, wall FROM age_checkpoints WHERE node = ?1 ORDER BY elapsed DESC LIMIT 1",
				node,
			)
			if err != nil {
				return err
			}
			return one(rows, &elapsed, timeColumn{&c.wall})
		})
		if err != nil && !errors.Is(err, sql.ErrNoRows) {
			return err
		}
		c.elapsed = time.Duration(elapsed) * time.Microsecond
		c.resume(now, monotonic)
	}
	if doubt := c.tick(now, monotonic); !im.clockInDoubt.Swap(doubt) && doubt {
		im.log.Warn(clockWarning, "clock", now)
	}
	if c.elapsed < c.nextCheckpoint {
		return nil
	}
	err := im.store.w.transact(ctx, func(t *tx) error {
		_, err := t.exec(
			`INSERT INTO age_checkpoints (node, elapsed, wall, revision) VALUES (?1, ?2, ?3, (SELECT revision FROM revision_counter))
			ON CONFLICT (node, elapsed) DO UPDATE SET wall = excluded.wall`,
			node,
			c.elapsed.Microseconds(),
			now.UnixMicro(),
		)
		return err
	})
	if err == nil {
		c.nextCheckpoint = c.elapsed + checkpointEvery
	}
	return err
}

const clockWarning = "the clock is in doubt (not set, stepped by more than a day, or days after the last run), " +
	"so nothing is deleted for its age: check the date; if it is right, this ends within an hour"

// Warnings says when deletion by age is suspended, when operators lose images, and when the bucket fails.
func (im *Images) Warnings() (warnings []string) {
	if im.clockInDoubt.Load() {
		warnings = append(warnings, clockWarning)
	}
	if at := im.evictedOpen.Load(); at != nil && time.Since(*at) < time.Hour {
		warnings = append(warnings, "images that awaited review were deleted for space within the last hour: "+
			"raise images.budget, free disk space, or lower images.days")
	}
	if fault := im.bucketFault.Load(); fault != nil {
		warnings = append(warnings, *fault)
	}
	return warnings
}

// cutoff is an age limit by both clocks. The zero value selects nothing.
type cutoff struct {
	revision int64 // the last one that is old enough by the store's time
	wall     int64 // microseconds
}

// partitionAges are the cutoffs for beginning a partition and for dropping one.
type partitionAges struct{ period, kept cutoff }

func (im *Images) cutoff(ctx context.Context, now time.Time, days int) (c cutoff, err error) {
	if days == 0 || days > int(im.clock.elapsed/oneDay) {
		return c, nil
	}
	age := time.Duration(days) * oneDay
	c.wall = now.Add(-age).UnixMicro()
	c.revision, err = im.store.queryInt(
		ctx,
		"SELECT revision FROM age_checkpoints WHERE node = ?1 AND elapsed <= ?2 ORDER BY elapsed DESC LIMIT 1",
		im.store.cfg.holder(),
		(im.clock.elapsed - age).Microseconds(),
	)
	return c, err
}

// publishCutoffs lets the goroutines for the bucket and for partitions know what is old.
func (im *Images) publishCutoffs(ctx context.Context, now time.Time) error {
	periodDays := defaultPeriodDays
	if im.cfg.ResultDays > 0 {
		periodDays = max(im.cfg.ResultDays/partitionsKept, 1)
	}
	objects, err1 := im.cutoff(ctx, now, im.cfg.Days)
	period, err2 := im.cutoff(ctx, now, periodDays)
	kept, err3 := im.cutoff(ctx, now, im.cfg.ResultDays)
	im.bucketCutoff.Store(&objects)
	im.partitionAges.Store(&partitionAges{period, kept})
	return errors.Join(err1, err2, err3)
}

// expired selects images of rank ?1 that were received before the wall time ?2 and recorded before the store's time ?3.
// readImages adds the node as ?5.
const expired = `image_state = 'kept' AND ` + evictionRank + ` = ?1 AND received < ?2
	AND n <= (SELECT c.revision FROM age_checkpoints c WHERE c.node = ?5 AND c.elapsed <= ?3 ORDER BY c.elapsed DESC LIMIT 1)
	ORDER BY n LIMIT ?4`

// expire evicts the images that are older than their retention period.
func (im *Images) expire(ctx context.Context, now time.Time) error {
	if im.cfg.PassDays == 0 && im.cfg.Days == 0 && !im.store.cfg.shared() {
		return nil
	}
	if err := im.advanceClock(ctx, now.Round(0)); err != nil {
		return fmt.Errorf("record the age of images: %w", err)
	}
	if im.clockInDoubt.Load() {
		return nil
	}
	if err := im.publishCutoffs(ctx, now); err != nil {
		return fmt.Errorf("read what is old: %w", err)
	}
	for rank, days := range [...]int{
		rankPass:       im.cfg.PassDays,
		rankBulk:       im.cfg.Days,
		rankReviewed:   im.cfg.Days,
		rankUnreviewed: im.cfg.Days,
	} {
		if days == 0 || days > int(im.clock.elapsed/oneDay) {
			continue
		}
		age := time.Duration(days) * oneDay
		for {
			rows, err := im.store.readImages(
				ctx,
				expired,
				rank,
				now.Add(-age).UnixMicro(),
				(im.clock.elapsed - age).Microseconds(),
				shedBatch,
			)
			if err != nil {
				return fmt.Errorf("find images older than %d days: %w", days, err)
			}
			if len(rows) == 0 {
				break
			}
			if err := im.evict(ctx, rows, "age"); err != nil {
				return err
			}
		}
	}
	return nil
}

package images

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	oneDay = 24 * time.Hour
	// checkpointEvery is how often the store saves the clock by which images age. An image can outlive its retention
	// period by up to this long.
	checkpointEvery = time.Hour
	// maxDowntime is the longest shutdown during which images still age, enough for a long weekend. A longer gap adds
	// nothing to their age, because it could just as well be a wrong clock.
	maxDowntime = 4 * oneDay
	// If the wall clock jumps by more than suspiciousStep, deletion by age pauses for suspensionTime. This gives NTP or
	// an admin time to correct the clock.
	suspiciousStep = oneDay
	suspensionTime = time.Hour
	// firstYear predates every version of Assay, so a clock that shows an earlier year was never set.
	firstYear = 2025
)

// ageClock keeps images from being deleted too early when the system date is wrong. It measures time by adding up the
// node's uptime and any plausible downtime. An image expires only when it is old enough by both this clock and the wall
// clock.
//
// Call the resume method before using an ageClock.
type ageClock struct {
	loaded         bool
	offset         time.Duration // offset is added to Config.Monotonic to get this clock's reading.
	elapsed        time.Duration // elapsed is this clock's reading at the last call to tick.
	wall           time.Time     // the wall clock at the last tick
	nextCheckpoint time.Duration
	doubtUntil     time.Duration
}

// resume starts the clock from the last checkpoint, which the caller has loaded into c.elapsed and c.wall.
func (c *ageClock) resume(wall time.Time, monotonic time.Duration) {
	if c.wall.IsZero() {
		c.wall = wall
	}
	if stop := wall.Sub(c.wall); stop >= 0 && stop <= maxDowntime {
		c.elapsed = c.elapsed + stop
		c.wall = wall
	}
	c.loaded = true
	c.offset = c.elapsed - monotonic
}

// tick advances the clock. It reports whether the wall clock is unreliable, because it has recently jumped or was never
// set.
func (c *ageClock) tick(wall time.Time, monotonic time.Duration) (doubt bool) {
	elapsed := c.offset + monotonic
	if wall.Sub(c.wall.Add(elapsed-c.elapsed)).Abs() > suspiciousStep {
		c.doubtUntil = elapsed + suspensionTime
	}
	c.elapsed = elapsed
	c.wall = wall
	return elapsed < c.doubtUntil || wall.Year() < firstYear
}

// advanceClock updates the clock that measures the age of images, and periodically saves its reading to the database.
func (im *Store) advanceClock(ctx context.Context, now time.Time) error {
	c := &im.clock
	monotonic := im.cfg.Monotonic()
	if !c.loaded {
		last, err := im.index.LastCheckpoint(ctx)
		if err != nil {
			return err
		}
		c.elapsed = last.Elapsed
		c.wall = last.Wall
		c.resume(now, monotonic)
	}
	if doubt := c.tick(now, monotonic); !im.clockInDoubt.Swap(doubt) && doubt {
		im.log.Warn(clockWarning, "clock", now)
	}
	if c.elapsed < c.nextCheckpoint {
		return nil
	}
	err := im.index.SaveCheckpoint(ctx, Checkpoint{Elapsed: c.elapsed, Wall: now})
	if err == nil {
		c.nextCheckpoint = c.elapsed + checkpointEvery
	}
	return err
}

const clockWarning = "the clock is in doubt (not set, stepped by more than a day, or days after the last run), " +
	"so nothing is deleted for its age: check the date; if it is right, this ends within an hour"

// Warnings returns a message for each current problem: an unreliable clock, images deleted before their review, or a
// failing storage bucket.
func (im *Store) Warnings() (warnings []inspection.Problem) {
	if im.clockInDoubt.Load() {
		warnings = append(warnings, inspection.Problemf("CLOCK_IN_DOUBT", clockWarning))
	}
	if at := im.evictedOpen.Load(); at != nil && time.Since(*at) < time.Hour {
		warnings = append(warnings, inspection.Problemf("OPEN_IMAGES_EVICTED",
			"images that awaited review were deleted for space within the last hour: "+
				"raise images.budget, free disk space, or lower retention.image_days"))
	}
	if fault := im.bucketFault.Load(); fault != nil {
		warnings = append(warnings, inspection.Problemf("BUCKET_FAILING", "%s", *fault))
	}
	return warnings
}

// cutoff returns a Cutoff that selects data older than the given number of days. The Cutoff selects nothing if days is
// 0, or if no data can be that old yet.
func (im *Store) cutoff(ctx context.Context, now time.Time, days int) (Cutoff, error) {
	if days == 0 || days > int(im.clock.elapsed/oneDay) {
		return Cutoff{}, nil
	}
	age := time.Duration(days) * oneDay
	revision, err := im.index.RevisionAt(ctx, im.clock.elapsed-age)
	return Cutoff{Revision: revision, Wall: now.Add(-age).UnixMicro()}, err
}

// cutoffs says which uploaded images and results are old enough to delete, as of the last call to Retain.
type cutoffs struct {
	periods Retention
	objects Cutoff
	results ResultAges
	round   int64 // round is the age clock's round; see sparedScan.
}

// publishCutoffs computes the current age limits and stores them in im.cutoffs. Other goroutines use the limits to
// delete old uploaded images and old results.
func (im *Store) publishCutoffs(ctx context.Context, now time.Time, periods Retention) error {
	objects, objectsErr := im.cutoff(ctx, now, periods.Days)
	rotate, rotateErr := im.cutoff(ctx, now, im.index.PartitionDays(periods.ResultDays))
	drop, dropErr := im.cutoff(ctx, now, periods.ResultDays)

	im.cutoffs.Store(&cutoffs{periods, objects, ResultAges{
		Rotate: rotate,
		Drop:   drop,
		Days:   periods.ResultDays,
	}, im.clock.round()})
	return errors.Join(objectsErr, rotateErr, dropErr)
}

// mayDelete must be called just before expired data is deleted. It returns false if the retention settings no longer
// equal `periods`, or if the system clock looks wrong.
func (im *Store) mayDelete(ctx context.Context, periods Retention) bool {
	current, err := im.cfg.Retention(ctx)
	return err == nil && current == periods && !im.clockInDoubt.Load()
}

// expire evicts the images that are older than their retention period, unless they are spared.
func (im *Store) expire(ctx context.Context, now time.Time) error {
	periods, err := im.cfg.Retention(ctx)
	if err != nil {
		return fmt.Errorf("read the retention periods: %w", err)
	}
	if periods.PassDays == 0 && periods.Days == 0 && !im.owner.Shared {
		im.cutoffs.Store(nil)
		return nil
	}
	if err := im.advanceClock(ctx, now.Round(0)); err != nil {
		return fmt.Errorf("record the age of images: %w", err)
	}
	if im.clockInDoubt.Load() {
		return nil
	}
	if err := im.publishCutoffs(ctx, now, periods); err != nil {
		return fmt.Errorf("read what is old: %w", err)
	}
	for rank := range RankSpotCheck { // All images of the higher ranks are spared.
		if err := im.expireRank(ctx, now, periods, rank); err != nil && !errors.Is(err, errPeriodsInDoubt) {
			return err
		}
	}
	return nil
}

// errPeriodsInDoubt ends a deletion for which mayDelete has returned false.
var errPeriodsInDoubt = errors.New("the retention periods or the clock have changed")

func (im *Store) expireRank(ctx context.Context, now time.Time, periods Retention, rank Rank) error {
	days := periods.Days
	if rank == RankPass {
		days = periods.PassDays
	}
	if days == 0 || days > int(im.clock.elapsed/oneDay) {
		return nil
	}
	age := time.Duration(days) * oneDay
	before := Checkpoint{Elapsed: im.clock.elapsed - age, Wall: now.Add(-age)}
	scan := &im.sparedFiles[rank]
	round := im.clock.round()
	evict := func(rows []File) error {
		if !im.mayDelete(ctx, periods) {
			return errPeriodsInDoubt
		}
		return im.evict(ctx, rows, causeAge)
	}
	for {
		rows, err := im.index.ExpiredFiles(ctx, rank, before, scan.position(round), evictionBatch)
		if err != nil {
			return fmt.Errorf("find images older than %d days: %w", days, err)
		}
		if len(rows) == 0 {
			return nil
		}
		if err := deleteUnspared(ctx, im.index, scan, round, rows, evict); err != nil {
			return err
		}
	}
}

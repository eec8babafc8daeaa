package images

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/scratch"
)

// evictionBatch is how many images are evicted in one transaction.
const evictionBatch = 200

// runRetention is the goroutine that evicts images by age and for space.
func (im *Store) runRetention(ctx context.Context) {
	tick := time.NewTicker(im.cfg.RetainEvery)
	defer tick.Stop()
	for {
		if err := im.Retain(ctx); err != nil && ctx.Err() == nil {
			im.log.Error("retention of images failed; retrying", "error", err, "again_in", im.cfg.RetainEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-im.retainNow:
			// Pause for a second, because on a full disk every new image requests another pass.
			if !syncutil.Sleep(ctx, time.Second) {
				return
			}
		}
	}
}

// Retain deletes expired images. It then deletes further images, lowest Rank first and then oldest first, until both of
// these are true:
//   - The images fit in Config.Budget.
//   - The disk has room for Config.MinFree, the reserve file, and any images that were recently refused for lack of
//     space.
//
// The Store also calls Retain periodically by itself.
func (im *Store) Retain(ctx context.Context) error {
	select { // Allow only one call at a time, because two calls would delete twice as much as needed.
	case im.retaining <- struct{}{}:
		defer func() { <-im.retaining }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	now := im.index.WallClock()
	// Expiring old images may fail because the disk is full, so call freeSpace even after an error.
	expireErr := im.expire(ctx, now)
	if err := im.freeSpace(ctx); err != nil {
		im.canEvict.Store(false)
		return errors.Join(expireErr, err)
	}
	if left, err := im.index.EvictableFiles(ctx, 1); err == nil {
		im.canEvict.Store(len(left) > 0)
	}
	im.recreateReserveFile()
	im.sampleGrowth(now)
	return expireErr
}

// freeSpace deletes images until they fit in Config.Budget and the disk has enough free space, or until no images are
// left.
func (im *Store) freeSpace(ctx context.Context) error {
	wanted := im.space.takeRefusedBytes(im.cfg.QueueBytes)
	for {
		over, cause, err := im.bytesToFree(ctx, wanted)
		if err != nil || over <= 0 {
			return err
		}
		if cause == causeMinFree && im.shrinkTeachingCache(over) {
			continue
		}
		rows, err := im.index.EvictableFiles(ctx, evictionBatch)
		if err != nil {
			return fmt.Errorf("find images to evict: %w", err)
		}
		if len(rows) == 0 {
			return nil
		}
		enough := 0
		for sum := int64(0); enough < len(rows) && sum < over; enough++ {
			sum += rows[enough].Size
		}
		// A failed query must not keep the disk full, so it only raises the warning.
		if spared, err := sparedAmong(ctx, im.index, rows[:enough]); len(spared) > 0 || err != nil {
			im.evictedOpen.Store(new(time.Now()))
		}
		if err := im.evict(ctx, rows[:enough], cause); err != nil {
			return err
		}
	}
}

// shrinkTeachingCache tries to free `size` bytes of the images' disk, so that the cache costs no image. It reports
// whether it has deleted anything.
func (im *Store) shrinkTeachingCache(size int64) bool {
	dir := filepath.Join(im.owner.DataDir, datadir.TeachingCacheDir)
	cacheDisk, cacheErr := scratch.Measure(dir)
	imageDisk, imageErr := scratch.Measure(im.dir)
	return cacheErr == nil && imageErr == nil && cacheDisk.SameAs(imageDisk) && diskcache.Evict(dir, size) > 0
}

// bytesToFree returns how many bytes of images must be deleted, and why. It aims for `wanted` bytes more than the
// minimum free space, so that new images have room.
func (im *Store) bytesToFree(ctx context.Context, wanted int64) (int64, string, error) {
	if im.cfg.Budget > 0 {
		// Read keptBytes before calling Totals. In this order, an image stored in between is counted twice rather than
		// missed. At worst, the cleanup then runs a little early.
		before := im.keptBytes.Load()
		totals, err := im.index.Totals(ctx)
		if err != nil {
			return 0, "", err
		}
		im.budgetEnd.Store(before + im.cfg.Budget - totals.Images[inspection.ImageKept].Bytes)
		if over := totals.Images[inspection.ImageKept].Bytes - im.cfg.Budget; over > 0 {
			return over, causeBudget, nil
		}
	}
	if im.requiredFree(im.cfg.MinFree) > 0 {
		free, minFree, err := im.measureDisk(ctx)
		if err != nil {
			return 0, "", err
		}
		if over := im.requiredFree(minFree) + wanted - free; over > 0 {
			return over, causeMinFree, nil
		}
	}
	return 0, "", nil
}

// Discard deletes the given images from this node, regardless of their retention period.
func (im *Store) Discard(ctx context.Context, files []File) error {
	return im.evict(ctx, files, causeAge)
}

// evict deletes images. It updates the database first, so that a crash never leaves a row that points to a missing
// file.
//
// Failure to remove a file is an error. If it were ignored, the caller would keep evicting images without ever freeing
// space.
func (im *Store) evict(ctx context.Context, rows []File, cause string) error {
	changes := make([]StateChange, len(rows))
	ids := make([]inspection.ResultID, len(rows))
	for i, r := range rows {
		ids[i] = r.ID
		changes[i] = StateChange{
			ID:   r.ID,
			From: inspection.ImageKept,
			To:   inspection.ImageEvicted,
		}
	}
	if im.cfg.BeforeEviction != nil && len(ids) > 0 {
		im.cfg.BeforeEviction(ctx, im, ids)
	}
	if err := im.changeStates(ctx, changes); err != nil {
		return fmt.Errorf("evict images for %s: %w", cause, err)
	}
	im.m.discarded.WithLabelValues(inspection.ImageEvicted.String(), cause).Add(float64(len(rows)))
	var left int
	var first error
	for _, r := range rows {
		if err := im.root.Remove(r.Ref); err != nil && !errors.Is(err, fs.ErrNotExist) {
			if left++; first == nil {
				first = err
			}
		}
	}
	if left > 0 {
		return fmt.Errorf(
			"%d files of images that were evicted for %s are left until the next start, check the images folder: %w",
			left, cause, first,
		)
	}
	return nil
}

package images

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/scratch"
)

// spaceState tracks the images that could not be stored for lack of disk space. It is used to decide how much space to
// free, and to warn the user.
type spaceState struct {
	mu sync.Mutex
	// refused counts the bytes of images that did not fit on the disk. It is reset when space is freed.
	refused  int64
	size     int64 // size is the size of the last image that did not fit. It is reset to 0 when an image is stored.
	refusing bool  // refusing is true if the last write failed although the disk seemed to have room.
}

// recordRefused notes that an image did not fit on the disk. It reports whether this is the first such image since the
// last successful write.
func (r *spaceState) recordRefused(size int64, refusing bool) (first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first = r.size == 0
	r.refused += size
	r.size = max(size, 1)
	r.refusing = refusing
	return first
}

// recordStored notes that an image was written. It reports whether the previous image had failed to fit on the disk.
func (r *spaceState) recordStored() (first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first = r.size > 0
	r.size = 0
	r.refusing = false
	return first
}

// takeRefusedBytes returns and resets the number of image bytes that did not fit on the disk. The result is capped at
// `limit`, but the cap is raised if needed to cover the last refused image.
func (r *spaceState) takeRefusedBytes(limit int64) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := min(r.refused, max(limit, r.size))
	r.refused = 0
	return n
}

// measureDisk returns the free bytes on the image disk and the required minimum, which it also stores in im.minFree.
//
// Temporary data must not cause images to be deleted, so its size is subtracted from Config.MinFree (ADR 0132).
func (im *Store) measureDisk(ctx context.Context) (free, minFree int64, _ error) {
	// TemporaryBytes may change while the disk is being measured, so read it before and after, and use the larger
	// value.
	before, errBefore := im.index.TemporaryBytes(ctx)
	disk, err := scratch.Measure(im.dir)
	if err != nil {
		return 0, 0, fmt.Errorf("images: read free disk space: %w", err)
	}
	after, errAfter := im.index.TemporaryBytes(ctx)
	if err := cmp.Or(errBefore, errAfter); err != nil {
		return 0, 0, err
	}
	if data, err := scratch.Measure(im.owner.DataDir); err == nil && data.SameAs(disk) {
		disk.Borrowed += max(before, after)
	}
	// Temporary data (Borrowed) will soon be freed, so let it count towards MinFree. But always require some space that
	// is really free, so that the database can still write.
	minFree = max(im.cfg.MinFree-disk.Borrowed, min(im.cfg.MinFree, disk.Floor/2))
	im.minFree.Store(minFree)
	return disk.Free, minFree, nil
}

// admit returns the reason why an image cannot be written now, or "" if it can.
func (im *Store) admit(p Pending) (cause string) {
	size := p.Info.Size
	free, err := datadir.FreeBytes(im.dir)
	if err != nil {
		free = math.MaxInt64 // The free space is unknown, so assume that the image fits.
	}
	if free-size < im.cfg.MinFree {
		im.triggerRetention()
	}
	// The cached im.minFree may be too high, because it falls when temporary files are created. Refresh it before
	// refusing the image.
	if im.noSpaceCause(free, size, p.priority()) == causeMinFree {
		if now, _, err := im.measureDisk(context.Background()); err == nil {
			free = now
		}
	}
	return im.noSpaceCause(free, size, p.priority())
}

// noSpaceCause returns why an image of `size` bytes does not fit on the disk, or "" if it fits.
//
// In the steady state, stored images leave only about minFree bytes free. So a new image may take the free space down
// to minFree/2, as long as there are old images that Retain can then evict. Evidence may take it down to minFree/4, so
// that a flood of other images cannot use up its room before Retain has run.
func (im *Store) noSpaceCause(free, size int64, of priority) (cause string) {
	limit := im.minFree.Load()
	if im.canEvict.Load() {
		limit /= 2
		if of == priorityEvidence {
			limit /= 2
		}
	}
	switch {
	case !im.reserveFile.exists(): // The emergency reserve is gone, so leave the remaining space to the database.
		return causeDisk
	case limit > 0 && free-size < limit:
		return causeMinFree
	}
	return ""
}

// requiredFree returns how many bytes of the disk should be free. This is normally minFree. If the reserve file is
// missing, extra room is needed to recreate it.
func (im *Store) requiredFree(minFree int64) int64 {
	if im.reserveFile.exists() {
		return minFree
	}
	return minFree + 2*im.reserveFile.size
}

// notKeptRemedy returns advice for the user if images are being refused for lack of space, and otherwise "".
func (im *Store) notKeptRemedy(free int64) (remedy string) {
	im.space.mu.Lock()
	size := im.space.size
	refusing := im.space.refusing
	im.space.mu.Unlock()
	if !refusing && im.noSpaceCause(free, size, priorityOrdinary) == "" {
		return ""
	}
	return im.remedy(free, size)
}

// remedy returns advice on how to make room for an image of size bytes.
func (im *Store) remedy(free, size int64) string {
	const mib = 1 << 20
	missing := im.requiredFree(im.minFree.Load()) + size - free
	mibs := (missing + mib - 1) / mib
	switch {
	case missing <= 0:
		return "the data disk has free space: if this persists, check its quota, its inodes, and that it can be written to"
	case missing <= im.cfg.MinFree:
		return fmt.Sprintf("free %d MiB on the data disk, or lower images.min_free by as much", mibs)
	}
	return fmt.Sprintf("free %d MiB on the data disk", mibs)
}

// refuse discards an image for lack of disk space, and triggers the deletion of older images. It logs only the first
// refusal in a row. Set `refusing` if the disk actually rejected a write.
func (g *writeGroup) refuse(p Pending, cause string, refusing bool) {
	im := g.im
	g.discard(p, inspection.ImageEvicted, cause)
	if im.space.recordRefused(p.Info.Size, refusing) {
		free, _ := datadir.FreeBytes(im.dir)
		im.log.Warn("no images are kept",
			"cause", cause, "remedy", im.remedy(free, p.Info.Size), "free", free, "min_free", im.cfg.MinFree)
	}
	im.triggerRetention()
}

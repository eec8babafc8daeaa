package images

import (
	"fmt"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
)

// spaceState tracks images refused for lack of disk space, for retention and the status.
type spaceState struct {
	mu       sync.Mutex
	refused  int64 // bytes refused since the last retention run
	size     int64 // of the last refused image; 0 if one was kept since
	refusing bool  // a write failed despite free space; false if an image was kept since
}

// recordRefused records a refused image, and reports whether it is the first since one was kept.
func (r *spaceState) recordRefused(size int64, refusing bool) (first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first = r.size == 0
	r.refused += size
	r.size = max(size, 1)
	r.refusing = refusing
	return first
}

// recordStored records a stored image, and reports whether it is the first since one was refused.
func (r *spaceState) recordStored() (first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first = r.size > 0
	r.size = 0
	r.refusing = false
	return first
}

// takeRefusedBytes returns the bytes refused since the last call, capped at limit or one image, whichever is larger.
func (r *spaceState) takeRefusedBytes(limit int64) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := min(r.refused, max(limit, r.size))
	r.refused = 0
	return n
}

// noSpaceCause says why there is no space for an image of size bytes, empty where there is.
func (im *Store) noSpaceCause(free, size int64) (cause string) {
	switch {
	case !im.reserveFile.exists(): // the database needs the remaining space
		return causeDisk
	case im.cfg.MinFree > 0 && free-size < im.cfg.MinFree:
		return causeMinFree
	}
	return ""
}

// requiredFree is what must be free before images are kept: MinFree, and twice the reserve file while it is still to be
// made.
func (im *Store) requiredFree() int64 {
	if im.reserveFile.exists() {
		return im.cfg.MinFree
	}
	return im.cfg.MinFree + 2*im.reserveFile.size
}

// notKeptRemedy says what to do so that images are kept again, empty while they are.
func (im *Store) notKeptRemedy(free int64) (remedy string) {
	im.space.mu.Lock()
	size := im.space.size
	refusing := im.space.refusing
	im.space.mu.Unlock()
	if !refusing && im.noSpaceCause(free, size) == "" {
		return ""
	}
	return im.remedy(free, size)
}

// remedy is the next step if there is no space for an image of size bytes.
func (im *Store) remedy(free, size int64) string {
	const mib = 1 << 20
	missing := im.requiredFree() + size - free
	mibs := (missing + mib - 1) / mib
	switch {
	case missing <= 0:
		return "the data disk has free space: if this persists, check its quota, its inodes, and that it can be written to"
	case missing <= im.cfg.MinFree:
		return fmt.Sprintf("free %d MiB on the data disk, or lower images.min_free by as much", mibs)
	}
	return fmt.Sprintf("free %d MiB on the data disk", mibs)
}

// refuse sheds an image for lack of space, triggers retention, and logs the first occurrence. refusing means that the
// write itself failed.
func (g *writeGroup) refuse(p Pending, cause string, refusing bool) {
	im := g.im
	g.discard(p, inspection.ImageShed, cause)
	if im.space.recordRefused(p.Info.Size, refusing) {
		free, _ := datadir.FreeBytes(im.dir)
		im.log.Warn("no images are kept",
			"cause", cause, "remedy", im.remedy(free, p.Info.Size), "free", free, "min_free", im.cfg.MinFree)
	}
	im.triggerRetention()
}

package images

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
	"github.com/assay-vision/assay/internal/datadir"
)

const (
	// coresPerHasher limits hashing to a quarter of a large node, so that the other cores remain for the verdicts.
	coresPerHasher = 4
	// groupFiles is the maximum number of files that are synced in one batch.
	groupFiles = 64
	// maxPendingChanges is how many changes to image states may be queued for the database. Further changes are
	// dropped, which leaves those states wrong until the node restarts.
	maxPendingChanges = 100_000
	// changeRetryEvery is how often a failed database update of image states is retried.
	changeRetryEvery  = time.Second
	deferredPollEvery = 50 * time.Millisecond // how often the writer checks whether deferred images can be written
)

// These are the reasons for discarding an image, used as values of a metric label.
const (
	causeQueue   = "queue_full"
	causeMinFree = "min_free"
	causeDisk    = "disk_full"
	causeFault   = "write_fault"
	causeDigest  = "digest"
	causeBudget  = "budget"
	causeAge     = "age"
)

// unsyncedFile is an image file that has been written but not yet synced to disk.
type unsyncedFile struct {
	image  Pending
	file   *os.File
	tmp    string
	size   int64
	sha256 string
}

// runWriter writes queued images to files until the Store is closed. It syncs the files and records them in the
// database in batches.
//
// A Store runs one main writer, and an extra writer for each hasher. The extra writers take images only while the queue
// is long. All hashers can then be busy while one writer waits for the disk or the database.
func (g *writeGroup) runWriter() {
	im := g.im
	work := im.work
	if g.isExtra {
		work = im.extraWork
	}
	timer := time.NewTimer(time.Hour)
	timer.Stop()
	for {
		select {
		case <-work:
		case <-timer.C:
			g.finish()
		case <-im.done:
			for g.writeNext() {
				if len(g.files) >= groupFiles {
					g.finish()
				}
			}
			g.finish()
			return
		}
		for g.writeNext() {
			if len(g.files) >= groupFiles || time.Since(g.began) >= im.cfg.SyncEvery {
				g.finish()
			}
		}
		switch {
		case len(g.files) > 0 || len(g.newChanges) > 0:
			timer.Reset(max(0, im.cfg.SyncEvery-time.Since(g.began)))
		case g.deferring:
			timer.Reset(deferredPollEvery)
		case len(g.changes) > 0:
			timer.Reset(changeRetryEvery)
		}
	}
}

// writeGroup is a batch of images that are synced together and recorded in one transaction.
type writeGroup struct {
	im         *Store
	isExtra    bool // isExtra is true if the group belongs to an extra writer.
	files      []unsyncedFile
	began      time.Time     // began is when the batch's first file was written.
	newChanges []StateChange // the state changes of the current batch
	// changes contains the image state changes from earlier batches that still have to be written to the database.
	changes []StateChange
	taken   []inspection.ResultID // taken lists all images of this batch, including discarded ones.
	// deferring is true if the queue contained postponed images when it was last checked.
	deferring bool
}

// writeNext writes one queued image. It returns false if none is to be written now.
func (g *writeGroup) writeNext() bool {
	im := g.im
	im.mu.Lock()
	if g.isExtra && !im.queue.needsExtraWriter() {
		im.mu.Unlock()
		return false
	}
	busy := len(im.queue.deferred) > 0 && !im.closed && im.cfg.Busy()
	p, ok, evicted := im.queue.take(busy, time.Now())
	g.deferring = !g.isExtra && len(im.queue.deferred) > 0
	im.mu.Unlock()
	if len(g.files) == 0 && len(g.newChanges) == 0 {
		g.began = time.Now()
	}
	for _, s := range evicted {
		g.taken = append(g.taken, s.ID)
		g.discard(s, inspection.ImageEvicted, causeQueue)
	}
	if !ok {
		return false
	}
	g.taken = append(g.taken, p.ID)
	g.put(p)
	size := int64(p.Data.Len())
	p.Data.Release()
	im.mu.Lock()
	im.queue.bytes -= size
	im.mu.Unlock()
	return true
}

// discard records that an image is not kept.
func (g *writeGroup) discard(p Pending, to inspection.ImageState, cause string) {
	g.im.m.discarded.WithLabelValues(to.String(), cause).Inc()
	g.newChanges = append(g.newChanges, StateChange{ID: p.ID, From: inspection.ImagePending, To: to})
}

// put writes an image's bytes into a temporary file.
func (g *writeGroup) put(p Pending) {
	im := g.im
	if cause := im.admit(p); cause != "" {
		g.refuse(p, cause, false)
		return
	}
	w, err := im.writeFile(p)
	switch {
	case errors.Is(err, errDigest):
		im.log.Error("an image does not match its recorded size or checksum",
			"result", p.ID, "frame", p.Key.String(), "error", err)
		g.discard(p, inspection.ImageLost, causeDigest)
	case err != nil:
		g.handleError(p, err)
	default:
		w.image.Data = nil
		g.files = append(g.files, w)
	}
}

// handleError records that image p could not be written. If the disk is full, the image is recorded as deliberately
// dropped. Any other error makes it ImageLost.
func (g *writeGroup) handleError(p Pending, err error) {
	if errors.Is(datadir.Classify(err), inspection.ErrDiskFull) && !errors.Is(err, fs.ErrPermission) {
		g.refuse(p, causeDisk, true)
		return
	}
	g.im.log.Error("an image could not be written", "result", p.ID, "error", err)
	g.discard(p, inspection.ImageLost, causeFault)
}

var errDigest = errors.New("size or XXH128 differ")

// writeFile writes an image, verifies its size and XXH128, and computes its SHA-256. The caller owns the open file.
func (im *Store) writeFile(p Pending) (_ unsyncedFile, err error) {
	w := unsyncedFile{image: p, tmp: path.Join(datadir.ImagesTempDir, fmt.Sprintf("%s.%d", p.ID, im.serial.Add(1)))}
	w.file, err = im.root.OpenFile(w.tmp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o640)
	if err != nil {
		return w, err
	}
	defer func() {
		if err != nil {
			_ = w.file.Close()
			_ = im.root.Remove(w.tmp)
		}
	}()
	file := p.Data.Bytes()
	if im.cfg.Compress && !im.isBehind(p) {
		file = compress(p.Info, file)
	}
	if err := writeImage(w.file, file); err != nil {
		return w, err
	}
	w.size = int64(len(file))
	// Hash after writing, in order to detect a camera that has overwritten its shared memory during the write.
	hashes := im.hash(p.Data.Bytes())
	got := hashes.xxh128()
	if int64(p.Data.Len()) != p.Info.Size || got != p.Info.XXH128 && p.Info.Format != inspection.FormatReduced {
		return w, fmt.Errorf("%w: %d bytes with %s, the result says %d with %s",
			errDigest, p.Data.Len(), got, p.Info.Size, p.Info.XXH128)
	}
	w.sha256 = hashes.sha256()
	return w, nil
}

// hash computes an image's checksums without holding up the goroutines that receive, commit and answer frames. Only a
// few writers hash at a time, and each yields after each chunk, because Go would preempt it only after 10 ms.
func (im *Store) hash(data []byte) *checksums {
	im.hashing <- struct{}{}
	defer func() { <-im.hashing }()
	hashes := newChecksums()
	// Write computes both XXH128 and SHA-256. Small chunks keep the data in the CPU cache between the two.
	for part := range slices.Chunk(data, 256<<10) {
		_, _ = hashes.Write(part) // never fails
		runtime.Gosched()
	}
	return hashes
}

// isBehind reports whether the write queue is so long that p should be written uncompressed to catch up. Deliberately
// postponed images cannot cause this on their own, because Config.DeferBytes is below the limit used here.
func (im *Store) isBehind(p Pending) bool {
	im.mu.Lock()
	defer im.mu.Unlock()
	return im.queue.bytes-p.Info.Size > im.cfg.QueueBytes/3
}

// writeImage writes data into a new file.
func writeImage(f *os.File, data []byte) error {
	n, err := writeDirect(f, data)
	if err == nil && n < len(data) {
		_, err = f.Write(data[n:])
		startWriteback(f)
	}
	return err
}

// finish syncs and renames the group's files, and records the new state of each image.
func (g *writeGroup) finish() {
	defer g.notifyReaders()
	dirs := map[string][]StateChange{}
	for _, w := range g.files {
		ref := Path(w.image.ID, w.image.Received, w.image.Info.Format)
		saved := w.image.Info.Size - w.size
		if saved > 0 {
			ref += compressedSuffix
		}
		if err := g.im.syncAndRename(w, ref); err != nil {
			_ = g.im.root.Remove(w.tmp)
			g.handleError(w.image, err)
			continue
		}
		if g.im.space.recordStored() {
			g.im.log.Info("images are kept again")
		}
		dir := path.Dir(ref)
		dirs[dir] = append(dirs[dir], StateChange{
			ID:     w.image.ID,
			From:   inspection.ImagePending,
			To:     inspection.ImageKept,
			Ref:    ref,
			Size:   w.size,
			Saved:  saved,
			SHA256: w.sha256,
			XXH128: w.image.Info.XXH128,
		})
	}
	for dir, changes := range dirs {
		if err := atomicfile.SyncDir(filepath.Join(g.im.dir, dir)); err != nil {
			// Without the sync, a crash could lose the files in this folder, so do not mark the images as stored. The
			// files are checked when the node next starts.
			g.im.log.Error("an image folder could not be synced", "folder", dir, "error", err)
			continue
		}
		g.newChanges = append(g.newChanges, changes...)
	}
	g.files = g.files[:0]
	if space := maxPendingChanges - len(g.changes); len(g.newChanges) > space {
		g.im.log.Error("image state changes are dropped: the rows stay pending until the next start",
			"images", len(g.newChanges)-space)
		g.newChanges = g.newChanges[:space]
	}
	g.changes = append(g.changes, g.newChanges...)
	g.newChanges = g.newChanges[:0]
	if len(g.changes) == 0 {
		return
	}
	if err := g.im.recordWritten(context.Background(), g.changes); err != nil {
		g.im.log.Warn("images are written and not marked yet", "images", len(g.changes), "error", err)
		return
	}
	for _, m := range g.changes {
		if m.To == inspection.ImageKept {
			g.im.m.kept.Inc()
			g.im.keptBytes.Add(m.Size)
			g.im.canEvict.Store(true)
		}
	}
	g.changes = g.changes[:0]
	if g.im.keptBytes.Load() > g.im.budgetEnd.Load() {
		g.im.triggerRetention()
	}
}

// notifyReaders wakes the Open calls that are waiting for images of this group.
func (g *writeGroup) notifyReaders() {
	g.im.mu.Lock()
	defer g.im.mu.Unlock()
	for _, id := range g.taken {
		close(g.im.unmarked[id])
		delete(g.im.unmarked, id)
	}
	g.taken = g.taken[:0]
}

// syncAndRename syncs a temporary file and renames it to ref. It closes the file even on error.
func (im *Store) syncAndRename(w unsyncedFile, ref string) error {
	err := w.file.Sync()
	if cerr := w.file.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		return err
	}
	// No other writer may use a new day's folder before its ancestors are synced.
	im.renaming.Lock()
	defer im.renaming.Unlock()
	err = im.root.Rename(w.tmp, ref)
	if errors.Is(err, fs.ErrNotExist) {
		if err := im.makeDayDir(path.Dir(ref)); err != nil {
			return err
		}
		err = im.root.Rename(w.tmp, ref)
	}
	return err
}

// makeDayDir creates the folder of a day and syncs its ancestors.
func (im *Store) makeDayDir(day string) error {
	if err := im.root.MkdirAll(day, 0o750); err != nil {
		return err
	}
	for d := path.Dir(day); ; d = path.Dir(d) {
		if err := atomicfile.SyncDir(filepath.Join(im.dir, d)); err != nil {
			return err
		}
		if d == "." {
			return nil
		}
	}
}

// triggerRetention asks the background goroutine to delete old images now. It does not block.
func (im *Store) triggerRetention() { wake(im.retainNow) }

// recordWritten records whether each new image was stored, discarded or lost. It writes to the node's journal if there
// is one, and otherwise to the database.
func (im *Store) recordWritten(ctx context.Context, changes []StateChange) error {
	if journaled, err := im.index.JournalStates(ctx, changes); journaled {
		return err
	}
	return im.changeStates(ctx, changes)
}

package images

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/bucket"
	"github.com/assay-vision/assay/internal/datadir"
)

// Config configures image storage and retention. The zero value keeps everything until the disk is full.
type Config struct {
	// QueueBytes limits the total size of the images that are waiting to be written. Zero means 64 MiB.
	QueueBytes int64
	// Cores is the number of CPU cores that the node may use. The store hashes one image at a time for each four cores,
	// and at least one.
	Cores int
	// SyncEvery is how long written files are collected before they are synced to disk together. 0 means 50 ms.
	SyncEvery time.Duration
	Budget    int64 // Budget limits the total size of the stored images, in bytes. Zero means no limit.
	MinFree   int64 // MinFree is how many bytes of the disk images must leave free for the database.
	// Compress compresses images that contain raw pixels when they are written to disk. They are decompressed when read
	// or uploaded.
	Compress bool
	// ReserveSize is the size in bytes of a placeholder file, which is deleted to make room when the disk fills up. 0
	// means 8 MiB.
	ReserveSize int64
	RetainEvery time.Duration // how often retention runs; 0 means a minute

	// Busy reports whether inspection needs all the CPUs. While it does, the store postpones writing the images of
	// passed frames by up to datadir.MaxImageDelay, and in an overload also those of late frames. Busy may be nil, and
	// must not block.
	Busy func() bool
	// DeferBytes limits the total size of the images whose write is postponed because of Busy. The default and the
	// maximum are both QueueBytes / 4.
	DeferBytes int64

	// Retention returns the current retention periods. It is called each time old data is about to be deleted, and an
	// error skips that deletion. If Retention is nil, there are no age limits.
	Retention func(context.Context) (Retention, error)
	// Bucket configures optional object storage, which receives a copy of the images of parts that do not pass.
	Bucket bucket.Config
	// BeforeEviction, if not nil, is called just before images are deleted. The callback can still read the images from
	// the given Store.
	BeforeEviction func(ctx context.Context, from *Store, ids []inspection.ResultID)

	// Monotonic returns the time since an arbitrary fixed moment, and is used to age images. nil means the system's
	// monotonic clock.
	Monotonic func() time.Duration
}

// Retention says for how many days images and results are kept. A field that is 0 sets no limit.
type Retention struct {
	PassDays   int // PassDays applies to the images of passed frames and simulated frames.
	Days       int // Days applies to all other images, including the copies in the storage bucket.
	ResultDays int // ResultDays applies to results in a shared database. Deleting a result also deletes its image.
}

// Fixed always returns r. Use it as Config.Retention if the periods never change.
func (r Retention) Fixed(context.Context) (Retention, error) { return r, nil }

func (c Config) withDefaults() Config {
	if c.Retention == nil {
		c.Retention = Retention{}.Fixed
	}
	if c.QueueBytes == 0 {
		c.QueueBytes = 64 << 20
	}
	if c.DeferBytes <= 0 || c.DeferBytes > c.QueueBytes/4 {
		c.DeferBytes = c.QueueBytes / 4
	}
	if c.Busy == nil {
		c.Busy = func() bool { return false }
	}
	if c.SyncEvery == 0 {
		c.SyncEvery = 50 * time.Millisecond
	}
	if c.ReserveSize == 0 {
		c.ReserveSize = 8 << 20
	}
	if c.RetainEvery == 0 {
		c.RetainEvery = time.Minute
	}
	if c.Monotonic == nil {
		start := time.Now()
		c.Monotonic = func() time.Duration { return time.Since(start) }
	}
	return c
}

// Validate returns an error that names an invalid field, or nil if c is valid.
func (c Config) Validate() error {
	for name, v := range map[string]int64{
		"queue bytes":        c.QueueBytes,
		"sync interval":      int64(c.SyncEvery),
		"budget":             c.Budget,
		"reserve size":       c.ReserveSize,
		"min free":           c.MinFree,
		"retention interval": int64(c.RetainEvery),
	} {
		if v < 0 {
			return fmt.Errorf("%w: images: %s is %d: use 0 for the default or a positive number",
				inspection.ErrInvalid, name, v)
		}
	}
	return nil
}

// Pending is an image that is waiting to be written to disk. Its result has already been recorded, with the state
// ImagePending.
type Pending struct {
	ID       inspection.ResultID
	Key      inspection.FrameKey
	Received time.Time // Received is the wall-clock time at which the frame arrived, as recorded in its result.
	Verdict  inspection.Verdict
	// SpotCheck is true if the frame passed but was picked for an operator to double-check. It is also true for a
	// challenge part.
	SpotCheck bool
	// HasDefect is true if the frame has a defect that awaits review. See inspection.Judgement.IsEvidence.
	HasDefect bool
	Late      bool // Late is true if the frame was not judged because the node had no time for it.
	Simulated bool
	Info      inspection.ImageInfo // Info includes the size and XXH128 checksum that Data must match.
	Data      *inspection.Buffer
}

// Store writes images to disk losslessly, in the background. Files are synced in batches, and an image's state and
// SHA-256 are recorded in the database only after the sync. A Store is safe for concurrent use.
type Store struct {
	cfg         Config
	index       Index
	owner       Owner
	log         *slog.Logger
	m           *metrics
	root        *os.Root // the images folder
	reserveFile *reserveFile
	dir         string

	mu    sync.Mutex
	queue queue
	// unmarked lets readers wait for images that are not written yet. The writer closes an image's channel once it has
	// stored or dropped the image.
	unmarked map[inspection.ResultID]chan struct{}
	closed   bool

	work      chan struct{} // signals that the queue has work
	extraWork chan struct{} // extraWork wakes the extra writers. See runWriter.
	retainNow chan struct{} // retainNow asks the background goroutine to delete old images at once.

	hashing  chan struct{} // hashing is a semaphore that limits how many writers compute checksums at once.
	renaming sync.Mutex    // renaming is locked while a file is moved into its folder.

	retaining chan struct{} // retaining is a semaphore that allows one Retain call at a time.
	clock     ageClock      // clock measures the age of images. It is guarded by the `retaining` semaphore.
	space     spaceState
	growth    growth
	// rates tracks the growth of the images and of the database separately, for Forecast.
	rates struct{ images, database growth }

	// minFree is how many bytes of the disk must stay free. It starts at Config.MinFree. Temporary files may borrow
	// from that reserve, so measureDisk lowers minFree while they exist.
	minFree  atomic.Int64
	canEvict atomic.Bool // canEvict is true if space can still be freed by deleting old images.

	clockInDoubt atomic.Bool
	// evictedOpen is when the store last had to free space by deleting a spared image.
	evictedOpen atomic.Pointer[time.Time]
	// cutoffs contains the current age limits for deletion. It is nil until Retain has computed them.
	cutoffs atomic.Pointer[cutoffs]
	// sparedFiles, for each rank, and sparedObjects let the searches for expired images pass over the spared ones.
	sparedFiles   [numRanks]sparedScan
	sparedObjects sparedScan

	bucket      *bucket.Bucket // bucket is nil if no object storage is configured.
	bucketFault atomic.Pointer[string]

	serial    atomic.Uint64 // counter for the names of temporary files
	keptBytes atomic.Int64  // keptBytes is the total size of the images written since the Store was opened.
	// budgetEnd is a threshold for keptBytes. Above it, the stored images exceed Config.Budget.
	budgetEnd atomic.Int64

	stop context.CancelFunc // stop cancels all background work except the writer.
	done chan struct{}      // closed by Close to stop the writer
	wg   sync.WaitGroup
}

// New opens the image store in index.Owner().DataDir. It cleans up writes that the last shutdown interrupted, and
// starts a background check of the remaining files. Close the Store before closing the index.
func New(
	ctx context.Context,
	cfg Config,
	index Index,
	log *slog.Logger,
	reg prometheus.Registerer,
) (*Store, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	owner := index.Owner()
	hashers := max(1, cfg.Cores/coresPerHasher)
	im := &Store{
		cfg:       cfg.withDefaults(),
		index:     index,
		owner:     owner,
		log:       log,
		dir:       filepath.Join(owner.DataDir, datadir.ImagesDir),
		unmarked:  map[inspection.ResultID]chan struct{}{},
		work:      make(chan struct{}, 1),
		extraWork: make(chan struct{}, hashers),
		hashing:   make(chan struct{}, hashers),
		retainNow: make(chan struct{}, 1),
		retaining: make(chan struct{}, 1),
		done:      make(chan struct{}),
	}
	im.queue = queue{limit: im.cfg.QueueBytes, deferLimit: im.cfg.DeferBytes}
	im.minFree.Store(cfg.MinFree)
	im.budgetEnd.Store(math.MaxInt64) // Assume no size limit until the first Retain call has computed the real one.
	var err error
	if cfg.Bucket.URL != "" {
		if im.bucket, err = bucket.Open(cfg.Bucket); err != nil {
			return nil, err
		}
	}
	if im.root, err = os.OpenRoot(im.dir); err != nil {
		return nil, fmt.Errorf("images: open folder: %w", err)
	}
	im.reserveFile = newReserveFile(owner.DataDir, im.cfg.ReserveSize)
	started := time.Now()
	if err := im.reconcilePending(ctx); err != nil {
		_ = im.root.Close()
		return nil, fmt.Errorf("images: reconcile: %w", err)
	}
	im.recreateReserveFile()
	im.m = newMetrics(reg, im)
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	im.stop = stop
	im.wg.Go((&writeGroup{im: im}).runWriter)
	for range hashers {
		im.wg.Go((&writeGroup{im: im, isExtra: true}).runWriter)
	}
	im.wg.Go(func() { im.runRetention(background) })
	im.wg.Go(func() { im.CheckFiles(background, started) })
	if owner.Shared {
		im.wg.Go(func() { im.runResultRetention(background) })
	}
	if im.bucket != nil {
		im.wg.Go(func() { im.runBucketSync(background) })
	}
	return im, nil
}

// Keep queues an image to be written. It does not block, and takes its own reference to p.Data.
//
// If the queue is full, images are dropped in the order of their priority, and evidence last. After Close,
// Keep does nothing, and the image's recorded state is corrected when the node next starts.
func (im *Store) Keep(p Pending) {
	im.mu.Lock()
	defer im.mu.Unlock()
	if im.closed {
		return
	}
	if im.unmarked[p.ID] != nil { // The frame was sent twice, and its image is already queued.
		return
	}
	im.unmarked[p.ID] = make(chan struct{})
	if im.queue.add(p, time.Now()) {
		wake(im.work)
	}
	if im.queue.needsExtraWriter() {
		wake(im.extraWork)
	}
}

func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Close writes what is queued, then stops. It may be called twice.
func (im *Store) Close() error {
	im.mu.Lock()
	first := !im.closed
	im.closed = true
	im.mu.Unlock()
	if first {
		im.stop()
		close(im.done)
	}
	im.wg.Wait()
	if !first {
		return nil
	}
	if im.bucket != nil {
		im.bucket.Close()
	}
	return im.root.Close()
}

// Open opens a result's image, first waiting for any queued write of it. The caller must close the reader.
//
// It returns ErrNotFound for an unknown result. It also returns ErrNotFound if the image is neither on this node nor in
// the bucket, and the ImageInfo then gives the image's state and node.
func (im *Store) Open(ctx context.Context, id inspection.ResultID) (io.ReadSeekCloser, inspection.ImageInfo, error) {
	im.awaitWrite(ctx, id)
	var content io.ReadSeekCloser
	info, err := im.readLocalInfo(ctx, id)
	if err == nil {
		content, info, err = im.openKept(ctx, id, info)
	}
	if errors.Is(err, inspection.ErrNotFound) && info.State == inspection.ImageKept {
		content, err = im.openObject(ctx, id, info, err)
	}
	return content, info, err
}

// awaitWrite waits up to datadir.MaxImageDelay for a result's image to be written to disk. If the image is still
// queued, it tells the background writer to hurry.
func (im *Store) awaitWrite(ctx context.Context, id inspection.ResultID) {
	im.mu.Lock()
	marked := im.unmarked[id]
	if marked != nil && im.queue.hurry(id) {
		wake(im.work)
	}
	im.mu.Unlock()
	if marked == nil {
		return
	}
	select {
	case <-marked:
	case <-ctx.Done():
	case <-time.After(datadir.MaxImageDelay):
	}
}

// readLocalInfo returns a result's ImageInfo. If the image is not stored on this node, it returns an error along with
// the info.
func (im *Store) readLocalInfo(ctx context.Context, id inspection.ResultID) (inspection.ImageInfo, error) {
	info, err := im.index.Image(ctx, id)
	switch {
	case err != nil:
		return inspection.ImageInfo{}, fmt.Errorf("image of result %s: %w", id, err)
	case info.Size == 0:
		return info, fmt.Errorf("image of result %s is none: %w", id, inspection.ErrNotFound)
	case info.State != inspection.ImageKept:
		return info, fmt.Errorf("image of result %s is %s: %w", id, info.State, inspection.ErrNotFound)
	case info.Node != im.owner.Node:
		return info, fmt.Errorf("image of result %s is on node %s: %w", id, info.Node, inspection.ErrNotFound)
	}
	return info, nil
}

// openKept opens an image that the database lists as kept. A missing file may just have been deleted by retention, so
// openKept rereads the image's state before marking it as lost.
func (im *Store) openKept(
	ctx context.Context,
	id inspection.ResultID,
	info inspection.ImageInfo,
) (io.ReadSeekCloser, inspection.ImageInfo, error) {
	f, err := im.openFile(info)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errDamaged) {
		if info, err = im.readLocalInfo(ctx, id); err != nil {
			return nil, info, err
		}
		im.log.Error("an image that was kept is gone: somebody removed it from the data directory, or it is damaged",
			"result", id, "file", info.Ref)
		err := im.changeStates(ctx, []StateChange{{ID: id, From: inspection.ImageKept, To: inspection.ImageLost}})
		if err != nil {
			im.log.Warn("an image could not be marked lost", "result", id, "error", err)
		}
		if now, err := im.readLocalInfo(ctx, id); now.Node == BucketNode {
			return nil, now, err
		}
		info.State = inspection.ImageLost
		return nil, info, fmt.Errorf("image of result %s is lost: %w", id, inspection.ErrNotFound)
	}
	if err != nil {
		return nil, info, fmt.Errorf("open image of result %s: %w", id, err)
	}
	return f, info, nil
}

// Path returns an image's path within the images folder: YYYY/MM/DD/ID.FORMAT. The date is that of `received`, in UTC.
func Path(id inspection.ResultID, received time.Time, format inspection.ImageFormat) string {
	return path.Join(received.UTC().Format("2006/01/02"), string(id)+"."+format.String())
}

// IsReduced reports whether ref is the path of a reduced copy of an image, rather than of the original. Such a file
// does not match the frame's XXH128 checksum.
func IsReduced(ref string) bool { return strings.Contains(ref, "."+inspection.FormatReduced.String()) }

func (im *Store) openFile(info inspection.ImageInfo) (io.ReadSeekCloser, error) {
	if info.Saved == 0 {
		return im.root.Open(info.Ref)
	}
	data, err := im.readFile(info.Ref, info.Size)
	return memoryFile{bytes.NewReader(data)}, err
}

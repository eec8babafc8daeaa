package store_test

import (
	"bytes"
	"database/sql"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/scratch"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/storetest"
)

const (
	mib            = 1 << 20
	fullDiskImages = 10
	fullDiskImage  = 300_000 // bytes
)

// fullDisk is a test store on a nearly full disk. It contains fullDiskImages images, and must keep 24 MiB of the disk
// free.
type fullDisk struct {
	*store.Store
	t      *testing.T
	dir    string
	images *images.Store
	frames uint64
}

// newFullDisk creates a store with paddingMiB of dummy data, on a nearly full disk. The free space is the store's
// minimum (24 MiB) plus `spare` bytes.
func newFullDisk(t *testing.T, paddingMiB int, spare int64) *fullDisk {
	const reserve = 24 * mib
	disk := smallDisk(t, "80m")
	d := &fullDisk{t: t, dir: filepath.Join(disk, "data")}
	d.Store = storetest.Open(t, d.dir)
	noError(t, d.ExecForTest(t.Context(), "CREATE TABLE padding (data BLOB)"))
	for range paddingMiB {
		noError(t, d.ExecForTest(t.Context(), "INSERT INTO padding VALUES (randomblob(1 << 20))"))
	}
	d.images = storetest.OpenImages(t, d.Store,
		images.Config{SyncEvery: time.Millisecond, ReserveSize: mib, MinFree: reserve})
	d.inspect(fullDiskImages)
	// Move the dummy data from the write-ahead log into the database file, before the free space is measured.
	d.checkpoint()
	leave(t, disk, reserve+spare)
	return d
}

// inspect records the given number of frames, and checks that their images are stored. It then runs the cleanup that
// deletes old images.
func (d *fullDisk) inspect(frames int) {
	d.t.Helper()
	for range frames {
		d.frames++
		d.images.Keep(storetest.CommitWithImage(d.t, d.Store, d.frames, inspection.Fail, fullDiskImage, nil))
		state := func() inspection.ImageState { return storetest.ImageState(d.t, d.Store, d.frames) }
		storetest.WaitUntil(d.t, "the image is settled", func() bool { return state() != inspection.ImagePending })
		if state() != inspection.ImageKept {
			d.t.Errorf("the image of frame %d is %v, want it kept", d.frames, state())
		}
	}
	noError(d.t, d.images.Retain(d.t.Context()))
}

func (d *fullDisk) evicted() int { return int(d.frames) - len(storetest.ImageFiles(d.t, d.dir)) }

func (d *fullDisk) wantAllImages() {
	d.t.Helper()
	d.inspect(2)
	if n := d.evicted(); n > 0 {
		d.t.Errorf("%d of %d images are gone, want none", n, d.frames)
	}
}

// growLog adds 1 MiB to the write-ahead log, and nothing to the database.
func (d *fullDisk) growLog() {
	noError(d.t, d.ExecForTest(d.t.Context(), "UPDATE padding SET data = randomblob(1 << 20) WHERE rowid = 1"))
}

// checkpoint copies the write-ahead log into the database, and waits for any reader that prevents this.
func (d *fullDisk) checkpoint() {
	db, err := sql.Open("sqlite", filepath.Join(d.dir, datadir.DatabaseFile))
	noError(d.t, err)
	defer db.Close()
	storetest.WaitUntil(d.t, "a checkpoint is complete", func() bool {
		var busy, pages, copied int
		err := db.QueryRowContext(d.t.Context(), "PRAGMA wal_checkpoint").Scan(&busy, &pages, &copied)
		return err == nil && busy == 0 && copied == pages
	})
}

// stalledDownload is a writer that simulates a slow client. It calls the function `stall` before the first write.
type stalledDownload struct {
	bytes.Buffer
	stall func()
}

func (w *stalledDownload) Write(p []byte) (int, error) {
	if w.Len() == 0 {
		w.stall()
	}
	return w.Buffer.Write(p)
}

func TestNewImagesReplaceOldOnesOnADiskAtItsReserve(t *testing.T) {
	d := newFullDisk(t, 4, 0)
	d.inspect(6)
	if n := d.evicted(); n == 0 || n > 7 {
		t.Errorf("6 new images displaced %d old ones, want 1 to 7", n)
	}
}

func TestOnlyAFileThatStaysDisplacesImages(t *testing.T) {
	d := newFullDisk(t, 4, mib)
	work, err := scratch.NewDir(d.dir, "work", 16*mib)
	noError(t, err)
	noError(t, os.WriteFile(filepath.Join(work.Path, "model"), make([]byte, 16*mib), 0o600))
	d.wantAllImages()

	noError(t, os.Rename(work.Path, filepath.Join(d.dir, "kept")))
	work.Close()
	if d.inspect(0); d.evicted() == 0 {
		t.Error("the file has become permanent, and retention has not restored the reserve")
	}
}

func TestTemporaryTestImagesCostNoImage(t *testing.T) {
	d := newFullDisk(t, 4, 2*mib)
	sets := testset.SQLStore{Store: d.Store}
	before := datadir.DatabaseBytes(d.dir)
	_, err := sets.PutTestImage(t.Context(), make([]byte, 14*mib), -time.Hour)
	noError(t, err)
	d.wantAllImages()
	if _, err := sets.PutTestImage(t.Context(), make([]byte, 12*mib), time.Hour); !errors.Is(err, scratch.ErrNoRoom) {
		t.Errorf("an image beyond the reserve: got %v, want ErrNoRoom", err)
	}

	noError(t, sets.SweepTestImages(t.Context()))
	d.wantAllImages()
	d.checkpoint()
	if grown := datadir.DatabaseBytes(d.dir) - before; grown > 3*mib {
		t.Errorf("the database keeps %d bytes of the deleted image", grown)
	}
}

func TestABackupOnAFullDiskCostsNoImage(t *testing.T) {
	if testing.Short() {
		t.Skip("copies a database of 30 MiB")
	}
	for name, paddingMiB := range map[string]int{"through a temporary file": 4, "larger than the reserve": 30} {
		t.Run(name, func(t *testing.T) {
			d := newFullDisk(t, paddingMiB, 3*mib)
			download := &stalledDownload{stall: func() {
				for range 12 {
					d.growLog()
				}
				d.wantAllImages()
			}}
			noError(t, datadir.Backup(t.Context(), d.dir, download, datadir.BackupOptions{}))
			d.wantAllImages()

			restored := t.TempDir()
			noError(t, datadir.Restore(t.Context(), download, restored, func() error { return nil }))
			// Check the restored database for damage by backing it up again.
			noError(t, datadir.Backup(t.Context(), restored, io.Discard, datadir.BackupOptions{}))
			totals, err := storetest.Open(t, restored).ImageIndex().Totals(t.Context())
			if got := totals.Images[inspection.ImageKept].Count; err != nil || got != fullDiskImages {
				t.Errorf("got %d images and %v, want the %d from before the backup", got, err, fullDiskImages)
			}
		})
	}
}

func TestAStalledBackupEndsBeforeTheLogFillsTheDisk(t *testing.T) {
	if testing.Short() {
		t.Skip("writes 50 MiB")
	}
	d := newFullDisk(t, 30, 2*mib)
	download := &stalledDownload{stall: func() {
		for scratch.Check(d.dir, 0) == nil {
			d.growLog()
		}
		d.checkpoint()
	}}
	if err := datadir.Backup(
		t.Context(),
		d.dir,
		download,
		datadir.BackupOptions{},
	); !errors.Is(
		err,
		scratch.ErrNoRoom,
	) {
		t.Errorf("got %v, want ErrNoRoom", err)
	}
	d.wantAllImages()
}

func TestABackupReportsADamagedDatabase(t *testing.T) {
	dir := t.TempDir()
	noError(t, storetest.Open(t, dir).Close())
	path := filepath.Join(dir, datadir.DatabaseFile)
	data, err := os.ReadFile(path)
	noError(t, err)
	const pageBytes = 2048
	clear(data[9*pageBytes:][:pageBytes]) // Damage the database by zeroing the root page of a table or an index.
	noError(t, os.WriteFile(path, data, 0o600))
	err = datadir.Backup(t.Context(), dir, io.Discard, datadir.BackupOptions{})
	if _, ok := errors.AsType[*datadir.DamageError](err); !ok || !strings.Contains(err.Error(), path) {
		t.Errorf("got %v, want a DamageError that names the database", err)
	}
}

func TestTeachingCacheIsEvictedBeforeAnyImage(t *testing.T) {
	d := newFullDisk(t, 0, 3*mib)
	cache := diskcache.Cache{Dir: filepath.Join(d.dir, datadir.TeachingCacheDir), MaxBytes: 64 * mib}
	for i := range 6 {
		cache.Put(diskcache.KeyOf(i), make([]byte, mib))
	}
	d.wantAllImages()
	if left := diskcache.Evict(cache.Dir, 64*mib); left == 0 || left > 4*mib {
		t.Errorf("the cache has %d bytes left, want only what fits on the disk", left)
	}
}

package images_test

import (
	"bytes"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// evictionFixture is a store with two kept images.
type evictionFixture struct {
	store   *store.Store
	images  *images.Store
	files   []images.File
	dir     string
	log     bytes.Buffer
	metrics *prometheus.Registry
}

func newEvictionFixture(t *testing.T) *evictionFixture {
	t.Helper()
	f := &evictionFixture{dir: t.TempDir(), metrics: prometheus.NewRegistry()}
	f.store = storetest.Open(t, f.dir)
	cfg := images.Config{SyncEvery: time.Millisecond, RetainEvery: time.Hour}
	var err error
	f.images, err = images.New(t.Context(), cfg, f.store.ImageIndex(), slog.New(slog.NewTextHandler(&f.log, nil)),
		f.metrics)
	noError(t, err)
	t.Cleanup(func() { _ = f.images.Close() })

	for seq := uint64(1); seq <= 2; seq++ {
		f.images.Keep(storetest.CommitWithImage(t, f.store, seq, inspection.Pass, 8, nil))
		storetest.WaitUntil(t, "image to be kept",
			func() bool { return storetest.ImageState(t, f.store, seq) == inspection.ImageKept })
	}
	f.files, err = f.store.ImageIndex().EvictableFiles(t.Context(), 2)
	noError(t, err)
	return f
}

// Eviction can delete an image after Open has read its database row, but before Open has opened the file. The image
// must then be reported as deliberately deleted (ImageEvicted), not as lost.
func TestOpenDuringEviction(t *testing.T) {
	f := newEvictionFixture(t)
	id := f.files[0].ID
	info, err := f.store.ImageIndex().Image(t.Context(), id)
	noError(t, err)
	noError(t, f.images.EvictForTest(t.Context(), f.files))

	got, err := f.images.OpenKeptForTest(t.Context(), id, info)
	if !errors.Is(err, inspection.ErrNotFound) || got.State != inspection.ImageEvicted {
		t.Errorf("got %v, state %s; want ErrNotFound, shed", err, got.State)
	}
	noError(t, f.images.Close()) // Close the store first, so that nothing writes to the log while it is read.
	if strings.Contains(f.log.String(), "somebody removed it") {
		t.Errorf("the log blames somebody:\n%s", f.log.String())
	}
}

// If eviction cannot remove one file, it must still remove and count the other files.
func TestEvictionContinuesAfterAnError(t *testing.T) {
	f := newEvictionFixture(t)
	stuck := filepath.Join(f.dir, datadir.ImagesDir, f.files[0].Ref)
	noError(t, errors.Join(os.Remove(stuck), os.MkdirAll(filepath.Join(stuck, "in the way"), 0o750)))

	if err := f.images.EvictForTest(t.Context(), f.files); err == nil {
		t.Error("a file that is left is no error")
	}
	if _, err := os.Stat(filepath.Join(f.dir, datadir.ImagesDir, f.files[1].Ref)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the other file: got %v, want it removed", err)
	}
	if got := sample(t, f.metrics, "assay_images_given_up_total", "budget"); got != 2 {
		t.Errorf("%v images are counted as evicted, want 2", got)
	}
}

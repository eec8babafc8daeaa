package images_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestImagesKeepsBytesAsTheyCame(t *testing.T) {
	dir := t.TempDir()
	s := storetest.Open(t, dir)
	im := storetest.OpenImages(t, s, images.Config{SyncEvery: time.Millisecond})
	freed := make(chan struct{})
	// Make the image large enough to need several writes.
	p := storetest.CommitWithImage(t, s, 1, inspection.Fail, 600_001, nil)
	data := p.Data.Bytes()
	p.Data = inspection.NewBuffer(func() { close(freed) }, data)
	if r, err := s.Get(t.Context(), p.ID); err != nil || r.Image.SHA256 != "" {
		t.Errorf("a pending image has SHA-256 %q, %v; want none yet", r.Image.SHA256, err)
	}
	im.Keep(p)
	im.Keep(p) // Passing the same image twice must be harmless.
	p.Data.Release()
	storetest.WaitUntil(t, "image to be kept",
		func() bool { return storetest.ImageState(t, s, 1) == inspection.ImageKept })
	<-freed
	f, info, err := im.Open(t.Context(), p.ID)
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	got, err := io.ReadAll(f)
	if err != nil || f.Close() != nil || !bytes.Equal(got, data) {
		t.Errorf("read %d bytes, %v: want the %d that were sent", len(got), err, len(data))
	}
	if want := "2026/11/22/" + string(p.ID) + ".jpeg"; info.Ref != want || info.Size != 600_001 {
		t.Errorf("got %+v, want ref %s and 600_001 bytes", info, want)
	}
	if info.SHA256 != storetest.SHA256(got) || info.XXH128 != storetest.XXH128(got) {
		t.Errorf("the row says %+v, want the file's checksums %s and %s",
			info, storetest.SHA256(got), storetest.XXH128(got))
	}
	if err := im.Close(); err != nil {
		t.Fatal(err)
	}
	if got := storetest.ImageFiles(t, dir); len(got) != 1 {
		t.Errorf("files are %v, want the one image", got)
	}
}

func TestWaitingImagesAreWrittenForAReaderAndAtAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storetest.Open(t, t.TempDir())
		im := storetest.OpenImages(t, s, images.Config{Busy: func() bool { return true }})
		keep := func(seq uint64) { im.Keep(storetest.CommitWithImage(t, s, seq, inspection.Pass, 100, nil)) }
		expect := func(when string, seq uint64, want inspection.ImageState) {
			if got := storetest.ImageState(t, s, seq); got != want {
				t.Errorf("%s: image %d is %s, want %s", when, seq, got, want)
			}
		}
		start := time.Now()
		keep(1)
		keep(2)
		f, _, err := im.Open(t.Context(), storetest.Key(2).ID())
		noError(t, err)
		noError(t, f.Close())
		time.Sleep(time.Second - time.Since(start))
		expect("after a second", 1, inspection.ImagePending)
		time.Sleep(time.Second)
		expect("after two seconds", 1, inspection.ImageKept)
		keep(3)
		noError(t, im.Close())
		expect("after a stop", 3, inspection.ImageKept)
	})
}

func TestImagesWrongBytesAreLost(t *testing.T) {
	dir := t.TempDir()
	s := storetest.Open(t, dir)
	im := storetest.OpenImages(t, s, images.Config{SyncEvery: time.Millisecond})
	for seq, data := range map[uint64][]byte{1: storetest.ImageBytes(99, 500), 2: storetest.ImageBytes(2, 499)} {
		p := storetest.CommitWithImage(t, s, seq, inspection.Fail, 500, nil)
		p.Data = inspection.NewBuffer(nil, data)
		im.Keep(p)
	}
	for seq := uint64(1); seq <= 2; seq++ {
		storetest.WaitUntil(t, "image to be lost",
			func() bool { return storetest.ImageState(t, s, seq) == inspection.ImageLost })
		_, info, err := im.Open(t.Context(), storetest.Key(seq).ID())
		if !errors.Is(err, inspection.ErrNotFound) || info.State != inspection.ImageLost {
			t.Errorf("open a lost image: got %v, state %s; want ErrNotFound, lost", err, info.State)
		}
	}
	if got := storetest.ImageFiles(t, dir); len(got) != 0 {
		t.Errorf("files are %v, want none", got)
	}
}

func TestImagesBackPressureEvictsPassFirst(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	var queued []images.Pending
	for seq := uint64(1); seq <= 4; seq++ {
		queued = append(queued, storetest.CommitWithImage(t, s, seq, inspection.Pass, 1000, nil))
	}
	for seq := uint64(5); seq <= 8; seq++ {
		queued = append(queued, storetest.CommitWithImage(t, s, seq, inspection.Fail, 1000, nil))
	}
	q := images.NewQueueForTest(5000)
	for _, p := range queued {
		q.Add(p)
	}
	// Five images fit: the four FAIL images and the newest PASS. The queue has discarded the three older PASS images.
	if got, want := q.Waiting(), []uint64{5, 6, 7, 8, 4}; !slices.Equal(got, want) {
		t.Errorf("waiting: got %v, want %v", got, want)
	}
	if got, want := q.Evicted(), []uint64{1, 2, 3}; !slices.Equal(got, want) {
		t.Errorf("shed: got %v, want %v", got, want)
	}
	big := storetest.CommitWithImage(t, s, 9, inspection.Review, 9000, nil)
	q.Add(big) // The queue discards the remaining PASS image, but the large image still does not fit.
	if got, want := q.Evicted(), []uint64{4, 9}; !slices.Equal(got, want) {
		t.Errorf("shed: got %v, want %v", got, want)
	}
	if got := q.Bytes(); got != 4000 {
		t.Errorf("got %d bytes on the account, want 4000", got)
	}
	full := images.NewQueueForTest(2000)
	for _, p := range queued[:3] {
		full.Add(p) // A PASS image does not displace another PASS image.
	}
	if got := full.Evicted(); !slices.Equal(got, []uint64{3}) {
		t.Errorf("a third PASS where two fit: shed %v, want itself", got)
	}
	empty := images.NewQueueForTest(5000)
	empty.Add(big) // an empty queue accepts an oversized image
	if got := empty.Waiting(); !slices.Equal(got, []uint64{9}) {
		t.Errorf("an empty queue takes one image of any size: got %v", got)
	}
}

func TestImagesEvictedOnesAreMarked(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	// MinFree is larger than any disk.
	im := storetest.OpenImages(t, s, images.Config{SyncEvery: time.Millisecond, MinFree: 1 << 60})
	p := storetest.CommitWithImage(t, s, 1, inspection.Fail, 1000, nil)
	im.Keep(p)
	storetest.WaitUntil(t, "image to be shed",
		func() bool { return storetest.ImageState(t, s, 1) == inspection.ImageEvicted })
}

// Opening an image whose file was removed marks it as lost. An evicted image is not reported as lost.
func TestImagesOpenSaysWhyThereIsNone(t *testing.T) {
	dir := t.TempDir()
	s := storetest.Open(t, dir)
	im := storetest.OpenImages(t, s, images.Config{SyncEvery: time.Millisecond})
	kept := storetest.CommitWithImage(t, s, 1, inspection.Fail, 1000, nil)
	im.Keep(kept)
	storetest.WaitUntil(t, "image to be kept",
		func() bool { return storetest.ImageState(t, s, 1) == inspection.ImageKept })
	evicted := storetest.CommitWithImage(t, s, 2, inspection.Pass, 1000,
		func(e *inspection.Entry) { e.Image.State = inspection.ImageEvicted })
	// This image stays pending, because it is never passed to Keep.
	pending := storetest.CommitWithImage(t, s, 3, inspection.Fail, 1000, nil)
	for _, name := range storetest.ImageFiles(t, dir) {
		if err := os.Remove(filepath.Join(dir, "images", name)); err != nil {
			t.Fatal(err)
		}
	}
	for id, want := range map[inspection.ResultID]inspection.ImageState{
		kept.ID:    inspection.ImageLost,
		evicted.ID: inspection.ImageEvicted,
		pending.ID: inspection.ImagePending,
	} {
		for range 2 {
			_, info, err := im.Open(t.Context(), id)
			if !errors.Is(err, inspection.ErrNotFound) || info.State != want {
				t.Errorf("open: got %s, %v; want ErrNotFound and %s", info.State, err, want)
			}
			if was := id == kept.ID; was != (info.SHA256 != "") {
				t.Errorf("the %s image has SHA-256 %q: want what it was where it was kept, else none",
					info.State, info.SHA256)
			}
		}
	}
	if got := storetest.ImageState(t, s, 1); got != inspection.ImageLost {
		t.Errorf("the row says %s, want lost: it must not call kept what is gone", got)
	}
	if _, _, err := im.Open(t.Context(), storetest.Key(9).ID()); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("open the image of no result: %v, want ErrNotFound", err)
	}
}

func TestIntegrationSharedImagesBelongToTheirNode(t *testing.T) {
	db := pgtest.Database(t)
	dir := t.TempDir()
	ctx := t.Context()
	start := func(db postgres.Config, node, dir string, cfg images.Config) (*store.Store, *images.Store) {
		s, err := storetest.TryOpenShared(t, db, node, dir)
		noError(t, err)
		im := storetest.OpenImages(t, s, cfg)
		im.CheckFiles(ctx, time.Now().Add(time.Hour))
		noError(t, im.Retain(ctx))
		return s, im
	}
	holds := func(im *images.Store, seq uint64, count int64) {
		t.Helper()
		f, _, err := im.Open(ctx, storetest.Key(seq).ID())
		noError(t, err)
		noError(t, f.Close())
		if st, err := im.Stats(ctx); err != nil || st.Images[inspection.ImageKept].Count != count {
			t.Errorf("got %v, %v; want %d kept images", st.Images, err, count)
		}
	}
	a, imagesA := start(db, "a", dir, images.Config{})
	imagesA.Keep(storetest.CommitWithImage(t, a, 1, inspection.Pass, 5000, nil))
	storetest.WaitUntil(t, "a keeps its image",
		func() bool { return storetest.ImageState(t, a, 1) == inspection.ImageKept })
	// Node a commits frames 2 and 3, but never writes their images.
	storetest.CommitWithImage(t, a, 2, inspection.Fail, 100, nil)
	storetest.CommitWithImage(t, a, 3, inspection.Fail, 100, nil)

	b, imagesB := start(db, "b", t.TempDir(), images.Config{Budget: 1000})
	_, info, err := imagesB.Open(ctx, storetest.Key(1).ID())
	if !errors.Is(err, inspection.ErrNotFound) || info.Node != "a" {
		t.Errorf("a's image at b: got node %q, %v; want a and ErrNotFound", info.Node, err)
	}
	// Resend both frames to node b. Frame 3 has the image that node a received, but frame 2 has a different one.
	imagesB.Keep(storetest.CommitWithImage(t, b, 2, inspection.Fail, 101, nil))
	imagesB.Keep(storetest.CommitWithImage(t, b, 3, inspection.Fail, 100, nil))
	storetest.WaitUntil(t, "b takes over the frame that was sent again",
		func() bool { return storetest.ImageState(t, b, 3) != inspection.ImagePending })
	if got := storetest.ImageState(t, b, 2); got != inspection.ImagePending {
		t.Errorf("a's pending image: got %v, want it untouched", got)
	}
	holds(imagesA, 1, 1)
	holds(imagesB, 3, 1)

	noError(t, errors.Join(imagesA.Close(), a.Close()))
	// Start node a with the wrong database. It must not delete the image files that this database does not know.
	a, imagesA = start(pgtest.Database(t), "a", dir, images.Config{})
	noError(t, errors.Join(imagesA.Close(), a.Close()))
	_, imagesA = start(db, "renamed", dir, images.Config{})
	holds(imagesA, 1, 1)
}

func TestExtraWriterShortensALongQueue(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	im := storetest.OpenImages(t, s, images.Config{QueueBytes: 1000})
	// Hold up the first writer at the moment when it releases an image.
	held, resume := make(chan struct{}), make(chan struct{})
	defer close(resume)
	first := storetest.CommitWithImage(t, s, 1, inspection.Fail, 100, nil)
	first.Data = inspection.NewBuffer(func() { close(held); <-resume }, first.Data.Bytes())
	im.KeepAndReleaseForTest(first)
	<-held

	for seq := uint64(2); seq <= 9; seq++ {
		im.Keep(storetest.CommitWithImage(t, s, seq, inspection.Fail, 100, nil))
	}
	storetest.WaitUntil(t, "the extra writer to save image 7",
		func() bool { return storetest.ImageState(t, s, 7) == inspection.ImageKept })
	if got := storetest.ImageState(t, s, 9); got != inspection.ImagePending {
		t.Errorf("the last image is %s, want it left to the first writer, because the queue is short again", got)
	}
}

func TestOneHasherForEachFourCores(t *testing.T) {
	for cores, hashers := range map[int]int{2: 1, 16: 4} {
		s := storetest.Open(t, t.TempDir())
		im := storetest.OpenImages(t, s, images.Config{QueueBytes: 1000, Cores: cores})
		if got := im.HashersForTest(); got != hashers {
			t.Errorf("%d cores have %d hashers, want %d", cores, got, hashers)
		}
		// Hold up each writer when it releases its image. The first image alone makes the queue long.
		held, resume := make(chan struct{}, hashers+1), make(chan struct{})
		t.Cleanup(func() { close(resume) })
		for i, size := range []int{500, 100, 100, 100, 100}[:hashers+1] {
			p := storetest.CommitWithImage(t, s, uint64(i+1), inspection.Fail, size, nil)
			p.Data = inspection.NewBuffer(func() { held <- struct{}{}; <-resume }, p.Data.Bytes())
			im.KeepAndReleaseForTest(p)
		}
		storetest.WaitUntil(t, "one writer more than there are hashers", func() bool { return len(held) == hashers+1 })
	}
}

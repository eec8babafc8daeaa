package store_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// smallDisk mounts a tmpfs of the given size, such as "8m", and returns its path.
func smallDisk(t *testing.T, size string) string {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("a disk of its own needs root to mount a tmpfs: run this test as root")
	}
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Skipf("no tmpfs can be mounted here: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Errorf("unmount: %v", err)
		}
	})
	return dir
}

// fill writes a file until the disk is full and returns its path.
func fill(t *testing.T, disk string) string {
	t.Helper()
	path := filepath.Join(disk, "filler")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	for size := 1 << 16; size > 0; {
		if _, err := f.Write(make([]byte, size)); errors.Is(err, syscall.ENOSPC) {
			size /= 4
		} else if err != nil {
			t.Fatal(err)
		}
	}
	return path
}

// On a full disk, a commit either succeeds completely or fails with ErrDiskFull and writes nothing. Reads keep working,
// and commits succeed again once there is space.
func TestDiskFullRecordsNothingAndRecovers(t *testing.T) {
	disk := smallDisk(t, "8m")
	dir := filepath.Join(disk, "data")
	s := storetest.Open(t, dir)
	seq := uint64(1)
	recorded := []uint64{}
	refused := []uint64{}
	for round := range 3 {
		filler := fill(t, disk)
		for n := 0; ; n++ {
			if n == 5000 {
				t.Fatalf("round %d: 5000 commits on a full disk and none was refused", round)
			}
			err := s.Commit(t.Context(),
				[]inspection.Entry{storetest.Entry(seq, inspection.Fail), storetest.Entry(seq+1, inspection.Pass)})
			if err == nil {
				recorded = append(recorded, seq, seq+1)
				seq += 2
				continue
			}
			if !errors.Is(err, inspection.ErrDiskFull) {
				t.Fatalf("round %d: got %v, want ErrDiskFull", round, err)
			}
			refused = append(refused, seq, seq+1)
			seq += 2
			if len(refused) >= 10*(round+1) {
				break
			}
		}
		if _, err := s.List(t.Context(), inspection.Query{}); err != nil {
			t.Errorf("round %d: list on a full disk: %v", round, err)
		}
		if err := os.Remove(filler); err != nil {
			t.Fatal(err)
		}
		if err := s.Commit(t.Context(), []inspection.Entry{storetest.Entry(seq, inspection.Fail)}); err != nil {
			t.Fatalf("round %d: commit when there is space again: %v", round, err)
		}
		recorded = append(recorded, seq)
		seq++
	}
	for _, n := range recorded {
		if _, err := s.Lookup(t.Context(), storetest.Key(n)); err != nil {
			t.Errorf("frame %d was recorded: %v", n, err)
		}
	}
	for _, n := range refused {
		if _, err := s.Lookup(t.Context(), storetest.Key(n)); !errors.Is(err, inspection.ErrNotFound) {
			t.Errorf("frame %d was refused: got %v, want ErrNotFound", n, err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	checkIntegrity(t, dir)
	t.Logf("%d frames recorded, %d refused over 3 full disks", len(recorded), len(refused))
}

// While the disk is full, the interlock must refuse even a part with a stored PASS, because a later FAIL might have
// been lost. Once there is space again, it must allow the part without waiting for a new frame.
func TestInterlockRefusesWhileTheDiskIsFull(t *testing.T) {
	disk := smallDisk(t, "8m")
	s := storetest.Open(t, filepath.Join(disk, "data"))
	record(t, s, storetest.Entry(1, inspection.Pass))
	filler := fill(t, disk)
	for seq := uint64(2); s.Commit(t.Context(), []inspection.Entry{storetest.Entry(seq, inspection.Fail)}) == nil; seq++ {
	}
	_, bySerial := interlocktest.DecidingRun(t.Context(), s, "L1", "S1", "SN0001")
	_, byRunID := s.InterlockFacts(t.Context(), interlock.Question{Line: "L1", Station: "S1", RunID: "run-1"})
	if !errors.Is(bySerial, inspection.ErrNotReady) || !errors.Is(byRunID, inspection.ErrNotReady) {
		t.Errorf("on a full disk: got %v and %v, want ErrNotReady", bySerial, byRunID)
	}
	noError(t, os.Remove(filler))
	run, err := interlocktest.DecidingRun(t.Context(), s, "L1", "S1", "SN0001")
	if err != nil || run.Verdict != inspection.Pass {
		t.Errorf("with space again: got %s, %v; want PASS", run.Verdict, err)
	}
}

// When node a's disk is full, it lets its lease expire. Both a and b must then refuse the parts from a's station.
func TestIntegrationInterlockRefusesAtAllNodesWhileAJournalDiskIsFull(t *testing.T) {
	t.Parallel()
	disk := smallDisk(t, "8m")
	db := pgtest.Database(t)
	a := startNodeIn(t, db, "a", filepath.Join(disk, "data"))
	b := startNode(t, db, "b")
	a.connect("A")
	a.passesWhenMeasured("A", "SN1")
	filler := fill(t, disk)
	for a.journal.Commit(t.Context(), []inspection.Entry{entryAt("A", "other", bad)}) == nil {
	}
	a.answers("A", "SN1", "cannot record")
	b.eventually("the other node doubts the station", func() error {
		if got := b.ask("A", "SN1"); !strings.Contains(got, "node a") {
			return errors.New(got)
		}
		return nil
	})
	noError(t, os.Remove(filler))
	b.answers("A", "SN1", yes)
}

func TestIntegrationARejectionOnAFullDiskSurvivesARestore(t *testing.T) {
	t.Parallel()
	disk := smallDisk(t, "8m")
	server, db := pgtest.Server(t)
	a := startNodeIn(t, db, "a", filepath.Join(disk, "data"))
	a.connect("A")
	escape := a.measure("A", "ESCAPE", good)
	restore := backUp(t, server)
	a.passesWhenMeasured("A", "GOOD")
	filler := fill(t, disk)
	for range 20 { // Fill the rest of the journal's last page with small records.
		a.eventually("a job order", func() error {
			_, err := a.store.AddJobOrder(t.Context(), inspection.JobOrder{Line: "L1", Station: "B", Lot: "L"})
			return err
		})
	}
	rejection := inspection.Disposition{ID: "1", Kind: inspection.JudgedBad, Operator: "op"}
	a.eventually("the rejection", func() error {
		_, err := a.store.Dispose(t.Context(), escape, rejection)
		return err
	})
	noError(t, os.Remove(filler))
	restore()
	a.answers("A", "GOOD", yes)
	a.answers("A", "ESCAPE", "lost a disposition")
}

// On a full disk, new images must be marked as discarded (ImageEvicted), and stored images must stay intact. Deleting
// old images must work even with no free space at all.
func TestImagesOnAFullDisk(t *testing.T) {
	disk := smallDisk(t, "16m")
	dir := filepath.Join(disk, "data")
	s := storetest.Open(t, dir)
	im := storetest.OpenImages(t, s,
		images.Config{SyncEvery: time.Millisecond, RetainEvery: time.Hour, ReserveSize: 1 << 20})
	const size = 300_000
	const many = 20
	for seq := uint64(1); seq <= many; seq++ {
		im.Keep(storetest.CommitWithImage(t, s, seq, inspection.Fail, size, nil))
		storetest.WaitUntil(t, "image to be kept",
			func() bool { return storetest.ImageState(t, s, seq) == inspection.ImageKept })
	}
	pending := []images.Pending{
		storetest.CommitWithImage(t, s, many+1, inspection.Fail, size, nil),
		storetest.CommitWithImage(t, s, many+2, inspection.Fail, size, nil),
	}
	filler := fill(t, disk)
	for _, p := range pending {
		im.Keep(p)
	}
	for _, p := range pending {
		storetest.WaitUntil(t, "image to be shed",
			func() bool { return storetest.ImageState(t, s, p.Key.Seq) == inspection.ImageEvicted })
	}
	storetest.CheckKeptImages(t, s, im)
	if err := im.Close(); err != nil {
		t.Fatal(err)
	}

	im = storetest.OpenImages(t, s,
		images.Config{SyncEvery: time.Millisecond, RetainEvery: time.Hour, ReserveSize: 1 << 20, MinFree: 2 * size})
	if err := im.Retain(t.Context()); err != nil {
		t.Fatalf("make room on a full disk: %v", err)
	}
	st, err := im.Stats(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	// Retain needs to evict only 9 of the 20 images to free MinFree + 2*ReserveSize, so at least half must remain.
	if st.FreeBytes < 2*size || st.Images[inspection.ImageKept].Count < many/2 {
		t.Errorf("got %d bytes free and %d images kept: want %d free, and no more evicted than that takes",
			st.FreeBytes, st.Images[inspection.ImageKept].Count, 2*size)
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	// Retain recreates the file that reserves emergency disk space. Call it directly, rather than wait up to a second
	// for the store to do so.
	if err := im.Retain(t.Context()); err != nil {
		t.Fatal(err)
	}
	im.Keep(storetest.CommitWithImage(t, s, many+3, inspection.Fail, size, nil))
	storetest.WaitUntil(t, "image to be kept when there is space again",
		func() bool { return storetest.ImageState(t, s, many+3) == inspection.ImageKept })
	storetest.CheckKeptImages(t, s, im)
	for _, err := range []error{im.Close(), s.Close()} {
		if err != nil {
			t.Fatal(err)
		}
	}
	checkIntegrity(t, dir)
}

// leave fills the disk until only the given number of bytes is free.
func leave(t *testing.T, disk string, bytes int64) {
	t.Helper()
	var st syscall.Statfs_t
	if err := syscall.Statfs(disk, &st); err != nil {
		t.Fatal(err)
	}
	err := os.WriteFile(filepath.Join(disk, "filler"), make([]byte, int64(st.Bavail)*st.Bsize-bytes), 0o600)
	if err != nil {
		t.Fatal(err)
	}
}

// The image store must recover when free space is above MinFree but too small for a new image. It must delete old
// images until both new images and its emergency reserve file fit.
func TestImagesAreKeptAgainOnADiskDownToItsReserve(t *testing.T) {
	const size, reserve, minFree, many = 300_000, 1 << 20, 2 << 20, 20
	for name, c := range map[string]struct {
		reserve bool // whether the reserve file exists
		free    int64
	}{
		"without a reserve file": {false, minFree + reserve},
		"no space for one image": {true, minFree + size/2},
	} {
		t.Run(name, func(t *testing.T) {
			disk := smallDisk(t, "24m")
			dir := filepath.Join(disk, "data")
			s := storetest.Open(t, dir)
			cfg := images.Config{
				SyncEvery:   time.Millisecond,
				RetainEvery: time.Hour,
				ReserveSize: reserve,
				MinFree:     minFree,
			}
			im := storetest.OpenImages(t, s, cfg)
			for seq := uint64(1); seq <= many; seq++ {
				im.Keep(storetest.CommitWithImage(t, s, seq, inspection.Fail, size, nil))
				storetest.WaitUntil(t, "image to be kept",
					func() bool { return storetest.ImageState(t, s, seq) == inspection.ImageKept })
			}
			if err := im.Close(); err != nil {
				t.Fatal(err)
			}
			if !c.reserve {
				if err := os.Remove(filepath.Join(dir, datadir.ReserveFile)); err != nil {
					t.Fatal(err)
				}
			}
			leave(t, disk, c.free)
			im = storetest.OpenImages(t, s, cfg)
			for seq := uint64(many + 1); ; seq++ {
				im.Keep(storetest.CommitWithImage(t, s, seq, inspection.Fail, size, nil))
				storetest.WaitUntil(t, "image to be settled",
					func() bool { return storetest.ImageState(t, s, seq) != inspection.ImagePending })
				if storetest.ImageState(t, s, seq) == inspection.ImageKept {
					break
				}
				if seq == many+5 {
					t.Fatal("no image is kept any more")
				}
				// Run the cleanup, as the store does every second while it cannot keep images.
				if err := im.Retain(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			// Recording the last image in the database may have used up the free space, so call Retain once more.
			noError(t, im.Retain(t.Context()))
			st, err := im.Stats(t.Context())
			if err != nil || st.NotKept != "" {
				t.Errorf("images are kept, and the status says %q, %v", st.NotKept, err)
			}
			if err := im.Close(); err != nil {
				t.Fatal(err)
			}
			t.Logf("%d bytes free, %d images kept", st.FreeBytes, st.Images[inspection.ImageKept].Count)
			if st.Images[inspection.ImageKept].Count < many/4 {
				t.Errorf("%d images are kept of %d: more were evicted than that takes",
					st.Images[inspection.ImageKept].Count, many)
			}
		})
	}
}

// If the disk is too full for images and there are no old images to delete, the status must say how much space to free.
// Freeing that amount must be enough.
func TestImagesThatCannotBeKeptAreReported(t *testing.T) {
	const size, reserve, minFree = 300_000, 1 << 20, 4 << 20
	disk := smallDisk(t, "24m")
	dir := filepath.Join(disk, "data")
	s := storetest.Open(t, dir)
	leave(t, disk, minFree+reserve/2)
	im := storetest.OpenImages(t, s,
		images.Config{SyncEvery: time.Millisecond, RetainEvery: time.Hour, ReserveSize: reserve, MinFree: minFree})
	im.Keep(storetest.CommitWithImage(t, s, 1, inspection.Fail, size, nil))
	storetest.WaitUntil(t, "image to be shed",
		func() bool { return storetest.ImageState(t, s, 1) == inspection.ImageEvicted })
	st, err := im.Stats(t.Context())
	if want := "free 2 MiB on the data disk, or lower images.min_free by as much"; err != nil || st.NotKept != want {
		t.Fatalf("the status says %q, %v; want %q", st.NotKept, err, want)
	}
	if err := os.Remove(filepath.Join(disk, "filler")); err != nil {
		t.Fatal(err)
	}
	leave(t, disk, st.FreeBytes+2<<20)
	if err := im.Retain(t.Context()); err != nil {
		t.Fatal(err)
	}
	im.Keep(storetest.CommitWithImage(t, s, 2, inspection.Fail, size, nil))
	storetest.WaitUntil(t, "image to be kept again",
		func() bool { return storetest.ImageState(t, s, 2) == inspection.ImageKept })
	if st, err = im.Stats(t.Context()); err != nil || st.NotKept != "" {
		t.Errorf("images are kept again, and the status says %q, %v", st.NotKept, err)
	}
}

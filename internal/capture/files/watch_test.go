package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
)

// watchFixture is a Watch with helpers for its folder, and a fake clock that advances one second per scan.
type watchFixture struct {
	*testing.T
	*Watch
	dir string
	now time.Time
	log bytes.Buffer
}

func newWatchFixture(t *testing.T, cfg WatchConfig) *watchFixture {
	t.Helper()
	b := &watchFixture{T: t, dir: cfg.Dir, now: time.Unix(1_000_000, 0)}
	if b.dir == "" {
		b.dir = t.TempDir()
		cfg.Dir = b.dir
	}
	w, err := NewWatch(cfg, slog.New(slog.NewTextHandler(&b.log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	b.Watch = w
	return b
}

// write writes a file and backdates its modification time by age, so that tests do not depend on the file system's
// clock.
func (b *watchFixture) write(name string, data []byte, age time.Duration) {
	b.Helper()
	path := filepath.Join(b.dir, name)
	if err := os.WriteFile(path, data, 0o644); err != nil {
		b.Fatal(err)
	}
	at := time.Unix(2_000_000, 0).Add(-age)
	if err := os.Chtimes(path, at, at); err != nil {
		b.Fatal(err)
	}
}

// step advances the clock by one second, runs a scan and returns its results.
func (b *watchFixture) step() (acqs []camera.Acquisition, bad []error) {
	b.Helper()
	b.now = b.now.Add(time.Second)
	b.scan(b.now)
	for len(b.ready) > 0 {
		name := b.ready[0]
		b.ready = b.ready[1:]
		acq, taken, err := b.acquire(name, b.now)
		if err != nil {
			bad = append(bad, err)
		} else if taken {
			acqs = append(acqs, acq)
		}
	}
	for len(b.overwritten) > 0 {
		_, err := b.nextOverwritten()
		bad = append(bad, err)
	}
	return acqs, bad
}

func (b *watchFixture) want(names ...string) []camera.Acquisition {
	b.Helper()
	acqs, bad := b.step()
	wantNames(b, acqs, names...)
	if bad != nil {
		b.Errorf("bad acquisitions: %v, want none", bad)
	}
	if len(acqs) != len(names) {
		b.FailNow()
	}
	return acqs
}

// listFiles lists the files in a subdirectory of the watched folder. Pass "" for the watched folder itself.
func (b *watchFixture) listFiles(sub string) string {
	b.Helper()
	entries, err := os.ReadDir(filepath.Join(b.dir, sub))
	if err != nil {
		b.Fatal(err)
	}
	var out []string
	for _, e := range entries {
		if !e.IsDir() {
			out = append(out, e.Name())
		}
	}
	return strings.Join(out, " ")
}

func (b *watchFixture) wantFiles(sub, want string) {
	b.Helper()
	if got := b.listFiles(sub); got != want {
		b.Errorf("folder %q holds %q, want %q", sub, got, want)
	}
}

func (b *watchFixture) settle(acq camera.Acquisition, recorded bool) {
	b.Helper()
	if err := b.Settle(acq, recorded); err != nil {
		b.Fatal(err)
	}
}

func TestWatchReadsCompleteFileAtSecondScan(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{})
	data := testJPEG(t, 1)
	b.write("P-17.jpg", data, time.Hour)
	b.write("a.txt", data, 0)
	b.write(".P-18.jpg", data, 0)
	b.want()
	acq := b.want("P-17.jpg")[0]
	if got := acq.Frame.Image.Data.Bytes(); !bytes.Equal(got, data) {
		t.Errorf("%d bytes that are not the file's %d", len(got), len(data))
	}
	if want := time.Unix(2_000_000, 0).
		Add(-time.Hour); acq.Frame.Serial != "P-17" ||
		!acq.Frame.CapturedAt.Equal(want) {
		t.Errorf("serial %q, captured at %v; want P-17, %v", acq.Frame.Serial, acq.Frame.CapturedAt, want)
	}
	b.want() // An image that is still being inspected is not delivered again.
	b.wantFiles("", ".P-18.jpg P-17.jpg a.txt")
	b.settle(acq, true)
	b.wantFiles("", ".P-18.jpg a.txt")
	b.wantFiles(ProcessedDir, "P-17.jpg")
	b.want()
	wantError(t, b.Settle(acq, true), inspection.ErrInvalid, "P-17.jpg", "settled already")
}

func TestWatchSeesAFileArriveOnlyBetweenCloseScans(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{})
	for i, c := range []struct {
		name  string
		pause time.Duration
		want  bool
	}{{"at-the-start.jpg", 0, false}, {"running.jpg", 0, true}, {"after-an-outage.jpg", time.Hour, false}} {
		b.now = b.now.Add(c.pause)
		b.write(c.name, testJPEG(t, uint64(i)), 0)
		b.want()
		if got := b.want(c.name)[0].Frame.SeenArriving; got != c.want {
			t.Errorf("%s: seen arriving is %t, want %t", c.name, got, c.want)
		}
	}
}

func TestWatchLosesTheImageOfAFaultyRowUnderItsSerial(t *testing.T) {
	for _, end := range []string{"\n", ""} {
		dir := t.TempDir()
		table := filepath.Join(dir, "frames.csv")
		if err := os.WriteFile(table, []byte("file,serial\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		b := newWatchFixture(t, WatchConfig{Dir: dir, CSV: table, GiveUp: 3 * time.Second})
		b.want()
		b.write("frames.csv", []byte("file,serial\na.jpg,SN1,extra"+end), 0)
		b.write("a.jpg", testJPEG(t, 1), 0)
		b.want()
		b.now = b.now.Add(3 * time.Second)
		b.scan(b.now)
		acq, _, err := b.acquire("a.jpg", b.now)
		if !errors.Is(err, camera.ErrAcquisition) || acq.Frame.Serial != "SN1" {
			t.Errorf("a row that ends in %q: got the serial %q and %v, want a lost SN1", end, acq.Frame.Serial, err)
		}
	}
}

func TestWatchWaitsForAWriter(t *testing.T) {
	for name, data := range map[string][]byte{"a.jpg": testJPEG(t, 1), "a.png": testPNG(t, 1)} {
		b := newWatchFixture(t, WatchConfig{GiveUp: time.Hour})
		for cut := 0; cut < len(data); cut += 1 + len(data)/40 {
			b.write(name, data[:cut], 0)
			b.want()
			b.want() // The file has stopped changing, but is not delivered because it is incomplete.
			b.want()
		}
		// Simulate a program that sets the file's final size first, and writes the content afterwards.
		b.write(name, append(bytes.Clone(data[:len(data)/2]), make([]byte, len(data)-len(data)/2)...), 0)
		b.want()
		b.want()
		b.write(name, data, time.Second)
		b.want()
		b.want(name)
	}
}

func TestWatchNeedsTwoEqualScans(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{})
	for i := range volatileScans { // rewrite a complete image before each scan
		b.write("a.jpg", testJPEG(t, uint64(i)), time.Duration(i)*time.Minute)
		b.want()
	}
	b.want("a.jpg")
}

// A file that is rewritten before every scan never looks stable. The watcher must read its images anyway.
func TestWatchReadsContinuouslyRewrittenFile(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{GiveUp: 5 * time.Second})
	picture := func(i int) []byte { return testJPEG(t, uint64(i/2)) } // each image is written twice
	taken := map[string]int{}
	for i := range 40 {
		b.write("latest.jpg", picture(i), time.Duration(100-i)*time.Second)
		acqs, bad := b.step()
		if bad != nil {
			t.Fatal(bad)
		}
		for _, s := range acqs {
			taken[string(s.Frame.Image.Data.Bytes())]++
			b.settle(s, true)
			b.wantFiles("", "latest.jpg") // the file stays in place
		}
	}
	if len(taken) < 10 {
		t.Errorf("%d of 20 images were taken, want most", len(taken))
	}
	for _, n := range taken {
		if n != 1 {
			t.Errorf("one image was taken %d times, want once", n)
		}
	}
	if got := strings.Count(b.log.String(), "rewritten between"); got != 1 {
		t.Errorf("the log says %d times that not all are judged, want once:\n%s", got, &b.log)
	}
	for range 8 { // Keep scanning after the writer has stopped, so that the file is finally moved.
		b.step()
	}
	b.wantFiles("", "")
	b.wantFiles(ProcessedDir, "latest.jpg")
}

// The watcher must wait before it reads a file that ends in zeros, because the file may be preallocated and still
// incomplete. Formats such as PGM have no end marker to check.
func TestWatchWaitsForPreallocatedFile(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{GiveUp: time.Minute})
	pgm := append([]byte("P5 64 32 255\n"), bytes.Repeat([]byte{7}, 64*32)...)
	half := bytes.Clone(pgm)
	clear(half[len(half)/2:])
	b.write("a.pgm", half, time.Second)
	b.want()
	b.want()
	b.want()
	b.write("a.pgm", pgm, 0)
	b.want()
	b.want("a.pgm")
	// An image that really ends in black pixels must still be delivered after the wait.
	b.write("dark.pgm", half, 0)
	for range 6 {
		b.want()
	}
	b.want("dark.pgm")
}

func TestWatchTakesSubFolders(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{Recursive: true})
	for _, dir := range []string{"2026-12-18", "2026-12-18/.cache"} {
		if err := os.Mkdir(filepath.Join(b.dir, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	b.write("2026-12-18/a.jpg", testJPEG(t, 1), time.Hour)
	b.write("2026-12-18/bad.jpg", testJPEG(t, 1)[:300], 0)
	b.write("2026-12-18/.cache/c.jpg", testJPEG(t, 1), time.Hour)
	b.want()
	acq := b.want("2026-12-18/a.jpg")[0]
	if acq.Frame.Serial != "a" {
		t.Errorf("serial %q, want a", acq.Frame.Serial)
	}
	b.settle(acq, true)
	b.wantFiles(ProcessedDir+"/2026-12-18", "a.jpg")
	for range 40 {
		b.step()
	}
	b.wantFiles(FailedDir+"/2026-12-18", "bad.jpg bad.jpg.txt")
	b.wantFiles("2026-12-18", "")
	b.want() // files in processed/ and failed/ are ignored
}

// The watcher must reread the CSV file of serials while it runs. An image may appear before its row has been written.
func TestWatchFollowsItsTable(t *testing.T) {
	table := filepath.Join(t.TempDir(), "t.csv")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(table, []byte("file,serial,view\n"+text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("a.jpg,S-1,top\n")
	b := newWatchFixture(t, WatchConfig{CSV: table, GiveUp: 5 * time.Second})
	b.write("a.jpg", testJPEG(t, 1), 0)
	b.write("b.jpg", testJPEG(t, 2), 0)
	b.write("c.jpg", testJPEG(t, 3), 0)
	b.want()
	if f := b.want("a.jpg")[0].Frame; f.Serial != "S-1" || f.View != "top" {
		t.Errorf("serial %q, view %q; want the row's", f.Serial, f.View)
	}
	if err := os.WriteFile(table, []byte("file,ser"), 0o644); err != nil { // Simulate a half-written header.
		t.Fatal(err)
	}
	b.want()
	write("a.jpg,S-1,top\nb.jpg,S-2,side\n")
	b.want() // a row is used only after two scans have seen it
	if f := b.want("b.jpg")[0].Frame; f.Serial != "S-2" {
		t.Errorf("serial %q, want S-2", f.Serial)
	}
	_, bad := b.step()
	if len(bad) != 1 {
		t.Fatalf("errors %v, want one about c.jpg", bad)
	}
	wantError(t, bad[0], camera.ErrAcquisition, "no row", "c.jpg")
	if got := strings.Count(b.log.String(), "previous rows stay in use"); got != 1 {
		t.Errorf("the log speaks %d times of the damaged table, want once:\n%s", got, &b.log)
	}
	_, err := NewWatch(WatchConfig{Dir: b.dir, CSV: "no.csv"}, slog.New(slog.DiscardHandler))
	wantError(t, err, fs.ErrNotExist, "no.csv")
}

func TestWatchLogsIgnoredFilesOnce(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{GiveUp: 4 * time.Second})
	b.write("notes.txt", []byte("x"), 0)
	b.write("a.jpg.tmp", testJPEG(t, 1), 0)
	if err := os.Mkdir(filepath.Join(b.dir, "today"), 0o755); err != nil {
		t.Fatal(err)
	}
	b.want()
	b.want()
	if log := b.log.String(); !strings.Contains(log, "notes.txt") || !strings.Contains(log, "today") ||
		strings.Contains(log, ".tmp") {
		t.Errorf("the log must name notes.txt and today, and a.jpg.tmp not yet:\n%s", log)
	}
	for i := range 5 {
		b.write("notes.txt", []byte("more"), time.Duration(i)*time.Second)
		b.write(fmt.Sprintf("today/%d.jpg", i), nil, 0)
		b.want()
	}
	for _, name := range []string{"notes.txt", "today", "a.jpg.tmp"} {
		if got := strings.Count(b.log.String(), name); got != 1 {
			t.Errorf("the log names %s %d times, want once:\n%s", name, got, &b.log)
		}
	}
}

func TestWatchSkipsFileChangedSinceScan(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{})
	b.write("a.jpg", testJPEG(t, 1), time.Hour)
	b.write("b.jpg", testJPEG(t, 1), time.Hour)
	b.want()
	b.scan(b.now)
	b.write("a.jpg", testJPEG(t, 2), 0)
	if err := os.Remove(filepath.Join(b.dir, "b.jpg")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"a.jpg", "b.jpg"} {
		if _, taken, err := b.acquire(name, b.now); taken || err != nil {
			t.Errorf("%s was taken: %t, error %v; want it left to later looks", name, taken, err)
		}
	}
	b.want()
	b.want("a.jpg")
}

func TestWatchTakesPaddedJPEG(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{})
	b.write("a.jpg", append(testJPEG(t, 1), 0, 0, 0), 0)
	b.want()
	b.want("a.jpg")
}

func TestWatchTakesTheOldestFirst(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{})
	for name, age := range map[string]time.Duration{"c.jpg": 3 * time.Hour, "a10.jpg": time.Hour, "a9.jpg": time.Hour, "b.jpg": 2 * time.Hour} {
		b.write(name, testJPEG(t, 1), age)
	}
	b.want()
	b.want("c.jpg", "b.jpg", "a9.jpg", "a10.jpg")
}

func TestWatchRejectsFileWithReason(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{GiveUp: 5 * time.Second, MaxBytes: 2000})
	b.write("cut.jpg", testJPEG(t, 1)[:200], 0)
	b.write("text.png", []byte("no image at all"), 0)
	for range 3 {
		b.want()
	}
	b.write("cut.jpg", testJPEG(t, 1)[:300], 0) // the file grows, which restarts its timeout
	b.write("large.jpg", make([]byte, 2001), 0)
	b.want()
	_, bad := b.step()
	if len(bad) != 1 {
		t.Fatalf("errors %v, want one: a file over the limit fails as soon as it is stable", bad)
	}
	wantError(t, bad[0], camera.ErrAcquisition, "large.jpg", "2001 bytes", "max_bytes")
	_, bad = b.step() // text.png has now been unchanged for 5 s
	if len(bad) != 1 {
		t.Fatalf("errors %v, want one about text.png", bad)
	}
	wantError(t, bad[0], inspection.ErrImage, "text.png", "no image", "5s")
	b.want()
	b.want()
	_, bad = b.step() // cut.jpg has now been unchanged for 5 s
	if len(bad) != 1 {
		t.Fatalf("errors %v, want one about cut.jpg", bad)
	}
	wantError(t, bad[0], camera.ErrAcquisition, "cut.jpg", "no end mark")
	b.wantFiles("", "")
	b.wantFiles(FailedDir, "cut.jpg cut.jpg.txt large.jpg large.jpg.txt text.png text.png.txt")
	why, err := os.ReadFile(filepath.Join(b.dir, FailedDir, "cut.jpg.txt"))
	if err != nil || !strings.Contains(string(why), "no end mark") {
		t.Errorf("cut.jpg.txt says %q, error %v; want why it failed", why, err)
	}
	b.want()
}

func TestWatchResolvesNameCollisions(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{GiveUp: time.Second})
	for i := range 4 {
		// Give the last two files the same modification time.
		b.write("latest.jpg", testJPEG(t, uint64(i)), time.Duration(min(i, 2))*time.Hour)
		b.want()
		b.settle(b.want("latest.jpg")[0], true)
	}
	b.wantFiles(
		ProcessedDir,
		"latest.19700124T013320.000000Z-2.jpg latest.19700124T013320.000000Z.jpg latest.19700124T023320.000000Z.jpg "+
			"latest.jpg",
	)
	for i, name := range []string{
		"latest.jpg",
		"latest.19700124T023320.000000Z.jpg",
		"latest.19700124T013320.000000Z.jpg",
		"latest.19700124T013320.000000Z-2.jpg",
	} {
		got, err := os.ReadFile(filepath.Join(b.dir, ProcessedDir, name))
		if err != nil || !bytes.Equal(got, testJPEG(t, uint64(i))) {
			t.Errorf("%s does not hold image %d (error %v)", name, i, err)
		}
	}
	for range 2 {
		b.write("bad.jpg", []byte("bad"), 0)
		b.step()
		b.step()
	}
	b.wantFiles(FailedDir, "bad.19700124T033320.000000Z.jpg bad.19700124T033320.000000Z.jpg.txt bad.jpg bad.jpg.txt")
	// The .txt file that explains an earlier failure must not be overwritten, even if its image has been removed.
	b.write(FailedDir+"/gone.jpg.txt", []byte("kept"), 0)
	b.write("gone.jpg", []byte("bad"), 0)
	b.step()
	b.step()
	if got, err := os.ReadFile(filepath.Join(b.dir, FailedDir, "gone.jpg.txt")); string(got) != "kept" {
		t.Errorf("gone.jpg.txt of before says %q (error %v), want it kept", got, err)
	}
}

func TestWatchLosesNoOverwrittenImage(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{})
	b.write("latest.jpg", testJPEG(t, 1), time.Hour)
	b.want()
	first := b.want("latest.jpg")[0]
	b.write("latest.jpg", testJPEG(t, 2), 0) // Overwrite the file while its first image is still being inspected.
	b.settle(first, true)
	b.wantFiles("", "latest.jpg") // The file must not be moved, because its new image has not been read yet.
	if !strings.Contains(b.log.String(), "written over") {
		t.Errorf("the log does not say that a file was written over:\n%s", &b.log)
	}
	b.want()
	second := b.want("latest.jpg")[0]
	if got := second.Frame.Image.Data.Bytes(); !bytes.Equal(got, testJPEG(t, 2)) {
		t.Error("the second acquisition does not hold the second image")
	}
	b.settle(second, true)
	b.wantFiles(ProcessedDir, "latest.jpg")
}

// A writer may replace a file just before the watcher moves it to processed/. The watcher must then move the new,
// unread image back.
func TestWatchRestoresFileReplacedDuringMove(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{})
	b.write("latest.jpg", testJPEG(t, 1), time.Hour)
	b.want()
	b.want("latest.jpg")
	old := b.inFlight[1]
	b.write("latest.jpg", testJPEG(t, 2), 0)
	moved := filepath.Join(b.dir, ProcessedDir, "latest.jpg")
	if err := os.Rename(filepath.Join(b.dir, "latest.jpg"), moved); err != nil {
		t.Fatal(err)
	}
	if to, err := b.verifyMove(moved, old); err != nil || to != "" {
		t.Errorf("verify gives %q, %v; want no place: the image went back", to, err)
	}
	b.wantFiles(ProcessedDir, "")
	b.want()
	b.want("latest.jpg")
}

func TestWatchResendsUnsettledFilesAfterRestart(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{})
	for i, name := range []string{"a.jpg", "b.jpg", "c.jpg"} {
		b.write(name, testJPEG(t, uint64(i)), time.Hour)
	}
	b.want()
	acqs := b.want("a.jpg", "b.jpg", "c.jpg")
	b.settle(acqs[0], true)
	// Report that the node did not store b.jpg. The file stays in the folder, but this watcher does not deliver it
	// again.
	b.settle(acqs[1], false)
	b.want()
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	again := newWatchFixture(t, WatchConfig{Dir: b.dir})
	again.want()
	again.want("b.jpg", "c.jpg")
	b.settle(acqs[2], true) // Settle must still move a file after Close.
	b.wantFiles(ProcessedDir, "a.jpg c.jpg")
	b.wantFiles("", "b.jpg")
}

// The watcher must recover when a network share disconnects during an inspection. A remounted share has a different
// device number, which the test simulates with a copy of the folder.
func TestWatchResumesAfterShareOutage(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{})
	b.write("a.jpg", testJPEG(t, 1), time.Hour)
	b.write("b.jpg", testJPEG(t, 2), time.Minute)
	b.want()
	acqs := b.want("a.jpg", "b.jpg")
	away := b.dir + ".away"
	// Replace the folder with an empty directory, like the mount point of an unmounted share.
	if err := errors.Join(os.Rename(b.dir, away), os.Mkdir(b.dir, 0o755)); err != nil {
		t.Fatal(err)
	}
	b.settle(acqs[0], true)
	b.want()
	b.want()
	b.wantFiles("", "")
	if got := strings.Count(b.log.String(), "is the share mounted?"); got != 1 {
		t.Errorf("the log says %d times that the folder is away, want once:\n%s", got, &b.log)
	}
	if err := errors.Join(os.Remove(b.dir), os.CopyFS(b.dir, os.DirFS(away))); err != nil {
		t.Fatal(err)
	}
	b.write("c.jpg", testJPEG(t, 3), 0)
	b.want()
	b.settle(acqs[1], true)
	b.want("c.jpg") // recorded images are not sent again
	b.want()
	b.want()
	b.wantFiles(ProcessedDir, "a.jpg b.jpg")
	if !strings.Contains(b.log.String(), "can be read again") {
		t.Errorf("the log does not say that the folder is back:\n%s", &b.log)
	}
}

// The watch keeps working after its folder has been deleted and recreated.
func TestWatchRecreatesItsFolders(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{})
	b.write("a.jpg", testJPEG(t, 1), 0)
	b.want()
	acq := b.want("a.jpg")[0]
	for _, sub := range []string{ProcessedDir, FailedDir} {
		if err := os.Remove(filepath.Join(b.dir, sub)); err != nil {
			t.Fatal(err)
		}
	}
	b.settle(acq, true)
	b.wantFiles(ProcessedDir, "a.jpg")
}

func TestWatchSettlesFromManyGoroutines(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{})
	const n = 50
	var out sync.WaitGroup
	for i := range n {
		b.write(fmt.Sprintf("%d.jpg", i%5), testJPEG(t, uint64(i)), time.Hour)
		if i%5 < 4 {
			continue
		}
		b.want()
		for _, acq := range b.want("0.jpg", "1.jpg", "2.jpg", "3.jpg", "4.jpg") {
			out.Go(func() {
				if err := b.Settle(acq, true); err != nil {
					t.Error(err)
				}
			})
		}
		// In every tenth round, wait for the calls of Settle. In the other rounds, let them race with a scan.
		if i%10 == 9 {
			out.Wait()
			continue
		}
		b.scan(b.now)
		out.Wait()
	}
	if got := len(strings.Fields(b.listFiles(ProcessedDir))); got != n {
		t.Errorf("%d files in processed/, want all %d", got, n)
	}
}

func TestWatchSurvivesFolderRemoval(t *testing.T) {
	b := newWatchFixture(t, WatchConfig{})
	b.write("a.jpg", testJPEG(t, 1), 0)
	b.want()
	away := b.dir + ".away"
	if err := os.Rename(b.dir, away); err != nil {
		t.Fatal(err)
	}
	b.want()
	b.want()
	if got := strings.Count(b.log.String(), "cannot be read"); got != 1 {
		t.Errorf("the log says %d times that the folder cannot be read, want once:\n%s", got, &b.log)
	}
	if err := os.Rename(away, b.dir); err != nil {
		t.Fatal(err)
	}
	b.want("a.jpg")
	if !strings.Contains(b.log.String(), "can be read again") {
		t.Errorf("the log does not say that the folder is back:\n%s", &b.log)
	}
}

func TestWatchNextWaitsAndEndsWithItsContext(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		b := newWatchFixture(t, WatchConfig{Dir: dir, Poll: time.Second, GiveUp: 10 * time.Second})
		start := time.Now()
		time.AfterFunc(2500*time.Millisecond, func() {
			b.write("a.jpg", testJPEG(t, 1), 0)
			b.write("b.jpg", testJPEG(t, 1)[:100], 0)
		})
		acq, err := b.Next(t.Context())
		if err != nil || acq.Name != "a.jpg" {
			t.Fatalf("Next gives %q, %v; want a.jpg", acq.Name, err)
		}
		if got := time.Since(start); got != 4*time.Second {
			t.Errorf("a file written at 2.5 s was taken at %v, want at the second look, 4s", got)
		}
		acq, err = b.Next(t.Context())
		if !errors.Is(err, camera.ErrAcquisition) || acq.Name != "b.jpg" || acq.Frame.Serial != "b" {
			t.Errorf("Next gives %q of serial %q, %v; want b.jpg of b and ErrAcquisition",
				acq.Name, acq.Frame.Serial, err)
		}
		if got := time.Since(start); got != 13*time.Second {
			t.Errorf("the watch gave up at %v, want 10 s after it saw the file at 3 s", got)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if _, err := b.Next(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Next after the context's end: %v, want its error", err)
		}
		for range 2 {
			if err := b.Close(); err != nil {
				t.Errorf("Close: %v", err)
			}
		}
		if _, err := b.Next(t.Context()); !errors.Is(err, inspection.ErrClosed) {
			t.Errorf("Next after Close: %v, want ErrClosed", err)
		}
	})
}

func TestWatchThatCannotBeOpened(t *testing.T) {
	file := filepath.Join(writeFiles(t, map[string][]byte{ProcessedDir: nil}), ProcessedDir)
	for _, c := range []struct {
		cfg   WatchConfig
		kind  error
		words []string
	}{
		{WatchConfig{}, inspection.ErrInvalid, []string{"Dir"}},
		{WatchConfig{Dir: "no/such/place"}, fs.ErrNotExist, []string{"no/such/place"}},
		{WatchConfig{Dir: filepath.Dir(file)}, syscall.ENOTDIR, []string{ProcessedDir, "give this user the right"}},
		{WatchConfig{Dir: t.TempDir(), Poll: -1}, inspection.ErrInvalid, []string{"every -1ns"}},
		{WatchConfig{Dir: t.TempDir(), GiveUp: -1}, inspection.ErrInvalid, []string{"after -1ns"}},
		{WatchConfig{Dir: t.TempDir(), MaxBytes: -1}, inspection.ErrInvalid, []string{"max_bytes"}},
	} {
		_, err := NewWatch(c.cfg, slog.New(slog.DiscardHandler))
		wantError(t, err, c.kind, c.words...)
	}
}

package storetest

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/zeebo/xxh3"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
)

// Open opens a store in dir. The store is closed when the test ends.
func Open(t testing.TB, dir string) *store.Store {
	t.Helper()
	s, err := store.Open(t.Context(), store.Config{Dir: dir}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatalf("open store: %v", err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("close store: %v", err)
		}
	})
	return s
}

// TryOpenShared is like OpenShared, but uses the given data directory, and returns an error instead of failing the
// test.
func TryOpenShared(t testing.TB, db postgres.Config, node, dir string) (*store.Store, error) {
	cfg := store.Config{Dir: dir, Node: node, Shared: db}
	s, err := store.Open(t.Context(), cfg, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err == nil {
		t.Cleanup(func() { check(t, s.Close()) })
	}
	return s, err
}

// OpenShared opens a node's store on a shared database. The store is closed when the test ends.
func OpenShared(t testing.TB, db postgres.Config, node string) *store.Store {
	t.Helper()
	s, err := TryOpenShared(t, db, node, t.TempDir())
	check(t, err)
	return s
}

// OpenImages opens the image store that belongs to s, and closes it when the test ends.
func OpenImages(t *testing.T, s *store.Store, cfg images.Config) *images.Store {
	t.Helper()
	im, err := images.New(t.Context(), cfg, s.ImageIndex(), slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatalf("open images: %v", err)
	}
	t.Cleanup(func() {
		if err := im.Close(); err != nil {
			t.Errorf("close images: %v", err)
		}
	})
	return im
}

// ImageBytes returns `size` pseudo-random bytes, using seq as the seed.
func ImageBytes(seq uint64, size int) []byte {
	b := make([]byte, size)
	r := rand.New(rand.NewPCG(seq, 1))
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return b
}

// CommitWithImage commits a frame whose image is not written yet. It returns the image, ready to be passed to
// images.Store.Keep.
func CommitWithImage(
	t *testing.T,
	s *store.Store,
	seq uint64,
	v inspection.Verdict,
	size int,
	change func(e *inspection.Entry),
) images.Pending {
	t.Helper()
	data := ImageBytes(seq, size)
	e := Entry(seq, v)
	e.Image.Size = int64(size)
	e.Image.XXH128 = XXH128(data)
	if change != nil {
		change(&e)
	}
	if err := s.Commit(t.Context(), []inspection.Entry{e}); err != nil {
		t.Fatalf("commit: %v", err)
	}
	return images.Pending{
		ID:        e.Key.ID(),
		Key:       e.Key,
		Received:  e.Received,
		Verdict:   v,
		Simulated: e.Frame.Simulated,
		Info:      e.Image,
		Data:      inspection.NewBuffer(nil, data),
	}
}

// XXH128 returns the hexadecimal XXH128 of data.
func XXH128(data []byte) string {
	sum := xxh3.Hash128(data).Bytes()
	return hex.EncodeToString(sum[:])
}

// SHA256 returns the hexadecimal SHA-256 of data.
func SHA256(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// ImageState returns the recorded state of the image of the frame Key(seq).
func ImageState(t *testing.T, s *store.Store, seq uint64) inspection.ImageState {
	t.Helper()
	r, err := s.Get(t.Context(), Key(seq).ID())
	if err != nil {
		t.Fatalf("get frame %d: %v", seq, err)
	}
	return r.Image.State
}

// WaitUntil polls until ok returns true. The timeout is generous, because the machine may be busy.
func WaitUntil(t *testing.T, what string, ok func() bool) {
	t.Helper()
	deadline := time.After(10 * time.Minute)
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	for !ok() {
		select {
		case <-deadline:
			t.Fatalf("waited too long for: %s", what)
		case <-tick.C:
		}
	}
}

// ImageFiles lists all files in dir/images, as paths relative to that folder.
func ImageFiles(t *testing.T, dir string) []string {
	t.Helper()
	var out []string
	root := filepath.Join(dir, "images")
	err := filepath.WalkDir(root, func(p string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			name, _ := filepath.Rel(root, p)
			out = append(out, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// CheckKeptImages checks that every image in the state "kept" can be opened and matches its SHA-256.
func CheckKeptImages(t *testing.T, s *store.Store, im *images.Store) {
	t.Helper()
	p, err := s.List(t.Context(), inspection.Query{Limit: 1000, Simulated: inspection.SimulatedInclude})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range p.Results {
		if r.Image.State != inspection.ImageKept {
			continue
		}
		f, _, err := im.Open(t.Context(), r.ID)
		if err != nil {
			t.Errorf("result %s says kept: %v", r.ID, err)
			continue
		}
		sum := sha256.New()
		if _, err := io.Copy(sum, f); err != nil || hex.EncodeToString(sum.Sum(nil)) != r.Image.SHA256 {
			t.Errorf("result %s: bytes are not those of its digest (%v)", r.ID, err)
		}
		_ = f.Close()
	}
}

// RunEntry returns the entry for a frame that is captured now, with the given serial, run id and verdict.
func RunEntry(seq uint64, serial, run string, v inspection.Verdict) inspection.Entry {
	e := Entry(seq, v)
	e.Frame.Serial = serial
	e.Frame.RunID = run
	e.Frame.Capture.Received = time.Now()
	e.Image.XXH128 = fmt.Sprintf("%032x", seq)
	return e
}

// WantPassage checks that the interlock at station L1/S1 allows every serial if want is true, and refuses every serial
// otherwise.
func WantPassage(t *testing.T, s *store.Store, want bool, serials ...string) {
	t.Helper()
	for _, serial := range serials {
		got, err := interlocktest.Ask(t.Context(), s, "L1", "S1", serial)
		if err != nil || got.Allowed() != want {
			t.Errorf("%s: got %+v, %v; want yes: %v", serial, got, err, want)
		}
	}
}

// Repair records a repair of each serial.
func Repair(t *testing.T, s *store.Store, serials ...string) {
	t.Helper()
	for _, serial := range serials {
		_, err := s.Repair(t.Context(), trace.Repair{ID: fmt.Sprint(rand.Uint64()), Serial: serial, By: "Li"})
		check(t, err)
	}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

package images_test

import (
	"bytes"
	"database/sql"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/bucket"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// s3Server is an S3 server in this process.
type s3Server struct {
	cfg     bucket.Config
	backend *s3mem.Backend
	down    atomic.Bool
}

func newS3Server(t *testing.T) *s3Server {
	s := &s3Server{backend: s3mem.New()}
	noError(t, s.backend.CreateBucket("images"))
	handler := gofakes3.New(s.backend).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	s.cfg = bucket.Config{URL: server.URL + "/images/plant", CredentialsFile: filepath.Join(t.TempDir(), "keys")}
	noError(t, os.WriteFile(s.cfg.CredentialsFile, []byte("access\r\nsecret\r\n"), 0o600))
	return s
}

func (s *s3Server) holds(t *testing.T, want int) {
	t.Helper()
	list, err := s.backend.ListBucket("images", nil, gofakes3.ListBucketPage{})
	noError(t, err)
	if len(list.Contents) != want {
		t.Fatalf("the bucket has %d objects, want %d", len(list.Contents), want)
	}
}

// agingNode is a test node with fake clocks, so that a test can let days pass.
type agingNode struct {
	agingPC
	dir string
	db  *sql.DB // db is a direct connection to the database. It is usable only with PostgreSQL.
	cfg images.Config
}

func newAgingNode(t *testing.T, db postgres.Config, name string, cfg images.Config) *agingNode {
	n := &agingNode{agingPC: agingPC{t: t}, dir: t.TempDir(), cfg: cfg}
	n.db = postgres.Open(db, 1, time.Minute)
	t.Cleanup(func() { _ = n.db.Close() })
	n.wall.Store(trueDate.UnixNano())
	var err error
	n.s, err = store.Open(t.Context(), store.Config{Dir: n.dir, Node: name, Shared: db, Now: n.now},
		slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	noError(t, err)
	t.Cleanup(func() { _ = n.s.Close() })
	n.cfg.SyncEvery = time.Millisecond
	n.cfg.RetainEvery = time.Hour
	n.cfg.Monotonic = func() time.Duration { return time.Duration(n.monotonic.Load()) }
	n.im = storetest.OpenImages(t, n.s, n.cfg)
	n.run(0)
	return n
}

// keep records a frame with its image.
func (n *agingNode) keep(seq uint64, serial string, v inspection.Verdict, views ...string) {
	n.im.Keep(storetest.CommitWithImage(n.t, n.s, seq, v, 1000, func(e *inspection.Entry) {
		e.Frame.Serial = serial
		e.Part.Views = views
	}))
	storetest.WaitUntil(n.t, "the image is kept",
		func() bool { return storetest.ImageState(n.t, n.s, seq) == inspection.ImageKept })
}

func (n *agingNode) serves(seq uint64, want bool) {
	n.t.Helper()
	f, _, err := n.im.Open(n.t.Context(), storetest.Key(seq).ID())
	if (err == nil) != want {
		n.t.Fatalf("image %d: got %v, want it served: %v", seq, err, want)
	}
	if err == nil {
		defer f.Close()
		if got, _ := io.ReadAll(f); !bytes.Equal(got, storetest.ImageBytes(seq, 1000)) {
			n.t.Errorf("image %d has other bytes", seq)
		}
	}
}

func (n *agingNode) ref(seq uint64) string {
	r, err := n.s.Get(n.t.Context(), storetest.Key(seq).ID())
	noError(n.t, err)
	return r.Image.Ref
}

func (n *agingNode) syncBucket() {
	n.t.Helper()
	noError(n.t, n.im.SyncBucketForTest(n.t.Context()))
}

func TestIntegrationBucketOutlivesTheNode(t *testing.T) {
	s3 := newS3Server(t)
	db := pgtest.Database(t)
	ctx := t.Context()
	cfg := images.Config{Bucket: s3.cfg, Retention: images.Retention{Days: 90}.Fixed}
	s3.down.Store(true)
	a := newAgingNode(t, db, "a", cfg)
	b := newAgingNode(t, db, "b", cfg)
	a.keep(1, "BAD", inspection.Pass)
	a.keep(2, "BAD", inspection.Fail)
	a.keep(3, "UNDECIDED", inspection.Undetermined)
	a.keep(4, "ESCAPE", inspection.Pass)
	a.keep(5, "GOOD", inspection.Pass)
	a.keep(6, "WAITING", inspection.Pass, "top", "bottom")
	storetest.WaitUntil(t, "the status warns", func() bool { return len(a.im.Warnings()) > 0 })
	noError(t, a.im.Close())
	s3.down.Store(false)
	a.im = storetest.OpenImages(t, a.s, a.cfg)
	_, err := b.s.Dispose(ctx, storetest.Key(4).ID(),
		inspection.Disposition{ID: "d", Kind: inspection.JudgedBad, Operator: "ann"})
	noError(t, err)
	storetest.WaitUntil(t, "all is uploaded", func() bool {
		return a.queryNumber("count(*) FROM bucket_images WHERE uploaded = 1") == 4
	})
	noError(t, a.im.Close())
	for seq := uint64(1); seq <= 6; seq++ {
		b.serves(seq, seq <= 4)
	}

	client, err := bucket.Open(s3.cfg)
	noError(t, err)
	defer client.Close()
	noError(t,
		client.Put(ctx, b.ref(2), storetest.ImageBytes(1, 1000), storetest.SHA256(storetest.ImageBytes(1, 1000))))
	b.serves(2, false)

	b.run(time.Hour)
	b.run(89 * aDay)
	// Make the wall clock jump 400 days while only 2 days pass. The node must distrust the clock and delete nothing
	// yet.
	b.advance(400*aDay, 2*aDay)
	b.syncBucket()
	s3.holds(t, 4)
	b.run(2 * time.Hour)
	b.syncBucket()
	s3.holds(t, 3) // Only the part ESCAPE is decided.
	b.decide(2, inspection.JudgedBad)
	b.decide(3, inspection.JudgedBad)
	b.run(time.Hour)
	b.syncBucket()
	s3.holds(t, 0)
}

func TestBucketOutlivesTheFile(t *testing.T) {
	s3 := newS3Server(t)
	s3.down.Store(true)
	n := newAgingNode(t, postgres.Config{}, "a",
		images.Config{Bucket: s3.cfg, Retention: images.Retention{Days: 90}.Fixed})
	n.keep(1, "A", inspection.Fail)
	n.keep(2, "B", inspection.Fail)
	noError(t, n.im.Close())
	noError(t, os.WriteFile(filepath.Join(n.dir, "images", n.ref(2)), storetest.ImageBytes(9, 1000), 0o600))
	s3.down.Store(false)
	n.im = storetest.OpenImages(t, n.s, n.cfg)
	n.run(0)
	n.syncBucket()
	s3.holds(t, 1) // The damaged image must not have been uploaded.
	noError(t, os.Remove(filepath.Join(n.dir, "images", n.ref(1))))
	n.serves(1, true)
	n.serves(1, true)
	n.run(time.Hour)
	n.run(91 * aDay)
	n.syncBucket()
	s3.holds(t, 1) // The defect waits for review.
	n.decide(1, inspection.JudgedBad)
	n.run(time.Hour)
	n.syncBucket()
	s3.holds(t, 0)
	if got := storetest.ImageState(t, n.s, 1); got != inspection.ImageEvicted {
		t.Errorf("got %v, want shed", got)
	}
}

package store_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/server/cameras"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// station simulates a station's cameras and a real store, in virtual time. A test can make the node's clock and the
// cameras' clock wrong.
type station struct {
	t        rapid.TB
	dir      string
	store    *store.Store
	registry *cameras.Registry
	conns    map[string]*cameras.Conn

	views, shared        []string
	carriers             []string
	maxRuns, maxRetests  int
	nodeSkew, cameraSkew time.Duration
	seq                  uint64
}

// image is the test's ground truth about a captured image. The node may be told something different.
type image struct {
	serial, run, view, session, host string
	recipe                           string // If recipe is empty, the default recipe of storetest.Entry is used.
	frozen                           bool
	verdict                          inspection.Verdict
	seq, pixels                      uint64
	taken, capturedAt                time.Time
}

// emptyStore creates a data directory with an empty, migrated database. Tests copy the directory, because migrating
// takes longer than most of the tests.
func emptyStore(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := storetest.Open(t, dir).Close(); err != nil {
		t.Fatal(err)
	}
	return dir
}

func newStation(tb *testing.T, t rapid.TB, template string) *station {
	tb.Helper()
	s := &station{t: t, dir: tb.TempDir()}
	s.must(os.CopyFS(s.dir, os.DirFS(template)))
	s.start()
	return s
}

func (s *station) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("%v", err)
	}
}

func (s *station) wait(d time.Duration) { <-time.After(d) }

func (s *station) start() {
	wall := func() time.Time { return time.Now().Add(s.nodeSkew) }
	var err error
	cfg := store.Config{Dir: s.dir, Now: wall, Parts: store.PartRules{MaxRuns: s.maxRuns, Carriers: s.carriers}}
	cfg.Parts.Findings.MaxRetests = s.maxRetests
	s.store, err = store.Open(background, cfg, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	s.must(err)
	offsets, err := s.store.ClockOffsets(background)
	s.must(err)
	s.registry = cameras.NewRegistry(func() []string { return s.shared }, wall)
	s.conns = map[string]*cameras.Conn{}
	s.registry.LoadOffsets(offsets)
}

func (s *station) stop() { s.must(s.store.Close()) }

func (s *station) restart(downtime time.Duration) {
	s.must(s.store.SaveClockOffsets(background, s.registry.UnsavedOffsets()))
	s.stop()
	s.wait(downtime)
	s.start()
}

// take advances the clock by 10 ms and captures an image of part A. It does not send the image.
func (s *station) take(run string, v inspection.Verdict) image {
	s.wait(10 * time.Millisecond)
	s.seq++
	return image{
		serial:     "A",
		run:        run,
		session:    "one",
		verdict:    v,
		seq:        s.seq,
		pixels:     s.seq,
		taken:      time.Now(),
		capturedAt: time.Now().Add(s.cameraSkew),
	}
}

// dated is the way in which an image's capture time is reported.
type dated int

const (
	byAge        dated = iota // byAge dates an image by its age, as a client does after buffering it.
	byCapturedAt              // byCapturedAt reports a timestamp from the camera's clock, as for an uploaded file.
	undated
)

// send stores an image under the sequence number that it got when it was captured.
func (s *station) send(im image, how dated) inspection.ResultID {
	s.t.Helper()
	s.wait(time.Millisecond)
	e := storetest.Entry(im.seq, im.verdict)
	e.Key.Session = im.session
	if im.verdict == inspection.Review {
		e.Judgement = &inspection.Judgement{
			Verdict: im.verdict,
			Source:  inspection.SourceFallback,
			Reason:  inspection.ReasonDeadline,
		}
	}
	f := e.Frame
	f.Key = e.Key
	f.Serial = im.serial
	f.RunID = im.run
	f.View = im.view
	f.CapturedAt = time.Time{}
	f.Recipe = cmp.Or(im.recipe, f.Recipe)
	if im.frozen {
		e.Judgement.Source = inspection.SourceRule
		e.Judgement.Facts.Repeated = true
	}
	if how == byAge {
		f.Age = time.Since(im.taken)
	}
	if how != undated {
		f.CapturedAt = im.capturedAt
	}
	if s.conns[im.session] == nil {
		s.conns[im.session] = s.registry.Connect(e.Key, cmp.Or(im.host, "10.0.0.9"), nil)
	}
	sent := &inspection.SendTime{Monotonic: time.Duration(time.Now().UnixNano()), Wall: time.Now()}
	f.Capture = s.conns[im.session].EstimateCapture(f, sent, time.Now())
	f.Capture.Conflict = s.conns[im.session].ClaimView(f.View)
	e.Received = time.Now().Add(s.nodeSkew)
	e.Image.XXH128 = fmt.Sprintf("%032x", im.pixels)
	e.Part = inspection.PartSpec{Views: s.views}
	s.must(s.store.Commit(background, []inspection.Entry{e}))
	return e.Key.ID()
}

// upload sends im with a new sequence number, as a client that watches a folder would.
func (s *station) upload(im image, how dated) inspection.ResultID {
	s.t.Helper()
	s.seq++
	im.seq = s.seq
	return s.send(im, how)
}

// uploadJudgedLate simulates an image that misses its deadline. It stores the fallback verdict first, and adds the
// model's verdict afterwards.
func (s *station) uploadJudgedLate(im image) {
	s.t.Helper()
	e := storetest.Entry(s.seq+1, im.verdict)
	e.Key.Session = im.session
	e.Judgement.Kind = inspection.JudgementLate
	im.verdict = inspection.Review
	s.upload(im, undated)
	s.must(s.store.Commit(background, []inspection.Entry{{Key: e.Key, Judgement: e.Judgement}}))
}

func (s *station) measure(run string, v inspection.Verdict) image {
	s.t.Helper()
	im := s.take(run, v)
	s.send(im, byAge)
	return im
}

func (s *station) decide(id inspection.ResultID, kind inspection.DispositionKind) {
	s.t.Helper()
	r, err := s.store.Get(background, id)
	s.must(err)
	_, err = s.store.Dispose(background, id,
		inspection.Disposition{ID: fmt.Sprint(r.Revision), Kind: kind, Operator: "op", Revision: r.Revision})
	s.must(err)
}

// repair records a repair of part A, a moment after the last image.
func (s *station) repair() {
	s.t.Helper()
	s.wait(time.Millisecond)
	_, err := s.store.Repair(background, trace.Repair{ID: rand.Text(), Serial: "A", By: "Li"})
	s.must(err)
}

func (s *station) ask(serial string) interlock.Decision {
	s.t.Helper()
	key := storetest.Key(1)
	got, err := askEverywhere(s.store, key.Station, serial)
	if errors.Is(err, inspection.ErrNotFound) {
		return got
	}
	s.must(err)
	return got
}

func (s *station) want(yes bool, when string) {
	s.t.Helper()
	if got := s.ask("A"); got.Allowed() != yes {
		s.t.Fatalf("%s: the interlock says %v (%s), want %v", when, got.Allowed(), got.Why(), yes)
	}
}

// background replaces t.Context in these tests. Unlike t.Context, it can be used both inside and outside a synctest
// bubble.
var background = context.Background()

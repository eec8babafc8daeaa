package pipeline

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

// memStore is an in-memory Store with atomic commits. The test controls their delays and failures.
type memStore struct {
	commit func(entries []inspection.Entry) (time.Duration, error) // optional delay and error for each commit
	lookup func(key inspection.FrameKey) (time.Duration, error)

	// last supplies the hash for ImageBefore. If last is nil, there is no previous image.
	last func() (string, error)

	mu      sync.Mutex
	results map[inspection.FrameKey]*inspection.Result
	// early contains verdicts that were reported before their frame was stored.
	early   map[inspection.FrameKey][]inspection.Announcement
	gaps    []inspection.Gap
	groups  []int // groups contains the number of entries in each successful commit.
	doubles int   // doubles counts attempts to store a second result for the same frame.
	orphans int   // orphans counts attempts to add data to a frame that has no stored result.
}

func newMemStore() *memStore {
	return &memStore{
		results: map[inspection.FrameKey]*inspection.Result{},
		early:   map[inspection.FrameKey][]inspection.Announcement{},
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *memStore) Commit(ctx context.Context, entries []inspection.Entry) error {
	if s.commit != nil {
		d, err := s.commit(entries)
		if serr := sleep(ctx, d); serr != nil {
			return serr
		}
		if err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.groups = append(s.groups, len(entries))
	for _, e := range entries {
		s.apply(e)
	}
	return nil
}

func (s *memStore) apply(e inspection.Entry) {
	r := s.results[e.Key]
	switch {
	case e.Frame != nil && r != nil:
		s.doubles++
	case e.Frame != nil:
		s.results[e.Key] = &inspection.Result{
			ID:         e.Key.ID(),
			Frame:      *e.Frame,
			Image:      e.Image,
			Received:   e.Received,
			Judgements: []inspection.Judgement{*e.Judgement},
			Announced:  s.early[e.Key],
		}
	case e.Gap != nil:
		s.gaps = append(s.gaps, *e.Gap)
	case e.Announcement != nil && r == nil:
		s.early[e.Key] = append(s.early[e.Key], *e.Announcement)
	case e.Announcement != nil:
		r.Announced = append(r.Announced, *e.Announcement)
	case r == nil:
		s.orphans++
	default:
		r.Judgements = append(r.Judgements, *e.Judgement)
	}
}

func (s *memStore) Lookup(ctx context.Context, key inspection.FrameKey) (inspection.Result, error) {
	if s.lookup != nil {
		d, err := s.lookup(key)
		if serr := sleep(ctx, d); serr != nil {
			return inspection.Result{}, serr
		}
		if err != nil {
			return inspection.Result{}, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.results[key]
	if !ok {
		early := inspection.Result{Announced: append([]inspection.Announcement(nil), s.early[key]...)}
		return early, fmt.Errorf("result %s: %w", key, inspection.ErrNotFound)
	}
	c := *r
	c.Judgements = append([]inspection.Judgement(nil), r.Judgements...)
	c.Announced = append([]inspection.Announcement(nil), r.Announced...)
	return c, nil
}

func (s *memStore) ImageBefore(context.Context, inspection.FrameKey) (last inspection.RecordedImage, err error) {
	if s.last != nil {
		last.XXH128, err = s.last()
	}
	return last, err
}

func (*memStore) IdentifiesPart(f *inspection.Frame) bool { return f.Serial != "" }

func (*memStore) Veto(context.Context, inspection.FrameKey, bool) (interlock.Veto, error) {
	return interlock.Veto{}, nil
}

func (*memStore) Resend(context.Context, *inspection.Frame, string) inspection.Resend {
	return inspection.NotResent
}

func (s *memStore) has(key inspection.FrameKey) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.results[key] != nil
}

func (s *memStore) result(t *testing.T, key inspection.FrameKey) inspection.Result {
	t.Helper()
	r, err := s.Lookup(t.Context(), key)
	if err != nil {
		t.Fatalf("result of %s: %v", key, err)
	}
	return r
}

// fakeEngine is a fake inference engine. Its judge function chooses the delay and the result for each job.
type fakeEngine struct {
	judge func(job inspection.Job) (time.Duration, inspection.Judgement, error)

	mu    sync.Mutex
	calls map[inspection.FrameKey]int
	gone  int // gone counts the frames whose image was released while they were still being judged.
}

func (e *fakeEngine) Inspect(ctx context.Context, job inspection.Job) (inspection.Judgement, error) {
	e.mu.Lock()
	if e.calls == nil {
		e.calls = map[inspection.FrameKey]int{}
	}
	e.calls[job.Frame.Key]++
	e.mu.Unlock()
	d, j, err := e.judge(job)
	serr := sleep(ctx, d)
	e.touch(job.Frame.Image.Data)
	if serr != nil {
		return inspection.Judgement{}, serr
	}
	return j, err
}

// touch detects a use after free, and counts it in e.gone. It relies on b.Ref panicking if b has been released.
func (e *fakeEngine) touch(b *inspection.Buffer) {
	defer func() {
		if recover() != nil {
			e.mu.Lock()
			defer e.mu.Unlock()
			e.gone++
		}
	}()
	b.Ref().Release()
}

func (e *fakeEngine) count(key inspection.FrameKey) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.calls[key]
}

// after returns an engine that gives every frame the verdict v after a delay of d.
func after(d time.Duration, v inspection.Verdict) *fakeEngine {
	return &fakeEngine{judge: func(job inspection.Job) (time.Duration, inspection.Judgement, error) {
		return d, modelReturns(job, v), nil
	}}
}

func failing(d time.Duration, err error) *fakeEngine {
	return &fakeEngine{judge: func(inspection.Job) (time.Duration, inspection.Judgement, error) {
		return d, inspection.Judgement{}, err
	}}
}

func modelReturns(job inspection.Job, v inspection.Verdict) inspection.Judgement {
	j := inspection.Judgement{
		Verdict: v,
		Source:  inspection.SourceModel,
		Model:   job.Model,
		Recipe:  job.Recipe.Ref(),
		Node:    "n",
		At:      time.Now(),
	}
	if v != inspection.Pass {
		j.Reason = inspection.ReasonDefect
		j.Defects = []inspection.Defect{{ID: 1, Class: "open", Score: 0.9, Called: true, Verdict: v}}
	}
	return j
}

// fakeImages implements Images by recording the images that are passed to Keep.
type fakeImages struct {
	mu   sync.Mutex
	kept []PendingImage
	data [][]byte
}

func (a *fakeImages) Keep(p PendingImage) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.kept = append(a.kept, p)
	a.data = append(a.data, p.Data.Bytes())
}

func (a *fakeImages) keptImages() []PendingImage {
	a.mu.Lock()
	defer a.mu.Unlock()
	return append([]PendingImage(nil), a.kept...)
}

var board = inspection.Recipe{Name: "board", Revision: 1, Fallback: inspection.Review, Budget: budget}

const budget = 100 * time.Millisecond

// newJob returns a job for a frame that has just arrived. The image can be any string, because the coordinator does not
// decode it.
func newJob(seq uint64, image string) inspection.Job {
	now := time.Now()
	return inspection.Job{
		Frame: inspection.Frame{
			Key:     inspection.FrameKey{Line: "l", Station: "s", Camera: "c", Session: "01J", Seq: seq},
			Attempt: 1,
			Recipe:  "board",
			Image:   inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, []byte(image))},
		},
		Recipe:   &board,
		Model:    inspection.ModelRef{Name: "m", Version: "1", Digest: "d"},
		Received: now,
		Deadline: now.Add(budget),
	}
}

type fixture struct {
	*Coordinator
	store  *memStore
	engine *fakeEngine
	album  *fakeImages
	reg    *prometheus.Registry
}

// withFixture runs a test with a new coordinator in virtual time. Afterwards it closes the coordinator and checks that
// all images were released.
func withFixture(
	t *testing.T,
	engine *fakeEngine,
	change func(*Config, *memStore),
	test func(t *testing.T, b *fixture),
) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		cfg := Default()
		store := newMemStore()
		cfg.Node = "coordinator"
		if change != nil {
			change(&cfg, store)
		}
		b := &fixture{store: store, engine: engine, album: &fakeImages{}, reg: prometheus.NewRegistry()}
		var err error
		if b.Coordinator, err = New(cfg, engine, store, b.album, nil, b.reg); err != nil {
			t.Fatal(err)
		}
		test(t, b)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), time.Minute)
		defer cancel()
		if err := b.Close(ctx); err != nil && !errors.Is(err, inspection.ErrClosed) {
			t.Errorf("Close: %v", err)
		}
		if store.doubles > 0 || store.orphans > 0 {
			t.Errorf("store got %d second results and %d pieces of evidence without a result, want none",
				store.doubles, store.orphans)
		}
		if engine.gone > 0 {
			t.Errorf("the bytes of %d frames were given back while the engine had them", engine.gone)
		}
	})
}

func (b *fixture) inspect(t *testing.T, job inspection.Job) inspection.Answer {
	t.Helper()
	a, err := b.Inspect(t.Context(), job)
	if err != nil {
		t.Fatalf("Inspect %s: %v", job.Frame.Key, err)
	}
	if !job.Deadline.IsZero() && time.Now().After(job.Deadline) {
		t.Errorf("answer %v after the deadline", time.Since(job.Deadline))
	}
	return a
}

// metric returns the sum over all label values of a counter or gauge.
func (b *fixture) metric(t *testing.T, name string) (sum float64) {
	t.Helper()
	families, err := b.reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() != name {
			continue
		}
		for _, m := range f.GetMetric() {
			sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
		return sum
	}
	t.Fatalf("no metric %s", name)
	return 0
}

package replay

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

var (
	draftSide  = side("draft")
	activeSide = side("active")
)

func side(digest string) Side {
	return Side{
		Recipe: inspection.RecipeRef{Name: "boards", Digest: digest},
		Model:  inspection.JoinModels(),
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// plant fakes the recipe catalog, the inference engine and the image store. Its images are strings that state their own
// verdicts. For example, "7 FAIL PASS" is image 7, which fails with the draft recipe and passes with the active recipe.
type plant struct {
	Catalog
	TestSets
	t      *testing.T
	open   func(node string) *store.Store
	loaded atomic.Int32

	// These optional hooks run when a recipe is loaded, an image is read and an image is judged. Set them before
	// starting a node.
	load    func(node, digest string) error
	read    func(text string) error
	judging func(ctx context.Context, node, text string) error

	mu     sync.Mutex
	judged map[string]int // judged counts how often each image was judged with each recipe.
}

// onSQLite returns a plant whose nodes all use one store.
func onSQLite(t *testing.T) *plant {
	s := storetest.Open(t, t.TempDir())
	return &plant{t: t, judged: map[string]int{}, open: func(string) *store.Store { return s }}
}

func onPostgres(t *testing.T) *plant {
	db := pgtest.Database(t)
	return &plant{t: t, judged: map[string]int{}, open: func(node string) *store.Store {
		return storetest.OpenShared(t, db, node)
	}}
}

type node struct {
	*plant
	name string
}

func (p *plant) service(name string) *Service {
	n := node{p, name}
	s := New(Deps{
		Node:     name,
		Store:    SQLStore{p.open(name)},
		Catalog:  n,
		TestSets: n,
		ResultImage: func(ctx context.Context, id inspection.ResultID) (inspection.Image, error) {
			return n.Image(ctx, inspection.ImageInfo{SHA256: string(id) + " FAIL PASS"})
		},
		Engine: n,
		Log:    slog.New(slog.DiscardHandler),
	})
	s.limits.poll = 5 * time.Millisecond
	s.limits.firstPause = 100 * time.Microsecond
	return s
}

// work runs s.Work in the background until stop is called or the test ends.
func (p *plant) work(s *Service) (stop func()) {
	ctx, cancel := context.WithCancel(p.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { s.Work(ctx) })
	stop = func() {
		cancel()
		wg.Wait()
	}
	p.t.Cleanup(stop)
	return stop
}

func (n node) Load(
	_ context.Context,
	_ string,
	r inspection.RecipeRef,
	m inspection.ModelRef,
) (draft.ResolvedRecipe, func(), error) {
	if n.load != nil {
		if err := n.load(n.name, r.Digest); err != nil {
			return draft.ResolvedRecipe{}, nil, err
		}
	}
	n.loaded.Add(1)
	recipe := &inspection.Recipe{Name: r.Name, Digest: r.Digest, Budget: 10 * time.Millisecond}
	return draft.ResolvedRecipe{Recipe: recipe, Model: m}, func() { n.loaded.Add(-1) }, nil
}

func (n node) Image(_ context.Context, info inspection.ImageInfo) (inspection.Image, error) {
	if n.read != nil {
		if err := n.read(info.SHA256); err != nil {
			return inspection.Image{}, err
		}
	}
	return inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, []byte(info.SHA256))}, nil
}

func (n node) Inspect(ctx context.Context, job inspection.Job) (j inspection.Judgement, err error) {
	if job.Priority != inspection.PriorityBulk || !job.Deadline.IsZero() {
		n.t.Errorf("got class %v with deadline %v, want the bulk class without one", job.Priority, job.Deadline)
	}
	text := string(job.Frame.Image.Data.Bytes())
	if n.judging != nil {
		if err := n.judging(ctx, n.name, text); err != nil {
			return j, err
		}
	}
	n.mu.Lock()
	n.judged[job.Recipe.Digest+" "+text]++
	stalls := strings.HasPrefix(text, "stalled") && n.judged[job.Recipe.Digest+" "+text] == 1
	n.mu.Unlock()
	verdict := strings.Fields(text)[1]
	if job.Recipe.Digest == activeSide.Recipe.Digest {
		verdict = strings.Fields(text)[2]
	}
	j.Source = inspection.SourceModel
	j.Timings = inspection.Timings{Queue: time.Hour, Decode: time.Millisecond, ComputeInfer: 2 * time.Millisecond}
	if stalls {
		j.Timings.Decode = time.Minute
	}
	j.Verdict, err = inspection.ParseVerdict(verdict)
	return j, err
}

func (p *plant) timesJudged(key string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.judged[key]
}

func item(kind inspection.TestKind, text string) inspection.TestItem {
	return inspection.TestItem{
		ID:    text,
		Kind:  kind,
		Image: inspection.ImageInfo{SHA256: text, State: inspection.ImageKept},
	}
}

func goodItems(count int) (items []inspection.TestItem) {
	for i := range count {
		items = append(items, item(inspection.TestGood, fmt.Sprint(i+1, " PASS PASS")))
	}
	return items
}

func request(items ...inspection.TestItem) Request {
	return Request{Draft: draftSide, Baseline: activeSide, By: "eve", Items: items}
}

func (p *plant) start(s *Service, req Request) string {
	p.t.Helper()
	r, err := s.Start(p.t.Context(), req)
	must(p.t, err)
	return r.ID
}

func (p *plant) wait(s *Service, id string, want State) Replay {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), time.Minute)
	defer cancel()
	r, err := s.Wait(ctx, id)
	if err != nil || r.State != want {
		p.t.Fatalf("got %s (%s) at %d of %d images, %v; want %s", r.State, r.Detail, r.Done, r.Total, err, want)
	}
	return r
}

func (p *plant) images(s *Service, id string, states ...ImageState) (all []ReplayImage) {
	p.t.Helper()
	for im, err := range s.Images(p.t.Context(), id, states...) {
		must(p.t, err)
		all = append(all, im)
	}
	return all
}

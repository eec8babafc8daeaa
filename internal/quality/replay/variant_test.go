package replay

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// graphRunner fakes a cluster in which only some nodes can run a graph, and some of those fail its self-test.
type graphRunner struct {
	node             string
	capable, failing []string
}

func (g graphRunner) PrepareVariant(
	_ context.Context, _ *inspection.Recipe, _ string, _ inspection.ModelRef, variant string,
) (inspection.ModelRef, error) {
	if !slices.Contains(g.capable, g.node) {
		return inspection.ModelRef{}, errors.New("the node should have left this replay to the others")
	}
	if slices.Contains(g.failing, g.node) {
		return inspection.ModelRef{}, inspection.ErrGolden
	}
	return inspection.ModelRef{Digest: variant}, nil
}

func (graphRunner) Release(*inspection.Recipe, inspection.ModelRef) {}

func (g graphRunner) CanRun(Variant) (here, elsewhere bool) {
	isOther := func(node string) bool { return node != g.node }
	return slices.Contains(g.capable, g.node), slices.ContainsFunc(g.capable, isOther)
}

// spotGraphs is an engine in which each graph gives a spot a fixed score.
type spotGraphs map[string]float64

func (g spotGraphs) Inspect(_ context.Context, job inspection.Job) (inspection.Judgement, error) {
	o := inspection.Observation{
		Completed: true,
		Facts:     &inspection.ImageFacts{Width: 9, Height: 9},
		Candidates: []inspection.Candidate{
			{Class: "spot", Score: g[job.Model.Digest], Box: inspection.Box{X2: 9, Y2: 9}},
		},
	}
	if job.Trial != nil {
		job.Trial.Observation = o
	}
	return inspection.Judgement{Source: inspection.SourceModel, Verdict: job.Recipe.Judge(o).Verdict}, nil
}

func TestTheFloatGraphDecidesTheCloseCallsOfAReplayedVariant(t *testing.T) {
	spots, err := recipe.Parse("", []byte("{name: r, model: m, budget: 1s, classes: {spot: {reject_at: 0.5}}}"), nil)
	must(t, err)
	engine := spotGraphs{"default": 0.55, "int8": 0.42}
	r := &runner{Service: &Service{deps: Deps{Engine: engine, Variants: graphRunner{"a", []string{"a"}, nil}}}}
	image := inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, []byte("x"))}
	verdicts := map[float64]inspection.Verdict{0: inspection.Pass, 0.05: inspection.Pass, 0.1: inspection.Fail}
	for band, want := range verdicts {
		s := &sides{draft: draft.ResolvedRecipe{Recipe: spots}}
		must(t, r.useVariant(t.Context(), s, Variant{Model: inspection.ModelRef{Name: "m"}, Name: "int8", Band: band}))
		if j, err := r.inspectDraft(t.Context(), s, &ReplayImage{}, image); err != nil || j.Verdict != want {
			t.Errorf("with a band of %v: got %v and %v, want %v", band, j.Verdict, err, want)
		}
	}
}

func TestAVariantIsReplayedOnlyByTheNodesThatCanRunIt(t *testing.T) {
	for name, c := range map[string]struct {
		capable, failing []string
		want             State
		isRejected       bool
	}{
		"one node can":             {capable: []string{"b"}, want: Done},
		"one fails the self-test":  {capable: []string{"a", "b"}, failing: []string{"a"}, want: Done},
		"no node can":              {want: Failed},
		"the only node rejects it": {capable: []string{"b"}, failing: []string{"b"}, want: Failed, isRejected: true},
		"all nodes reject it":      {capable: []string{"a", "b"}, failing: []string{"a", "b"}, want: Failed, isRejected: true},
	} {
		t.Run(name, func(t *testing.T) {
			p := onSQLite(t)
			req := request(goodItems(20)...)
			req.Draft.Variant = Variant{Name: "int8"}
			id := p.start(p.service("a"), req)
			for _, node := range []string{"a", "b"} {
				s := p.service(node)
				s.deps.Variants = graphRunner{node, c.capable, c.failing}
				if c.isRejected {
					s.limits.loadWait = time.Millisecond
				}
				p.work(s)
			}
			s := p.service("observer")
			s.limits.lease = s.limits.poll // Wait looks for other nodes' changes at this interval.
			r := p.wait(s, id, c.want)
			if r.GraphIsRejected() != c.isRejected || r.Draft.Key() == draftSide.Key() {
				t.Errorf("got %q for the key %s", r.Detail, r.Draft.Key())
			}
			for im, err := range s.Images(t.Context(), r.ID, ImageSame) {
				if err != nil || im.Node != "b" {
					t.Fatalf("node %s has judged an image: %v", im.Node, err)
				}
			}
		})
	}
}

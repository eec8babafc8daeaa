package replay

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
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

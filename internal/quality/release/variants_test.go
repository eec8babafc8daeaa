package release

import (
	"context"
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
)

// The plain plant has no model with variants.
func (p *plant) Variants(inspection.ModelRef) []replay.Variant { return nil }

func (p *plant) CanRun(replay.Variant) (here, elsewhere bool) { return true, false }

// plantWithVariants has a model with the graphs bf16 and int8.
type plantWithVariants struct {
	*plant
	// lost is the number of defects that each graph loses. The name "" stands for the graph that a node has chosen.
	lost             map[string]int
	rejected, noNode string
}

func (p plantWithVariants) Variants(m inspection.ModelRef) []replay.Variant {
	return []replay.Variant{{Model: m, Name: "bf16"}, {Model: m, Name: "int8"}}
}

func (p plantWithVariants) CanRun(v replay.Variant) (here, elsewhere bool) {
	return false, v.Name != p.noNode
}

func (p plantWithVariants) Run(ctx context.Context, req replay.Request) (replay.Replay, error) {
	if p.rejected != "" && req.Draft.Variant.Name == p.rejected {
		r := replay.Replay{State: replay.Failed, Detail: "the nodes do not accept the graph: golden set"}
		return r, r.Err()
	}
	return p.plant.Run(ctx, req)
}

func (p plantWithVariants) Images(
	ctx context.Context,
	id string,
	_ ...replay.ImageState,
) iter.Seq2[replay.ReplayImage, error] {
	r := p.replays[slices.IndexFunc(p.replays, func(r replay.Replay) bool { return r.ID == id })]
	return (&plant{sets: map[string]outcome{"cups": {lost: p.lost[r.Draft.Variant.Name]}}}).Images(ctx, id)
}

func TestGateReplaysEachNewVariant(t *testing.T) {
	for name, c := range map[string]struct {
		plantWithVariants
		isActive bool
		accept   []string
		want     string
		replays  int
	}{
		"nothing is lost":       {replays: 3},
		"the version is active": {plantWithVariants: plantWithVariants{lost: map[string]int{"int8": 1}}, isActive: true, replays: 1},
		"one graph loses a defect": {
			plantWithVariants: plantWithVariants{lost: map[string]int{"int8": 1}},
			want:              "would pass 1 confirmed defect (S-0) with graph int8 of model m@2", replays: 3,
		},
		"a person accepts that": {
			plantWithVariants: plantWithVariants{lost: map[string]int{"int8": 1}}, accept: []string{"S-0"}, replays: 3,
		},
		"all graphs lose it": {
			plantWithVariants: plantWithVariants{lost: map[string]int{"": 1, "bf16": 1, "int8": 1}},
			want:              "would pass 1 confirmed defect (S-0), see", replays: 3,
		},
		"no node can run a graph": {
			plantWithVariants: plantWithVariants{noNode: "bf16"}, want: "graph bf16 of model m@2, which no running", replays: 2,
		},
		"the nodes reject a graph": {plantWithVariants: plantWithVariants{rejected: "int8"}, replays: 2},
	} {
		p := c.plantWithVariants
		p.plant = &plant{sets: map[string]outcome{"cups": {defects: 3}}}
		e := effectWith(nil)
		e.Draft.Model = inspection.ModelRef{Name: "m", Version: "2", Digest: "b"}
		if c.isActive {
			e.Active.Model = e.Draft.Model
		}
		gate := New(p, p, nil, nil, nil, p, p)
		request := draft.ReleaseRequest{Accept: c.accept}
		_, err := gate.Check(access.WithCaller(t.Context(), bob), draft.Draft{ID: "d"}, []draft.Effect{e}, request)
		if (err == nil) != (c.want == "") || err != nil &&
			(!strings.Contains(err.Error(), c.want) || strings.Count(err.Error(), "recipe cups") != 1) {
			t.Errorf("%s: got %v, want the one objection %q", name, err, c.want)
		}
		if len(p.replays) != c.replays {
			t.Errorf("%s: %d replays, want %d", name, len(p.replays), c.replays)
		}
	}
}

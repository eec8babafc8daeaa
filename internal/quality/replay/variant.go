package replay

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Variant is one graph of a model version. A replay with a Variant judges with that graph alone, on the nodes that can
// run it. Any other replay uses whichever graph each node has chosen.
type Variant struct {
	Model     inspection.ModelRef `json:"model"`
	Name      string              `json:"name"`
	Runtime   models.Runtime      `json:"runtime,omitempty"`
	Precision models.Precision    `json:"precision,omitempty"`
}

// String returns a text such as "graph int8 of model pcb@2".
func (v Variant) String() string { return fmt.Sprintf("graph %s of model %s", v.Name, v.Model.Label()) }

// RunsOn reports whether a device has the graph's runtime and precision.
func (v Variant) RunsOn(d inspection.Device) bool {
	return models.Variant{Runtime: v.Runtime, Precision: v.Precision}.RunsOn(d) == nil
}

// Variants runs single graphs. inference.Engine documents the first two methods.
type Variants interface {
	PrepareVariant(
		ctx context.Context, r *inspection.Recipe, versions string, model inspection.ModelRef, variant string,
	) (inspection.ModelRef, error)
	Release(r *inspection.Recipe, m inspection.ModelRef)
	// CanRun reports whether this node can run a graph, and whether another running node can.
	CanRun(v Variant) (here, elsewhere bool)
}

// errGraphRejected means that a node would not use a graph in production either, for example after a failed self-test.
var errGraphRejected = errors.New("the nodes do not accept the graph")

// GraphIsRejected reports whether the replay has failed only because no node would use its Variant.
func (r Replay) GraphIsRejected() bool {
	return r.State == Failed && strings.HasPrefix(r.Detail, errGraphRejected.Error())
}

// useVariant makes the draft's side judge with one graph.
func (r *runner) useVariant(ctx context.Context, s *sides, v Variant) error {
	recipe := s.draft.Recipe
	model, err := r.deps.Variants.PrepareVariant(ctx, recipe, s.draft.Model.Version, v.Model, v.Name)
	if _, isCoarse := errors.AsType[*models.ScoreStepError](err); isCoarse ||
		errors.Is(err, inspection.ErrGolden) || errors.Is(err, inspection.ErrUnavailable) {
		return fmt.Errorf("%w: node %s: %w", errGraphRejected, r.deps.Node, err)
	}
	if err != nil {
		return err
	}
	s.draft.Model = model
	s.unload = append(s.unload, func() { r.deps.Variants.Release(recipe, model) })
	return nil
}

// rejection records that this node does not accept a replay's graph.
type rejection struct {
	err  error
	at   time.Time
	done int // done is how many images the replay had finished by then.
}

// leavesToOthers reports whether this node cannot judge a replay's images with its graph. It fails the replay if no
// other node can either. Another processor may pass a self-test that this one has failed, so the others get some time.
func (r *runner) leavesToOthers(ctx context.Context, t *task, p RunningReplay) bool {
	v := t.request.Draft.Variant
	if v.Name == "" {
		return false
	}
	here, elsewhere := r.deps.Variants.CanRun(v)
	switch own := t.rejection.Load(); {
	case own != nil && (!elsewhere || own.done == p.Done && time.Since(own.at) > r.limits.loadWait):
		r.fail(ctx, t.id, own.err)
	case own != nil:
	case here:
		return false
	case !elsewhere:
		r.fail(ctx, t.id, fmt.Errorf("no running node can run %s: start one that can", v))
	}
	return true
}

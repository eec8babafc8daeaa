package replay

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/models"
)

// Variant is one graph of a model version. A replay with a Variant judges with that graph, on the nodes that can
// run it. Any other replay uses whichever graph each node has chosen.
type Variant struct {
	Model     inspection.ModelRef `json:"model"`
	Name      string              `json:"name"`
	Runtime   models.Runtime      `json:"runtime,omitempty"`
	Precision models.Precision    `json:"precision,omitempty"`
	// Band is models.SecondLook.Band. Within it, the float graph judges an image again, as it does in production.
	Band float64 `json:"band,omitempty"`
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
func (r *runner) useVariant(ctx context.Context, s *sides, v Variant) (err error) {
	if v.Band > 0 {
		if s.float, err = r.withGraph(ctx, s, v.Model, models.DefaultVariant); err != nil {
			return err
		}
	}
	s.variant = v
	s.draft, err = r.withGraph(ctx, s, v.Model, v.Name)
	if _, isCoarse := errors.AsType[*models.ScoreStepError](err); isCoarse ||
		errors.Is(err, inspection.ErrGolden) || errors.Is(err, inspection.ErrUnavailable) {
		return fmt.Errorf("%w: node %s: %w", errGraphRejected, r.deps.Node, err)
	}
	return err
}

// withGraph returns the draft with one graph of a model, which stays loaded until s is freed.
func (r *runner) withGraph(
	ctx context.Context,
	s *sides,
	model inspection.ModelRef,
	graph string,
) (_ draft.ResolvedRecipe, err error) {
	with := s.draft
	if with.Model, err = r.deps.Variants.PrepareVariant(
		ctx,
		with.Recipe,
		with.Model.Version,
		model,
		graph,
	); err == nil {
		s.unload = append(s.unload, func() { r.deps.Variants.Release(with.Recipe, with.Model) })
	}
	return with, err
}

// inspectDraft judges an image with the draft. The float graph decides a variant's close calls, because the gate would
// otherwise object to a defect that no node would pass.
func (r *runner) inspectDraft(
	ctx context.Context,
	with *sides,
	im *ReplayImage,
	image inspection.Image,
) (inspection.Judgement, error) {
	v := with.variant
	if v.Band == 0 {
		return r.inspect(ctx, with.draft, im, image, nil)
	}
	recipe := with.draft.Recipe
	bandOf := func(tool string) float64 {
		if s := recipe.Tool(tool).Model; s.Name == v.Model.Name && (s.Version == "" || s.Version == v.Model.Version) {
			return v.Band
		}
		return 0
	}
	var trial inspection.Trial
	j, err := r.inspect(ctx, with.draft, im, image, &trial)
	if err != nil || !recipe.NeedsSecondLook(trial.Observation, bandOf) {
		return j, err
	}
	return r.inspect(ctx, with.float, im, image, nil)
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

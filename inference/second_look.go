package inference

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// errCloseCall comes with a faster graph's judgement that the float graph must confirm. It is an error, so that no
// caller can take that judgement for the answer.
var errCloseCall = errors.New("the frame needs a second look")

// The values of the label "outcome" of the metric that counts second looks.
const (
	outcomeJudged   = "judged"
	outcomeFallback = "fallback"
)

// secondLookShare returns the share of the frames that are expected to need a second look.
func (in *instance) secondLookShare() (share float64) {
	if in.secondLook == nil {
		return 0
	}
	for _, l := range in.checkedModels() {
		if !in.runsFloat(l) {
			share += l.SecondLooks[l.Graph()].Share
		}
	}
	return min(share, 1)
}

// needsSecondLook reports whether the float graph must confirm what the groups' dispatchers have observed. It looks at
// the graphs that really ran, because a failover may have led to one that the recipe must not trust.
func (in *instance) needsSecondLook(r *inspection.Recipe, o inspection.Observation, groups ...*toolGroup) bool {
	bands := map[*loadedModel]float64{}
	for _, g := range groups {
		if g.dispatcher == nil {
			continue
		}
		for _, graph := range [...]string{g.dispatcher.PlannedVariant(), g.dispatcher.Variant()} {
			if in.uncovered[graphKey{g.model, graph}] != "" {
				return true
			}
			bands[g.model] = max(bands[g.model], g.model.SecondLooks[graph].Band)
		}
	}
	return r.NeedsSecondLook(o, func(tool string) float64 { return bands[in.modelOf(tool)] })
}

// inspectTwice is like inspectWith, but judges a close call again with the float graphs. The second look repeats the
// whole inspection, because one changed score can change which objects exist, or which tile's detection is kept.
func (e *Engine) inspectTwice(
	ctx context.Context,
	job inspection.Job,
	in *instance,
	standing schedule.Standing,
) (inspection.Judgement, error) {
	release := e.keepInstance(in)
	defer release()
	first, err := e.inspectWith(ctx, job, in, standing)
	if !errors.Is(err, errCloseCall) {
		return first, err
	}
	if err := e.addJob(in); err != nil {
		return inspection.Judgement{}, err
	}
	second, err := e.inspectWith(ctx, job, in.secondLook, standing)
	if err != nil && (ctx.Err() != nil || errors.Is(err, inspection.ErrClosed)) {
		return inspection.Judgement{}, err
	}
	if err != nil {
		second = inspection.ErrorJudgement(job, err, e.node, time.Now())
	}
	outcome := outcomeJudged
	if err != nil || second.Source == inspection.SourceFallback {
		outcome = outcomeFallback
		second = withoutSecondLook(first, second)
	} else {
		second.Timings = addTimings(first.Timings, second.Timings)
	}
	e.metrics.secondLooks.WithLabelValues(job.Recipe.Name, outcome).Inc()
	return second, nil
}

// withoutSecondLook returns the stricter of a close call and the fallback for its second look, so it is never PASS.
func withoutSecondLook(first, fallback inspection.Judgement) inspection.Judgement {
	detail := fmt.Sprintf("graph %s gives %s in a close call, and the second look failed: %s",
		first.Variant, first.Verdict, fallback.Detail)
	if !fallback.Verdict.StricterThan(first.Verdict) {
		first.Source = inspection.SourceRule // Dismissing the defects must not let the frame pass.
		first.Detail += "; " + detail
		return first
	}
	fallback.Detail = detail
	fallback.Codes = first.Codes // The serial links the failed inspection to the part.
	fallback.Facts = first.Facts
	fallback.Timings = first.Timings
	return fallback
}

func addTimings(a, b inspection.Timings) inspection.Timings {
	a.Queue += b.Queue
	a.Decode += b.Decode
	a.ComputeInput += b.ComputeInput
	a.ComputeInfer += b.ComputeInfer
	a.ComputeOutput += b.ComputeOutput
	return a
}

package collection

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/teach/thresholds"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// pollEvery is how often the progress of the automatic test is read while a call waits for its end.
const pollEvery = 500 * time.Millisecond

// scoreMore returns a scoreSource that also starts the automatic test, in the name of the given person.
func (d Deps) scoreMore(by string) scoreSource {
	return func(ctx context.Context, req replay.Request) (replay.Scores, error) {
		req.By = by
		return d.Replays.ScoreMore(ctx, req)
	}
}

// evaluateLabelled is like evaluate, but runs the automatic test until every labelled image has a result. The error
// wraps inspection.ErrNotReady if that test has failed.
func (d Deps) evaluateLabelled(ctx context.Context, r request, by string) (result, error) {
	isMissing := func(im image) bool {
		return im.kept.State == replay.ImageOpen && im.item.Kind != inspection.TestUndecided
	}
	for {
		out, err := d.evaluate(ctx, r, d.scoreMore(by))
		if err != nil || !slices.ContainsFunc(out.images, isMissing) {
			return out, err
		}
		if out.problem != "" {
			return out, fmt.Errorf("%w: the test of the product's images has stopped (%s): try again in five minutes",
				inspection.ErrNotReady, out.problem)
		}
		if !syncutil.Sleep(ctx, pollEvery) {
			return out, ctx.Err()
		}
	}
}

// MatchShare returns thresholds.MatchShare for the parts that the threshold chart shows. It first tests the labelled
// images that have no result, so that the share does not depend on whether somebody has opened the page.
func (d Deps) MatchShare(ctx context.Context, c thresholds.Change) (none thresholds.MatchedShare, _ error) {
	out, err := d.evaluateLabelled(ctx, &assayv1.GetCollectionRequest{Recipe: c.Recipe, Draft: c.Draft}, c.By)
	if err != nil {
		return none, err
	}
	parts := out.parts()
	report, err := d.Thresholds.ScoresWith(ctx, trace.RunQuery{Recipe: c.Recipe}, out.version.ResolvedRecipe, parts)
	unconfirmed := map[inspection.ResultID]bool{}
	for _, im := range out.images {
		if im.item.Kind == inspection.TestUndecided {
			unconfirmed[im.item.Result] = true
		}
	}
	return thresholds.MatchShare(out.version.Recipe, report, parts, unconfirmed, c), err
}

package learn

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
)

const (
	maxLineResults = 5000 // maximum number of results read per recipe
	// maxScored is roughly the most images or cropped regions to score when a new model version is tested on parts that
	// passed in production.
	maxScored = 1500
)

// linePart is one run of a production part that has no confirmed defect.
type linePart struct {
	results []inspection.Result
	frames  []frame // frames lists the part's images, or cropped regions, that the model inspects.
	// runs is the number of model runs for this part: one for each image or region that a model inspects.
	runs    int
	called  bool    // the part was flagged when it was inspected
	score   float64 // the highest recorded score
	current bool    // the part was judged by the active version and recipe
	// skipped is true if the part is left out when a new model version is tested, to stay within maxScored.
	skipped bool
}

// lineSample is a sample of recent production parts, used to choose a threshold. Dispositions alone would be a biased
// sample, because operators mostly see parts with high scores.
type lineSample struct {
	// parts lists the passed parts first, and then the flagged ones. Each group is in ascending order of score.
	parts []linePart
	// stated is the largest review_share in the product's recipes, or 0 if none sets it. That setting is the fraction
	// of good parts that may get REVIEW.
	stated float64
	// runs is the number of model runs for one part, counting each image or region that any of the recipe's models
	// inspects. If the product has several recipes, it is their maximum.
	runs int
}

// sampleLine returns a sample of recent production: up to teach.LineParts parts without a confirmed defect, whichever
// model version judged them.
func (s *Service) sampleLine(ctx context.Context, p product, pl *plan) (l lineSample, _ error) {
	var carriers []string
	if s.deps.Carriers != nil {
		carriers = s.deps.Carriers()
	}
	for _, name := range p.recipeNames() {
		l.stated = max(l.stated, p.recipes[name].ReviewShare)
		l.runs = max(l.runs, teach.RunsPerPart(p.recipes[name]))
		var results []inspection.Result
		var parts []linePart
		q := inspection.Query{Recipe: name, Products: true, Limit: 500}
		for len(parts) <= teach.LineParts && len(results) < maxLineResults {
			page, err := s.deps.Results.List(ctx, q)
			if err != nil {
				return l, err
			}
			results = append(results, page.Results...)
			parts = p.lineParts(results, pl, carriers)
			if q.Cursor = page.Next; q.Cursor == "" {
				break
			}
		}
		l.parts = append(l.parts, parts...)
	}
	slices.SortFunc(l.parts, func(a, b linePart) int { return cmp.Compare(b.results[0].Number, a.results[0].Number) })
	l.parts = l.parts[:min(len(l.parts), teach.LineParts)]
	rank := func(p linePart) float64 {
		if p.called {
			return 1 + p.score
		}
		return p.score
	}
	slices.SortStableFunc(l.parts, func(a, b linePart) int { return cmp.Compare(rank(a), rank(b)) })
	step := 1 + len(l.frames())/maxScored
	for i := range l.parts {
		l.parts[i].skipped = !l.parts[i].called && i%step != 0
	}
	return l, nil
}

// lineParts groups results by physical part, leaving out parts that may be defective. A serial number may belong to a
// reusable tray, so a second image with the same serial and view is treated as a new part.
func (p product) lineParts(results []inspection.Result, pl *plan, carriers []string) (parts []linePart) {
	latest := map[runKey]int{}
	for _, r := range results {
		j := r.Primary()
		if j.Source != inspection.SourceModel {
			continue
		}
		recipe := p.recipes[r.Frame.Recipe]
		sameView := func(other inspection.Result) bool { return other.Frame.View == r.Frame.View }
		at, known := latest[runOf(r.Frame)]
		if !known || r.Frame.Serial+r.Frame.RunID == "" || slices.ContainsFunc(parts[at].results, sameView) {
			at = len(parts)
			latest[runOf(r.Frame)] = at
			current := j.Recipe.Digest == recipe.Digest && slices.Contains(j.Model.Members(), p.model.Ref)
			parts = append(parts, linePart{runs: teach.RunsPerPart(recipe), current: current})
		}
		part := &parts[at]
		part.results = append(part.results, r)
		if slices.Contains(carriers, r.Frame.Key.Line+"/"+r.Frame.Key.Station) {
			// At this station the serial belongs to a reusable carrier, such as a tray, and so does not identify the
			// part.
			r.Frame.Serial = ""
		}
		recorded := calls{}
		recorded.add(string(r.ID), &j)
		for _, f := range p.examplesOf(r) {
			part.frames = append(part.frames, f)
			part.called = part.called || f.called
			part.score = max(part.score, recorded[f.Key()].score)
		}
	}
	return slices.DeleteFunc(parts, func(part linePart) bool {
		return len(part.frames) == 0 || slices.ContainsFunc(part.frames, pl.mayBeDefective)
	})
}

// frames returns the sampled frames that a new model version should score.
func (l lineSample) frames() (frames []frame) {
	for _, p := range l.parts {
		for _, f := range p.frames {
			if f.usable && !p.skipped {
				frames = append(frames, f)
			}
		}
	}
	return frames
}

// share returns the fraction of good parts that this model may send to review. A recipe's models share one allowance.
// For example, a model that inspects 2 of 8 regions gets a quarter of it.
func (l lineSample) share() float64 {
	own, all := 0, 0
	for _, p := range l.parts {
		own += len(p.frames)
		all += p.runs
	}
	share := cmp.Or(l.stated, teach.LineReviewShare)
	if own < all {
		return share * float64(own) / float64(all)
	}
	return share
}

// tolerance returns how far the measured rate of flagged parts may differ from the target by chance. It is two standard
// errors for a sample of the given size.
func (l lineSample) tolerance(parts int) float64 {
	share := l.share()
	return 2 * math.Sqrt(share*(1-share)/float64(max(parts, 1)))
}

// callRates measures how often the active model version flags the sampled parts. It returns:
//   - called: the fraction of parts that were flagged.
//   - falseCalls: the fraction that were flagged, but that an operator found good.
//   - parts: the number of sampled parts that this version judged.
func (l lineSample) callRates() (called, falseCalls float64, parts int) {
	for _, p := range l.parts {
		if !p.current {
			continue
		}
		parts++
		if p.called {
			called++
		}
		if slices.ContainsFunc(p.frames, func(f frame) bool { return f.called && f.label == good }) {
			falseCalls++
		}
	}
	n := float64(max(parts, 1))
	return called / n, falseCalls / n, parts
}

// drift reports whether the model has strayed from l.share(), the fraction of parts that it should flag. It returns -1
// if the model flags too few parts, 1 if it makes too many false calls, and 0 if neither is statistically significant.
func (l lineSample) drift() int {
	switch called, falseCalls, parts := l.callRates(); {
	case parts < teach.MinLineParts:
	case called < l.share()-l.tolerance(parts):
		return -1
	case falseCalls > l.share()+l.tolerance(parts):
		return 1
	}
	return 0
}

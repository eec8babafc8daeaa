package gauge

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/tools/internal/blank"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/autolimit"
)

// This file offers other channels, polarities, edges and thresholds, among which the labelled images choose.

var (
	_ autolimit.Fitter       = (*checker)(nil)
	_ autolimit.CutoffFitter = (*checker)(nil)
)

// maxCandidates limits the list, because each candidate is run on every labelled image.
const maxCandidates = 4

// sameEdgePx is how far apart two edges may lie on a caliper and still count as one.
const sameEdgePx = 2

// Candidates implements autolimit.Fitter. A gauge with masters offers none, because the masters hold only for the
// present edge. Nor does a gauge that traces its edge, because a person has been asked which edge that is.
func (g *checker) Candidates(ctx context.Context, e autolimit.Examples) (all []inspection.Proposal) {
	if len(g.masters)+len(g.unmeasured) > 0 || g.features[0].isTraced {
		return nil
	}
	if !g.hasBoxes() {
		return g.otherSearches(ctx, g.features[0], e, maxCandidates)
	}
	for i, key := range pairKeys {
		ofFeature := e
		ofFeature.MayChange = func(own string) bool { return e.MayChange(key + "." + own) }
		for _, p := range g.otherSearches(ctx, g.features[i], ofFeature, maxCandidates/len(pairKeys)) {
			all = append(all, inspection.Proposal{key: p})
		}
	}
	return all
}

// examples reads the calipers of one feature in the good images, once for each channel and filter.
type examples struct {
	*checker
	good  []*inspection.SavedCrop
	rakes map[exampleKey][]rake
}

type exampleKey struct {
	image       int
	channel     channel
	smoothingPx float64
}

// rakesIn returns the calipers of f in one good image, or nil if the region has no room for them.
func (e examples) rakesIn(image int, f feature) []rake {
	key := exampleKey{image, f.channel, f.smoothingPx}
	if _, known := e.rakes[key]; !known {
		tool := e.newScanner(e.good[image])
		rakes, err := e.rakesOf(f, &tool, e.good[image].Of)
		if err != nil {
			rakes = nil
		}
		e.rakes[key] = rakes
	}
	return e.rakes[key]
}

// faintest returns the index of the good image whose strongest edge has the least contrast. Thresholds that suit this
// image are low enough for the others, for example for a dark juice among pale ones.
func (e examples) faintest(f feature) int {
	contrasts := make([]float64, len(e.good))
	for image := range e.good {
		contrasts[image] = f.strongestContrast(e.rakesIn(image, f))
	}
	return slices.Index(contrasts, slices.Min(contrasts))
}

// sharingEdgeOf returns a function that reports whether other settings pick the same edge as f. It compares them in the
// first good image in which f finds an edge.
func (e examples) sharingEdgeOf(f feature) func(other feature) bool {
	for image := range e.good {
		rakes := e.rakesIn(image, f)
		if rakes == nil || f.whyMissing(f.findConsensus(&scanner{}, rakes[0])) != "" {
			continue
		}
		return func(other feature) bool {
			same := 0
			for i, p := range e.rakesIn(image, other)[0].calipers {
				k := f.pickFrom(&rakes[0].calipers[i])
				if k.contrast > 0 && math.Abs(other.pickFrom(&p).offset-k.offset) <= sameEdgePx {
					same++
				}
			}
			return 2*same > len(rakes[0].calipers)
		}
	}
	return func(feature) bool { return false }
}

// findsEdgeInAll reports whether enough calipers agree in every good image.
func (e examples) findsEdgeInAll(f feature) bool {
	for image := range e.good {
		rakes := e.rakesIn(image, f)
		for side, r := range rakes {
			if of := []feature{f, f.reversed()}[side]; of.whyMissing(of.findConsensus(&scanner{}, r)) != "" {
				return false
			}
		}
		if rakes == nil {
			return false
		}
	}
	return true
}

// otherSearches returns up to n changes to one feature that find an edge in all good images. It offers different edges
// and channels first, and then other ways to pick the same edges.
func (g *checker) otherSearches(
	ctx context.Context,
	current feature,
	from autolimit.Examples,
	n int,
) (all []inspection.Proposal) {
	const mostFailures = 12 // This bounds the time for images in which nothing works.
	e := examples{checker: g, good: from.Good, rakes: map[exampleKey][]rake{}}
	ranked := e.ranked(ctx, current, from.MayChange)
	var chosen []candidate
	failures := 0
	for _, picksDiffer := range []bool{false, true} {
		for i, c := range ranked {
			isAlike := func(other candidate) bool { return c.hasEdgeOf(other) && (!picksDiffer || c.pick == other.pick) }
			if len(chosen) == n || failures == mostFailures || c.score == 0 || slices.ContainsFunc(chosen, isAlike) {
				continue
			}
			if ranked[i].score = 0; e.findsEdgeInAll(c.feature) {
				chosen = append(chosen, c)
				all = append(all, g.changesFor(c, current, from.MayChange))
			} else {
				failures++
			}
		}
	}
	return all
}

// hasEdgeOf reports whether two candidates find the same edge in the same channel.
func (c candidate) hasEdgeOf(other candidate) bool {
	offset := func(v edgePoint) float64 { return v.offset }
	return c.channel == other.channel && math.Abs(c.quantile(0.5, offset)-other.quantile(0.5, offset)) <= sameEdgePx
}

// ranked rates the allowed settings as a proposal does, and returns the best first. If the check misses its edge in
// some good images, the settings that keep that edge come before all others, so that it does not jump to a shadow.
func (e examples) ranked(ctx context.Context, current feature, mayChange func(string) bool) (all []candidate) {
	// Thresholds and shades mean something else in another channel.
	mayChangeChannel := !slices.ContainsFunc(
		[]string{"caliper.channel", "caliper.min_contrast", greyKeys[0], greyKeys[1]},
		func(key string) bool { return !mayChange(key) },
	)
	isAllowed := func(c candidate) bool {
		return (c.objectName() == current.objectName() || mayChange("object")) &&
			(c.pick == cmp.Or(current.pick, pickFirst) || mayChange("caliper.pick"))
	}
	thresholds := thresholdsFor
	if !mayChange("caliper.min_contrast") {
		thresholds = func(float64) []float64 { return []float64{current.threshold()} }
	}
	f := current
	f.grey = [2]greyRange{}
	f.smoothingPx = cmp.Or(current.smoothingPx, defaultSmoothingPx)
	keepsEdge := e.sharingEdgeOf(f)
	missesGoodParts := !e.findsEdgeInAll(current)
	faintest := e.faintest(f)
	for _, f.channel = range e.channelsFor(e.good[0]) {
		f.smoothingPx = cmp.Or(current.smoothingPx, defaultSmoothingPx)
		if f.channel != current.channel && !mayChangeChannel || ctx.Err() != nil {
			continue
		}
		if f.channel != current.channel && f.channel.isColour() && mayChange("caliper.smoothing_px") {
			f.smoothingPx = 2 * defaultSmoothingPx // JPEG and Bayer images have colour at half of their resolution.
		}
		rakes := e.rakesIn(faintest, f)
		if rakes == nil {
			continue
		}
		for _, c := range f.candidates(&scanner{}, rakes, thresholds) {
			c.score *= e.suitability(c) * c.preference(feature{search: search{pick: current.pick}}, false)
			if c.score == 0 || !isAllowed(c) {
				continue
			}
			if missesGoodParts && keepsEdge(c.feature) {
				c.score *= 1e6
			}
			all = append(all, c)
		}
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(b.score, a.score) })
	return all
}

// channelsFor returns the channels that are worth trying on a good part. A traced edge needs the full resolution, which
// a colour channel seldom has, so only a person can choose one for it.
func (g *checker) channelsFor(good inspection.Crop) []channel {
	if blank.LacksColour(good) || g.features[0].isTraced && !g.needsColour() {
		return []channel{greyChannel}
	}
	return channels
}

// changesFor returns a candidate's settings as recipe keys. The good images will replace its shades by their own.
func (g *checker) changesFor(c candidate, current feature, mayChange func(string) bool) inspection.Proposal {
	p, ofCalipers := g.withShades(c, current).caliperProposal()
	delete(p, "direction_deg")
	delete(ofCalipers, "min_agreement")
	maps.DeleteFunc(p, func(key string, _ any) bool { return key != "caliper" && !mayChange(key) })
	maps.DeleteFunc(ofCalipers, func(key string, _ any) bool { return !mayChange("caliper." + key) })
	return p
}

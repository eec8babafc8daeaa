package gauge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// Sketch shows the direction of the search, the edge that each caliper has picked, and the profile of one caliper.
// With max_deviation, it also marks the point that is furthest from the fitted shape.
func (g *checker) Sketch(crop *inspection.SavedCrop, output any) (marks []inspection.Mark) {
	m, _ := output.(measurement)
	tool := g.newScanner(crop)
	for i, c := range m.found {
		arrows := inspection.Mark{Role: inspection.MarkScans}
		count := 2
		reach := 0.3
		if g.features[i].arcDeg > 0 {
			count = 4
			reach = 1
		}
		for k := range count {
			p := c.calipers[(2*k+1)*len(c.calipers)/(2*count)]
			for _, t := range []float64{p.from, mix(p.from, p.to, reach)} {
				arrows.Points = append(arrows.Points, pointOf(tool.toFrame(p.at(t))))
			}
		}
		marks = append(marks, arrows)
		marks = append(marks, g.features[i].dots(&tool, &m, i)...)
		marks = append(marks, g.features[i].chart(c)...)
	}
	if m.first != nil && g.maxDeviation > 0 {
		worst := []inspection.Point{pointOf(tool.toFrame(m.worst))}
		marks = append(marks, inspection.Mark{Role: inspection.MarkValue, Label: deviationName, Points: worst})
	}
	return marks
}

// dots returns the edge points of feature i that lie on the fitted shape, and those that do not.
func (f feature) dots(tool *scanner, m *measurement, i int) []inspection.Mark {
	marks := []inspection.Mark{{Role: inspection.MarkEdgePoints}, {Role: inspection.MarkStrayPoints}}
	add := func(p point, isStray bool) {
		to := &marks[0]
		if isStray {
			to = &marks[1]
		}
		to.Points = append(to.Points, pointOf(tool.toFrame(p)))
	}
	if f.isTraced && m.first != nil {
		e := m.fitted[i]
		for k, p := range e.points {
			add(e.found[k], !f.isContour && math.Abs(e.depth(p)) > alwaysKeptPx)
		}
		return marks
	}
	for k, v := range slices.Concat(m.found[i].agreeing, m.found[i].stray) {
		add(v.found, k >= len(m.found[i].agreeing))
	}
	return marks
}

// chart returns the curves of a typical caliper, which is the agreeing caliper with the median contrast.
func (f feature) chart(c consensus) []inspection.Mark {
	shown := &c.calipers[len(c.calipers)/2]
	grey := inspection.Mark{Role: inspection.MarkProfile}
	contrast := inspection.Mark{Role: inspection.MarkContrast, Label: fmt.Sprint(f.threshold())}
	if len(c.agreeing) > 0 {
		byContrast := func(a, b edgePoint) int { return cmp.Compare(a.contrast, b.contrast) }
		typical := slices.SortedFunc(slices.Values(c.agreeing), byContrast)[len(c.agreeing)/2]
		shown = typical.by
		grey.Label = fmt.Sprintf("%.1f", typical.offset)
	}
	for i, y := range newEdgeFilter(shown.smoothingPx).contrastOf(shown.grey, 0) {
		if !f.hasPolarityOf(peak{rises: y > 0}) {
			y = 0
		}
		grey.Points = append(grey.Points, inspection.Point{X: float64(i), Y: shown.grey[i]})
		contrast.Points = append(contrast.Points, inspection.Point{X: float64(i), Y: math.Abs(y)})
	}
	return []inspection.Mark{grey, contrast}
}

var errNoEdge = errors.New("the calipers agree on no edge: move the region so that the edge runs through its middle, " +
	"or move the ring so that the circle lies between its two borders")

// Propose suggests the settings with which the calipers find the good part's edge most clearly, and limits around the
// reading. A gauge that has a min_contrast keeps its direction, channel, polarity and pick, as long as these find an
// edge. The proposal then leaves those keys out, so that a person's choice does not become marked as proposed.
func (g *checker) Propose(ctx context.Context, good inspection.GoodPart) (inspection.Proposal, error) {
	tried := *g
	var err error
	if tried.unit, err = g.proposedUnit(good); err != nil {
		return nil, err
	}
	if g.isAngle() && g.maxDeviation == 0 { // Such a gauge has no length that would need a scale.
		tried.unit = "px"
	}
	tool, begun, err := tried.begin(good)
	if err = cmp.Or(err, begun.refusal); err != nil {
		return nil, err
	}
	tried.features = slices.Clone(g.features)
	for i, f := range g.features {
		if g.isWidth() && i > 0 {
			tried.features[i] = tried.features[0].reversed()
		} else if tried.features[i], err = g.tune(ctx, f, &tool, good); err != nil {
			return nil, err
		}
	}
	if len(g.masters)+len(g.unmeasured) == 0 { // The masters' readings count from the present datum.
		tried.datum = nil
	}
	tried.side = 1
	tried.limits = symmetricLimits(0, 1)
	m, err := tried.run(good)
	if err == nil {
		err = tried.objection(m)
	}
	if err != nil {
		return nil, err
	}
	tried.features, m = tried.askWhichEdge(good, m, g.limits.middle() == 0)
	p, err := tried.proposalFor(good, m)
	if err == nil {
		g.dropKeptChoices(p)
	}
	return p, err
}

// dropKeptChoices removes the channel, the polarity and the pick from a proposal, where a gauge that is already set up
// has the same value.
func (g *checker) dropKeptChoices(p inspection.Proposal) {
	for i, f := range g.features {
		own := p
		if g.hasBoxes() {
			own, _ = p[pairKeys[i]].(inspection.Proposal)
		}
		ofCalipers, _ := own["caliper"].(inspection.Proposal)
		kept := inspection.Proposal{"channel": string(f.channel), "object": f.objectName(), "pick": f.pick}
		for key, value := range kept {
			for _, settings := range []inspection.Proposal{own, ofCalipers} {
				if f.minContrast > 0 && settings[key] == value {
					delete(settings, key)
				}
			}
		}
	}
}

func (g *checker) proposalFor(good inspection.GoodPart, m measurement) (inspection.Proposal, error) {
	const (
		leastPx, leastDeg = 2, 2
		mostPx            = 8
		shareOfSize       = 0.01
		shareOfScan       = 0.05 // A position has no size, so its tolerance follows the length of the search.
	)
	p, ofCalipers := g.features[0].caliperProposal()
	if g.hasBoxes() {
		p = inspection.Proposal{"from": p}
		p["to"], _ = g.features[1].caliperProposal()
		if g.features[0].arcDeg == 0 || g.features[1].arcDeg == 0 {
			p["side"] = g.sideNameOf(m.reading)
			m.reading = math.Abs(m.reading)
		}
	}
	scale, offset, err := g.conversion(&m, good.PxPerMM)
	if err != nil {
		return nil, err
	}
	tolerance := min(max(leastPx, shareOfSize*m.reading), mostPx)
	switch g.measure {
	case width, diameter:
		tolerance = max(tolerance, proposedBurrFactor*m.twoPoint.spreadAround(m.reading))
	case position:
		datum := g.datumIn(good.Of)
		ofCalipers["datum"] = []float64{real(datum), imag(datum)}
		tolerance = max(leastPx, math.Round(shareOfScan*float64(len(m.found[0].calipers[0].grey))))
	case centreX, centreY:
		tolerance = max(leastPx, shareOfSize*m.found[0].spanPx)
	case angle, edgeAngle:
		tolerance = max(leastDeg, math.Atan(leastPx/m.found[0].spanPx)/degree)
	}
	if g.maxDeviation > 0 {
		if tolerance, err = g.proposeInspection(p, &m, scale, offset); err != nil {
			return nil, err
		}
	}
	if g.isAngle() {
		scale = 1
	}
	g.proposeLimits(p, scale*m.reading+offset, roundUp(scale*tolerance))
	return p, nil
}

// caliperProposal returns the settings of f as recipe keys. ofCalipers is the mapping `caliper` within p.
func (f feature) caliperProposal() (p, ofCalipers inspection.Proposal) {
	ofCalipers = inspection.Proposal{
		"channel":       string(f.channel),
		"pick":          f.pick,
		"min_contrast":  f.minContrast,
		"min_agreement": f.minAgreement,
		"smoothing_px":  f.smoothingPx,
	}
	p = inspection.Proposal{
		"object":       f.objectName(),
		"grey_outside": []float64{f.grey[0].low, f.grey[0].high},
		"caliper":      ofCalipers,
	}
	if f.grey[1].isStated() {
		p["grey_inside"] = []float64{f.grey[1].low, f.grey[1].high}
	}
	if f.isContour { // The default of a contour depends on whether it is traced, so only a person's choice is written.
		delete(ofCalipers, "min_agreement")
	}
	if f.arcDeg == 0 {
		p["direction_deg"] = math.Mod(*inspection.Rounded(cmplx.Phase(f.direction)/degree+360, 3), 360)
	}
	return p, ofCalipers
}

// candidate is one way to search for an edge, with its result on the good part.
type candidate struct {
	feature
	picks     []edgePoint // picks contains the agreeing calipers, of both sides for a width.
	agreement float64     // in percent
	score     float64     // score ranks the candidates. It is 0 if the edge is not clear enough.
}

func (c candidate) quantile(q float64, of func(edgePoint) float64) float64 {
	values := make([]float64, len(c.picks))
	for i, v := range c.picks {
		values[i] = of(v)
	}
	return vision.Quantile(values, q)
}

func contrastOf(v edgePoint) float64 { return v.contrast }

// tune tries the directions, channels and filters for one feature, and returns the feature with the best settings.
func (g *checker) tune(ctx context.Context, f feature, tool *scanner, good inspection.GoodPart) (feature, error) {
	var best candidate
	refusal := errNoEdge
	usable := g.channelsFor(good)
	for _, turn := range g.turnsFor(f) {
		turned := f
		turned.direction *= turn
		turned.grey = [2]greyRange{}
		isBackwards := turn == -1 || turn == 1i
		for _, turned.channel = range usable {
			rakes, err := g.rakesOf(turned, tool, good.Of)
			if err != nil {
				refusal = err
				continue
			}
			for _, turned.smoothingPx = range []float64{defaultSmoothingPx, 3, 6} {
				if err := ctx.Err(); err != nil {
					return f, err
				}
				for side, r := range rakes {
					rakes[side] = r.smoothed(turned.smoothingPx, leastContrast)
				}
				for _, c := range turned.candidates(tool, rakes, thresholdsFor) {
					if c.score *= g.suitability(c) * c.preference(f, isBackwards); c.score > best.score {
						best = c
					}
				}
			}
		}
	}
	if best.score == 0 {
		return f, refusal
	}
	return g.withShades(best, f), nil
}

// turnsFor returns the rotations of the scan that a proposal tries. A position keeps its axis, because a level and a
// side edge are separate choices, and a narrow box across a level often contains an upright reflection.
func (g *checker) turnsFor(f feature) []point {
	switch {
	case f.arcDeg > 0:
		return []point{1}
	case g.isWidth():
		return []point{1, -1i}
	case g.measure == position:
		return []point{1, -1}
	}
	return []point{1, -1i, -1, 1i}
}

// withShades completes the chosen candidate with its grey levels and its required agreement.
func (g *checker) withShades(best candidate, current feature) feature {
	_, best.grey = best.bothShades()
	if g.maxDeviation == 0 && !current.isLevel && !current.grey[1].isStated() {
		best.grey[1] = greyRange{}
	}
	// Unless a person has raised it, the required agreement is 70 % of the template's, rounded down to tens. That
	// leaves room for dirt and reflections on other parts.
	best.minAgreement = current.requiredAgreement()
	isRaised := current.minAgreement > defaultAgreement && current.minAgreement <= best.agreement
	if !isRaised && !current.isContour {
		best.minAgreement = min(max(10*math.Floor(0.07*best.agreement), 40), defaultAgreement)
	}
	return best.feature
}

// rakesOf reads the calipers of a feature. For a width, it reads those of the opposite side too.
func (g *checker) rakesOf(f feature, tool *scanner, region inspection.Region) ([]rake, error) {
	near, err := f.readRake(tool, region)
	if err != nil || !g.isWidth() {
		return []rake{near}, err
	}
	far, err := f.reversed().readRake(tool, region)
	return []rake{near, far}, err
}

// preference weighs a candidate by its settings alone. Above all, it keeps what a person may have chosen.
func (f feature) preference(current feature, isBackwards bool) float64 {
	isSetUp := current.minContrast > 0
	// A wider filter gives any edge more contrast, but merges it with its neighbours.
	weight := math.Pow(f.smoothingPx, -0.3)
	for _, rule := range []struct {
		applies bool
		factor  float64
	}{
		{isBackwards, 0.8},
		{f.anyPolarity, 0.6},
		// A colour image takes longer to decode, and the colour of the light may change.
		{f.channel.isColour(), 0.8},
		// Behind the first edge of a level or a label, other parts may have stronger reflections or print.
		{f.pick == pickFirst && f.arcDeg == 0, 1.25},
		// Nothing checks the shade in which a caliper ends, so only a person may choose the last edge.
		{f.pick == pickLast && current.pick != pickLast, 0},
		{isSetUp && f.direction == current.direction, 1e8},
		{isSetUp && f.channel == current.channel, 1e6},
		{isSetUp && f.objectName() == current.objectName(), 1e4},
		{isSetUp && f.pick == cmp.Or(current.pick, pickFirst), 1e2},
	} {
		if rule.applies {
			weight *= rule.factor
		}
	}
	return weight
}

// strongestContrast returns the contrast of the strongest edge of f's polarity in a typical caliper. For a width, it is
// that of the weaker side.
func (f feature) strongestContrast(rakes []rake) float64 {
	f.pick = pickStrongest
	f.minContrast = leastContrast
	strongest := math.Inf(1)
	for _, r := range rakes {
		var contrasts []float64
		for i := range r.calipers {
			contrasts = append(contrasts, f.pickFrom(&r.calipers[i]).contrast)
		}
		strongest = min(strongest, vision.Median(contrasts))
	}
	return strongest
}

// thresholdsFor returns the thresholds that are worth trying, which are fractions of the strongest edge's contrast.
func thresholdsFor(strongest float64) (all []float64) {
	const leastProposed = 3
	for _, share := range []float64{0.45, 0.3, 0.6, 0.2} {
		if threshold := max(math.Round(share*strongest), leastProposed); !slices.Contains(all, threshold) {
			all = append(all, threshold)
		}
	}
	return all
}

// candidates tries each polarity and pick, with the thresholds that the last argument returns.
func (f feature) candidates(
	tool *scanner,
	rakes []rake,
	thresholds func(strongest float64) []float64,
) (all []candidate) {
	const leastColourContrast = 6 // A weaker edge in a colour channel may be a fringe of a grey edge.
	for _, object := range []string{"dark", "bright", anyObject} {
		f.setObject(object)
		strongest := f.strongestContrast(rakes)
		if f.channel.isColour() && strongest < leastColourContrast {
			continue
		}
		tried := thresholds(strongest)
		// A much stronger edge near an end of the box must not hide the level in its middle.
		if middle := f.middleContrast(rakes[0]); f.isLevel && middle > 0 && middle < strongest/2 {
			tried = append(tried, thresholds(middle)[0])
		}
		for _, f.pick = range []string{pickStrongest, pickFirst, pickLast} {
			for _, f.minContrast = range tried {
				all = append(all, f.try(tool, rakes))
			}
		}
	}
	return all
}

// try rates the settings f on the good part. The best edge is strong, lies where a person would have put it in the
// region, has a plain area before it, and would be picked on a slightly different part too.
func (f feature) try(tool *scanner, rakes []rake) candidate {
	const leastProposedAgreement, leastClearShare = 50, 0.35
	c := candidate{feature: f, agreement: 100}
	var calipers, depths float64
	for _, r := range rakes {
		side := f.findConsensus(tool, r)
		if c.agreement = min(c.agreement, side.agreement()); c.agreement < leastProposedAgreement {
			return c
		}
		c.picks = append(c.picks, side.agreeing...)
		calipers += float64(len(r.calipers))
		depths += candidate{picks: side.agreeing}.depth()
		f = f.reversed()
	}
	var unambiguous, plain float64
	for _, v := range c.picks {
		if f.isClear(v) {
			unambiguous++
		}
		if !slices.ContainsFunc(
			v.by.peaks,
			func(k peak) bool { return k.offset < v.offset && k.contrast > v.contrast/3 },
		) {
			plain++
		}
	}
	// If the depths add up to 1, the two sides of a width have met or passed each other.
	if unambiguous < leastClearShare*calipers || depths >= 1 || f.isContour && c.agreement < f.requiredAgreement() {
		return c
	}
	// People draw a box around a circle or a width, but centre it on a single edge.
	place := 1 - depths/2
	if f.arcDeg == 0 && len(rakes) == 1 {
		place = 1 - math.Abs(depths-0.5)
	}
	c.score = unambiguous / calipers * (1 + plain/calipers/2) * place * math.Sqrt(c.quantile(0.5, contrastOf))
	return c
}

// contrastReserve is the factor by which the contrasts may differ between the good part and other parts.
const contrastReserve = 1.4

// isClear reports whether a caliper would still pick the same edge if the contrasts changed by about a third.
func (f feature) isClear(v edgePoint) bool {
	const leastFromEnd = 5
	// In a texture, all calipers find their first edge at once, and so they agree by chance.
	fromEnd := map[string]float64{pickFirst: v.offset, pickLast: float64(len(v.by.grey)-1) - v.offset}
	if px, matters := fromEnd[f.pick]; matters && px < leastFromEnd*f.smoothingPx {
		return false
	}
	isRival := func(k peak) bool {
		switch {
		case k == v.peak || !f.hasPolarityOf(k):
			return false
		case f.pick == pickStrongest:
			return contrastReserve*k.contrast > v.contrast
		}
		return (k.offset < v.offset) == (f.pick == pickFirst) && contrastReserve*k.contrast > f.minContrast
	}
	return v.contrast >= contrastReserve*f.minContrast && !slices.ContainsFunc(v.by.peaks, isRival)
}

package gauge

import (
	"cmp"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// report turns a measurement in pixels into values in the recipe's unit, and finds each place beyond a limit.
type report struct {
	inspection.ToolResult
	*measurement
	unit          string
	scale, offset float64 // See checker.conversion.
}

// quantity describes one of the lengths that a gauge reports.
type quantity struct {
	limits
	name string
	// offset is the correction that the masters give. It applies to a size, but not to a deviation or a pitch, because
	// the light moves both ends of those lengths in the same direction.
	offset float64
}

// addReading reports a length in pixels, before any correction by scale and masters.
func (g *checker) addReading(r *report) {
	if !g.isAngle() {
		reading := inspection.Value{Name: "reading", Number: inspection.Rounded(r.reading, 3), Unit: "px"}
		reading.Place = r.readingPlace
		r.Values = append(r.Values, reading)
	}
}

// NumberNames implements inspection.Measurer.
func (g *checker) NumberNames() []string {
	names := []string{g.measure}
	if g.maxDeviation > 0 {
		names = append(names, deviationName)
	}
	if g.judgesTwoPoint() {
		names = append(names, smallestTwoPoint, largestTwoPoint)
	}
	if g.thread != nil {
		names = append(names, lowestCrest, highestCrest, highestRoot, threadPitch, crestCount)
	}
	if g.isAngle() {
		return append(names, agreementName)
	}
	return append(names, agreementName, "reading")
}

// MainValue implements inspection.MultiValueChecker.
func (g *checker) MainValue() string { return g.measure }

// addDimension reports the value that the key `measure` names.
func (g *checker) addDimension(r *report) {
	q := quantity{g.limits, g.measure, r.offset}
	v := r.value(q, r.reading, r.readingPlace)
	if g.isAngle() {
		v.Number = inspection.Rounded(r.reading, 3)
		v.Unit = "°"
	}
	if g.hasBoxes() && v.Min == nil && *v.Max > 0 && *v.Number < 0 {
		const detail = "the value is negative, as on a mirrored part: if that is allowed, add a negative min"
		r.review(ClassWrongFeature, detail, r.featurePlace)
	}
	// The largest and the smallest width depend on single points, so several places can be beyond the limit.
	isBulge := g.measure == largestWidth && v.Fault() == inspection.ClassAboveLimit && g.thread == nil
	isNeck := g.measure == smallestWidth && v.Fault() == inspection.ClassBelowLimit
	if isBulge || isNeck {
		const jawPx = 24
		bulges, necks := localEnvelopes(profiles(r.first, r.second), jawPx)
		places := r.placesBeyond(quantity{limits{max: v.Max}, q.name, q.offset}, bulges)
		if isNeck {
			places = r.placesBeyond(quantity{limits{min: v.Min}, q.name, q.offset}, necks)
		}
		r.addAt(v, places)
		return
	}
	r.addAt(v, nil)
}

// addLocalSizes reports the sizes that must hold everywhere along the edge.
func (g *checker) addLocalSizes(r *report) {
	if g.thread != nil {
		r.addThread(g.thread, g.limits)
	}
	if r.twoPointRefusal != nil {
		r.Refuse(problemOf(r.twoPointRefusal))
	}
	if len(r.twoPoint.spots) == 0 {
		return
	}
	r.addSmallest(smallestTwoPoint, r.twoPoint, g.limits.min)
	r.addLargest(largestTwoPoint, r.twoPoint, g.limits.max)
}

// addForm reports the burrs and chips that reach further from the fitted shapes than the limit.
func (r *report) addForm(limit float64) {
	q := quantity{name: deviationName, limits: limits{max: &limit}}
	worst := r.value(q, r.deviation, r.view.place(r.worst))
	var deviations []track
	if worst.Fault() != "" {
		for _, e := range r.fitted {
			deviations = append(deviations, e.deviations(e.found, e.points))
		}
	}
	r.addAt(worst, r.placesBeyond(q, deviations...))
}

// addGaps reports each place at which the calipers that trace an edge have found none.
func (r *report) addGaps() {
	for _, e := range r.fitted {
		for _, gap := range e.deviations(e.gaps, r.view.rectify(e.gaps)).places(func(spot) bool { return true }) {
			r.Defects = append(r.Defects, inspection.RegionDefect{
				Class:  ClassEdgeGap,
				Detail: "the edge has a gap",
				Place:  r.view.place(contactsOf(gap)...),
			})
		}
	}
}

func (r *report) review(class, detail string, place inspection.Box) {
	r.Defects = append(r.Defects, inspection.RegionDefect{Class: class, Detail: detail, Review: true, Place: place})
}

func (r *report) value(q quantity, px float64, place inspection.Box) inspection.Value {
	decimals := 2 - int(math.Floor(math.Log10(r.scale))) // Keep enough decimals to resolve 0.01 px.
	return inspection.Value{
		Name:    q.name,
		Number:  inspection.Rounded(r.scale*px+q.offset, decimals),
		Unit:    r.unit,
		Min:     q.min,
		Max:     q.max,
		Nominal: q.nominal,
		Place:   place,
	}
}

// excessPx returns how far a spot lies outside the limits of q, in pixels. It is negative within them.
func (r *report) excessPx(q quantity, s spot) float64 {
	return q.excess(r.scale*s.px+q.offset) / r.scale
}

func (r *report) worstOf(q quantity, spots []spot) spot {
	return slices.MaxFunc(spots, func(a, b spot) int { return cmp.Compare(r.excessPx(q, a), r.excessPx(q, b)) })
}

// placesBeyond returns the worst value of each separate place at which q is outside its limits, worst first.
func (r *report) placesBeyond(q quantity, tracks ...track) (places []inspection.Value) {
	// A place goes on while it stays this close to the limit, so that noise does not split one fault into many.
	const hysteresisPx = 0.2
	for _, t := range tracks {
		for _, spots := range t.places(func(s spot) bool { return r.excessPx(q, s) > -hysteresisPx }) {
			if v := r.value(q, r.worstOf(q, spots).px, r.view.place(contactsOf(spots)...)); v.Fault() != "" {
				places = append(places, v)
			}
		}
	}
	slices.SortStableFunc(places, func(a, b inspection.Value) int {
		return cmp.Compare(q.excess(*b.Number), q.excess(*a.Number))
	})
	return places
}

// addAt records the value v. If there are places beyond its limits, v marks the first of them.
func (r *report) addAt(v inspection.Value, places []inspection.Value) {
	if len(places) > 0 {
		v.Place = places[0].Place
		r.OtherPlaces = append(r.OtherPlaces, places[1:]...)
	}
	r.Values = append(r.Values, v)
}

// add records the worst spot of a track, and marks each place at which the track is outside the limits of q.
func (r *report) add(q quantity, worst spot, t track) {
	r.addAt(r.value(q, worst.px, r.view.place(worst.contacts[:]...)), r.placesBeyond(q, t))
}

func (r *report) addSmallest(name string, sizes track, limit *float64) {
	r.add(quantity{limits{min: limit}, name, r.offset}, slices.MinFunc(sizes.spots, byLength), sizes)
}

func (r *report) addLargest(name string, sizes track, limit *float64) {
	r.add(quantity{limits{max: limit}, name, r.offset}, slices.MaxFunc(sizes.spots, byLength), sizes)
}

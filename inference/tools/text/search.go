package text

import (
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// This file decides which of the lines around a region is the region's own. The choice depends only on the places of
// the lines, and is made before anything is read, so a right text on another line cannot excuse a wrong one. See ADR
// 0071.

const (
	maxNeighbours = 8 // the highest value of lines_above and lines_below
	maxMargin     = 5 // the widest search, in heights of the region
	fromLayout    = -1
)

// search contains the settings for finding a line. With the zero value, the region is read as it was drawn.
type search struct {
	px, degrees float64
	isStated    bool                  // isStated is true if the recipe has search_px or search_deg, even as 0.
	stated      neighbours            // stated has the count fromLayout where the recipe lacks the key.
	drawn       map[string]neighbours // drawn counts the neighbouring text regions of each region, by its name.
}

// neighbours counts the other lines of the block that a line belongs to.
type neighbours struct{ above, below int }

func parseSearch(s recipe.Settings) search {
	parsed := search{px: s.Number("search_px", 0, 2000), degrees: s.Number("search_deg", 0, 30)}
	parsed.isStated = s.Has("search_px") || s.Has("search_deg")
	count := func(key string) int {
		if !s.Has(key) {
			return fromLayout
		}
		n := s.Number(key, 0, maxNeighbours)
		if n != math.Floor(n) {
			s.Fail(key, "write a whole number", "it is %g", n)
		}
		if !parsed.isOn() {
			s.Fail(key, "add search_px, or remove it", "lines are counted only in a search")
		}
		return int(n)
	}
	parsed.stated = neighbours{count("lines_above"), count("lines_below")}
	return parsed
}

func (s search) isOn() bool { return s.px > 0 || s.degrees > 0 }

func (s search) isDeclined() bool { return s.isStated && !s.isOn() }

// reach returns how far the middle of a line may be from the middle of its region, in search pixels.
func (s search) reach(a axes) float64 { return s.margin(a) + boxHeight/2 }

func (s search) margin(a axes) float64 { return min(s.px/a.scale(), maxMargin*boxHeight) }

// link returns the largest distance between the middles of two neighbouring lines of a block. It is so large that
// every line which can wander into the reach of a region is in the same block as the region's own line.
func (s search) link(a axes) float64 { return max(s.reach(a)+s.margin(a), 1.5*boxHeight) }

// blockOf returns the range of the lines that lie within reach of 0, or are linked to such a line. The lines are given
// by their middles, in ascending order.
func blockOf(middles []float64, reach, link float64) (first, end int) {
	first, _ = slices.BinarySearch(middles, -reach)
	end, _ = slices.BinarySearch(middles, reach)
	if first == end {
		return 0, 0
	}
	for first > 0 && middles[first]-middles[first-1] <= link {
		first--
	}
	for end < len(middles) && middles[end]-middles[end-1] <= link {
		end++
	}
	return first, end
}

var _ inspection.LayoutUser = checker{}

// WithLayout counts the text regions that are stacked above and below each region of the tool.
func (c checker) WithLayout(r *inspection.Recipe, tool string) inspection.Checker {
	if !c.search.isOn() || min(c.search.stated.above, c.search.stated.below) != fromLayout {
		return c
	}
	parallel := slices.DeleteFunc(slices.Clone(r.Regions), func(g inspection.Region) bool {
		other, isText := r.Tools[g.Tool].Checker.(checker)
		return !isText || other.quarterTurns != c.quarterTurns || len(g.Polygon) == 0 || g.Rect().Empty()
	})
	c.search.drawn = map[string]neighbours{}
	for _, g := range parallel {
		if g.Tool == tool {
			c.search.drawn[g.Name] = c.countDrawn(g, parallel)
		}
	}
	return c
}

func (c checker) countDrawn(own inspection.Region, all []inspection.Region) neighbours {
	a := axesOf(own, inspection.Pose{}, c.quarterTurns)
	middles := []float64{0}
	for _, g := range all {
		b := g.Box().Polygon().Map(a.fromFrame).Bounds()
		middle := (b.Y1 + b.Y2) / 2
		sharesView := g.View == "" || own.View == "" || g.View == own.View
		isSameLine := func(known float64) bool { return math.Abs(known-middle) < boxHeight/3 }
		if sharesView && max(b.X1, -b.X2) < a.halfWidth && !slices.ContainsFunc(middles, isSameLine) {
			middles = append(middles, middle)
		}
	}
	slices.Sort(middles)
	first, end := blockOf(middles, c.search.reach(a), c.search.link(a))
	at := slices.Index(middles, 0)
	return neighbours{at - first, end - at - 1}
}

// find returns the region's own line, or else says what is wrong with the lines.
func (s search) find(crop inspection.Crop, quarterTurns int) (_ cutLine, fault string) {
	want := s.stated
	if want.above == fromLayout {
		want.above = s.drawn[crop.Region().Name].above
	}
	if want.below == fromLayout {
		want.below = s.drawn[crop.Region().Name].below
	}
	w := s.scan(crop, quarterTurns, want)
	first, end := blockOf(w.middles(), s.reach(w.axes), s.link(w.axes))
	if total := want.above + 1 + want.below; end-first != total {
		return cutLine{}, fmt.Sprintf("the number of printed lines is %d, expected %d", end-first, total)
	}
	own := first + want.above
	switch line := w.lines[own]; {
	case math.Abs(line.middle()) > s.reach(w.axes), w.runsOut(line):
		return cutLine{}, "the line is further from its place than the search allows"
	case math.Abs(line.middle()) > boxHeight/2 && w.hasFaintLine(line):
		return cutLine{}, "the box contains a further, faint line"
	case line.size() > 1.25*boxHeight:
		return cutLine{}, "the print is higher than its box, so it is not one line"
	}
	return w.cut(own), ""
}

// propose returns a search that suits a good part, and keeps the margin and the angle if they are set. The result is
// off if a search could stop good parts, which is so if the line continues beside its region, or if other print is on
// the verge of belonging to the line's block.
func (s search) propose(good inspection.Crop, quarterTurns int) search {
	const mostLines, usualDegrees = 4, 10
	if !s.isStated {
		height := boxHeight * axesOf(good.Region(), inspection.Pose{}, quarterTurns).scale()
		s = search{px: min(math.Round(height), 2000), degrees: usualDegrees}
	}
	w := s.scan(good, quarterTurns, neighbours{mostLines, mostLines})
	own, after := blockOf(w.middles(), boxHeight/2, 0)
	if after != own+1 {
		return search{}
	}
	count := func(slack float64) neighbours {
		first, end := blockOf(w.middles(), s.reach(w.axes), s.link(w.axes)+slack)
		return neighbours{own - first, end - after}
	}
	s.stated = count(0)
	if !s.isStated {
		if count(-w.margin) != count(w.margin) {
			return search{}
		}
		w.margin *= 2 // Print beside the region may wander into the margin.
	}
	ink := w.extent(w.lines[own])
	if max(-ink.from, ink.to) > w.halfWidth+boxHeight/4 || s.stated.above+s.stated.below > mostLines {
		return search{}
	}
	return s
}

func (s search) addTo(p inspection.Proposal) {
	if s.isDeclined() {
		return
	}
	for key, value := range map[string]any{
		"search_px": s.px, "search_deg": s.degrees, "lines_above": s.stated.above, "lines_below": s.stated.below,
	} {
		p[key] = nil
		if s.isOn() && value != fromLayout {
			p[key] = value
		}
	}
}

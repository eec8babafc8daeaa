package tiling

import (
	"cmp"
	"fmt"
	"image"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
)

const (
	// sameAbove is from which share of what two boxes cover together in the part that both tiles saw they are one
	// thing.
	sameAbove = 0.4
	// partFrom is which share of what is seen of a cut thing must lie in another for it to be a part of that.
	partFrom = 0.5
	border   = decode.Border
	// MaxCandidates bounds what all tiles of one image may show together, so that merging takes a second at the
	// worst. Beyond, the model is broken or the floor too low.
	MaxCandidates = 20_000
	// maxNear bounds, for the same reason, how many pairs of candidates of one class may overlap from tile to tile,
	// those of all classes counted together. BenchmarkMergingACrowd has as many.
	maxNear = 1_000_000
)

// sighting is what one tile says of one thing, in pixels of the frame.
type sighting struct {
	inspection.Candidate
	tile image.Rectangle
	in   int     // the tile's number
	cut  borders // those of its tile that it reaches and behind which the image goes on; none: it is whole
	wide bool    // it has no mask and is as large as its tile: something is there, and nobody says where
	mask window
	packed
	small
}

// Merge makes one list of what the tiles of g say; said[i] is what tile i says, in pixels of that tile. The list is by
// falling score. Only candidates of one class become one:
//
//   - A candidate that ends inside its tile is whole. Of whole ones that tiles beside each other have of one place the
//     one with the highest score stays.
//   - A cut one, half of which lies in a whole one of another tile, is that tile's partial view of it and goes; the
//     whole one keeps its box and takes the higher score.
//   - What is left of the cut ones is united with what continues it across the seam (type seams): the boxes are then
//     joined, the masks too, and the highest score stands. The mask of a united one is dropped where any part has none:
//     it would claim that the rest is sound.
//
// parts[i] is what tile i shows of regions that are below output.min_region there; it may be nil. What they make
// together must reach that limit, or hold something that did in its tile.
//
// What lies in one tile alone is returned as it came. The result does not depend on the order of the tiles. The error
// wraps inspection.ErrModelOutput: more than MaxCandidates, or a mask that is none or of another size than its tile.
func Merge(g Grid, said [][]inspection.Candidate, parts [][]decode.Part) ([]inspection.Candidate, error) {
	sightings, err := g.sightings(said, parts)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(sightings, compare)
	var out []inspection.Candidate
	pairs := 0
	for from := 0; from < len(sightings); { // class by class
		to := from
		for to < len(sightings) && sightings[to].Class == sightings[from].Class {
			to++
		}
		merged, err := g.mergeClass(sightings[from:to], &pairs)
		if err != nil {
			return nil, err
		}
		out = append(out, merged...)
		from = to
	}
	slices.SortStableFunc(out, func(a, b inspection.Candidate) int {
		return cmp.Compare(b.Score, a.Score)
	})
	return out, nil
}

// sightings brings what the tiles say into pixels of the frame.
func (g Grid) sightings(said [][]inspection.Candidate, parts [][]decode.Part) ([]sighting, error) {
	var out []sighting
	for i, tile := range g.Tiles {
		all := make([]sighting, 0, len(said[i]))
		for _, c := range said[i] {
			all = append(all, sighting{Candidate: c})
		}
		if parts != nil {
			for _, p := range parts[i] {
				all = append(all, sighting{Candidate: p.Candidate, small: small{p.Cells, p.Least}})
			}
		}
		for _, s := range all {
			if len(out) == MaxCandidates {
				return nil, fmt.Errorf(
					"%w: the tiles of one image show more than %d candidates: "+
						"raise report_at in the recipe, or look at what the model was fed",
					inspection.ErrModelOutput,
					MaxCandidates,
				)
			}
			c := s.Candidate
			s.tile = tile
			s.in = i
			if c.Mask != nil {
				var err error
				if s.mask, err = cutOut(c.Mask, tile, c.Box); err != nil {
					return nil, err
				}
				s.packed = pack(s.mask)
			}
			dx := float64(tile.Min.X)
			dy := float64(tile.Min.Y)
			s.Box = inspection.Box{
				X1: c.Box.X1 + dx,
				Y1: c.Box.Y1 + dy,
				X2: c.Box.X2 + dx,
				Y2: c.Box.Y2 + dy,
			}
			s.cut = g.cuts(tile, s.Box)
			s.wide = c.Mask == nil && reaches(tile, s.Box) == left|above|right|below
			out = append(out, s)
		}
	}
	return out, nil
}

// borders are some of a tile's four.
type borders uint8

const (
	left borders = 1 << iota
	above
	right
	below
)

// cuts returns the borders of a tile that a box, in pixels of the frame, reaches and behind which the image goes on.
func (g Grid) cuts(tile image.Rectangle, b inspection.Box) borders {
	return reaches(tile, b) & some(tile.Min.X > 0, tile.Min.Y > 0, tile.Max.X < g.Width, tile.Max.Y < g.Height)
}

// reaches returns the borders of a tile that a box reaches or lies over.
func reaches(tile image.Rectangle, b inspection.Box) borders {
	t := box(tile)
	nearX := t.W() * border
	nearY := t.H() * border
	return some(b.X1 <= t.X1+nearX, b.Y1 <= t.Y1+nearY, b.X2 >= t.X2-nearX, b.Y2 >= t.Y2-nearY)
}

func some(isLeft, isAbove, isRight, isBelow bool) (out borders) {
	for i, is := range [...]bool{isLeft, isAbove, isRight, isBelow} {
		if is {
			out |= 1 << i
		}
	}
	return out
}

// compare is an order of sightings that depends on nothing but themselves: by class, by falling score, by place.
func compare(a, b sighting) int {
	return cmp.Or(
		strings.Compare(a.Class, b.Class),
		cmp.Compare(b.Score, a.Score),
		cmp.Compare(
			a.Box.Y1,
			b.Box.Y1,
		),
		cmp.Compare(a.Box.X1, b.Box.X1),
		cmp.Compare(a.Box.Y2, b.Box.Y2),
		cmp.Compare(a.Box.X2, b.Box.X2),
		cmp.Compare(a.tile.Min.Y, b.tile.Min.Y),
		cmp.Compare(a.tile.Min.X, b.tile.Min.X),
	)
}

// mergeClass merges the sightings of one class, which are in order. It adds to the image's pairs of neighbours.
func (g Grid) mergeClass(all []sighting, pairs *int) ([]inspection.Candidate, error) {
	near, err := neighbours(all, pairs)
	if err != nil {
		return nil, err
	}
	gone := make([]bool, len(all))
	score := make([]float64, len(all))
	known := map[place]bool{}
	for i, s := range all { // of the whole ones in one place the first stays
		score[i] = s.Score
		for _, j := range near[i] {
			if w := all[j]; j < i && !gone[j] && s.cut|w.cut == 0 && overUnion(s.Box, w.Box) >= sameAbove &&
				!apart(s, w) {
				gone[i] = true
				known[place{j, s.in}] = true
				all[j].takes(s)
			}
		}
	}
	for i, s := range all { // partial views go to the whole
		whole := wholeOf(s, all, near[i], gone)
		if whole >= 0 {
			gone[i] = true
			known[place{whole, s.in}] = true
			score[whole] = max(score[whole], s.Score)
			all[whole].takes(s)
		}
	}
	groups := joinSeams(all, near, gone, known)
	dropSpecks(all, gone, score, groups)
	return g.unite(all, gone, score, groups), nil
}

// wholeOf returns the whole sighting among near of which s is most likely a partial view, or -1.
func wholeOf(s sighting, all []sighting, near []int, gone []bool) int {
	whole, most := -1, 0.0
	for _, j := range near {
		if w := all[j]; s.cut != 0 && w.cut == 0 && !gone[j] && partOf(s, w) {
			if like := overUnion(inBoth(s, w)); like > most || like == most && j < whole {
				whole, most = j, like
			}
		}
	}
	return whole
}

// partOf reports whether a cut sighting is a partial view of a whole one: half of it or more lies there, and none of it
// where the other tile could not look.
func partOf(s, whole sighting) bool {
	return shared(s.Box, whole.Box) >= partFrom*area(s.Box) && within(s.Box, whole.tile) && !apart(s, whole)
}

// unite makes one candidate of each group.
func (g Grid) unite(all []sighting, gone []bool, score []float64, groups groups) []inspection.Candidate {
	members := map[int][]int{}
	var firsts []int // of each group, in order
	for i := range all {
		if gone[i] {
			continue
		}
		first := groups.of(i)
		if members[first] == nil {
			firsts = append(firsts, first)
		}
		members[first] = append(members[first], i)
	}
	out := make([]inspection.Candidate, 0, len(firsts))
	for _, first := range firsts {
		c := all[members[first][0]].Candidate
		var masks []window
		for _, i := range members[first] {
			c.Score = max(c.Score, score[i])
			c.Box = hull(c.Box, all[i].Box)
			if all[i].Mask != nil {
				masks = append(masks, all[i].mask)
			}
		}
		c.Mask = nil
		if len(masks) == len(members[first]) {
			c.Mask = g.join(masks)
		}
		out = append(out, c)
	}
	return out
}

// neighbours lists for each sighting those of other tiles whose boxes share a part with its own. pairs counts them.
func neighbours(all []sighting, pairs *int) ([][]int, error) {
	type placed struct {
		inspection.Box
		in, at int
	}
	order := make([]placed, len(all)) // close together in memory: of many in one tile all pairs are looked at
	for i, s := range all {
		order[i] = placed{s.Box, s.in, i}
	}
	slices.SortFunc(order, func(a, b placed) int { return cmp.Compare(a.X1, b.X1) })
	out := make([][]int, len(all))
	for from := range order {
		a := &order[from]
		for k := from + 1; k < len(order) && order[k].X1 < a.X2; k++ {
			if b := &order[k]; a.in != b.in && shared(a.Box, b.Box) > 0 {
				if *pairs++; *pairs > maxNear {
					return nil, fmt.Errorf(
						"%w: more than %d pairs of candidates overlap from tile to tile, the last ones of class %s: "+
							"set nms in the model's manifest, or raise report_at in the recipe",
						inspection.ErrModelOutput,
						maxNear,
						all[a.at].Class,
					)
				}
				i, j := a.at, b.at
				out[i], out[j] = append(out[i], j), append(out[j], i)
			}
		}
	}
	return out, nil
}

package tiling

import (
	"cmp"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// bend is by which part of its length a thing may bend and still go on across a seam as a straight one does.
const bend = 1.0 / 16

// maxTried bounds how many sightings are moved about to find one a partner.
const maxTried = 64

// link says that two sightings of tiles that share a part of the image may be one thing.
type link struct {
	a, b int     // the earlier one first
	off  float64 // px, see offStraight
}

// place is where a sighting goes on: in which other tile, by number.
type place struct{ of, in int }

// side is what is known of a place.
type side struct {
	in      int
	partner int    // -1: none
	links   []link // the likeliest first, maxTried at most
	settled bool   // a partner was looked for
}

// seams finds the partners of sightings that a seam cuts, and makes groups of them. Where both have masks, the masks
// tell. Else two are partners if their boxes are what the tiles show of one straight thing, however slanted. Each has
// one in a tile at most, and as many have one as can be: so scratches side by side stay as many as they are. A cut one
// that is left alone, as one that bends may be, goes with what is most like it where both tiles looked.
type seams struct {
	all     []sighting
	near    [][]int
	gone    []bool
	known   map[place]bool // where that it goes on, or is seen again, is known already
	groups  groups
	members [][]int  // of each group, by its least one
	sides   [][]side // of each sighting; few, for a tile has few neighbours
	tried   []int    // in which search a sighting was tried last
	search  int      // number of the present one
	left    int      // sightings that it may still try
}

func joinSeams(all []sighting, near [][]int, gone []bool, known map[place]bool) groups {
	n := len(all)
	s := &seams{
		all:     all,
		near:    near,
		gone:    gone,
		known:   known,
		groups:  newGroups(n),
		members: make([][]int, n),
		sides:   make([][]side, n),
		tried:   make([]int, n),
	}
	for i := range all {
		s.members[i] = []int{i}
	}
	links := s.findLinks()
	for _, l := range links {
		ab := s.side(l.a, all[l.b].in)
		ba := s.side(l.b, all[l.a].in)
		for _, at := range [...]*side{ab, ba} {
			if len(at.links) < maxTried {
				at.links = append(at.links, l)
			}
		}
		if ab.partner < 0 && ba.partner < 0 {
			ab.partner, ba.partner = l.b, l.a
		}
	}
	for _, l := range links {
		for _, p := range [...]place{{l.a, all[l.b].in}, {l.b, all[l.a].in}} {
			if at := s.side(p.of, p.in); all[p.of].cut != 0 && at.partner < 0 && !at.settled {
				at.settled = true
				s.search = s.search + 1
				s.left = maxTried
				s.settle(p)
			}
		}
	}
	for _, l := range links {
		if s.side(l.a, all[l.b].in).partner == l.b && !s.shareTile(l.a, l.b) {
			s.join(l.a, l.b)
		}
	}
	for i := range all {
		s.joinLikest(i)
	}
	return s.groups
}

// join makes one group of two sightings' groups.
func (s *seams) join(i, j int) {
	i = s.groups.of(i)
	j = s.groups.of(j)
	if i != j {
		s.groups.join(i, j)
		s.members[min(i, j)] = append(s.members[min(i, j)], s.members[max(i, j)]...)
	}
}

// shareTile reports whether one tile has sightings in both of two sightings' groups: it saw two things.
func (s *seams) shareTile(i, j int) bool {
	for _, a := range s.members[s.groups.of(i)] {
		for _, b := range s.members[s.groups.of(j)] {
			if s.all[a].in == s.all[b].in {
				return true
			}
		}
	}
	return false
}

// side returns what is known of a place.
func (s *seams) side(of, in int) *side {
	for i := range s.sides[of] {
		if at := &s.sides[of][i]; at.in == in {
			return at
		}
	}
	s.sides[of] = append(s.sides[of], side{in: in, partner: -1})
	return &s.sides[of][len(s.sides[of])-1]
}

// open reports whether two sightings may be parts of one thing for all that is known.
func (s *seams) open(i, j int) bool {
	return !s.gone[i] && !s.gone[j] && !s.known[place{i, s.all[j].in}] && !s.known[place{j, s.all[i].in}]
}

// findLinks joins what masks say is one, and returns what boxes say may be, the likeliest first.
func (s *seams) findLinks() []link {
	var links []link
	for b := range s.all {
		for _, a := range s.near[b] {
			if a > b || !s.open(a, b) {
				continue
			}
			if one, told := masksMeet(s.all[a], s.all[b]); one {
				s.join(a, b)
			} else if off := offStraight(s.all[a], s.all[b]); !told && off < math.Inf(1) {
				links = append(links, link{a, b, off})
			}
		}
	}
	slices.SortFunc(links, func(k, l link) int {
		if k.off != l.off {
			return cmp.Compare(k.off, l.off)
		}
		return cmp.Or(cmp.Compare(k.a, l.a), cmp.Compare(k.b, l.b))
	})
	return links
}

// settle finds a partner for a sighting that has none in a tile. One that is taken is set free if its own partner finds
// another.
func (s *seams) settle(p place) bool {
	at := s.side(p.of, p.in)
	for _, l := range at.links {
		other := l.a + l.b - p.of
		if s.left == 0 {
			return false
		}
		if s.tried[other] == s.search {
			continue
		}
		s.tried[other], s.left = s.search, s.left-1
		back := s.side(other, s.all[p.of].in)
		if back.partner >= 0 && !s.settle(place{back.partner, p.in}) {
			continue
		}
		at.partner, back.partner = other, p.of
		return true
	}
	return false
}

// joinLikest joins a sighting that is cut at a border behind which nothing of its group lies with what continues it
// there: in each tile what is most like it.
func (s *seams) joinLikest(i int) {
	loose := s.all[i].cut
	for _, j := range s.members[s.groups.of(i)] {
		if s.all[j].tile != s.all[i].tile {
			loose &^= reaches(s.all[i].tile, s.all[j].Box)
		}
	}
	if loose == 0 || s.gone[i] {
		return
	}
	best := map[image.Rectangle]int{}
	most := map[image.Rectangle]float64{}
	for _, j := range s.near[i] {
		if !s.open(i, j) || loose&reaches(s.all[i].tile, s.all[j].Box) == 0 || !continues(s.all[i], s.all[j]) {
			continue
		}
		tile := s.all[j].tile
		like := overUnion(inBoth(s.all[i], s.all[j]))
		if before, ok := best[tile]; !ok || like > most[tile] || like == most[tile] && j < before {
			best[tile] = j
			most[tile] = like
		}
	}
	for _, j := range best {
		s.join(i, j)
	}
}

// inBoth returns what two sightings' boxes cover of the part that both tiles saw.
func inBoth(a, b sighting) (x, y inspection.Box) {
	seen := box(a.tile.Intersect(b.tile))
	return intersect(a.Box, seen), intersect(b.Box, seen)
}

// continues reports whether what both tiles saw of two sightings is the same, one of which at least is cut.
func continues(a, b sighting) bool {
	if _, told := masksMeet(a, b); told || losesPlace(a, b) {
		return false
	}
	x, y := inBoth(a, b)
	if a.cut != 0 && b.cut != 0 {
		return shared(x, y) > 0 && shared(x, y) >= partFrom*min(area(x), area(y))
	}
	return a.cut|b.cut != 0 && overUnion(x, y) >= partFrom
}

// losesPlace reports whether one of two has a mask and the other only says that a tile holds something, as an anomaly
// model does of a tile without a region. United, they would say no more than that.
func losesPlace(a, b sighting) bool {
	return a.wide && b.Mask != nil || b.wide && a.Mask != nil
}

// offStraight returns by how many px, at the worst side, two boxes differ from what their tiles would show of one
// straight thing that fills both. It is infinite where that is more than a straight thing may bend, and where one tile
// saw all that the other did and neither sighting is cut.
func offStraight(a, b sighting) float64 {
	if losesPlace(a, b) || a.cut|b.cut == 0 && (within(a.Box, b.tile) || within(b.Box, a.tile)) {
		return math.Inf(1)
	}
	all := hull(a.Box, b.Box)
	tileA := box(a.tile)
	tileB := box(b.tile)
	most := border*max(tileA.W(), tileA.H()) + bend*max(all.W(), all.H())
	best := math.Inf(1)
	const steps = 8 // from a line without width to one that fills the box
	for k := range steps + 1 {
		wide := min(all.W(), all.H()) * float64(k*k) / (steps * steps)
		extra := wide / 8 // the thinner one is the likelier
		if extra >= best {
			break
		}
		for _, rising := range [...]bool{false, true} {
			off := farthest(a.Box, shown(all, wide, rising, tileA))
			if off > most || off+extra >= best {
				continue
			}
			if off = max(off, farthest(b.Box, shown(all, wide, rising, tileB))); off <= most {
				best = min(best, off+extra)
			}
		}
	}
	return best
}

// shown returns the box that a tile shows of a line: it is so wide, fills a box from corner to corner, and rises or
// falls. It has no area where the tile shows none of it.
func shown(b inspection.Box, wide float64, rising bool, tile inspection.Box) inspection.Box {
	half := wide / 2
	top := tile.Y1
	bottom := tile.Y2
	if rising { // as one that falls, upside down
		top, bottom = b.Y1+b.Y2-bottom, b.Y1+b.Y2-top
	}
	// the line's middle, from left to right
	x := b.X1 + half
	y := b.Y1 + half
	dx := b.W() - wide
	dy := b.H() - wide
	// the part of it that comes within half its width of the tile
	fromX, toX := passes(x, dx, tile.X1-half, tile.X2+half)
	fromY, toY := passes(y, dy, top-half, bottom+half)
	from := max(fromX, fromY)
	to := min(toX, toY)
	if from > to {
		return inspection.Box{}
	}
	out := inspection.Box{
		X1: max(x+from*dx-half, tile.X1),
		Y1: max(y+from*dy-half, top),
		X2: min(x+to*dx+half, tile.X2),
		Y2: min(y+to*dy+half, bottom),
	}
	if rising {
		out.Y1, out.Y2 = b.Y1+b.Y2-out.Y2, b.Y1+b.Y2-out.Y1
	}
	return out
}

// passes returns the part, of 0 to 1, of a way from a place on that lies between two others; from is above to where
// none does.
func passes(at, way, lo, hi float64) (from, to float64) {
	if way > 0 {
		return max(0, (lo-at)/way), min(1, (hi-at)/way)
	}
	if at < lo || at > hi {
		return 1, 0
	}
	return 0, 1
}

// farthest returns how far the sides of two boxes lie apart at most.
func farthest(a, b inspection.Box) float64 {
	return max(math.Abs(a.X1-b.X1), math.Abs(a.Y1-b.Y1), math.Abs(a.X2-b.X2), math.Abs(a.Y2-b.Y2))
}

// groups are sets of sightings; each is known by its least member.
type groups []int

func newGroups(n int) groups {
	g := make(groups, n)
	for i := range g {
		g[i] = i
	}
	return g
}

func (g groups) of(i int) int {
	for g[i] != i {
		g[i] = g[g[i]]
		i = g[i]
	}
	return i
}

func (g groups) join(i, j int) {
	i, j = g.of(i), g.of(j)
	g[max(i, j)] = min(i, j)
}

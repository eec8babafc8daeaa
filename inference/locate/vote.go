package locate

import (
	"encoding/binary"
	"image"
	"math"
	"math/bits"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

const (
	directions    = 32 // number of bins for an edge's direction
	directionSlop = 2  // Two edge directions match if they are at most directionSlop bins apart.
	// turnStep is the step between the rotations that the search tries. It is given as the distance, in pixels, that
	// the part's outermost edge may move per step.
	turnStep = 1.5
)

// ballot finds rough candidate positions for a part with a generalised Hough transform. For each angle in turn, every
// edge pixel of the frame votes for the positions at which the part could have produced that edge. The buffers are
// reused between searches.
type ballot struct {
	// edges lists the frame's edge pixels, grouped by direction. Each pixel is stored as an index into the votes slice.
	edges [directions][]int32
	votes []uint8 // votes contains the vote count for each pixel of the area below.
	// area is the rectangle that `votes` covers: the bounding box of the edge pixels, plus enough margin to contain
	// every vote.
	area    image.Rectangle
	peaks   []match
	normals []float64 // normals has the angle of each voter's normal, which saves an arc tangent for each turn.
}

func directionOf(angle float64) int {
	return int(angle*directions/(2*math.Pi)+directions+0.5) % directions
}

// run returns rough candidate matches for the shape s in the frame. It tries all angles, with and without mirroring.
// The argument `share` is the fraction of the shape's edge points that must match. The result is valid until the next
// call.
func (b *ballot) run(s *shape, frame *vision.Raster, share float64) []match {
	radius := s.radius / vision.ScaleOf(s.top)
	b.collect(s, frame)
	b.peaks = b.peaks[:0]
	b.normals = valuesOf(s.voters, func(e edge) float64 { return math.Atan2(e.ny, e.nx) })
	need := min(max(int(share*float64(len(s.voters))), 1), maxVoters)
	if s.round {
		b.count(s, match{}, need)
		return b.peaks
	}
	angles := 4 * int(math.Ceil(2*math.Pi*max(radius, voteRadius)/turnStep/4))
	for i := range angles {
		angle := 2 * math.Pi * float64(i) / float64(angles)
		b.count(s, match{angle: angle}, need)
		b.count(s, match{angle: angle, mirrored: true}, need)
	}
	return b.peaks
}

// collect finds the frame's edge pixels and allocates the vote counters. The counters cover only the area around the
// edges, so that empty background costs no time.
func (b *ballot) collect(s *shape, frame *vision.Raster) {
	// Convert to grey if necessary. Tiny parts are searched for in the original frame, which may be in colour.
	if frame.Channels != 1 {
		frame = new(frame.PaddedGrey(1))
	}
	strengths := valuesOf(s.voters, func(e edge) float64 { return e.strength })
	far := 0.0
	place := s.place(match{}, s.top)
	for _, e := range s.voters {
		far = max(far, distance(inspection.Point{X: e.x, Y: e.y}, place.from))
	}
	// The minimum edge strength is based on the template's lower quartile. If it were based on the template's weakest
	// edge, background texture would count as edges.
	least := minContrast * vision.Quantile(strengths, 0.25)
	if frame.Faded > 0 {
		least = min(least, max(frame.Lowered(least), texture(frame)))
	}
	for d := range b.edges {
		b.edges[d] = b.edges[d][:0]
	}
	b.area = image.Rectangle{}
	for y := range frame.H {
		for x := range frame.W {
			if gx, gy := frame.Sobel(x, y); gx*gx+gy*gy >= least*least && !isFlank(frame, x, y, gx, gy) {
				d := directionOf(math.Atan2(gy, gx))
				b.edges[d] = append(b.edges[d], int32(y*frame.W+x))
				b.area = b.area.Union(image.Rect(x, y, x+1, y+1))
			}
		}
	}
	if b.area.Empty() {
		b.area = image.Rect(0, 0, 1, 1)
	}
	b.area = b.area.Inset(-int(far) - 3)
	size := (b.area.Dx()*b.area.Dy() + 7) / 8 * 8
	b.votes = slices.Grow(b.votes[:0], size)[:size]
	for _, edges := range b.edges {
		for i, at := range edges {
			edges[i] = int32((int(at)/frame.W-b.area.Min.Y)*b.area.Dx() + int(at)%frame.W - b.area.Min.X)
		}
	}
}

// texture returns a gradient threshold at which at most 4096 pixels count as edges. This bounds the search time on a
// strongly textured background.
func texture(r *vision.Raster) float64 {
	const few = 4096
	var histogram vision.Histogram
	for y := range r.H {
		for x := range r.W {
			gx, gy := r.Sobel(x, y)
			histogram[min(int(math.Sqrt(gx*gx+gy*gy)), len(histogram)-1)]++
		}
	}
	return float64(histogram.Quantile(1-(few+0.5)/float64(r.W*r.H))) + 1
}

// isFlank reports whether the pixel at (x, y) is only the blurred side of a stronger edge. That is the case if a
// neighbour's gradient is more than twice (gx, gy).
func isFlank(r *vision.Raster, x, y int, gx, gy float64) bool {
	square := gx*gx + gy*gy
	dx := int(gx/math.Sqrt(square)+1.5) - 1
	dy := int(gy/math.Sqrt(square)+1.5) - 1
	for _, way := range [...]int{-1, 1} {
		ox, oy := r.Sobel(min(max(x+way*dx, 0), r.W-1), min(max(y+way*dy, 0), r.H-1))
		if ox*gx+oy*gy > 2*square {
			return true
		}
	}
	return false
}

// count runs the Hough transform for the angle and mirroring given in m. It appends each local maximum with at least
// `need` votes to b.peaks.
func (b *ballot) count(s *shape, m match, need int) {
	votes := b.votes
	stride := b.area.Dx()
	clear(votes)
	place := s.place(m, s.top)
	for i, e := range s.voters {
		p := place.point(inspection.Point{X: e.x, Y: e.y})
		offset := int32(int(math.Floor(p.Y+0.5))*stride + int(math.Floor(p.X+0.5)))
		own := directionOf(m.angle + math.Pi/2 + place.flip*(b.normals[i]-math.Pi/2))
		for d := own - directionSlop; d <= own+directionSlop; d++ {
			for _, at := range b.edges[(d+directions)%directions] {
				votes[at-offset]++
			}
		}
	}
	// Scan the one-byte vote counters eight at a time. Adding 128-need to a counter sets its top bit if it has at least
	// `need` votes.
	const ones, topBits = 0x0101010101010101, 0x8080808080808080
	lift := uint64(128-need) * ones
	scale := vision.ScaleOf(s.top)
	for word := 0; word < len(votes); word += 8 {
		for high := (binary.LittleEndian.Uint64(votes[word:]) + lift) & topBits; high != 0; high &= high - 1 {
			if i := word + bits.TrailingZeros64(high)/8; b.isPeak(i) {
				m.at = inspection.Point{
					X: (float64(b.area.Min.X+i%stride) + 0.5) * scale,
					Y: (float64(b.area.Min.Y+i/stride) + 0.5) * scale,
				}
				m.score = float64(votes[i]) / float64(len(s.voters))
				b.peaks = append(b.peaks, m)
			}
		}
	}
}

// isPeak reports whether b.votes[i] is higher than its eight neighbours. In a tie, the lower index wins.
func (b *ballot) isPeak(i int) bool {
	stride := b.area.Dx()
	for _, step := range [...]int{1, stride - 1, stride, stride + 1} {
		if b.votes[i-step] >= b.votes[i] || b.votes[i+step] > b.votes[i] {
			return false
		}
	}
	return true
}

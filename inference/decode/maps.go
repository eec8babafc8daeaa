package decode

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// mapDecoder contains the code shared by decoders whose model outputs a map: a grid of scores over the image. The map
// covers the model's whole input, unless the model crops the input. Each connected group of grid cells becomes a
// detection with a mask.
type mapDecoder struct {
	baseDecoder
	regionAt  float64
	minRegion int
	scratches *sync.Pool

	area         inspection.Box // the area that the map covers, in input pixels
	channelsLast bool
}

func newMapDecoder(b baseDecoder, m models.Manifest) mapDecoder {
	return mapDecoder{
		baseDecoder:  b,
		regionAt:     float32Threshold(m.Output.RegionAt),
		minRegion:    m.Output.MinRegion,
		scratches:    new(sync.Pool),
		area:         m.MapArea(),
		channelsLast: m.Output.Layout == models.NHWC,
	}
}

// mapSize returns the width and height of the score grid in t.
func (d *mapDecoder) mapSize(t tensor) (w, h int) {
	if d.channelsLast {
		return int(t.shape[1]), int(t.shape[0])
	}
	n := len(t.shape)
	return int(t.shape[n-1]), int(t.shape[n-2])
}

// planar returns a map's values in channel-first order. The result is valid only until s is reused.
func (d *mapDecoder) planar(s *mapScratch, values []float32) []float32 {
	cells := s.w * s.h
	classes := len(values) / cells
	if !d.channelsLast || classes == 1 {
		return values
	}
	s.planes = resized(s.planes, len(values))
	for cell := range cells {
		for class, v := range values[cell*classes : (cell+1)*classes] {
			s.planes[class*cells+cell] = v
		}
	}
	return s.planes
}

// span is a half-open range of frame pixels along one axis.
type span struct{ from, to int }

// mapScratch is reusable working memory for decoding one grid of scores.
type mapScratch struct {
	w, h int // size of the map in cells
	// place converts between frame coordinates and the area that the score grid covers.
	place inspection.Placement
	// columns and rows give the range of frame pixels that each grid column and grid row covers.
	columns, rows []span
	// x1, y1, x2 and y2 bound the grid cells that lie inside the frame. All other cells are letterbox padding.
	x1, y1, x2, y2 int
	class          []int32
	value          []float32
	planes         []float32 // buffer for mapDecoder.planar
	labels         []int32   // labels gives the index of each cell's region, or -1 for the background.
	runs           []span    // runs contains the vertical pixel ranges found by the last call to findRuns.
}

// getScratch returns working memory for a score grid of w x h cells. The error wraps inspection.ErrInvalid if the grid
// does not overlap the frame.
func (d *mapDecoder) getScratch(w, h int, p inspection.Placement) (*mapScratch, error) {
	if err := checkPlacement(p); err != nil {
		return nil, err
	}
	s, _ := d.scratches.Get().(*mapScratch)
	if s == nil {
		s = new(mapScratch)
	}
	p.OffsetX -= d.area.X1
	p.OffsetY -= d.area.Y1
	s.w = w
	s.h = h
	s.place = p
	s.columns = spans(resized(s.columns, w), d.area.W(), p.ScaleX, p.OffsetX, p.Width)
	s.rows = spans(resized(s.rows, h), d.area.H(), p.ScaleY, p.OffsetY, p.Height)
	s.x1, s.x2 = visibleRange(s.columns)
	s.y1, s.y2 = visibleRange(s.rows)
	if s.x1 == s.x2 || s.y1 == s.y2 {
		d.scratches.Put(s)
		return nil, fmt.Errorf("%w: placement %+v: no part of the frame lies in the input", inspection.ErrInvalid, p)
	}
	s.class = resized(s.class, w*h)
	s.value = resized(s.value, w*h)
	return s, nil
}

// spans sets out[i] to the range of frame pixels that grid cell i covers along one axis. Each pixel goes to the cell
// that contains its centre. A cell too small to get a pixel that way gets the pixel under the cell's centre.
//
// The arguments side and pixels are the lengths of the model's input and of the frame along this axis.
func spans(out []span, side, scale, offset float64, pixels int) []span {
	inFrame := func(cells float64) float64 {
		return (cells*side/float64(len(out)) - offset) / scale
	}
	whole := func(v float64) int { return int(min(max(v, -1), float64(pixels)+1)) }
	for i := range out {
		start := inFrame(float64(i))
		end := inFrame(float64(i + 1))
		s := span{from: whole(math.Ceil(start - 0.5)), to: whole(math.Ceil(end - 0.5))}
		if s.from == s.to {
			s.from = whole(math.Floor(inFrame(float64(i) + 0.5)))
			s.to = s.from + 1
		}
		s.from = max(s.from, 0)
		s.to = min(s.to, pixels)
		if s.from >= s.to {
			s = span{}
		}
		out[i] = s
	}
	return out
}

// visibleRange returns the range [from, to) of grid cells that lie inside the frame rather than in the padding.
func visibleRange(spans []span) (from, to int) {
	for to = len(spans); to > 0 && spans[to-1] == (span{}); to-- {
	}
	for from = 0; from < to && spans[from] == (span{}); from++ {
	}
	return from, to
}

// inFrame reports whether a cell is inside the frame.
func (s *mapScratch) inFrame(i int) bool {
	x, y := i%s.w, i/s.w
	return x >= s.x1 && x < s.x2 && y >= s.y1 && y < s.y2
}

// window returns a region's bounding box in frame pixels.
func (s *mapScratch) window(r region) window {
	return window{s.columns[r.x1].from, s.rows[r.y1].from, s.columns[r.x2-1].to, s.rows[r.y2-1].to}
}

// mask returns a region's mask at the resolution of the frame. It builds the run-length encoding directly, without a
// bitmap, so even a 5-megapixel region is cheap.
func (s *mapScratch) mask(number int, r region) *inspection.Mask {
	mask := inspection.NewMaskBuilder(s.place.Width, s.place.Height)
	for left := r.x1; left < r.x2; {
		// If the grid has a higher resolution than the frame, several grid columns fall on one pixel column. Process
		// them together.
		right := left + 1
		for right < r.x2 && s.columns[right].from < s.columns[left].to {
			right++
		}
		s.findRuns(number, r, left, right)
		for x := s.columns[left].from; x < s.columns[left].to; x++ {
			for _, run := range s.runs {
				mask.AddRun(x, run.from, run.to)
			}
		}
		left = right
	}
	return mask.Mask()
}

// findRuns looks at the grid columns [left, right), and sets s.runs to the ranges of pixel rows in which the region
// with the given number occurs.
func (s *mapScratch) findRuns(number int, r region, left, right int) {
	s.runs = s.runs[:0]
	for y := r.y1; y < r.y2; y++ {
		if !slices.Contains(s.labels[y*s.w+left:y*s.w+right], int32(number)) {
			continue
		}
		if last := len(s.runs) - 1; last >= 0 && s.runs[last].to >= s.rows[y].from {
			s.runs[last].to = s.rows[y].to
		} else {
			s.runs = append(s.runs, s.rows[y])
		}
	}
}

// scoredRegion is a region's index, class and score.
type scoredRegion struct {
	number int
	class  int
	score  float64
}

// sortByScore sorts by descending score, then by class and position.
func sortByScore(all []scoredRegion) {
	slices.SortFunc(all, func(a, b scoredRegion) int {
		return cmp.Or(cmp.Compare(b.score, a.score), cmp.Compare(a.class, b.class), cmp.Compare(a.number, b.number))
	})
}

// touchesBorder reports whether a region reaches the border of the map, excluding any letterbox padding.
func (s *mapScratch) touchesBorder(r region) bool {
	nearX := int(math.Ceil(BorderFraction * float64(s.x2-s.x1)))
	nearY := int(math.Ceil(BorderFraction * float64(s.y2-s.y1)))
	return r.x1 < s.x1+nearX || r.x2 > s.x2-nearX || r.y1 < s.y1+nearY || r.y2 > s.y2-nearY
}

// fragments returns a Fragment for each region in `undersized`. These regions are too small to report, but touch the
// border and so may continue in the next tile.
func (d *mapDecoder) fragments(s *mapScratch, regions []region, undersized []scoredRegion) []Fragment {
	sortByScore(undersized)
	out := make([]Fragment, len(undersized))
	for i, c := range d.toCandidates(s, regions, undersized) {
		out[i] = Fragment{
			Candidate: c,
			Cells:     regions[undersized[i].number].cells,
			MinCells:  d.minRegion,
		}
	}
	return out
}

// candidates converts regions to candidates. The error wraps inspection.ErrModelOutput if there are too many.
func (d *mapDecoder) candidates(
	s *mapScratch,
	regions []region,
	accepted []scoredRegion,
) ([]inspection.Candidate, error) {
	if len(accepted) > maxDetections {
		return nil, fmt.Errorf(
			"%w: %d regions, more than %d: raise output.min_region or output.score_floor, "+
				"or check the model's input images",
			inspection.ErrModelOutput,
			len(accepted),
			maxDetections,
		)
	}
	return d.toCandidates(s, regions, accepted), nil
}

// toCandidates builds a box and a mask for each region. Masks are omitted once maxMasks or maxMaskArea is exceeded.
func (d *mapDecoder) toCandidates(s *mapScratch, regions []region, accepted []scoredRegion) []inspection.Candidate {
	out := make([]inspection.Candidate, len(accepted))
	area := 0
	for i, f := range accepted {
		w := s.window(regions[f.number])
		box := inspection.Box{
			X1: float64(w.x1),
			Y1: float64(w.y1),
			X2: float64(w.x2),
			Y2: float64(w.y2),
		}
		out[i] = inspection.Candidate{
			Class: d.labels[f.class],
			Score: roundScoreUp(f.score),
			Box:   box,
		}
		area += w.width() * w.height()
		if i == 0 || i < maxMasks && area <= maxMaskArea {
			out[i].Mask = s.mask(f.number, regions[f.number])
		}
	}
	return out
}

// wholeFrame returns a box that covers the whole frame.
func wholeFrame(p inspection.Placement) inspection.Box {
	return inspection.Box{X2: float64(p.Width), Y2: float64(p.Height)}
}

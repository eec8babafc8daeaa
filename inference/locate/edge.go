package locate

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

const (
	// minStrength is the smallest change in grey value that counts as an edge. It is set above the level of sensor
	// noise.
	minStrength = 8
	// minRelativeStrength keeps surface grain and shading from counting as edges of the template. An edge must be at
	// least this strong, relative to the strongest edge in the same area.
	minRelativeStrength = 0.2
	// minContrast is how strong an edge must be in the frame, as a fraction of its strength in the template. The
	// threshold is lowered for faint parts; see vision.Raster.Faded.
	minContrast = 0.3
	// maxSkew is the tangent of the largest allowed angle (about 31 degrees) between an edge's actual and expected
	// directions.
	maxSkew = 0.6
	// reach is how far to search on each side of an edge's expected position. It is in pixels of the image being
	// searched, which may be downscaled.
	reach = 2
)

// edge is one point on an edge in an image. Its coordinates are in pixels of the image pyramid level at which it was
// found.
type edge struct {
	x, y     float64
	nx, ny   float64 // unit normal, from dark to bright
	strength float64 // change in grey value across the edge
}

// probe looks in the image for the expected edge e. It searches along e's normal for the nearest edge that has the same
// direction and the same bright side. It returns the signed distance from e to that edge, with subpixel precision.
func probe(r *vision.Raster, e edge) (offset float64, found bool) {
	if e.x < 0 || e.y < 0 || e.x > float64(r.W) || e.y > float64(r.H) {
		return 0, false
	}
	const centre = reach + 2
	var profile [2*centre + 1]float64
	sample := func(i int) {
		t := float64(i - centre)
		profile[i] = r.At(e.x+t*e.nx, e.y+t*e.ny)
	}
	for i := centre - 2; i <= centre+2; i++ {
		sample(i)
	}
	for _, step := range [...]int{0, 1, -1, 2, -2} {
		i := centre + step
		if step > 0 {
			sample(i + 2)
		} else if step < 0 {
			sample(i - 2)
		}
		before := profile[i] - profile[i-2]
		rise := profile[i+1] - profile[i-1]
		after := profile[i+2] - profile[i]
		if rise < r.Lowered(minContrast*e.strength) || rise < before || rise <= after {
			continue
		}
		offset = float64(step) + (before-after)/(2*(before-2*rise+after))
		x := e.x + offset*e.nx
		y := e.y + offset*e.ny
		if sideways := r.At(x-e.ny, y+e.nx) - r.At(x+e.ny, y-e.nx); math.Abs(sideways) <= maxSkew*rise {
			return offset, true
		}
	}
	return 0, false
}

// edgesIn returns the edge points within an area of a grey image. Points are left out if the filter function `inside`
// returns false.
func edgesIn(r *vision.Raster, area image.Rectangle, inside func(x, y float64) bool) []edge {
	area = area.Intersect(image.Rect(0, 0, r.W, r.H))
	var edges []edge
	strongest := 0.0
	for y := area.Min.Y; y < area.Max.Y; y++ {
		for x := area.Min.X; x < area.Max.X; x++ {
			gx, gy := r.Sobel(x, y)
			strength := math.Sqrt(gx*gx + gy*gy)
			if strength < max(minStrength, minRelativeStrength*strongest) {
				continue
			}
			e := edge{float64(x) + 0.5, float64(y) + 0.5, gx / strength, gy / strength, strength}
			offset, found := probe(r, e)
			e.x += offset * e.nx
			e.y += offset * e.ny
			if found && math.Abs(offset) <= 0.5 && inside(e.x, e.y) {
				edges = append(edges, e)
				strongest = max(strongest, strength)
			}
		}
	}
	return slices.DeleteFunc(edges, func(e edge) bool { return e.strength < minRelativeStrength*strongest })
}

// spread selects at most n evenly distributed edges. It keeps the strongest edge in each cell of a grid, and coarsens
// the grid until few enough remain.
func spread(edges []edge, n int) []edge {
	if len(edges) <= n {
		return edges
	}
	for cell := max(math.Sqrt(float64(len(edges))/float64(n)), 1.2); ; cell *= 1.15 {
		var kept []edge
		index := map[image.Point]int{}
		for _, e := range edges {
			at := image.Pt(int(e.x/cell), int(e.y/cell))
			if i, taken := index[at]; !taken {
				index[at] = len(kept)
				kept = append(kept, e)
			} else if e.strength > kept[i].strength {
				kept[i] = e
			}
			if len(kept) > n {
				break
			}
		}
		if len(kept) <= n {
			return kept
		}
	}
}

package locate

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// bitmap is a set of pixels.
type bitmap struct {
	w, h int
	set  []bool
}

func newBitmap(w, h int) bitmap { return bitmap{w: w, h: h, set: make([]bool, w*h)} }

// has reports whether a pixel is in the set. None outside the image is.
func (b bitmap) has(x, y int) bool { return x >= 0 && y >= 0 && x < b.w && y < b.h && b.set[y*b.w+x] }

// fill adds the pixels whose centres are inside a polygon.
func (b bitmap) fill(polygon []inspection.Point) {
	var crossings []float64
	for row := range b.h {
		y := float64(row) + 0.5
		crossings = crossings[:0]
		for i, p := range polygon {
			if q := polygon[(i+1)%len(polygon)]; (p.Y > y) != (q.Y > y) {
				crossings = append(crossings, p.X+(y-p.Y)/(q.Y-p.Y)*(q.X-p.X))
			}
		}
		slices.Sort(crossings)
		for pair := range slices.Chunk(crossings, 2) {
			for x := max(int(math.Round(pair[0])), 0); x < min(int(math.Round(pair[1])), b.w); x++ {
				b.set[row*b.w+x] = true
			}
		}
	}
}

// distances is a chamfer distance transform. It is at most 8 % too long.
func (b bitmap) distances() distances {
	d := distances{w: b.w, h: b.h, at: make([]float32, len(b.set))}
	for i, in := range b.set {
		if !in {
			d.at[i] = math.MaxFloat32 / 2
		}
	}
	for range 2 { // from the top left, then from the bottom right
		for y := range b.h {
			for x := range b.w {
				i := y*b.w + x
				if x > 0 {
					d.at[i] = min(d.at[i], d.at[i-1]+1)
				}
				if y > 0 {
					above := d.at[i-b.w-x:]
					diagonal := min(above[max(x-1, 0)], above[min(x+1, b.w-1)])
					d.at[i] = min(d.at[i], above[x]+1, diagonal+math.Sqrt2)
				}
			}
		}
		slices.Reverse(d.at)
	}
	return d
}

package vision

import (
	"image"
	"math"
	"slices"
)

// Bitmap is a binary image of W x H pixels. The pixel (x, y) has the index y*W + x in Set.
type Bitmap struct {
	W, H int
	Set  []bool
}

// NewBitmap returns a bitmap of w x h pixels, none of which is set.
func NewBitmap(w, h int) Bitmap { return Bitmap{W: w, H: h, Set: make([]bool, w*h)} }

// Has reports whether a pixel is set. It returns false outside the image.
func (b Bitmap) Has(x, y int) bool { return x >= 0 && y >= 0 && x < b.W && y < b.H && b.Set[y*b.W+x] }

// HasIndex reports whether the pixel with the given index is set.
func (b Bitmap) HasIndex(i int) bool { return b.Set[i] }

// Clone returns a copy that shares no memory with b.
func (b Bitmap) Clone() Bitmap { return Bitmap{W: b.W, H: b.H, Set: slices.Clone(b.Set)} }

// Fill sets the pixels with the given indices.
func (b Bitmap) Fill(pixels []int) {
	for _, i := range pixels {
		b.Set[i] = true
	}
}

// Difference returns the pixels of b that are not in other, which must have the same size.
func (b Bitmap) Difference(other Bitmap) Bitmap {
	return BitmapOf(b.W, b.H, func(i int) bool { return b.Set[i] && !other.Set[i] })
}

// Complement returns the pixels that are not in b.
func (b Bitmap) Complement() Bitmap {
	return BitmapOf(b.W, b.H, func(i int) bool { return !b.Set[i] })
}

// BoundsOf returns the bounding rectangle of the pixels with the given indices.
func (b Bitmap) BoundsOf(pixels []int) (r image.Rectangle) {
	for _, i := range pixels {
		r = r.Union(image.Rect(i%b.W, i/b.W, i%b.W+1, i/b.W+1))
	}
	return r
}

// Erode returns b eroded with a disc of the given radius in pixels. The image's border erodes nothing.
func (b Bitmap) Erode(radius float64) Bitmap { return b.spread(false, radius) }

// Dilate returns b dilated with a disc of the given radius in pixels.
func (b Bitmap) Dilate(radius float64) Bitmap { return b.spread(true, radius) }

// spread returns a copy of b in which each pixel that equals `value` has passed that value on to all pixels within the
// radius. The distances are exact, and the time does not depend on the radius.
func (b Bitmap) spread(value bool, radius float64) Bitmap {
	reach := int(radius)
	// For each pixel, find the distance to the nearest pixel in the same column that equals `value`. Distances are
	// capped at reach + 1.
	vertical := make([]int16, len(b.Set))
	for i, v := range b.Set {
		if v != value {
			vertical[i] = int16(reach + 1)
		}
		if i >= b.W {
			vertical[i] = min(vertical[i], vertical[i-b.W]+1)
		}
	}
	for i := len(b.Set) - b.W - 1; i >= 0; i-- {
		vertical[i] = min(vertical[i], vertical[i+b.W]+1)
	}
	// covers[dy] is the disc's half-width, including the middle pixel, dy rows from its centre.
	covers := make([]int, reach+2)
	for dy := range reach + 1 {
		covers[dy] = 1 + int(math.Sqrt(radius*radius-float64(dy*dy)))
	}
	out := NewBitmap(b.W, b.H)
	for y := range b.H {
		row := out.Set[y*b.W:][:b.W]
		distances := vertical[y*b.W:][:b.W]
		covered := 0
		for x, dy := range distances {
			covered = max(covered-1, covers[dy])
			row[x] = covered > 0
		}
		covered = 0
		for x := len(row) - 1; x >= 0; x-- {
			covered = max(covered-1, covers[distances[x]])
			row[x] = (row[x] || covered > 0) == value
		}
	}
	return out
}

// DistanceTransform returns the distance from each pixel to the nearest pixel that is set, or a huge number if no pixel
// is set. It is a chamfer transform (Borgefors 1986), which overestimates by at most 8.3 %.
func (b Bitmap) DistanceTransform() []float32 {
	d := make([]float32, len(b.Set))
	for i, in := range b.Set {
		if !in {
			d[i] = math.MaxFloat32 / 2
		}
	}
	// Make two passes in opposite directions. Reversing the slice after each pass lets both use the same code.
	for range 2 {
		for y := range b.H {
			for x := range b.W {
				i := y*b.W + x
				if x > 0 {
					d[i] = min(d[i], d[i-1]+1)
				}
				if y > 0 {
					above := d[i-b.W-x:]
					diagonal := min(above[max(x-1, 0)], above[min(x+1, b.W-1)])
					d[i] = min(d[i], above[x]+1, diagonal+math.Sqrt2)
				}
			}
		}
		slices.Reverse(d)
	}
	return d
}

// FillUp returns a copy of b in which all holes are filled. Background that reaches the image's border is no hole.
func (b Bitmap) FillUp() Bitmap {
	out := NewBitmap(b.W, b.H)
	if region := b.Region(); region != nil {
		Paint(out.Set, b.W, region.FillUp(), true)
	}
	return out
}

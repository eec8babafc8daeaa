package locate

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// distances is a distance map. For each pixel of an image, it contains the distance in pixels to the nearest point of
// some shape.
type distances struct {
	w, h int
	at   []float32
}

// distancesFrom returns the distance from each pixel of a w x h image to the nearest area in mask.
func distancesFrom(mask []inspection.Area, w, h int) distances {
	set := vision.NewBitmap(w, h)
	set.FillAreas(mask, 1)
	return distancesOf(set)
}

func distancesOf(b vision.Bitmap) distances { return distances{b.W, b.H, b.DistanceTransform()} }

// within reports whether the distance stored for point p is at most `limit` pixels.
func (d distances) within(p inspection.Point, limit float64) bool {
	x := min(max(int(p.X), 0), d.w-1)
	y := min(max(int(p.Y), 0), d.h-1)
	return float64(d.at[y*d.w+x]) <= limit
}

// fade converts the distance map to an alpha mask with a soft edge. The mask is opaque up to a distance of margin/2,
// and fades to transparent at about `margin`. A hard boundary would create an artificial edge, whose strength would
// vary with the background's brightness.
func (d distances) fade(margin float64) *image.Alpha {
	alpha := image.NewAlpha(image.Rect(0, 0, d.w, d.h))
	for i, at := range d.at {
		share := (margin + 1 - float64(at)) / (margin/2 + 1)
		alpha.Pix[i] = uint8(min(max(share, 0), 1)*math.MaxUint8 + 0.5)
	}
	return alpha
}

// surroundings returns the template's background colour. It averages the pixels at which the alpha mask `keep` is
// partly transparent, which form a ring around the part. If there are none, it averages the image's border.
func surroundings(template vision.Raster, keep *image.Alpha) (rgb [3]uint8) {
	var sum [3]int
	n := 0
	add := func(i int) {
		for k := range sum {
			sum[k] += int(template.Pix[3*i+k])
		}
		n++
	}
	if keep != nil {
		for i, share := range keep.Pix {
			if share > 0 && share < math.MaxUint8 {
				add(i)
			}
		}
	}
	if n == 0 {
		for _, i := range vision.Border(template.W, template.H) {
			add(i)
		}
	}
	for k := range sum {
		rgb[k] = uint8((sum[k] + n/2) / n)
	}
	if !template.RGB {
		slices.Reverse(rgb[:])
	}
	return rgb
}

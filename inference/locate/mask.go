package locate

import (
	"image"
	"math"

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

// to returns the distance that is stored for the point p, or for the nearest pixel of the map.
func (d distances) to(p inspection.Point) float64 {
	return float64(d.at[min(max(int(p.Y), 0), d.h-1)*d.w+min(max(int(p.X), 0), d.w-1)])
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
	var ring []int
	for i := 0; keep != nil && i < len(keep.Pix); i++ {
		if keep.Pix[i] > 0 && keep.Pix[i] < math.MaxUint8 {
			ring = append(ring, i)
		}
	}
	if ring == nil {
		ring = vision.Border(template.W, template.H)
	}
	for k := range rgb {
		sum := len(ring) / 2
		for _, i := range ring {
			sum += vision.Pyramid{template}.Colour(0, i%template.W, i/template.W)[k]
		}
		rgb[k] = uint8(sum / len(ring))
	}
	return rgb
}

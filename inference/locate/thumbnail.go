package locate

import (
	"iter"
	"math"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// thumbnailSide is the maximum width and height of a thumbnail, in pixels.
const thumbnailSide = 320

// thumbnail is a downscaled image of a good part, segmented into foreground and background.
type thumbnail struct {
	colour, grey vision.Raster
	foreground   vision.Bitmap // the pixels that differ from the background
	// part lists the pixels of the largest connected foreground area. It is nil if there is no foreground.
	part    []int
	touches bool // the part touches the image's border
}

// newThumbnail shrinks a colour image by an integer factor, and separates the part from the background.
func newThumbnail(frame vision.Raster, factor int) thumbnail {
	small := frame.Shrink(factor)
	t := thumbnail{colour: small, grey: small.PaddedGrey(1), foreground: foregroundOf(small).CloseAndFill(1)}
	if pieces := t.foreground.Components(); len(pieces) > 0 {
		t.part = pieces[0]
	}
	for _, i := range t.part {
		x := i % small.W
		y := i / small.W
		t.touches = t.touches || x == 0 || y == 0 || x == small.W-1 || y == small.H-1
	}
	return t
}

// foregroundOf returns the pixels that differ from the background, which it estimates from the image's border.
//
// It errs towards foreground. Including a shadow does little harm, whereas an area of the part that is left out would
// never be inspected.
func foregroundOf(im vision.Raster) vision.Bitmap {
	const leastDifference, borderShare, safety = 12, 0.75, 3
	border := vision.Border(im.W, im.H)
	values := make([]float64, len(border))
	var background [3]shading
	for k := range background {
		for j, i := range border {
			values[j] = float64(im.Pix[3*i+k])
		}
		background[k][0] = vision.Quantile(values, 0.5)
	}
	termsOf := func(i int) shading { return shadingTerms(&im, float64(i%im.W), float64(i/im.W)) }
	difference := func(i int) (d float64) {
		terms := termsOf(i)
		for k, s := range background {
			d = max(d, math.Abs(float64(im.Pix[3*i+k])-s.at(terms)))
		}
		return d
	}
	threshold := func() float64 {
		for j, i := range border {
			values[j] = difference(i)
		}
		return max(leastDifference, safety*vision.Quantile(values, borderShare))
	}
	limit := threshold()
	var plain []int
	for j, i := range border {
		if values[j] <= limit {
			plain = append(plain, i)
		}
	}
	for k := range background {
		background[k] = fitShading(func(yield func(shading, float64) bool) {
			for _, i := range plain {
				if !yield(termsOf(i), float64(im.Pix[3*i+k])) {
					return
				}
			}
		})
	}
	limit = threshold()
	out := vision.NewBitmap(im.W, im.H)
	for i := range out.Set {
		out.Set[i] = difference(i) > limit
	}
	return out
}

// shading models how one colour channel of the background varies across an image. Its coefficients are a constant, the
// slopes in x and y, and the darkening towards the corners (vignetting).
type shading [4]float64

func shadingTerms(im *vision.Raster, x, y float64) shading {
	x = (x - float64(im.W)/2) / float64(im.W+im.H) * 4
	y = (y - float64(im.H)/2) / float64(im.W+im.H) * 4
	return shading{1, x, y, x*x + y*y}
}

func (s shading) at(terms shading) float64 {
	return s[0] + s[1]*terms[1] + s[2]*terms[2] + s[3]*terms[3]
}

// fitShading fits a shading by least squares. Each sample consists of a pixel's shadingTerms and its value.
func fitShading(samples iter.Seq2[shading, float64]) (s shading) {
	const ridge = 1e-3
	rows := [4][5]float64{{ridge}, {1: ridge}, {2: ridge}, {3: ridge}}
	for terms, value := range samples {
		for a, term := range terms {
			for b, other := range terms {
				rows[a][b] += term * other
			}
			rows[a][4] += term * value
		}
	}
	vision.Solve(rows[0][:], rows[1][:], rows[2][:], rows[3][:])
	for i := range s {
		s[i] = rows[i][4]
	}
	return s
}

// bounds returns the box around the part, in px of the thumbnail.
func (t *thumbnail) bounds() inspection.Box {
	return inspection.Area{Polygon: t.foreground.Contour(t.part[0])}.Bounds()
}

// rings measures how much the image looks like a set of concentric circles. It returns:
//   - centre, the circles' best-fitting centre;
//   - share, the fraction of the gradient energy that the circles explain;
//   - along, each pixel's gradient along its circle, which shows the marks that rotate with the part.
func (t *thumbnail) rings() (centre inspection.Point, share float64, along []float64) {
	g := &t.grey
	rows := [2][3]float64{{1}, {1: 1}}
	// Find the centre by least squares. On a circle, every gradient points towards or away from the centre.
	for i := range g.Pix {
		gx, gy := g.Sobel(i%g.W, i/g.W)
		terms := [3]float64{gy, -gx, gy*float64(i%g.W) - gx*float64(i/g.W)}
		for k, term := range terms {
			rows[0][k] += terms[0] * term
			rows[1][k] += terms[1] * term
		}
	}
	vision.Solve(rows[0][:], rows[1][:])
	centre = inspection.Point{X: rows[0][2], Y: rows[1][2]}
	var all, turning float64
	along = make([]float64, len(g.Pix))
	for i := range g.Pix {
		gx, gy := g.Sobel(i%g.W, i/g.W)
		x := float64(i%g.W) - centre.X
		y := float64(i/g.W) - centre.Y
		along[i] = (gy*x - gx*y) / max(math.Hypot(x, y), 1)
		turning += along[i] * along[i]
		all += gx*gx + gy*gy
	}
	return centre, 1 - (turning+1)/(all+1), along
}

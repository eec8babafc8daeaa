package locate

import (
	"math"
	"sync"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// thumbnailSide is the maximum width and height of a thumbnail, in pixels.
const thumbnailSide = 320

// thumbnail is a downscaled image of a good part, segmented into foreground and background.
type thumbnail struct {
	colour, grey vision.Raster
	foreground   vision.Bitmap // the pixels that differ from the background
	// part lists the pixels of the largest connected foreground area without a rail. It is nil if there is none.
	part    []int
	touches bool // the part touches a rail or the image's border
	// strengths returns the length of each grey pixel's gradient. It is computed on first use.
	strengths func() []float64
}

// newThumbnail shrinks a colour image by an integer factor, and separates the part from the background.
func newThumbnail(frame vision.Raster, factor int) thumbnail {
	small := frame.Shrink(float64(min(factor, frame.W)), float64(min(factor, frame.H)))
	t := thumbnail{colour: small, grey: small.PaddedGrey(1), foreground: foregroundOf(small).CloseAndFill(1)}
	t.strengths = sync.OnceValue(t.gradientLengths)
	rails := vision.NewBitmap(small.W, small.H)
	for _, p := range vision.Rails(small.Bounds(), float64(min(small.W, small.H)), t.foreground.Has) {
		rails.Set[p.Y*small.W+p.X] = true
	}
	if pieces := t.foreground.Difference(rails.Dilate(2)).Components(); len(pieces) > 0 {
		t.part = pieces[0]
	}
	isOnRail := countFunc(t.part, rails.Dilate(3).HasIndex) > 0
	t.touches = isOnRail || !t.foreground.BoundsOf(t.part).In(small.Bounds().Inset(1))
	return t
}

func (t *thumbnail) gradientLengths() []float64 {
	lengths := make([]float64, t.grey.W*t.grey.H)
	for i := range lengths {
		lengths[i] = math.Hypot(t.grey.Sobel(i%t.grey.W, i/t.grey.W))
	}
	return lengths
}

// foregroundOf returns the pixels that differ from the background by much more than most of the image's border does.
//
// It errs towards foreground. Including a shadow does little harm, whereas an area of the part that is left out would
// never be inspected.
func foregroundOf(im vision.Raster) vision.Bitmap {
	const leastDifference, borderShare, safety = 12, 0.75, 3
	inside := inspection.BoxArea(grown(inspection.BoxOf(im.Bounds()), -1.5))
	ground := vision.FitBackground(vision.Pyramid{im}, 0, []inspection.Area{inside}, true)
	differences := ground.Subtract(0, im.Bounds(), nil).Pix
	border := vision.HistogramOf(valuesOf(vision.Border(im.W, im.H), func(i int) uint8 { return differences[i] }))
	limit := max(leastDifference, safety*int(border.Quantile(borderShare)))
	return vision.BitmapOf(im.W, im.H, func(i int) bool { return int(differences[i]) > limit })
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

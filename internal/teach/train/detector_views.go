package train

import (
	"context"
	"image"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/assay-vision/assay/inference/ort"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
)

const (
	// Each image gets so many altered copies that there are about wantedViews views in all, but at least minCopies and at
	// most maxCopies. The copies matter most if there are only one or two images.
	wantedViews, minCopies, maxCopies = 60, 3, 15
	// maxCopyScale is the largest factor by which a copy is enlarged or shrunk.
	maxCopyScale = 1.25
	// maxViewPatches limits the patches of all views together, whose features then take about 700 MB.
	maxViewPatches = 1_600_000
	// thumbnailSide is the longer side of the copy of a training image that a detector's version keeps, in px.
	thumbnailSide = 320
)

// extractViews returns the features of each image and of its altered copies, and sets the images' thumbnails. The image
// goes through the float backbone and the copies go through the int8 backbone, so that one head suits both graphs.
func (m *DetectorModel) extractViews(
	ctx context.Context, rt *runtimes.Runtime, classes []string, step func(),
) ([][]graph.DetectorView, error) {
	size := m.Choice.Size
	var backbones []*ort.Graph
	defer func() {
		for _, backbone := range backbones {
			_ = backbone.Close()
		}
	}()
	for _, isInt8 := range []bool{false, true} {
		backbone, err := loadGraph(rt, graph.Extractor{Size: size, Int8: isInt8}.DetectorFeatures)
		if err != nil {
			return nil, err
		}
		backbones = append(backbones, backbone)
	}
	copies := min(max(wantedViews/len(m.Images)-1, minCopies), maxCopies)
	copies = max(min(copies, maxViewPatches/(len(m.Images)*size.Patches())-1), 1)
	views := make([][]graph.DetectorView, len(m.Images))
	return views, parallel.Try(ctx, len(m.Images), func(_ *struct{}, i int) error {
		resized, err := m.resize(m.Images[i])
		if err != nil {
			return err
		}
		m.Images[i].thumbnail = thumbnailOf(resized)
		var objects []graph.DetectorObject
		scaleX, scaleY := m.placement(m.Images[i])
		for _, part := range m.Images[i].Boxes {
			box := scaleBox(part.Box, scaleX, scaleY)
			objects = append(objects, graph.DetectorObject{Box: box, Class: slices.Index(classes, part.Class)})
		}
		random := rand.New(rand.NewPCG(uint64(i), 5)) //nolint:gosec // training needs no secure randomness
		for k := range 1 + copies {
			im, view := resized, graph.DetectorView{Objects: objects}
			if k > 0 {
				im, view.Objects = warped(resized, objects, i+k, random)
				recolourHalf(im, view.Objects, random)
			}
			outputs, err := backbones[min(k, 1)].Run(tensorOf(im), nil)
			if err != nil {
				return err
			}
			view.Features = outputs[0].Data
			views[i] = append(views[i], view)
		}
		step()
		return nil
	})
}

// axisMap maps one axis of an image to the same axis of its copy. A negative scale mirrors the image.
type axisMap struct{ scale, offset float64 }

// randomAxisMap returns a map for an axis of the given length in px. A shrunken image lies anywhere within its copy,
// and an enlarged one covers the copy.
func randomAxisMap(length int, scale float64, mirrors bool, random *rand.Rand) axisMap {
	offset := float64(length)*(1-scale)*random.Float64() + graph.Stride*(random.Float64()-0.5)
	if mirrors {
		return axisMap{-scale, float64(length) - offset}
	}
	return axisMap{scale, offset}
}

// span maps an interval, and clips it to the copy's length.
func (a axisMap) span(from, to float64, length int) (float64, float64) {
	from, to = a.scale*from+a.offset, a.scale*to+a.offset
	return max(min(from, to), 0), min(max(from, to), float64(length))
}

// tap says between which two pixels of the original a pixel of the copy lies.
type tap struct {
	first, second int
	share         float32 // the weight of the second pixel
}

// taps returns a tap for each pixel along the axis. Beyond the original, its outermost pixel is repeated.
func (a axisMap) taps(length int) []tap {
	taps := make([]tap, length)
	for i := range taps {
		at := min(max((float64(i)+0.5-a.offset)/a.scale-0.5, 0), float64(length-1))
		taps[i] = tap{int(at), min(int(at)+1, length-1), float32(at - math.Floor(at))}
	}
	return taps
}

// warped returns a copy of an image that is mirrored, scaled and shifted, with its objects. Bit 0 of `axes` swaps left
// and right, and bit 1 swaps top and bottom. An object of which less than a third remains counts as background.
func warped(
	im *image.NRGBA, objects []graph.DetectorObject, axes int, random *rand.Rand,
) (_ *image.NRGBA, moved []graph.DetectorObject) {
	w, h := im.Rect.Dx(), im.Rect.Dy()
	scale := math.Pow(maxCopyScale, 2*random.Float64()-1)
	alongX, alongY := randomAxisMap(w, scale, axes&1 != 0, random), randomAxisMap(h, scale, axes&2 != 0, random)
	out := image.NewNRGBA(im.Rect)
	columns := alongX.taps(w)
	blend := func(a, b, share float32) float32 { return a + (b-a)*share }
	for y, row := range alongY.taps(h) {
		upper, lower := im.Pix[row.first*im.Stride:], im.Pix[row.second*im.Stride:]
		for x, column := range columns {
			for c := range 3 {
				left, right := 4*column.first+c, 4*column.second+c
				above := blend(float32(upper[left]), float32(upper[right]), column.share)
				below := blend(float32(lower[left]), float32(lower[right]), column.share)
				out.Pix[y*out.Stride+4*x+c] = uint8(blend(above, below, row.share) + 0.5)
			}
		}
	}
	for _, o := range objects {
		whole := o.Box.W() * o.Box.H() * scale * scale
		o.Box.X1, o.Box.X2 = alongX.span(o.Box.X1, o.Box.X2, w)
		o.Box.Y1, o.Box.Y2 = alongY.span(o.Box.Y1, o.Box.Y2, h)
		if o.Box.W() > 0 && 3*o.Box.W()*o.Box.H() >= whole {
			moved = append(moved, o)
		}
	}
	return out, moved
}

// recolourHalf gives about half of the objects another colour and brightness, so that the detector also finds a burnt
// or discoloured part. Such an object teaches no class, because classes may differ only in their colour.
func recolourHalf(im *image.NRGBA, objects []graph.DetectorObject, random *rand.Rand) {
	const lowest, highest = 0.5, 1.2
	factor := func() float64 { return lowest + (highest-lowest)*random.Float64() }
	for i := range objects {
		if random.IntN(2) == 0 {
			brightness := factor()
			tint(im, objects[i].Box, [3]float64{brightness * factor(), brightness * factor(), brightness * factor()})
			objects[i].Class = graph.NoClass
		}
	}
}

// tint multiplies the red, green and blue values within the ellipse that fits into a box. The edge is soft.
func tint(im *image.NRGBA, b inspection.Box, factors [3]float64) {
	const edgePx = 3
	area := inspection.Region{Polygon: b.Polygon()}.Rect().Inset(-edgePx).Intersect(im.Rect)
	for y := area.Min.Y; y < area.Max.Y; y++ {
		for x := area.Min.X; x < area.Max.X; x++ {
			radius := math.Hypot((2*float64(x)+1-b.X1-b.X2)/b.W(), (2*float64(y)+1-b.Y1-b.Y2)/b.H())
			share := min(max(0.5+(1-radius)*min(b.W(), b.H())/2/edgePx, 0), 1)
			pixel := im.Pix[im.PixOffset(x, y):]
			for c, factor := range factors {
				pixel[c] = uint8(min(float64(pixel[c])*(1+share*(factor-1)), math.MaxUint8))
			}
		}
	}
}

// thumbnailOf shrinks an image by taking every n-th pixel.
func thumbnailOf(im *image.NRGBA) *image.NRGBA {
	w, h := im.Rect.Dx(), im.Rect.Dy()
	n := (max(w, h) + thumbnailSide - 1) / thumbnailSide
	out := image.NewNRGBA(image.Rect(0, 0, max(w/n, 1), max(h/n, 1)))
	for y := range out.Rect.Dy() {
		for x := range out.Rect.Dx() {
			out.SetNRGBA(x, y, im.NRGBAAt(n*x, n*y))
		}
	}
	return out
}

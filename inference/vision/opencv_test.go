//go:build gocv_specific_modules

package vision

import (
	"fmt"
	"image"
	"image/color"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gocv.io/x/gocv"

	"github.com/assay-vision/assay/inspection"
)

// randomImage is one random grey image in the forms that this package and OpenCV take.
type randomImage struct {
	*testing.T
	random *rand.Rand
	grey   *image.Gray
	raster *Raster
	mat    gocv.Mat
	// bitmap and binary contain the pixels above the threshold, which ranges from sparse to dense images.
	threshold uint8
	bitmap    Bitmap
	binary    gocv.Mat
}

func forRandomImages(t *testing.T, test func(randomImage)) {
	for seed := range uint64(25) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := randomImage{T: t, random: rand.New(rand.NewPCG(seed, 1)), threshold: uint8(5 + 10*seed)}
			w := 6 * (3 + r.random.IntN(6))
			h := 6 * (3 + r.random.IntN(6))
			r.grey = &image.Gray{Pix: r.noise(w * h), Stride: w, Rect: image.Rect(0, 0, w, h)}
			r.raster = FromGray(r.grey)
			r.mat = r.matOf(gocv.MatTypeCV8U, r.grey.Pix)
			r.binary = r.newMat()
			gocv.Threshold(r.mat, &r.binary, float32(r.threshold), 1, gocv.ThresholdBinary)
			r.bitmap = NewBitmap(w, h)
			for i, v := range r.grey.Pix {
				r.bitmap.Set[i] = v > r.threshold
			}
			test(r)
		})
	}
}

func (r randomImage) noise(n int) []byte {
	pix := make([]byte, n)
	for i := range pix {
		pix[i] = byte(r.random.IntN(256))
	}
	return pix
}

func (r randomImage) keep(m gocv.Mat) gocv.Mat {
	r.Cleanup(func() { m.Close() })
	return m
}

func (r randomImage) newMat() gocv.Mat { return r.keep(gocv.NewMat()) }

func (r randomImage) matOf(kind gocv.MatType, pix []byte) gocv.Mat {
	m, err := gocv.NewMatFromBytes(r.raster.H, r.raster.W, kind, pix)
	if err != nil {
		r.Fatal(err)
	}
	return r.keep(m)
}

func (r randomImage) wantNear(what string, got, want, within float64) {
	r.Helper()
	if !(math.Abs(got-want) <= within) {
		r.Fatalf("%s: got %v, but OpenCV gives %v", what, got, want)
	}
}

// wantImage compares each pixel of a matrix with one channel.
func (r randomImage) wantImage(what string, got func(x, y int) float64, want gocv.Mat, within float64) {
	r.Helper()
	if want.Empty() {
		r.Fatalf("%s: OpenCV gave no result", what)
	}
	values := r.newMat()
	want.ConvertTo(&values, gocv.MatTypeCV64F)
	for y := range want.Rows() {
		for x := range want.Cols() {
			if v := values.GetDoubleAt(y, x); !(math.Abs(got(x, y)-v) <= within) {
				r.Fatalf("%s at (%d, %d): got %v, but OpenCV gives %v", what, x, y, got(x, y), v)
			}
		}
	}
}

func greysOf(r Raster) func(x, y int) float64 {
	return func(x, y int) float64 { return r.Grey(y*r.W + x) }
}

func onesOf(has func(x, y int) bool) func(x, y int) float64 {
	return func(x, y int) float64 {
		if has(x, y) {
			return 1
		}
		return 0
	}
}

func TestSamplingMatchesOpenCV(t *testing.T) {
	forRandomImages(t, func(r randomImage) {
		const zoom = 3
		floats, want := r.newMat(), r.newMat()
		r.mat.ConvertTo(&floats, gocv.MatTypeCV32F)
		gocv.Resize(floats, &want, image.Point{}, zoom, zoom, gocv.InterpolationLinear)
		values, _ := floats.DataPtrFloat32()
		at := func(i int) float64 { return (float64(i) + 0.5) / zoom }
		r.wantImage("At", func(x, y int) float64 { return r.raster.At(at(x), at(y)) }, want, 0.01)
		r.wantImage("Bilinear", func(x, y int) float64 {
			return float64(Bilinear(values, r.raster.W, r.raster.H, float32(at(x)), float32(at(y))))
		}, want, 0.01)
		r.wantImage("Profile", func(x, y int) float64 {
			const step = 0.6 - 0.8i
			var line [4]float64
			r.raster.Profile(line[:], complex(at(x), at(y))-3*step, step, -1)
			return -line[3]
		}, want, 0.01)
	})
}

func TestShrinkingMatchesOpenCV(t *testing.T) {
	forRandomImages(t, func(r randomImage) {
		w, h := r.raster.W, r.raster.H
		resized := func(m gocv.Mat, w, h int) gocv.Mat {
			out := r.newMat()
			gocv.Resize(m, &out, image.Pt(w, h), 0, 0, gocv.InterpolationArea)
			return out
		}
		r.wantImage("Pyramid", greysOf(Pyramid{}.Build(*r.raster, 1)[1]), resized(r.mat, w/2, h/2), 0)
		r.wantImage("Shrink", greysOf(r.raster.Shrink(3, 3)), resized(r.mat, w/3, h/3), 0)
		r.wantImage("Shrink unevenly", greysOf(r.raster.Shrink(2, 3)), resized(r.mat, w/2, h/3), 1)
		small := ResizeArea(r.grey, float64(w)/16, float64(h)/8)
		r.wantImage("ResizeArea", greysOf(*FromGray(small)), resized(r.mat, 16, 8), 1)

		// The weights of the channels are rounded to 64ths, which accounts for up to 2 grey levels.
		for isRGB, code := range map[bool]gocv.ColorConversionCode{true: gocv.ColorRGBToGray, false: gocv.ColorBGRToGray} {
			colour := Raster{Pix: r.noise(3 * w * h), W: w, H: h, Channels: 3, RGB: isRGB}
			grey := r.newMat()
			gocv.CvtColor(r.matOf(gocv.MatTypeCV8UC3, colour.Pix), &grey, code)
			r.wantImage("Grey", greysOf(colour), grey, 2.5)
			r.wantImage("Pyramid in colour", greysOf(Pyramid{}.Build(colour, 1)[1]), resized(grey, w/2, h/2), 2.5)
		}
	})
}

func TestFiltersMatchOpenCV(t *testing.T) {
	forRandomImages(t, func(r randomImage) {
		want := r.newMat()
		for axis := range 2 {
			gocv.Sobel(r.mat, &want, gocv.MatTypeCV64F, 1-axis, axis, 3, 0.25, 0, gocv.BorderReplicate)
			r.wantImage("Sobel", func(x, y int) float64 {
				gx, gy := r.raster.Sobel(x, y)
				return []float64{gx, gy}[axis]
			}, want, 0)
		}
		gocv.CopyMakeBorder(r.mat, &want, 0, -r.raster.H&7, 0, -r.raster.W&7, gocv.BorderReplicate, color.RGBA{})
		r.wantImage("PaddedGrey", greysOf(r.raster.PaddedGrey(8)), want, 0)

		// OpenCV has no border mode that truncates the kernel, so only the inner pixels are compared.
		inner := r.grey.Rect.Inset(3)
		gocv.GaussianBlur(r.mat, &want, image.Pt(7, 7), 1, 1, gocv.BorderReplicate)
		blurred := FromGray(GaussianBlur(r.grey, 1).SubImage(inner).(*image.Gray))
		r.wantImage("GaussianBlur", greysOf(*blurred), r.keep(want.Region(inner)), 1)
	})
}

func TestThresholdsMatchOpenCV(t *testing.T) {
	forRandomImages(t, func(r randomImage) {
		r.wantImage("Threshold", onesOf(Threshold(r.grey, r.threshold).Has), r.binary, 0)
		r.wantImage("Region", onesOf(r.bitmap.Region().Has), r.binary, 0)
		histogram, out := HistogramOf(r.grey.Pix), r.newMat()
		gocv.CalcHist([]gocv.Mat{r.mat}, []int{0}, r.newMat(), &out, []int{256}, []float64{0, 256}, false)
		r.wantImage("HistogramOf", func(_, v int) float64 { return histogram[v] }, out, 0)
		threshold, _, brightMean := histogram.Otsu()
		r.wantNear("Otsu", float64(threshold), float64(gocv.Threshold(r.mat, &out, 0, 1, gocv.ThresholdOtsu)), 0)
		r.wantNear("the bright mean", brightMean, r.mat.MeanWithMask(out).Val1, 1e-9)
	})
}

func TestMorphologyMatchesOpenCV(t *testing.T) {
	forRandomImages(t, func(r randomImage) {
		want := r.newMat()
		for _, radius := range []float64{0.5, 1, 2.3, 7.5} {
			side := 2*int(radius) + 1
			disc := r.keep(gocv.Zeros(side, side, gocv.MatTypeCV8U))
			for i := range side * side {
				if math.Hypot(float64(i%side-side/2), float64(i/side-side/2)) <= radius {
					disc.SetUCharAt(i/side, i%side, 1)
				}
			}
			for kind, got := range map[gocv.MorphType]Bitmap{
				gocv.MorphErode:  r.bitmap.Erode(radius),
				gocv.MorphDilate: r.bitmap.Dilate(radius),
				gocv.MorphClose:  r.bitmap.Dilate(radius).Erode(radius),
			} {
				gocv.MorphologyEx(r.binary, &want, kind, disc)
				r.wantImage(fmt.Sprint(kind, " by ", radius), onesOf(got.Has), want, 0)
			}
		}
		// OpenCV measures the distance to the nearest zero, and its 5 x 5 mask is up to 2 % short.
		labels := r.newMat()
		gocv.DistanceTransform(r.binary, &want, &labels, gocv.DistL2, gocv.DistanceMask5, gocv.DistanceLabelCComp)
		for i, got := range r.bitmap.Complement().DistanceTransform() {
			distance := float64(want.GetFloatAt(i/r.bitmap.W, i%r.bitmap.W))
			r.wantNear("DistanceTransform", float64(got), 1.05*distance, 0.051*distance)
		}
	})
}

func TestComponentsMatchOpenCV(t *testing.T) {
	forRandomImages(t, func(r randomImage) {
		w, h := r.bitmap.W, r.bitmap.H
		// Wu's algorithm numbers the components in the order of their first pixels, as this package does.
		wantLabels := func(what string, connectivity int, got []int32) {
			want := r.newMat()
			gocv.ConnectedComponentsWithParams(r.binary, &want, connectivity, gocv.MatTypeCV32S, gocv.CCL_WU)
			r.wantImage(what, func(x, y int) float64 { return float64(got[y*w+x]) }, want, 0)
		}
		labels := make([]int32, w*h)
		region := r.bitmap.Region()
		for connectivity, components := range map[int][]Region{4: region.Components(), 8: region.Components8()} {
			for i, component := range components {
				Paint(labels, w, component, int32(i+1))
			}
			wantLabels("Components", connectivity, labels)
		}
		clear(labels)
		var count int32
		for pixels := range r.bitmap.Blobs() {
			count++
			for _, i := range pixels {
				labels[i] = count
			}
		}
		wantLabels("Blobs", 4, labels)
	})
}

func TestShapeFeaturesMatchOpenCV(t *testing.T) {
	forRandomImages(t, func(r randomImage) {
		largest := r.bitmap.Components()[0]
		pix := make([]byte, len(r.grey.Pix))
		for _, i := range largest {
			pix[i] = 1
		}
		region := Threshold(&image.Gray{Pix: pix, Stride: r.grey.Stride, Rect: r.grey.Rect}, 0)
		mat := r.matOf(gocv.MatTypeCV8U, pix)

		// OpenCV takes a pixel for a point at its top left corner, whereas here it is a square with a variance of 1/12.
		m := gocv.Moments(mat, true)
		r.wantNear("Area", region.Area(), m["m00"], 0)
		r.wantNear("Centroid.X", region.Centroid(1).X, m["m10"]/m["m00"]+0.5, 1e-9)
		r.wantNear("Centroid.Y", region.Centroid(1).Y, m["m01"]/m["m00"]+0.5, 1e-9)
		angle, ratio := region.EllipticAxis()
		spread := (m["mu20"] + m["mu02"] + m["m00"]/6) * (ratio*ratio - 1) / (ratio*ratio + 1)
		r.wantNear("EllipticAxis", spread*math.Cos(2*angle), m["mu20"]-m["mu02"], 1e-5)
		r.wantNear("EllipticAxis", spread*math.Sin(2*angle), 2*m["mu11"], 1e-5)

		contours := gocv.FindContours(mat, gocv.RetrievalExternal, gocv.ChainApproxNone)
		defer contours.Close()
		if want := gocv.BoundingRect(contours.At(0)); region.Bounds() != want || r.bitmap.BoundsOf(largest) != want {
			r.Errorf("got the bounds %v and %v, want %v", region.Bounds(), r.bitmap.BoundsOf(largest), want)
		}
		gocv.DrawContours(&mat, contours, 0, color.RGBA{B: 1}, -1)
		r.wantImage("FillUp", onesOf(region.FillUp().Has), mat, 0)

		solid, redrawn := NewBitmap(r.bitmap.W, r.bitmap.H), NewBitmap(r.bitmap.W, r.bitmap.H)
		solid.Fill(largest)
		solid = solid.CloseAndFill(0)
		redrawn.FillAreas([]inspection.Area{{Polygon: solid.Contour(slices.Min(largest))}}, 1)
		r.wantImage("CloseAndFill, Contour and FillAreas", onesOf(redrawn.Has), mat, 0)
	})
}

func TestLeastSquaresMatchesOpenCV(t *testing.T) {
	forRandomImages(t, func(r randomImage) {
		const unknowns = 6
		columns := make([][]float64, r.raster.W)
		for i, v := range r.grey.Pix {
			columns[i%r.raster.W] = append(columns[i%r.raster.W], float64(v))
		}
		all, want := r.newMat(), r.newMat()
		r.mat.ConvertTo(&all, gocv.MatTypeCV64F)
		matrix := r.keep(all.ColRange(0, unknowns))
		gocv.Solve(matrix, r.keep(all.ColRange(unknowns, unknowns+1)), &want, gocv.SolveDecompositionSvd)
		got := LeastSquares(columns[:unknowns], columns[unknowns], 0)
		r.wantImage("LeastSquares", func(_, i int) float64 { return got[i] }, want, 1e-9)
	})
}

package colourarea

import (
	"image"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// The ends of these ranges are the exact hue or saturation of many colours, where a rounding error would show.
var exactRanges = []colourRange{
	{{80, 180}, {20, 100}, {20, 255}},
	{{345, 15}, {50, 75}, {0, 200.5}},
	{{0, 360}, {0, 12.5}, {100, 255}},
	{{240, 0}, {100.0 / 3, 100}, {0, 255}},
}

// The full test tries all 16 million colours.
func TestTableAgreesWithTheRange(t *testing.T) {
	stride := 1
	if testing.Short() {
		stride = 61
	}
	var tables []*colourTable
	for _, r := range exactRanges {
		tables = append(tables, r.table())
	}
	var counts [256]uint32
	for i := 0; i < 1<<24; i += stride {
		red, green, blue := i>>16, i>>8&255, i&255
		c := hsvOf(uint8(red), uint8(green), uint8(blue))
		for k, table := range tables {
			var want uint32
			if exactRanges[k].contains(c) {
				want = 1
			}
			top := max(red, green, blue)
			counts[top] = 0
			table.add(&counts, uint8(red), uint8(green), uint8(blue))
			if got := counts[top]; got != want {
				t.Fatalf("%v: the table has %d for %d %d %d", exactRanges[k], got, red, green, blue)
			}
		}
	}
}

// plainPixels tests each pixel of the region's spans against the ring.
func plainPixels(c checker, crop inspection.Crop, stride int) (all []image.Point) {
	frame, pose := crop.Frame()
	box := crop.Region().Box()
	centre := pose.ToFrame(inspection.Point{X: (box.X1 + box.X2) / 2, Y: (box.Y1 + box.Y2) / 2})
	outer := min(box.W(), box.H()) / 2
	squaredRadii := interval{c.ring * c.ring * outer * outer, outer * outer}
	for span := range pose.AreaToFrame(crop.Region().Polygon).Spans(image.Rect(0, 0, frame.Width, frame.Height)) {
		for x := span.Min.X; x < span.Max.X && span.Min.Y%stride == 0; x += stride {
			dx, dy := float64(x)+0.5-centre.X, float64(span.Min.Y)+0.5-centre.Y
			if c.ring == 0 || squaredRadii.contains(dx*dx+dy*dy) {
				all = append(all, image.Pt(x, span.Min.Y))
			}
		}
	}
	return all
}

func TestMeasureAgreesWithTestingEachPixel(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, colours := range exactRanges {
		table := colours.table()
		for trial := range 36 {
			p := inspection.Pixels{Size: inspection.Size{Width: 61, Height: 50}, Channels: 1 + 2*min(trial%3, 1)}
			p.BGR = trial%3 == 2
			for range p.Width * p.Height * p.Channels {
				p.Bytes = append(p.Bytes, byte(random.IntN(256)))
			}
			// The radius of 15 and a centre in a pixel's middle put some pixels exactly on the ring's edges.
			box := inspection.Box{X1: 10.5, Y1: 5.5, X2: 56.5, Y2: 35.5}
			frame := tooltest.Frame{Pixels: p, Pose: inspection.Pose{Angle: float64(trial / 12 * random.IntN(40))}}
			crop := frame.Crop(inspection.Region{Polygon: box.Polygon()})
			c := checker{colours: colours, ring: []float64{0, 1.0 / 3, 0.6, 0.9}[trial%4]}

			var sampled []image.Point
			for at := range c.pixels(crop, 3) {
				sampled = append(sampled, at)
			}
			if !slices.Equal(sampled, plainPixels(c, crop, 3)) {
				t.Fatalf("trial %d: other pixels are sampled", trial)
			}
			var chosen float64
			var shades vision.Histogram
			all := plainPixels(c, crop, 1)
			for _, at := range all {
				if colour := hsvOf(p.RGB(at.X, at.Y)); colours.contains(colour) {
					chosen++
					shades[int(colour[brightness])]++
				}
			}
			got := c.measure(crop, table)
			coverage, median := 100*chosen/float64(len(all)), float64(shades.Quantile(0.5))
			if got.coverage != coverage || got.median != median {
				t.Fatalf("%v, trial %d: got %+v, want %v %% with median %v", colours, trial, got, coverage, median)
			}
		}
	}
}

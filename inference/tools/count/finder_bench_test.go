package count

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

// BenchmarkFinder finds 40 discs in a frame of 5 MP. The least area decides how far the frame is reduced.
func BenchmarkFinder(b *testing.B) {
	const width, height = 2448, 2048
	noise := rand.New(rand.NewPCG(1, 2))
	for _, channels := range []int{3, 1} {
		p := inspection.Pixels{Size: inspection.Size{Width: width, Height: height}, Channels: channels, BGR: true}
		for i := range width * height {
			grey := 38
			if math.Hypot(float64(i%width%306-153), float64(i/width%409-204)) < 100 {
				grey = 215
			}
			for range channels {
				p.Bytes = append(p.Bytes, byte(grey+noise.IntN(5)))
			}
		}
		region := inspection.Region{Polygon: inspection.Box{X2: width, Y2: height}.Polygon()}
		crop := tooltest.Frame{Pixels: p}.Crop(region)
		for _, minArea := range []float64{10000, 2000} {
			f := finder{
				object:          anyValue,
				minContrast:     50,
				foreignContrast: 30,
				minArea:         minArea,
				maxDust:         100,
				grey:            anyGrey,
			}
			b.Run(fmt.Sprintf("channels=%d/area=%g", channels, minArea), func(b *testing.B) {
				for b.Loop() {
					if found := f.inspect(crop); len(found.objects) != 40 {
						b.Fatalf("found %d objects", len(found.objects))
					}
				}
			})
		}
	}
}

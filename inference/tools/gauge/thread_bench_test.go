package gauge

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
)

// BenchmarkThread measures 16 turns of a screw that is 600 px wide, in a frame of 5 MP with a sensor's noise.
func BenchmarkThread(b *testing.B) {
	random := rand.New(rand.NewPCG(1, 1))
	frame := tooltest.Frame{Pixels: tooltest.Render(2448, 2048, func(x, y float64) float64 {
		depth := 12.5 * (1 - math.Cos(2*math.Pi*y/50))
		return tooltest.Backlit(math.Abs(x-1224)-300+depth) + 2*random.NormFloat64()
	})}
	tool := gaugeOf("caliper: {}, object: dark, unit: px, nominal: 600, tolerance: 4, measure: largest_width, " +
		"thread: {pitch: 50, pitch_tolerance: 2, max_root: 600, crests: 16}")
	for b.Loop() {
		frame.Judge(b, "box: [612, 1125, 1836, 1925]", tool).WantNear(b, threadPitch, 50, 1)
	}
}

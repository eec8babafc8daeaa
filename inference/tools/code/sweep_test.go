package code

import (
	"math"
	"testing"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil/testenv"
)

// TestSweepsOfCodes draws blots of increasing size over barcodes. Error correction repairs small blots, but a code that is
// half covered must not pass. The recipe accepts any text, so that a misread shows up as a wrong PASS.
func TestSweepsOfCodes(t *testing.T) {
	testenv.Need(t, Load())
	const width, height = 240, 100
	for _, format := range []string{"datamatrix", "qr", "code128"} {
		t.Run(format, func(t *testing.T) {
			mark := codetest.Mark{Format: format, Text: "4711", X: width / 2, Y: height / 2, ModulePx: 3}
			symbol := codetest.Draw(t, width, height, mark)
			draw := func(s tooltest.Step) inspection.Pixels {
				return tooltest.Render(width, height, func(x, y float64) float64 {
					if math.Hypot(x-mark.X, y-mark.Y) < s.Size {
						return s.Shade + s.Ground(x, y)
					}
					return float64(symbol.GrayAt(int(x), int(y)).Y) + s.Ground(x, y)
				})
			}
			subject := tooltest.Subject{
				Judge: func(t testing.TB, p inspection.Pixels) tooltest.Ruling {
					return tooltest.Frame{Pixels: p}.Judge(t, "box: [0, 0, 240, 100]", "code: {format: "+format+"}")
				},
				Empty: func(ground tooltest.Ground) inspection.Pixels {
					return draw(tooltest.Step{Size: width, Shade: 200, Ground: ground})
				},
			}
			radii := []float64{3, 12, 26, 45, 90}
			beyond := 26.0
			// The Data Matrix is the smallest of the codes, so a smaller blot destroys it.
			if format == "datamatrix" {
				beyond = 12
			}
			tooltest.RunSweeps(
				t,
				subject,
				tooltest.Sweep{
					Fault:  "blot",
					Sizes:  radii,
					Beyond: beyond,
					Shades: []float64{50, 125, 200},
					Draw:   draw,
				},
			)
		})
	}
}

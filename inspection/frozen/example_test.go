package frozen_test

import (
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/frozen"
)

// This example detects a frozen camera, whose third image is identical to its second.
func ExampleHistory() {
	history := frozen.NewHistory()
	key := inspection.FrameKey{Line: "smt-1", Station: "aoi", Camera: "top", Session: "s1"}

	for _, pixels := range [][]byte{{10, 20}, {11, 19}, {11, 19}} {
		key.Seq++
		image := inspection.Image{
			Format:      inspection.FormatRaw,
			PixelFormat: inspection.Mono8,
			Width:       2,
			Height:      1,
			Stride:      2,
			Data:        inspection.NewBuffer(nil, pixels),
		}
		repeated, _ := history.Observe(&inspection.Frame{Key: key}, frozen.FingerprintOf(image))
		fmt.Println("frame", key.Seq, "repeated:", repeated)
		image.Data.Release()
	}
	// Output:
	// frame 1 repeated: false
	// frame 2 repeated: false
	// frame 3 repeated: true
}

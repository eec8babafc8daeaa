// Package blank detects frames that show nothing, or no colour. Its functions declare the pixel that proves the opposite
// with Crop.Uses, so that a stored image with only the inspected pixels gets the same answer.
package blank

import (
	"image"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// NoColour is what a tool that needs colour reports for a grey frame.
var NoColour = inspection.Problemf("NO_COLOUR",
	"the frame has no colour: set the camera to a colour or Bayer pixel format")

// Is reports whether every pixel of the frame equals the given grey value, to within sensor noise.
func Is(crop inspection.Crop, grey int) bool {
	const tolerance = 16
	frame, _ := crop.Frame()
	for i, v := range frame.Bytes {
		if max(int(v)-grey, grey-int(v)) > tolerance {
			at := i / frame.Channels
			crop.Uses(image.Rect(0, 0, 1, 1).Add(image.Pt(at%frame.Width, at/frame.Width)))
			return false
		}
	}
	return true
}

// LacksColour reports whether the frame has no colour at all. Such frames must be refused, because a monochrome camera
// could make a red part pass as a grey part.
func LacksColour(crop inspection.Crop) bool {
	frame, _ := crop.Frame()
	for i := range frame.Width * frame.Height {
		if pixel := frame.Bytes[i*frame.Channels:][:frame.Channels]; slices.Min(pixel) != slices.Max(pixel) {
			crop.Uses(image.Rect(0, 0, 1, 1).Add(image.Pt(i%frame.Width, i/frame.Width)))
			return false
		}
	}
	return true
}

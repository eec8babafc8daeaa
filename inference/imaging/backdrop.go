package imaging

import "image"

// Backdrop is what a warped image shows where it does not show the frame. The zero value is black, and only fills what
// lies outside the frame.
type Backdrop struct {
	RGB [3]uint8
	// Keep is the frame's share in each pixel of the template, 0..255. It is 0 outside its bounds. nil keeps all.
	Keep *image.Alpha
}

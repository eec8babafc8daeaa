package testutil

import (
	"bytes"
	"image"
	"image/png"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// Mono8ToPNG encodes a raw image of the pixel format Mono8 as a PNG file.
func Mono8ToPNG(t testing.TB, raw inspection.Image) []byte {
	t.Helper()
	var file bytes.Buffer
	grey := &image.Gray{Pix: raw.Data.Bytes(), Stride: raw.Stride, Rect: image.Rect(0, 0, raw.Width, raw.Height)}
	NoError(t, png.Encode(&file, grey))
	return file.Bytes()
}

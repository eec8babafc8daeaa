//go:build gocv_specific_modules

package imaging

import (
	"fmt"
	"image"

	"gocv.io/x/gocv"
)

// GreyPNG encodes an image, which is no part of another, as an 8-bit grey PNG. OpenCV needs a third of the time of
// image/png, which tries five filters on each row.
func GreyPNG(picture *image.Gray) ([]byte, error) {
	mat, err := gocv.NewMatFromBytes(picture.Rect.Dy(), picture.Stride, gocv.MatTypeCV8UC1, picture.Pix)
	if err != nil {
		return nil, fmt.Errorf("encode a PNG: %w", err)
	}
	defer mat.Close()
	encoded, err := gocv.IMEncode(gocv.PNGFileExt, mat)
	if err != nil {
		return nil, fmt.Errorf("encode a PNG: %w", err)
	}
	defer encoded.Close()
	return append([]byte(nil), encoded.GetBytes()...), nil
}

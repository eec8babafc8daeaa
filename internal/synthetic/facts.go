package synthetic

import (
	"image"
	"math"

	"github.com/assay-vision/assay/inspection"
)

// goodFacts measures the brightness, contrast and sharpness of one defect-free board of each product.
func (s *Series) goodFacts() ([]inspection.ImageFacts, error) {
	clean := Series{s.config}
	clean.config.Schedule = []Flaws{{}}
	var facts []inspection.ImageFacts
	for product := range s.Products() {
		board, err := clean.Board(product)
		if err != nil {
			return nil, err
		}
		facts = append(facts, measure(board.Test))
	}
	return facts, nil
}

// measure computes an image's brightness, contrast and sharpness, ignoring the outermost pixels. The server's code for
// this cannot be reused, because it needs OpenCV and the command-line client is built without OpenCV.
func measure(im *image.Gray) inspection.ImageFacts {
	var sum, squares, laplacianSquares float64
	inner := im.Rect.Inset(1)
	for y := inner.Min.Y; y < inner.Max.Y; y++ {
		for x := inner.Min.X; x < inner.Max.X; x++ {
			at := im.PixOffset(x, y)
			value := float64(im.Pix[at])
			neighbours := int(im.Pix[at-1]) + int(im.Pix[at+1]) + int(im.Pix[at-im.Stride]) + int(im.Pix[at+im.Stride])
			laplacian := float64(neighbours) - 4*value
			sum += value
			squares += value * value
			laplacianSquares += laplacian * laplacian
		}
	}
	n := float64(inner.Dx() * inner.Dy())
	mean := sum / n
	return inspection.ImageFacts{
		Width:     im.Rect.Dx(),
		Height:    im.Rect.Dy(),
		Mean:      mean,
		Contrast:  math.Sqrt(max(squares/n-mean*mean, 0)),
		Sharpness: laplacianSquares / n,

		SharpnessScale: 1,
	}
}

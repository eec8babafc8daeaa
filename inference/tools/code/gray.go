package code

import "image"

func newGray(w, h int) *image.Gray { return image.NewGray(image.Rect(0, 0, w, h)) }

// row returns the pixels of a row, counted from the image's top.
func row(im *image.Gray, y int) []byte { return im.Pix[y*im.Stride:][:im.Rect.Dx()] }

// compact returns a copy of im that has no padding between its rows.
func compact(im *image.Gray) *image.Gray {
	out := newGray(im.Rect.Dx(), im.Rect.Dy())
	for y := range im.Rect.Dy() {
		copy(row(out, y), row(im, y))
	}
	return out
}

func inverted(im *image.Gray) *image.Gray {
	out := compact(im)
	for i, v := range out.Pix {
		out.Pix[i] = ^v
	}
	return out
}

// An element is a structuring element for erode, given as the half-width of each row. For example, {0, 1, 0} is a 3x3
// cross.
type element []int

// These match OpenCV's elliptical structuring elements.
var (
	ellipse3 = element{0, 1, 0}
	ellipse5 = element{0, 2, 2, 2, 0}
)

// erode grows the dark areas of an image. It returns a copy in which each pixel is the minimum over its neighbourhood
// e.
func erode(im *image.Gray, e element) *image.Gray {
	out := compact(im)
	w, h := im.Rect.Dx(), im.Rect.Dy()
	for y := range h {
		for k, half := range e {
			from := y + k - len(e)/2
			if from < 0 || from >= h {
				continue
			}
			for dx := max(-half, -w); dx <= min(half, w); dx++ {
				source := row(im, from)[max(0, dx) : w+min(0, dx)]
				target := row(out, y)[max(0, -dx):][:len(source)]
				for x, v := range source {
					target[x] = min(target[x], v)
				}
			}
		}
	}
	return out
}

// opened returns the morphological opening of im, which removes light gaps that are smaller than e.
func opened(im *image.Gray, e element) *image.Gray {
	return inverted(erode(inverted(erode(im, e)), e))
}

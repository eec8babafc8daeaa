package locate

import (
	"image"
	"math"
	"math/cmplx"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// paint gives the background's colour to all of a crop that is not foreground. The crop shows an area of the template,
// and may be binned.
func (f *Foreground) paint(crop vision.Raster, pose inspection.Pose, area image.Rectangle) {
	pitchX := float64(area.Dx()) / float64(crop.W)
	pitchY := float64(area.Dy()) / float64(crop.H)
	// Alpha and paint are sampled once for each block of about half a cell, which is too small for a model to see.
	side := int(math.Ceil(float64(f.pitch) / 2 / math.Round(pitchX)))
	n := crop.Channels
	alphas := make([]float64, (crop.W+side-1)/side)
	shades := make([]float64, len(alphas))
	plain := make([]byte, len(alphas)*side*n)
	planes := f.planesFor(crop)
	half := float64(side) / 2
	step := cmplx.Rect(float64(side)*pitchX, pose.Angle*math.Pi/180)
	toCells := 1 / float64(f.pitch)
	inside := image.Rectangle{Max: f.frameSize}.Inset(side * int(math.Round(pitchX)))
	for top := 0; top < crop.H; top += side {
		first := pose.ToFrame(inspection.Point{
			X: float64(area.Min.X) + half*pitchX,
			Y: float64(area.Min.Y) + (float64(top)+half)*pitchY,
		})
		from := times(complex(first.X-float64(f.origin.X), first.Y-float64(f.origin.Y)), toCells)
		f.alpha.Profile(alphas, from, times(step, toCells), 1)
		clearEnds(alphas, func(i int) bool {
			return !image.Pt(int(first.X+float64(i)*real(step)), int(first.Y+float64(i)*imag(step))).In(inside)
		})
		from = times(from, 1.0/fillPitch) + complex(fillPadding, fillPadding)
		for k := range planes {
			planes[k].Profile(shades, from, times(step, toCells/fillPitch), 1)
			fillBlocks(plain[k:], shades, side, n)
		}
		for start, end := 0, 0; start < len(alphas); start = end {
			alpha := int(alphas[start] + 0.5)
			for end < len(alphas) && int(alphas[end]+0.5) == alpha {
				end++
			}
			for y := top; y < min(top+side, crop.H); y++ {
				blend(crop.Pix[y*crop.W*n:][start*side*n:min(end*side, crop.W)*n], plain[start*side*n:], alpha)
			}
		}
	}
}

// planesFor returns the paint for each of a crop's channels.
func (f *Foreground) planesFor(crop vision.Raster) []vision.Raster {
	red, green, blue := f.fill[0], f.fill[1], f.fill[2]
	switch {
	case crop.Channels == 1:
		grey := vision.Raster{Pix: make([]byte, len(red.Pix)), W: red.W, H: red.H, Channels: 1}
		for i := range grey.Pix {
			grey.Pix[i] = uint8(vision.Colour{int(red.Pix[i]), int(green.Pix[i]), int(blue.Pix[i])}.Luma())
		}
		return []vision.Raster{grey}
	case crop.RGB:
		return f.fill[:]
	}
	return []vision.Raster{blue, green, red}
}

// clearEnds sets the alphas outside the frame to 0. A straight row can leave the frame only at its two ends.
func clearEnds(alphas []float64, isOutside func(i int) bool) {
	for i := 0; i < len(alphas) && isOutside(i); i++ {
		alphas[i] = 0
	}
	for i := len(alphas) - 1; i >= 0 && isOutside(i); i-- {
		alphas[i] = 0
	}
}

// fillBlocks writes each shade into `side` consecutive pixels of a row, whose pixels are `stride` bytes apart.
func fillBlocks(row []byte, shades []float64, side, stride int) {
	at := 0
	for _, shade := range shades {
		value := uint8(shade + 0.5)
		for range side {
			row[at] = value
			at += stride
		}
	}
}

// blend keeps alpha/255 of each byte of pixels, and takes the rest from plain.
func blend(pixels, plain []byte, alpha int) {
	switch alpha {
	case math.MaxUint8:
	case 0:
		copy(pixels, plain)
	default:
		for i, v := range pixels {
			pixels[i] = uint8(uint32(int(v)*alpha+int(plain[i])*(255-alpha)+127) / 255)
		}
	}
}

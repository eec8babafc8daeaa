package annotation

import (
	"fmt"
	"image"
	"image/color"
	"os"

	"github.com/assay-vision/assay/internal/capture/imagefile"
)

// ReadMask reads a ground-truth mask of width x height px. The result is in row-major order, with true for defect
// pixels. The file may use black and white, class numbers or palette colours; binarize detects which.
func ReadMask(file string, width, height int) ([]bool, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("mask of the set: %w", err)
	}
	return DecodeMask(file, data, width, height)
}

// DecodeMask is like ReadMask, but takes the content of the file.
func DecodeMask(file string, data []byte, width, height int) ([]bool, error) {
	p, lossy, err := imagefile.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("mask %s: %w", file, err)
	}
	if b := p.Bounds(); b.Dx() != width || b.Dy() != height {
		return nil, fmt.Errorf("mask %s is %dx%d px, its image %dx%d: they must be of one size",
			file, b.Dx(), b.Dy(), width, height)
	}
	values, coloured := maxChannelValues(p)
	mask, why := binarize(values, coloured, lossy)
	if why != "" {
		return nil, fmt.Errorf("mask %s %s: write a PNG with 255 for defects and 0 elsewhere",
			file, why)
	}
	return mask, nil
}

// maxChannelValues returns the largest of each pixel's red, green and blue values, in 16 bits. It also reports whether
// any pixel is not grey.
func maxChannelValues(p image.Image) (values []uint16, coloured bool) {
	level := func(c color.Color) uint16 {
		r, g, b, _ := c.RGBA()
		coloured = coloured || r != g || g != b
		return uint16(max(r, g, b))
	}
	b := p.Bounds()
	values = make([]uint16, 0, b.Dx()*b.Dy())
	for y := b.Min.Y; y < b.Max.Y; y++ {
		if grey, ok := p.(*image.Gray); ok {
			for _, v := range grey.Pix[grey.PixOffset(b.Min.X, y):][:b.Dx()] {
				values = append(values, uint16(v)*0x101)
			}
			continue
		}
		for x := b.Min.X; x < b.Max.X; x++ {
			values = append(values, level(p.At(x, y)))
		}
	}
	return values, coloured
}

// Grey levels of a mask, in 16 bits.
const (
	maxJPEGBlack = 0x1000 // JPEG artefacts can make black this bright
	// Some masks store a class number in each pixel. Values from 1 to maxClassNumber are assumed to be such numbers.
	maxClassNumber = 0x3FFF
	midGrey        = 0x7F7F // 127 in 8 bits
	minJPEGWhite   = 0xC000 // JPEG artefacts can make white this dark
	white          = 0xFFFF
)

// binarize decides which pixels of a mask image mark a defect. Normally these are the pixels brighter than mid-grey. In
// a lossless mask that uses colours or small class numbers (1, 2, ...), they are all non-black pixels. If the mask is
// ambiguous, the result `why` explains the problem.
func binarize(values []uint16, coloured, lossy bool) (mask []bool, why string) {
	var brightest uint16
	var whites, classNumbers, others int
	for _, v := range values {
		brightest = max(brightest, v)
		switch {
		case v == white:
			whites++
		case v > maxClassNumber:
			others++
		case v > 0:
			classNumbers++
		}
	}

	threshold := uint16(midGrey)
	switch {
	case lossy && brightest > maxJPEGBlack && brightest < minJPEGWhite:
		return nil, "is a JPEG without white, so its values are ambiguous"
	case lossy:
	case coloured || brightest <= midGrey:
		threshold = 0
	case others == 0 && 10*classNumbers > whites:
		return nil, "has class numbers beside 255, so 255 could mean either a defect or an unlabelled area"
	}

	mask = make([]bool, len(values))
	for i, v := range values {
		mask[i] = v > threshold
	}
	return mask, ""
}

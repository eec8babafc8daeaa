//go:build gocv_specific_modules

package imaging

import (
	"encoding/binary"
	"fmt"
	"math"

	"gocv.io/x/gocv"

	"github.com/assay-vision/assay/inspection"
)

// Images of up to maxFullScanPixels are measured in full. In larger images, only about sampledPixels are sampled.
const (
	maxFullScanPixels = 1 << 20
	sampledPixels     = 1 << 18
)

// Measure returns an image's size, mean brightness, contrast and sharpness. Contrast is the standard deviation of the
// grey values, and sharpness is the variance of their Laplacian.
//
// To bound the cost, an image of more than 2^20 pixels is sampled: only about 2^18 pixels are read, in rows spread over
// the image.
func (w *Worker) Measure(p *Image) (inspection.ImageFacts, error) {
	if len(p.buf) == 0 {
		return inspection.ImageFacts{}, fmt.Errorf("measure image: %w: it is empty", inspection.ErrImage)
	}
	w.rows = sampledRows(w.rows[:0], p.w, p.h)
	if n := 3 * p.w; p.c == 3 && len(w.line) < n {
		w.line = make([]byte, n)
	}
	mean, variance, sharpness := moments(p, w.rows, w.line, false)
	return inspection.ImageFacts{
		Width:     p.frameW,
		Height:    p.frameH,
		Mean:      mean,
		Contrast:  math.Sqrt(variance),
		Sharpness: sharpness,

		SharpnessScale: max(p.frameW/p.w, 1),
	}, nil
}

// MeasureAt is like Measure for the frame `im` shrunk by the given factor, whatever the size at which it was decoded into
// p. The scale 0 measures p as it is.
//
// The result hardly depends on the frame's format, because a JPEG decoder shrinks an image as the Area filter does: it
// averages blocks of pixels.
func (w *Worker) MeasureAt(im inspection.Image, p *Image, scale int) (inspection.ImageFacts, error) {
	return w.measureAt(im, p, scale, false)
}

// MeasureFor is like MeasureAt, and measures all that the limits need, at their scale.
func (w *Worker) MeasureFor(im inspection.Image, p *Image, l inspection.ImageLimits) (inspection.ImageFacts, error) {
	return w.measureAt(im, p, l.SharpnessScale, l.Profile != nil)
}

func (w *Worker) measureAt(im inspection.Image, p *Image, scale int, withProfile bool) (inspection.ImageFacts, error) {
	measure := func(p *Image) (inspection.ImageFacts, error) {
		facts, err := w.Measure(p)
		if err == nil && withProfile {
			facts.Profile = w.greyProfile(p)
		}
		window, _ := windowOf(im) // Decoding has refused a damaged description.
		facts.IsWindow = window != nil
		facts.PartIsCut = facts.IsWindow && window.Cut
		return facts, err
	}
	if scale == 0 || p.isInput || len(p.buf) == 0 {
		return measure(p)
	}
	width, height := max(p.frameW/scale, 1), max(p.frameH/scale, 1)
	if p.w < width || p.h < height { // The model needed fewer pixels than the measurement does.
		finer := Spec{Width: width, Height: height, Colour: Gray, Resize: Stretch, Scaled: true}
		if err := w.DecodeFor(im, []Spec{finer}, false, &w.finer); err != nil {
			return inspection.ImageFacts{}, err
		}
		defer w.finer.Clear()
		p = &w.finer
	}
	if p.w != width || p.h != height {
		if err := w.separable.resize(&w.shrunk, p, width, height, Area); err != nil {
			return inspection.ImageFacts{}, err
		}
		w.shrunk.frameW = p.frameW
		w.shrunk.frameH = p.frameH
		p = &w.shrunk
	}
	facts, err := measure(p)
	facts.SharpnessScale = scale
	return facts, err
}

// MeanColour returns the mean red, green and blue values (0..255) of a decoded image, sampling the same rows as
// Measure. The three values are equal for a grey image.
func (w *Worker) MeanColour(p *Image) (rgb [3]float64) {
	w.rows = sampledRows(w.rows[:0], p.w, p.h)
	var b, g, r int
	for _, y := range w.rows {
		row := p.buf[int(y)*p.w*p.c:][:p.w*p.c]
		if p.c == 1 {
			g += sumBytes(row)
			continue
		}
		for ; len(row) >= 3; row = row[3:] {
			b += int(row[0])
			g += int(row[1])
			r += int(row[2])
		}
	}
	if p.c == 1 {
		r = g
		b = g
	}
	if p.rgb {
		r, b = b, r
	}
	n := float64(len(w.rows) * p.w)
	return [3]float64{float64(r) / n, float64(g) / n, float64(b) / n}
}

func sumBytes(values []byte) (sum int) {
	const evenBytes, eachQuarter = 0x00FF00FF00FF00FF, 0x0001000100010001
	for ; len(values) >= 8; values = values[8:] {
		word := binary.LittleEndian.Uint64(values)
		// The product's highest 16 bits are the sum of the four pairs of bytes.
		sum += int((word&evenBytes + word>>8&evenBytes) * eachQuarter >> 48)
	}
	for _, v := range values {
		sum += int(v)
	}
	return sum
}

// sampledRows chooses the rows of an image to measure, and appends their indices to rows. It takes one row from each
// horizontal strip. The position within each strip varies (by the golden ratio), so that the sample cannot line up with
// a repeating pattern such as solder pads.
func sampledRows(rows []int32, w, h int) []int32 {
	n := h
	if w > maxFullScanPixels/h {
		n = min(max(sampledPixels/w, 1), h)
	}
	for i := range n {
		y := i
		if n < h {
			const golden = 0.6180339887498949
			_, at := math.Modf(float64(i+1) * golden)
			y = min(int((float64(i)+at)*float64(h)/float64(n)), h-1)
		}
		rows = append(rows, int32(y))
	}
	return rows
}

// grayOf returns p if it is grey, and otherwise a grey copy that is valid until the next call.
func (w *Worker) grayOf(p *Image) (*Image, error) {
	if p.c == 1 {
		return p, nil
	}
	if err := w.gray.convert(p, 1, p.toGray()); err != nil {
		return nil, err
	}
	return &w.gray, nil
}

// toGray returns the OpenCV code for converting p to grey.
func (p *Image) toGray() gocv.ColorConversionCode {
	if p.rgb {
		return gocv.ColorRGBToGray
	}
	return gocv.ColorBGRToGray
}

//go:build gocv_specific_modules

package imaging

import (
	"fmt"
	"image"
	"math"

	"gocv.io/x/gocv"

	"github.com/assay-vision/assay/inspection"
)

// Fill preprocesses image p and writes it to dst as one sample of an input tensor. dst must be spec.SampleBytes() long
// and aligned for its element type. p must come from DecodeFor or be in spec's colour space; RGB and BGR are
// interchangeable.
//
// The template t is required if spec needs a reference. The template, not the frame, is moved by shift (rounded to
// whole pixels), so that the model's boxes stay in frame coordinates.
//
// On success every byte of dst has been written. The error wraps inspection.ErrImage if the image has the wrong size.
func (w *Worker) Fill(dst []byte, spec Spec, p *Image, t *Template, shift Shift) (inspection.Placement, error) {
	if len(dst) != spec.SampleBytes() || !p.serves(spec) {
		return inspection.Placement{}, fmt.Errorf("fill sample: slot of %d bytes and %d channels, want %d and %d",
			len(dst), p.c, spec.SampleBytes(), spec.Colour.Components())
	}
	place, err := spec.Place(p.frameW, p.frameH)
	if err != nil {
		return place, err
	}
	frame, err := w.fit(&w.boxed, &w.fitted, spec, p)
	if err != nil {
		return place, fmt.Errorf("fill sample: %w", err)
	}
	var reference *Image
	if spec.NeedsReference() {
		if reference, err = w.reference(t, spec, p, shift); err != nil {
			return place, err
		}
	}
	fillSample(dst, spec, frame, reference)
	padWithMean(dst, spec, place, image.Pt(p.frameW, p.frameH))
	return place, nil
}

// padWithMean fills a sample's letterbox padding with zeros if spec.PadWithMean is set. In a normalised tensor, zero is
// the mean colour. `size` is the image's size before resizing.
func padWithMean(sample []byte, spec Spec, place inspection.Placement, size image.Point) {
	if !spec.PadWithMean || spec.Resize != Letterbox {
		return
	}
	width, height := spec.resizedSize(size.X, size.Y)
	inner := image.Rect(0, 0, width, height).Add(image.Pt(int(place.OffsetX), int(place.OffsetY)))
	rows := spec.Height
	if !spec.ChannelsLast {
		rows *= spec.Colour.Components() * len(spec.Sources)
	}
	rowBytes := len(sample) / rows
	pixelBytes := rowBytes / spec.Width
	for i := range rows {
		row := sample[i*rowBytes : (i+1)*rowBytes]
		if y := i % spec.Height; y < inner.Min.Y || y >= inner.Max.Y {
			clear(row)
			continue
		}
		clear(row[:inner.Min.X*pixelBytes])
		clear(row[inner.Max.X*pixelBytes:])
	}
}

// serves reports whether p has the right number of channels for the model input that spec describes. A grey image also
// suits a colour input, unless that input needs a template.
func (p *Image) serves(spec Spec) bool {
	return p.c == spec.Colour.Components() || p.c == 1 && !spec.NeedsReference()
}

// reference returns the template image, shifted to line up with the frame and resized to the model's input size.
func (w *Worker) reference(t *Template, spec Spec, p *Image, shift Shift) (*Image, error) {
	if t == nil {
		return nil, fmt.Errorf("%w: the model compares with a template, and none was given", inspection.ErrInvalid)
	}
	if err := t.CheckSize(p); err != nil {
		return nil, err
	}
	dx := int(math.Round(shift.X))
	dy := int(math.Round(shift.Y))
	if dx == 0 && dy == 0 {
		return &t.fitted, nil
	}
	if err := w.shifted.allocate(t.full.w, t.full.h, t.full.c); err != nil {
		return nil, err
	}
	w.shifted.rgb = t.full.rgb
	shiftInto(&w.shifted, &t.full, dx, dy)
	fillGapFromFrame(&w.shifted, p, image.Point{}, image.Pt(dx, dy))
	out, err := w.fit(&w.fittedRef, &w.fitted, spec, &w.shifted)
	if err != nil {
		return nil, fmt.Errorf("fill sample: %w", err)
	}
	return out, nil
}

// fillGapFromFrame copies the frame's pixels into the gap that a shift has left at the template's border. Any other
// filling would differ from the frame, and a model would report that difference with boxes that reach beyond the gap.
// `shifted` is the shifted template, or a tile of it whose top left corner lies at `origin` in the frame.
func fillGapFromFrame(shifted, frame *Image, origin, shift image.Point) {
	covered := image.Rect(0, 0, frame.w, frame.h).
		Add(shift.Sub(origin)).
		Intersect(image.Rect(0, 0, shifted.w, shifted.h))
	fill := func(y, from, to int) {
		dst := shifted.buf[(y*shifted.w+from)*shifted.c:][:(to-from)*shifted.c]
		copy(dst, frame.buf[((origin.Y+y)*frame.w+origin.X+from)*frame.c:])
		if frame.c == 3 && frame.rgb != shifted.rgb {
			for i := 0; i < len(dst); i += 3 {
				dst[i], dst[i+2] = dst[i+2], dst[i]
			}
		}
	}
	for y := range shifted.h {
		if y < covered.Min.Y || y >= covered.Max.Y {
			fill(y, 0, shifted.w)
			continue
		}
		fill(y, 0, covered.Min.X)
		fill(y, covered.Max.X, shifted.w)
	}
}

// fit converts p to the size and number of channels that the model's input needs. The returned image may be p, dst or
// one of w's buffers, depending on the steps needed. The contents of scratch are overwritten.
func (w *Worker) fit(dst, scratch *Image, spec Spec, p *Image) (*Image, error) {
	if p.w != spec.Width || p.h != spec.Height || spec.cutsRim() && !p.isInput {
		if err := w.fitInto(dst, scratch, spec, p); err != nil {
			return nil, err
		}
		p = dst
	}
	w.resized = p
	if p.c == spec.Colour.Components() {
		return p, nil
	}
	if err := w.spread.allocate(p.w, p.h, 3); err != nil {
		return nil, err
	}
	w.spread.rgb = spec.Colour == RGB
	spread3(w.spread.buf, p.buf, p.w*p.h, false)
	return &w.spread, nil
}

// fitInto resizes p into dst, and letterboxes or crops it to the input's size.
func (w *Worker) fitInto(dst, scratch *Image, spec Spec, p *Image) error {
	place, err := spec.Place(p.frameW, p.frameH)
	if err != nil {
		return err
	}
	iw, ih := spec.resizedSize(p.frameW, p.frameH)
	if iw == spec.Width && ih == spec.Height {
		return w.resize(dst, p, iw, ih, spec.Filter)
	}
	if err := w.resize(scratch, p, iw, ih, spec.Filter); err != nil {
		return err
	}
	if err := dst.allocate(spec.Width, spec.Height, p.c); err != nil {
		return err
	}
	dst.rgb = p.rgb
	if spec.Resize == Crop {
		cropInto(dst, scratch, -int(place.OffsetX), -int(place.OffsetY))
		return nil
	}
	padInto(dst, scratch, int(place.OffsetX), int(place.OffsetY), byte(math.Round(spec.Pad)))
	return nil
}

// resize writes src into dst at width x height px.
func (w *Worker) resize(dst, src *Image, width, height int, f Filter) error {
	switch {
	case f == Nearest:
		return resizeNearest(dst, src, width, height)
	case f == Linear:
		return dst.resize(src, width, height, gocv.InterpolationLinear)
	// Use OpenCV when the area filter has to enlarge the image, because OpenCV's INTER_AREA switches to a special
	// interpolation for that.
	case f == Area && (width > src.w || height > src.h):
		return dst.resize(src, width, height, gocv.InterpolationArea)
	default:
		return w.separable.resize(dst, src, width, height, f)
	}
}

// resizeNearest writes src into dst at width x height px. OpenCV's INTER_NEAREST would take other pixels than Pillow.
// The positions are summed and not multiplied, as in Pillow, because the rounding error decides where a position lies
// exactly between two pixels.
func resizeNearest(dst, src *Image, width, height int) error {
	if err := dst.allocate(width, height, src.c); err != nil {
		return err
	}
	dst.rgb = src.rgb
	stepX := float64(src.w) / float64(width)
	stepY := float64(src.h) / float64(height)
	out := dst.buf
	for row, y := 0, stepY/2; row < height; row, y = row+1, y+stepY {
		line := src.buf[int(y)*src.w*src.c:]
		for column, x := 0, stepX/2; column < width; column, x = column+1, x+stepX {
			out = out[copy(out[:src.c], line[int(x)*src.c:]):]
		}
	}
	return nil
}

// cropInto copies a rectangle of the image `from` into dst. The rectangle has the size of dst, and its top left corner
// is at (x, y).
func cropInto(dst, from *Image, x, y int) {
	row := dst.w * dst.c
	for i := range dst.h {
		copy(dst.buf[i*row:(i+1)*row], from.buf[((y+i)*from.w+x)*from.c:])
	}
}

// padInto copies the image `inner` into dst at (x, y), and sets all other bytes of dst to the value `border`.
func padInto(dst, inner *Image, x, y int, border byte) {
	row := inner.w * dst.c
	line := dst.w * dst.c
	left := x * dst.c
	at := y*line + left
	fillBytes(dst.buf[:at], border)
	for i := range inner.h {
		copy(dst.buf[at:at+row], inner.buf[i*row:])
		next := at + line // Find where the next row's pixels start. Everything between the two rows is border.
		if i == inner.h-1 {
			next = len(dst.buf)
		}
		fillBytes(dst.buf[at+row:next], border)
		at = next
	}
}

// fillBytes sets every byte of b to v, using copies of doubling length.
func fillBytes(b []byte, v byte) {
	if len(b) == 0 {
		return
	}
	b[0] = v
	for n := 1; n < len(b); n *= 2 {
		copy(b[n:], b[:n])
	}
}

// fillSample writes one image's input tensor to dst. The channels are grouped by source image (frame, template or their
// difference), in the order of spec.Sources.
func fillSample(dst []byte, spec Spec, frame, reference *Image) {
	if spec.Uint8 && len(spec.Sources) == 1 && (spec.ChannelsLast || spec.Colour == Gray) {
		src := frame
		if spec.Sources[0] == FromReference {
			src = reference
		}
		copyPixels(dst, spec, src)
		return
	}
	n := spec.Width * spec.Height
	comps := spec.Colour.Components()
	size := 4
	if spec.Uint8 {
		size = 1
	}
	channel, stride := n*size, 1
	if spec.ChannelsLast {
		channel = size
		stride = comps * len(spec.Sources)
	}
	for i, source := range spec.Sources {
		for c := range comps {
			out := dst[(i*comps+c)*channel:]
			src := frame
			if source == FromReference {
				src = reference
			}
			a, b := spec.affine(c)
			switch {
			case source == FromDifference:
				difference(out, frame.component(spec, c), reference.component(spec, c), n, stride, comps, a)
			case spec.Uint8:
				copyStrided(out, src.component(spec, c), n, stride, comps)
			default:
				affine(out, src.component(spec, c), n, stride, comps, a, b)
			}
		}
	}
}

// component returns p's pixel data, starting at colour channel c of the first pixel. The channel order is that of spec.
// For example, if spec is RGB, channel 0 is red even if p is BGR.
func (p *Image) component(spec Spec, c int) []byte {
	if p.c == 3 && p.rgb != (spec.Colour == RGB) {
		c = 2 - c
	}
	return p.buf[c:]
}

// copyPixels copies p to a uint8 input with interleaved channels, swapping red and blue if necessary.
func copyPixels(dst []byte, spec Spec, p *Image) {
	if p.c == 3 && p.rgb != (spec.Colour == RGB) {
		swap3(dst, p.buf, p.w*p.h, false)
		return
	}
	copy(dst, p.buf)
}

//go:build gocv_specific_modules

package imaging

import (
	"fmt"
	"image"
	"runtime"
	"unsafe"

	"gocv.io/x/gocv"

	"github.com/assay-vision/assay/inspection"
)

// Image is an 8-bit grey, BGR or RGB image with no padding between rows. Its pixels are either in a reusable C buffer
// or borrowed, read-only, from a raw frame. An Image is not safe for concurrent modification.
type Image struct {
	// buf contains the w*h*c bytes of pixel data. It points either into `owned` or into borrowed memory.
	buf     []byte
	owned   []byte // owned is the C buffer that this image has allocated and must free.
	w, h, c int
	rgb     bool // true if the channel order is RGB instead of BGR

	padded bool // padded is true if the source JPEG had surplus bytes before its markers.
	// isInput is true if the pixels are already resized and cropped for a model. See SetInput.
	isInput bool

	// frameW and frameH are the size of the original frame. They are larger than w and h if the decoder scaled the
	// frame down. For a binned crop, they are the size of the area that was cut out.
	frameW, frameH int

	binned []byte // binned is scratch space for WarpBinned.
}

// NewImage returns an empty image; Close frees it.
func NewImage() *Image { return &Image{} }

// Width returns the width in pixels. It is less than the frame's width if the frame was decoded at a reduced scale.
func (p *Image) Width() int { return p.w }

// Height returns the height in pixels. It is less than the frame's height if the frame was decoded at a reduced scale.
func (p *Image) Height() int { return p.h }

// Channels returns 1 for grey and 3 for colour.
func (p *Image) Channels() int { return p.c }

// IsRGB reports whether three channels are in the order red, green, blue. Otherwise blue comes first.
func (p *Image) IsRGB() bool { return p.rgb }

// Padded reports whether the image came from a JPEG with surplus bytes before its markers, which many USB cameras
// write.
func (p *Image) Padded() bool { return p.padded }

// Bytes returns the pixels. They must not be modified, and are valid until the image is next used.
func (p *Image) Bytes() []byte { return p.buf }

// Clear empties the image and drops any pointer to borrowed pixel data. The image's own buffer is kept for reuse.
func (p *Image) Clear() {
	p.buf = nil
	p.w = 0
	p.h = 0
	p.c = 0
	p.frameW = 0
	p.frameH = 0
	p.rgb = false
	p.padded = false
	p.isInput = false
}

// Close frees the pixels. It may be called twice.
func (p *Image) Close() {
	if p != nil {
		cFree(p.owned)
		*p = Image{}
	}
}

// shrinkAbove keeps one huge frame from tying up memory for ever. A buffer of more than this many bytes is reallocated
// if the next image needs less than a quarter of it.
const shrinkAbove = 32 << 20

// Values of the EXIF Orientation tag, named by the transform that makes the image upright.
const (
	exifMirrorHorizontal = 2
	exifRotate180        = 3
	exifMirrorVertical   = 4
	exifTranspose        = 5
	exifRotate90         = 6
	exifRotate270        = 8
)

// allocate sets the image's size, growing its C buffer if necessary. The content is undefined, so the caller must write
// every pixel or call Clear.
func (p *Image) allocate(w, h, c int) error {
	n := w * h * c
	if len(p.owned) < n || len(p.owned) > shrinkAbove && len(p.owned) > 4*n {
		p.Close()
		if p.owned = cAlloc(max(n, 64)); p.owned == nil {
			return fmt.Errorf("%w: no memory for an image of %d x %d px", inspection.ErrOverloaded, w, h)
		}
	}
	p.setPixels(p.owned[:n], w, h, c)
	return nil
}

// borrow makes the image refer to the caller's bytes without copying them. The bytes are never modified.
func (p *Image) borrow(pixels []byte, w, h, c int) { p.setPixels(pixels, w, h, c) }

func (p *Image) setPixels(pixels []byte, w, h, c int) {
	p.buf = pixels
	p.w = w
	p.h = h
	p.c = c
	p.frameW = w
	p.frameH = h
	p.rgb = false
	p.padded = false
}

// mat returns an OpenCV Mat that shares p's pixels. The caller must close the Mat.
func (p *Image) mat() (gocv.Mat, error) {
	t := gocv.MatTypeCV8UC1
	if p.c == 3 {
		t = gocv.MatTypeCV8UC3
	}
	return gocv.NewMatFromBytes(p.h, p.w, t, p.buf)
}

// applyOpenCV runs an OpenCV operation with src as its input and p as its output. The image p must already have the
// right size, and it is an error if OpenCV reallocates the output. The input is pinned in memory, because OpenCV keeps
// a pointer to it between cgo calls.
func (p *Image) applyOpenCV(src *Image, op func(src gocv.Mat, dst *gocv.Mat) error) error {
	var pin runtime.Pinner
	pin.Pin(unsafe.SliceData(src.buf))
	defer pin.Unpin()
	s, err := src.mat()
	if err != nil {
		return err
	}
	defer s.Close()
	return p.write(func(dst *gocv.Mat) error { return op(s, dst) })
}

func (p *Image) write(op func(dst *gocv.Mat) error) error {
	d, err := p.mat()
	if err != nil {
		return err
	}
	defer d.Close()
	if err := op(&d); err != nil {
		return err
	}
	got, err := d.DataPtrUint8()
	if err != nil || len(got) != len(p.buf) || &got[0] != &p.buf[0] {
		return fmt.Errorf("OpenCV gave %d bytes of its own, want %d in place", len(got), len(p.buf))
	}
	return nil
}

// convert converts src to grey or BGR and stores the result in p.
func (p *Image) convert(src *Image, channels int, code gocv.ColorConversionCode) error {
	if err := p.allocate(src.w, src.h, channels); err != nil {
		return err
	}
	p.frameW = src.frameW
	p.frameH = src.frameH
	return p.applyOpenCV(src, func(s gocv.Mat, d *gocv.Mat) error {
		return gocv.CvtColor(s, d, code)
	})
}

// resize writes src into p at w x h px.
func (p *Image) resize(src *Image, w, h int, filter gocv.InterpolationFlags) error {
	if err := p.allocate(w, h, src.c); err != nil {
		return err
	}
	p.rgb = src.rgb
	return p.applyOpenCV(src, func(s gocv.Mat, d *gocv.Mat) error {
		return gocv.Resize(s, d, image.Pt(w, h), 0, 0, filter)
	})
}

// orient writes src into p, transformed by its EXIF orientation.
func (p *Image) orient(src *Image, o inspection.Orientation) error {
	w, h := o.Size(src.w, src.h)
	if err := p.allocate(w, h, src.c); err != nil {
		return err
	}
	p.frameW, p.frameH = o.Size(src.frameW, src.frameH)
	p.rgb = src.rgb
	p.padded = src.padded
	const upsideDown, mirrored, both = 0, 1, -1 // OpenCV's flip codes
	return p.applyOpenCV(src, func(s gocv.Mat, d *gocv.Mat) error {
		switch o {
		case exifMirrorHorizontal:
			return gocv.Flip(s, d, mirrored)
		case exifRotate180:
			return gocv.Flip(s, d, both)
		case exifMirrorVertical:
			return gocv.Flip(s, d, upsideDown)
		case exifRotate90:
			return gocv.Rotate(s, d, gocv.Rotate90Clockwise)
		case exifRotate270:
			return gocv.Rotate(s, d, gocv.Rotate90CounterClockwise)
		}
		if err := gocv.Transpose(s, d); err != nil || o == exifTranspose {
			return err
		}
		// The only case left is EXIF orientation 7, which needs a transpose followed by a flip on both axes.
		return gocv.Flip(*d, d, both)
	})
}

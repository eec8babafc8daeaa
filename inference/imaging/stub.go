//go:build !gocv_specific_modules

package imaging

import (
	"fmt"
	"image"
	"image/draw"

	"github.com/assay-vision/assay/inference/reduced"
	"github.com/assay-vision/assay/inspection"
)

// This file contains stubs for builds without OpenCV and libjpeg-turbo. NewWorker fails, so the other stubs are never
// reached.

var errMissing = fmt.Errorf(
	"%w: built without OpenCV and libjpeg-turbo: run `make setup && make build`, or build with -tags gocv_specific_modules",
	inspection.ErrUnavailable,
)

// Worker is a stub for builds without OpenCV.
type Worker struct{}

// NewWorker always fails, with build instructions. The error wraps inspection.ErrUnavailable.
func NewWorker(Limits) (*Worker, error) { return nil, errMissing }

// Close is a stub for builds without OpenCV. It does nothing.
func (w *Worker) Close() {}

// Decode is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) Decode(inspection.Image, Colour, *Image) error { return errMissing }

// DecodeFor is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) DecodeFor(inspection.Image, []Spec, bool, *Image) error {
	return errMissing
}

// CheckFastJPEG is a stub for builds without OpenCV. It always returns an error.
func CheckFastJPEG() error { return errMissing }

// DecodePart is a stub for builds without OpenCV. It decodes nothing.
func (w *Worker) DecodePart(*File, image.Rectangle, image.Point, *Image) (image.Rectangle, float64) {
	return image.Rectangle{}, 0
}

// DecodeForDisplay is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) DecodeForDisplay(inspection.Image, *Image) error { return errMissing }

// EncodePaintedJPEG is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) EncodePaintedJPEG(*Image, image.Rectangle, image.Point, func(draw.Image)) ([]byte, error) {
	return nil, errMissing
}

// EncodeJPEG is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) EncodeJPEG(*Image, image.Rectangle, image.Point) ([]byte, error) {
	return nil, errMissing
}

// Measure is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) Measure(*Image) (inspection.ImageFacts, error) {
	return inspection.ImageFacts{}, errMissing
}

// MeasureAt is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) MeasureAt(inspection.Image, *Image, int) (inspection.ImageFacts, error) {
	return inspection.ImageFacts{}, errMissing
}

// MeasureFor is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) MeasureFor(inspection.Image, *Image, inspection.ImageLimits) (inspection.ImageFacts, error) {
	return inspection.ImageFacts{}, errMissing
}

// NewTemplate is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) NewTemplate(inspection.Template, Spec, bool) (*Template, error) {
	return nil, errMissing
}

// Align is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) Align(*Template, *Image) (Shift, bool, error) {
	return Shift{}, false, errMissing
}

// Fill is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) Fill([]byte, Spec, *Image, *Template, Shift) (inspection.Placement, error) {
	return inspection.Placement{}, errMissing
}

// FillTile is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) FillTile([]byte, Spec, *Image, image.Rectangle, *Template, Shift) (inspection.Placement, error) {
	return inspection.Placement{}, errMissing
}

// NewTiledTemplate is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) NewTiledTemplate(inspection.Template, Spec, bool, image.Point) (*Template, error) {
	return nil, errMissing
}

// Compare is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) Compare(*Template, *Image, Shift) (Match, error) {
	return Match{}, errMissing
}

// MeanColour is a stub for builds without OpenCV. It returns black.
func (w *Worker) MeanColour(*Image) (rgb [3]float64) { return rgb }

// Grey is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) Grey(*Image) (*image.Gray, error) { return nil, errMissing }

// TemplateOf is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) TemplateOf(string, *Image, Spec) (*Template, error) { return nil, errMissing }

// Image is a stub for builds without OpenCV.
type Image struct{}

// NewImage returns an empty image.
func NewImage() *Image { return &Image{} }

// Width is a stub for builds without OpenCV. It returns 0.
func (p *Image) Width() int { return 0 }

// Height is a stub for builds without OpenCV. It returns 0.
func (p *Image) Height() int { return 0 }

// Channels is a stub for builds without OpenCV. It returns 0.
func (p *Image) Channels() int { return 0 }

// IsRGB is a stub for builds without OpenCV. It returns false.
func (p *Image) IsRGB() bool { return false }

// Warp is a stub for builds without OpenCV. It always returns an error.
func (p *Image) Warp(*Image, image.Rectangle, inspection.Pose, Backdrop) error { return errMissing }

// WarpBinned is a stub for builds without OpenCV. It always returns an error.
func (p *Image) WarpBinned(*Image, image.Rectangle, inspection.Pose, Backdrop, int) error {
	return errMissing
}

// DecodeCrop is a stub for builds without OpenCV. It always returns an error.
func (w *Worker) DecodeCrop(inspection.Image, Spec, *Image) error { return errMissing }

// Padded is a stub for builds without OpenCV. It returns false.
func (p *Image) Padded() bool { return false }

// Bytes is a stub for builds without OpenCV. It returns nil.
func (p *Image) Bytes() []byte { return nil }

// For is a stub for builds without OpenCV. It always returns an error.
func (p *Image) For(Spec, *Image) (*Image, error) { return nil, errMissing }

// Clear is a stub for builds without OpenCV. It does nothing.
func (p *Image) Clear() {}

// Close is a stub for builds without OpenCV. It does nothing.
func (p *Image) Close() {}

// Template is a decoded defect-free image.
type Template struct{}

// Contrast is a stub for builds without OpenCV. It returns 0.
func (t *Template) Contrast() float64 { return 0 }

// CheckSize is a stub for builds without OpenCV. It always returns an error.
func (t *Template) CheckSize(*Image) error { return errMissing }

// Key is a stub for builds without OpenCV. It returns "".
func (t *Template) Key() string { return "" }

// Size is a stub for builds without OpenCV. It returns the zero value.
func (t *Template) Size() image.Point { return image.Point{} }

// Close is a stub for builds without OpenCV. It does nothing.
func (t *Template) Close() {}

// LastInput is a stub for builds without OpenCV. It returns an empty patch.
func (w *Worker) LastInput(Spec, image.Rectangle, inspection.Placement) reduced.Patch {
	return reduced.Patch{}
}

// Window is a stub for builds without OpenCV. It returns an empty patch.
func (p *Image) Window(image.Rectangle) reduced.Patch { return reduced.Patch{} }

// SetInput is a stub for builds without OpenCV. It does nothing.
func (p *Image) SetInput(reduced.Patch) {}

// SetWindows is a stub for builds without OpenCV. It always returns an error.
func (p *Image) SetWindows(*reduced.Frame) error { return errMissing }

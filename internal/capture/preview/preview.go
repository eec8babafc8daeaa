// Package preview helps a user to set up a camera. It renders a live image, and measures the image's exposure and
// focus. The caller captures the image and delivers the preview.
package preview

import (
	"bytes"
	"image"
	"image/draw"
	"image/jpeg"
	"image/png"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/imagefile"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxSide is the maximum width and height of a preview, in pixels. At this size, even an incompressible colour image
// fits into one gRPC message.
const maxSide = 1024

// Render encodes an image as a preview, with exposure and focus measurements. The caller sets the preview's Id and Age.
// Render fails if the image cannot be decoded.
func Render(im inspection.Image, r *assayv1.PreviewCommand) (*assayv1.CameraPreview, error) {
	if r.GetWhole() && im.Format == inspection.FormatJPEG {
		return &assayv1.CameraPreview{Data: bytes.Clone(im.Data.Bytes())}, nil
	}
	view, err := imagefile.View(im)
	if err != nil {
		return nil, err
	}
	if r.GetWhole() {
		return renderWhole(view)
	}
	all := view.Bounds()
	region := toRectangle(r.GetRegion()).Intersect(all)
	if region.Empty() {
		region = image.Rectangle{all.Max.Div(4), all.Max.Sub(all.Max.Div(4))}
	}
	p := measureExposure(view)
	p.Width = int32(all.Dx())
	p.Height = int32(all.Dy())
	p.Region = fromRectangle(region)
	p.Focus = measureFocus(view, region)

	var out bytes.Buffer
	if zoom := toRectangle(r.GetZoom()); zoom.Empty() {
		p.Shown = fromRectangle(all)
		err = jpeg.Encode(&out, downscale(view), &jpeg.Options{Quality: 85})
	} else {
		zoom = moveInside(zoom, all)
		p.Shown = fromRectangle(zoom)
		p.Lossless = true
		err = (&png.Encoder{CompressionLevel: png.NoCompression}).Encode(&out, crop(view, zoom))
	}
	p.Data = out.Bytes()
	return p, err
}

// renderWhole encodes an image at full resolution, for a recording from which a product is taught.
func renderWhole(view image.Image) (*assayv1.CameraPreview, error) {
	var out bytes.Buffer
	err := jpeg.Encode(&out, view, &jpeg.Options{Quality: 95})
	return &assayv1.CameraPreview{Data: out.Bytes()}, err
}

// moveInside shrinks and shifts r until it fits inside the image bounds `all`, which must start at (0, 0). It also
// limits each side to maxSide.
func moveInside(r, all image.Rectangle) image.Rectangle {
	size := image.Pt(min(r.Dx(), maxSide, all.Dx()), min(r.Dy(), maxSide, all.Dy()))
	last := all.Max.Sub(size)
	from := image.Pt(min(max(r.Min.X, 0), last.X), min(max(r.Min.Y, 0), last.Y))
	return image.Rectangle{from, from.Add(size)}
}

func crop(im image.Image, r image.Rectangle) image.Image {
	if grey, ok := im.(*image.Gray); ok {
		return grey.SubImage(r)
	}
	out := image.NewRGBA(r)
	draw.Draw(out, r, im, r.Min, draw.Src)
	return out
}

func toRectangle(r *assayv1.PixelRect) image.Rectangle {
	from := image.Pt(int(r.GetX()), int(r.GetY()))
	return image.Rectangle{from, from.Add(image.Pt(int(r.GetWidth()), int(r.GetHeight())))}
}

func fromRectangle(r image.Rectangle) *assayv1.PixelRect {
	return &assayv1.PixelRect{X: int32(r.Min.X), Y: int32(r.Min.Y), Width: int32(r.Dx()), Height: int32(r.Dy())}
}

// Package imagefile decodes images in their display orientation, for programs built without OpenCV. Nodes use their own
// decoder.
package imagefile

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	_ "image/jpeg" // a form of images
	_ "image/png"  // another
	"io"
	"os"

	"github.com/assay-vision/assay/camera/formats"
	"github.com/assay-vision/assay/inspection"
)

// headerBytes is how much of a file is read to find its size. It covers any camera's metadata.
const headerBytes = 1 << 20

// maxPixels bounds what Decode allocates for a header. It is four times what a node takes by default.
const maxPixels = 512 << 20

// Size reads the upright size in px, from the file's header where that comes first.
func Size(file string) (image.Point, error) {
	f, err := os.Open(file)
	if err != nil {
		return image.Point{}, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, headerBytes))
	if err != nil {
		return image.Point{}, err
	}
	if kind := formats.KindOf(data); kind == formats.JPEG || kind == formats.PNG {
		config, _, err := image.DecodeConfig(bytes.NewReader(data))
		return image.Pt(inspection.OrientationOf(data).Size(config.Width, config.Height)), err
	}
	rest, err := io.ReadAll(f)
	if err != nil {
		return image.Point{}, err
	}
	im, _, err := Decode(append(data, rest...))
	if err != nil {
		return image.Point{}, err
	}
	return im.Bounds().Size(), nil
}

// Decode reads an image file and applies its orientation. lossy: its values are not exact.
func Decode(data []byte) (im image.Image, lossy bool, err error) {
	kind := formats.KindOf(data)
	if kind != formats.JPEG && kind != formats.PNG {
		raw, err := formats.Read(data, formats.Options{MaxBytes: maxPixels})
		if err != nil {
			return nil, false, err
		}
		im, err = Frame(raw)
		return im, false, err
	}
	declared, _, err := image.DecodeConfig(bytes.NewReader(data))
	if err != nil {
		return nil, false, err
	}
	if int64(declared.Width)*int64(declared.Height) > maxPixels {
		return nil, false, fmt.Errorf("%w: the header declares %d x %d px, at most %d px are read",
			inspection.ErrImageTooLarge, declared.Width, declared.Height, maxPixels)
	}
	stored, _, err := image.Decode(bytes.NewReader(data))
	if err != nil {
		return nil, false, err
	}
	return upright(stored, inspection.OrientationOf(data)), kind == formats.JPEG, nil
}

func upright(stored image.Image, o inspection.Orientation) image.Image {
	if !o.Turned() {
		return stored
	}
	from := stored.Bounds()
	w, h := o.Size(from.Dx(), from.Dy())
	var out draw.Image = image.NewNRGBA64(image.Rect(0, 0, w, h))
	if p, ok := stored.(*image.Paletted); ok {
		out = image.NewPaletted(out.Bounds(), p.Palette)
	}
	for y := range h {
		for x := range w {
			sx, sy := o.Stored(x, y, from.Dx(), from.Dy())
			out.Set(x, y, stored.At(from.Min.X+sx, from.Min.Y+sy))
		}
	}
	return out
}

// Frame reads a frame's image as its camera sent it: JPEG, PNG, or raw pixels.
func Frame(im inspection.Image) (image.Image, error) {
	if im.Format != inspection.FormatRaw {
		out, _, err := Decode(im.Data.Bytes())
		return out, err
	}
	if err := im.Validate(); err != nil {
		return nil, err
	}
	out, data := image.NewRGBA(image.Rect(0, 0, im.Width, im.Height)), im.Data.Bytes()
	for y := range im.Height {
		for x := range im.Width {
			out.SetRGBA(x, y, pixel(im, data, x, y))
		}
	}
	return out, nil
}

// pixel reads one raw pixel. Of a Bayer pattern it takes the colours of the cell of 2 x 2 px: enough to look at.
func pixel(im inspection.Image, data []byte, x, y int) color.RGBA {
	at := func(x, y int) uint8 { return data[min(y, im.Height-1)*im.Stride+min(x, im.Width-1)] }
	var red image.Point // where in its cell the red one lies; the blue one lies across
	switch im.PixelFormat {
	case inspection.RGB8:
		p := data[y*im.Stride+3*x:]
		return color.RGBA{p[0], p[1], p[2], 255}
	case inspection.BGR8:
		p := data[y*im.Stride+3*x:]
		return color.RGBA{p[2], p[1], p[0], 255}
	case inspection.BayerRG8:
	case inspection.BayerGR8:
		red.X = 1
	case inspection.BayerGB8:
		red.Y = 1
	case inspection.BayerBG8:
		red = image.Pt(1, 1)
	default:
		return color.RGBA{at(x, y), at(x, y), at(x, y), 255}
	}
	x, y = x&^1, y&^1
	green := (int(at(x+1-red.X, y+red.Y)) + int(at(x+red.X, y+1-red.Y))) / 2
	return color.RGBA{at(x+red.X, y+red.Y), uint8(green), at(x+1-red.X, y+1-red.Y), 255}
}

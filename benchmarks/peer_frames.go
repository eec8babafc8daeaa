package benchmarks

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/draw"
	"image/jpeg"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/parts"
)

const (
	// largeWidth and largeHeight are the image size of a 5-megapixel camera, in pixels.
	largeWidth  = 2448
	largeHeight = 2048
	// sensorNoise is the standard deviation of the simulated noise, in grey values. It makes a 5 MP JPEG about 1 MB.
	sensorNoise  = 3.5
	largeQuality = 90

	// steelSide is the width and height of a small steel image, in pixels. Such an image is about 55 kB as a JPEG.
	steelSide    = 640
	steelQuality = 85
)

// drawFrames generates count frames in parallel, calling drawOne for each image. The images are encoded as JPEG, except
// that greyscale images stay uncompressed if format is FormatRaw.
func drawFrames(
	count int,
	format inspection.ImageFormat,
	drawOne func(i int) (image.Image, error),
) ([]inspection.Frame, error) {
	frames := make([]inspection.Frame, count)
	errs := make([]error, count)
	var work sync.WaitGroup
	for first := range cores() {
		work.Go(func() {
			for i := first; i < count; i += cores() {
				var img image.Image
				if img, errs[i] = drawOne(i); errs[i] == nil {
					frames[i], errs[i] = encodeFrame(img, format)
				}
			}
		})
	}
	work.Wait()
	return frames, errors.Join(errs...)
}

func encodeFrame(img image.Image, format inspection.ImageFormat) (inspection.Frame, error) {
	if grey, ok := img.(*image.Gray); ok && format == inspection.FormatRaw {
		return rawFrame(grey.Pix, grey.Rect.Dx(), grey.Rect.Dy(), 1), nil
	}
	options := jpeg.Options{Quality: largeQuality}
	if img.Bounds().Dx() == steelSide {
		options.Quality = steelQuality
	}
	var b bytes.Buffer
	err := jpeg.Encode(&b, img, &options)
	return inspection.Frame{
		View:  "top",
		Image: inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, b.Bytes())},
	}, err
}

// writeFrames saves frames as image files in dir, which it creates. Raw frames are saved as PGM, and other frames as
// JPEG.
func writeFrames(dir string, frames []inspection.Frame) error {
	err := os.MkdirAll(dir, 0o750)
	for i, f := range frames {
		name := fmt.Sprintf("%02d.jpg", i)
		data := f.Image.Data.Bytes()
		if f.Image.Format == inspection.FormatRaw {
			name = fmt.Sprintf("%02d.pgm", i)
			data = append(fmt.Appendf(nil, "P5 %d %d 255\n", f.Image.Width, f.Image.Height), data...)
		}
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	return err
}

// photograph simulates a 5-megapixel camera by enlarging the scene and adding sensor noise. It also shifts the scene
// sideways at random. The argument jitter is the largest shift, in pixels of the original scene.
func photograph(scene *image.Gray, jitter float64, seed int) *image.Gray {
	return photographAt(image.Pt(largeWidth, largeHeight), scene, jitter, seed)
}

// photographAt is like photograph for a sensor of the given size in px.
func photographAt(sensor image.Point, scene *image.Gray, jitter float64, seed int) *image.Gray {
	r := rand.New(rand.NewPCG(uint64(seed), largeWidth))
	size := scene.Rect.Size()
	scale := float64(size.Y) / float64(sensor.Y)
	left := (float64(size.X)-scale*float64(sensor.X))/2 + jitter*r.Float64()
	// at splits a coordinate into a pixel index and a fraction, for linear interpolation. Coordinates outside the scene
	// are clamped to its edge.
	at := func(position float64, length int) (int, float64) {
		whole, fraction := math.Modf(min(max(position, 0), float64(length)-1.001))
		return int(whole), fraction
	}
	out := image.NewGray(image.Rect(0, 0, sensor.X, sensor.Y))
	row := make([]float64, size.X)
	for y := range sensor.Y {
		j, v := at(float64(y)*scale, size.Y)
		for i := range row {
			row[i] = float64(scene.Pix[j*scene.Stride+i])*(1-v) + float64(scene.Pix[(j+1)*scene.Stride+i])*v
		}
		for x := range sensor.X {
			i, u := at(left+float64(x)*scale, size.X)
			value := row[i]*(1-u) + row[i+1]*u + sensorNoise*r.NormFloat64()
			out.Pix[y*sensor.X+x] = uint8(min(max(value+0.5, 0), 255))
		}
	}
	return out
}

// drawCover returns a simulated 5-megapixel greyscale photograph of a pump cover.
func drawCover(number int, defect parts.Defect) (image.Image, error) {
	cover, err := parts.Draw(number, defect)
	if err != nil {
		return nil, err
	}
	scene := image.NewGray(cover.Rect)
	draw.Draw(scene, scene.Rect, cover, image.Point{}, draw.Src)
	return photograph(scene, 0, number), nil
}

// drawPhoto enlarges a JPEG file into a simulated 5-megapixel colour photograph.
func drawPhoto(file string, seed int) (image.Image, error) {
	return drawPhotoAt(image.Pt(largeWidth, largeHeight), file, seed)
}

// drawPhotoAt is like drawPhoto for a sensor of the given size in px.
func drawPhotoAt(sensor image.Point, file string, seed int) (image.Image, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	decoded, err := jpeg.Decode(bytes.NewReader(data))
	scene, ok := decoded.(*image.YCbCr)
	if !ok || scene.SubsampleRatio != image.YCbCrSubsampleRatio420 {
		return nil, errors.Join(fmt.Errorf("%s is no JPEG with 4:2:0 chroma", file), err)
	}
	chroma := image.Rectangle{Max: scene.Rect.Max.Div(2)}
	plane := func(pixels []uint8, stride int, area image.Rectangle, jitter float64, seed int) []uint8 {
		return photographAt(sensor, &image.Gray{Pix: pixels, Stride: stride, Rect: area}, jitter, seed).Pix
	}
	return &image.YCbCr{
		Y:              plane(scene.Y, scene.YStride, scene.Rect, 2, seed),
		Cb:             plane(scene.Cb, scene.CStride, chroma, 0, seed+1000),
		Cr:             plane(scene.Cr, scene.CStride, chroma, 0, seed+2000),
		YStride:        sensor.X,
		CStride:        sensor.X,
		SubsampleRatio: image.YCbCrSubsampleRatio444,
		Rect:           image.Rectangle{Max: sensor},
	}, nil
}

// drawSteelStrip draws a random texture that resembles rolled steel, with fine grain and larger blotches or bands.
func drawSteelStrip(seed uint64) *image.Gray {
	r := rand.New(rand.NewPCG(seed, steelSide))
	img := image.NewGray(image.Rect(0, 0, steelSide, steelSide))
	level := 70 + 100*r.Float64()
	grain := 3 + 2*r.Float64()
	blotches := valueNoise(r, 1<<(2+r.IntN(4)), 1<<(2+r.IntN(4)))
	depth := 10 + 40*r.Float64()
	for y := range steelSide {
		for x := range steelSide {
			v := level + depth*blotches(float64(x)/steelSide, float64(y)/steelSide) + grain*r.NormFloat64()
			img.Pix[y*steelSide+x] = uint8(min(max(v, 0), 255))
		}
	}
	return img
}

// valueNoise returns a smooth random function of x and y, which range from 0 to 1. The function interpolates random
// values on a grid that is `across` cells wide and `along` cells high.
func valueNoise(r *rand.Rand, across, along int) func(x, y float64) float64 {
	values := make([]float64, (across+1)*(along+1))
	for i := range values {
		values[i] = r.NormFloat64()
	}
	ease := func(t float64) float64 { return t * t * (3 - 2*t) }
	return func(x, y float64) float64 {
		i, u := math.Modf(x * float64(across))
		j, v := math.Modf(y * float64(along))
		u, v = ease(u), ease(v)
		at := func(di, dj int) float64 {
			return values[(int(j)+dj)*(across+1)+int(i)+di]
		}
		return (at(0, 0)*(1-u)+at(1, 0)*u)*(1-v) + (at(0, 1)*(1-u)+at(1, 1)*u)*v
	}
}

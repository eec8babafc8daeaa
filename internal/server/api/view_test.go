//go:build gocv_specific_modules

package api

import (
	"bytes"
	"context"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"testing"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

func TestDecodedImagesAreBounded(t *testing.T) {
	worker, err := imaging.NewWorker(imaging.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	defer worker.Close()
	fill := func() (s imageCache) {
		for _, key := range []string{"a", "b", "c", "d"} { // Add four images of 100 bytes each.
			p := imaging.NewImage()
			im := inspection.Image{
				Format:      inspection.FormatRaw,
				PixelFormat: inspection.Mono8,
				Width:       10,
				Height:      10,
				Stride:      10,
				Data:        inspection.NewBuffer(nil, make([]byte, 100)),
			}
			if err := worker.DecodeForDisplay(im, p); err != nil {
				t.Fatal(err)
			}
			s = append(s, &cachedImage{key: key, image: p})
		}
		return s
	}
	for _, c := range []struct{ minImages, maxBytes, want int }{{0, 0, 0}, {2, 0, 2}, {2, 300, 3}, {2, 1000, 4}} {
		s := fill()
		s.evict(c.minImages, c.maxBytes)
		if len(s) != c.want {
			t.Errorf("evict(%d, %d) left %d images, want %d", c.minImages, c.maxBytes, len(s), c.want)
		}
		s.evict(0, 0)
	}
}

func TestWholeImageIsDecodedOnlyAfterManyCrops(t *testing.T) {
	worker, err := imaging.NewWorker(imaging.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	defer worker.Close()
	opened := 0
	open := func(context.Context) (inspection.Image, error) {
		opened++
		return inspection.Image{
			Format: inspection.FormatRaw, PixelFormat: inspection.Mono8, Width: 100, Height: 100, Stride: 100,
			Data: inspection.NewBuffer(nil, make([]byte, 100*100)),
		}, nil
	}
	quarter := func(image.Point) (image.Rectangle, image.Point, error) {
		return image.Rect(0, 0, 50, 50), image.Pt(10, 10), nil
	}
	var cache imageCache
	defer cache.truncate(0)
	for request := 1; request <= 7; request++ {
		job := viewJob{ctx: t.Context(), from: ImageSource{Key: "a", Open: open}, crop: quarter}
		if _, err := cache.render(worker, imaging.Limits{}, job); err != nil {
			t.Fatal(err)
		}
		if isKept := cache[0].image.Width() > 0; isKept != (request >= 5) || opened != min(request, 5) {
			t.Errorf("request %d: kept %v, opened %d times; want it kept from the fifth", request, isKept, opened)
		}
	}
}

// The first requests decode only a part of the image, and the later ones use the cache. No paint may stay in the cache.
func TestPaintIsInColourAndOnlyInItsOwnView(t *testing.T) {
	worker, err := imaging.NewWorker(imaging.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	defer worker.Close()
	area := image.Rect(30, 20, 94, 84)
	crop := func(image.Point) (image.Rectangle, image.Point, error) { return area, area.Size(), nil }
	paint := func(view draw.Image, shown image.Rectangle) {
		inFrame := image.Rect(30, 20, 62, 52)
		draw.Draw(view, inFrame.Sub(shown.Min), image.NewUniform(color.RGBA{R: 255, A: 255}), image.Point{}, draw.Src)
	}
	for _, format := range []inspection.PixelFormat{inspection.Mono8, inspection.RGB8} {
		open := func(context.Context) (inspection.Image, error) {
			stride := 100 * format.BytesPerPixel()
			return inspection.Image{
				Format: inspection.FormatRaw, PixelFormat: format, Width: 100, Height: 100, Stride: stride,
				Data: inspection.NewBuffer(nil, make([]byte, 100*stride)),
			}, nil
		}
		var cache imageCache
		t.Cleanup(func() { cache.truncate(0) })
		for request := range 8 {
			job := viewJob{ctx: t.Context(), from: ImageSource{Key: "a", Open: open}, crop: crop}
			if request%2 == 0 {
				job.paint = paint
			}
			file, err := cache.render(worker, imaging.Limits{}, job)
			if err != nil {
				t.Fatal(err)
			}
			view, err := jpeg.Decode(bytes.NewReader(file))
			if err != nil {
				t.Fatal(err)
			}
			isRed := func(x, y int) bool {
				red, _, blue, _ := view.At(x, y).RGBA()
				return red > 0xf000 && blue < 0x1000
			}
			if isRed(28, 28) != (job.paint != nil) || isRed(36, 28) || isRed(28, 36) {
				t.Errorf("%v, request %d: got %v in the painted corner", format, request, view.At(28, 28))
			}
		}
	}
}

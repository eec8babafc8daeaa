//go:build gocv_specific_modules

package api

import (
	"context"
	"image"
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

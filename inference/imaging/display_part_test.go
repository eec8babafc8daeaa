//go:build gocv_specific_modules

package imaging

import (
	"bytes"
	"image"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// partFixtures returns one smooth scene of 403 x 301 px in each raw format, and as JPEG in each orientation.
func partFixtures(t *testing.T) (all []inspection.Image) {
	const width, height = 403, 301
	random := rand.New(rand.NewPCG(1, 2))
	scene := func(channels, stride int) []byte {
		pixels := make([]byte, stride*height)
		for i := range pixels {
			pixels[i] = byte(i%stride/channels/4 + i/stride/3 + 15*(i%stride%channels) + random.IntN(9))
		}
		return pixels
	}
	for _, format := range []inspection.PixelFormat{
		inspection.Mono8, inspection.RGB8, inspection.BGR8,
		inspection.BayerRG8, inspection.BayerGR8, inspection.BayerGB8, inspection.BayerBG8,
	} {
		stride := width*format.BytesPerPixel() + 5
		all = append(all, inspection.Image{
			Format: inspection.FormatRaw, PixelFormat: format, Width: width, Height: height, Stride: stride,
			Data: inspection.NewBuffer(nil, scene(format.BytesPerPixel(), stride)),
		})
	}
	for orientation := range byte(9) {
		channels := 1 + 2*int(min(orientation, 1))
		var p Image
		p.borrow(scene(channels, width*channels), width, height, channels)
		file, err := writeJPEG(&p, image.Rect(0, 0, width, height))
		if err != nil {
			t.Fatal(err)
		}
		exif := "\xff\xe1\x00\x22Exif\x00\x00II*\x00\x08\x00\x00\x00\x01\x00\x12\x01\x03\x00\x01\x00\x00\x00" +
			string(orientation) + "\x00\x00\x00\x00\x00\x00\x00"
		file = slices.Concat(file[:2], []byte(exif), file[2:])
		if got := inspection.OrientationOf(file); got != inspection.Orientation(orientation) {
			t.Fatalf("the fixture has orientation %d, want %d", got, orientation)
		}
		all = append(all, inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, file)})
	}
	return all
}

func TestPartShowsWhatTheWholeImageShows(t *testing.T) {
	w, _ := NewWorker(Limits{})
	defer w.Close()
	whole, part := NewImage(), NewImage()
	defer whole.Close()
	defer part.Close()
	random := rand.New(rand.NewPCG(3, 4))
	for i, im := range partFixtures(t) {
		if err := w.DecodeForDisplay(im, whole); err != nil {
			t.Fatal(err)
		}
		bounds := image.Rect(0, 0, whole.w, whole.h)
		boxes := []image.Rectangle{image.Rect(0, 0, 1, 1), {Min: bounds.Max.Sub(image.Pt(1, 1)), Max: bounds.Max}}
		for range 30 {
			corner := image.Pt(random.IntN(whole.w+40)-40, random.IntN(whole.h+40)-40)
			box := image.Rect(0, 0, 41+random.IntN(90), 41+random.IntN(90)).Add(corner)
			boxes = append(boxes, box.Intersect(bounds))
		}
		for _, box := range boxes {
			at, _ := w.DecodePart(LoadedFile(im), box, box.Size(), part)
			if at.Empty() || !bytes.Equal(part.Window(at).Pixels, whole.Window(box).Pixels) {
				t.Fatalf("image %d: %v was decoded as %v, with other pixels", i, box, at)
			}
		}
		if im.Format != inspection.FormatJPEG {
			continue
		}
		for _, shrink := range []int{2, 4, 8} {
			at, _ := w.DecodePart(LoadedFile(im), bounds, bounds.Max.Div(shrink), part)
			if at.Size() != binnedSize(bounds.Max, shrink) {
				t.Fatalf("image %d at 1/%d: got %v", i, shrink, at)
			}
			for y := range part.h - 1 {
				for x := range part.w - 1 {
					got := int(part.buf[(y*part.w+x)*part.c])
					if want := int(whole.buf[(y*whole.w+x)*shrink*whole.c]); max(got-want, want-got) > 14 {
						t.Fatalf("image %d at 1/%d: (%d, %d) is %d, want about %d", i, shrink, x, y, got, want)
					}
				}
			}
		}
	}
}

func TestPartOfAShortFileIsLeftToTheWholeDecoder(t *testing.T) {
	w, _ := NewWorker(Limits{})
	defer w.Close()
	part := NewImage()
	defer part.Close()
	for i, im := range partFixtures(t)[:9] {
		im.Data = inspection.NewBuffer(nil, im.Data.Bytes()[:im.Data.Len()/2])
		if at, _ := w.DecodePart(LoadedFile(im), image.Rect(10, 280, 30, 300), image.Pt(20, 20), part); !at.Empty() {
			t.Errorf("image %d: got %v from bytes that are missing", i, at)
		}
	}
}

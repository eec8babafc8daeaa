package worker

import (
	"image"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/train"
)

func TestASkippedImageNamesTheLocatorsGuard(t *testing.T) {
	flipped := inspection.GuardErrorf(inspection.GuardFlipped, "it lies flipped")
	m := &train.Model{Skipped: []train.SkippedImage{{Name: "a.png", Err: flipped}}}
	m.Images = []train.ScoredImage{{Resized: image.NewNRGBA(image.Rect(0, 0, 4, 4))}}
	m.Frames = []inspection.Size{{}}
	set := newTrainingSet()
	set.noteSkipped(m)
	if got := screen(m, set)["a.png"]; got.Guard != inspection.GuardFlipped || got.Detail != flipped.Error() {
		t.Errorf("got %+v, want the guard and its text", got)
	}
}

func TestOnlyARareBrightnessIsUnusual(t *testing.T) {
	var images []*image.NRGBA
	for _, grey := range []byte{100, 102, 98, 101, 99, 100, 60, 61, 62, 59, 150} {
		images = append(images, &image.NRGBA{Pix: []byte{grey, grey, grey, 255}})
	}
	if got := lightingOutliers(images); slices.Index(got, true) != len(images)-1 {
		t.Errorf("got %v, want only the last image, because the four dark ones are a variant", got)
	}
}

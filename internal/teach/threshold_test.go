package teach

import (
	"image"
	"math"
	"testing"

	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/models"
)

func TestAddedImagesDoNotRaiseTheThreshold(t *testing.T) {
	if testing.Short() {
		t.Skip("trains a model")
	}
	m := must(trainSmall(t.Context(), Request{Good: readable(covers(t, 6))}))
	first := m.Threshold
	for i, kind := range []parts.Defect{parts.MissingPlate, parts.Stamped} { // the mark must outlast a version
		files, training, err := m.Version(t.Context(), Config{}, models.Training{}, nil)
		if err != nil {
			t.Fatal(err)
		}
		kept, _, _ := BaseImages(training.Images, files)
		file := models.PartKey(covers(t, 1)[0].Image.Data.Bytes())
		if got := training.Images[0].Part; i == 0 && (len(got) != 1 || got[0] != file) {
			t.Errorf("the first image has the keys %q, want that of its file, %s", got, file)
		}
		hard := cover(t, 50+i, kind)
		m = must(trainSmall(t.Context(), Request{BaseDecode: models.DecodeFull, Good: readable(append(kept, hard))}))
		if score := engineScore(t, m, hard); m.Threshold > first || score >= 0.5 {
			t.Errorf("version %d: threshold %v after %v, and the added image scores %.2f",
				i+2, m.Threshold, first, score)
		}
	}
}

func TestKnownDefectsBoundTheThreshold(t *testing.T) {
	tr := trainer{set: trainingSet{images: make([]*image.NRGBA, 4)}}
	good := []int{0, 1, 2, 3}
	for name, tc := range map[string]struct{ original, now, want float64 }{
		"still found":                {9, 8, 5.2},
		"hidden by the added image":  {9, 4, 4 * defectMargin},
		"never found":                {5, 4, 5.2},
		"now like the typical image": {9, 1.5, 5.2},
	} {
		got := tr.threshold(good[:3], good, []float64{1, 2, 6, 9, tc.original}, []float64{1, 2, 6, 9, tc.now})
		if math.Abs(got-tc.want) > 1e-9 {
			t.Errorf("%s: threshold %v, want %v", name, got, tc.want)
		}
	}
}

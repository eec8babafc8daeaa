package train

import (
	"testing"

	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/graph"
)

// Rounding errors must not make an int8 graph fail its golden set. A tiny training set is the hard case: the model
// memorises the golden images, so the expected distance is zero and the int8 result is pure rounding error. A low
// threshold magnifies that error.
func TestInt8GraphFromFewImagesPassesItsGoldenSet(t *testing.T) {
	if testing.Short() {
		t.Skip("trains a model")
	}
	var good []GoodImage
	for i := range 6 {
		good = append(good, cover(t, 24+i, parts.Good))
	}
	m := must(trainSmall(t.Context(), Request{Good: readable(good)}))
	// Lower the threshold step by step. At some point the int8 graph becomes too inaccurate, and must be left out of
	// the model's files.
	for step, score := range []float64{0.62, 0.46, 0.46, 0.2} {
		if err := m.Rethreshold(score); err != nil {
			t.Fatal(err)
		}
		files, _ := filesOf(t, m)
		if step > 0 && files[graph.Int8File] == nil {
			engineScores(t, files, nil)
			return
		}
		judge(t, files) // Load both graphs. Loading runs the model's self-test.
	}
	t.Error("the version keeps an int8 graph that is far from its golden set")
}

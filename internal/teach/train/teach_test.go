package train

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/parts"
)

func cover(t *testing.T, number int, d parts.Defect) GoodImage {
	t.Helper()
	rendered, err := parts.Draw(number, d)
	if err != nil {
		t.Fatal(err)
	}
	return asPNG(t, fmt.Sprintf("%d, %s", number, d), rendered)
}

func asPNG(t *testing.T, name string, rendered image.Image) GoodImage {
	t.Helper()
	var data bytes.Buffer
	if err := png.Encode(&data, rendered); err != nil {
		t.Fatal(err)
	}
	return GoodImage{
		Name:  name,
		Image: inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, data.Bytes())},
	}
}

func covers(t *testing.T, n int) []GoodImage {
	t.Helper()
	var good []GoodImage
	for i := range n {
		good = append(good, cover(t, i, parts.Good))
	}
	return good
}

func readable(inputImages []GoodImage) iter.Seq2[GoodImage, error] {
	return func(yield func(GoodImage, error) bool) {
		for _, p := range inputImages {
			if !yield(p, nil) {
				return
			}
		}
	}
}

func train(t *testing.T, inputImages []GoodImage) *Model {
	t.Helper()
	m, err := Train(
		t.Context(),
		Config{},
		Request{Options: Options{Side: 256}, Good: readable(inputImages)},
		slog.New(slog.DiscardHandler),
	)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// If one of the supposedly good training images is defective, training must exclude it. Otherwise the model would pass
// similar defects.
func TestTrainExcludesADefectiveImage(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	inputImages := append(covers(t, 14), cover(t, 50, parts.MissingPlate))
	m := train(t, inputImages)
	for i, p := range m.Images {
		if p.Excluded != (i == 14) {
			t.Errorf("%s: score %.2f, odd %v", p.Name, p.Score, p.Excluded)
		}
	}
	if !strings.Contains(string(m.Manifest), "from 14 good images") {
		t.Errorf("the manifest does not say that 14 images were learned from:\n%s", m.Manifest)
	}
	inputImages[14].Added = true
	if p := train(t, inputImages).Images[14]; p.Excluded || !p.KeptOutlier {
		t.Errorf("an image that an operator has judged good: excluded %t, reported %t", p.Excluded, p.KeptOutlier)
	}
}

func TestManyFalseCallsDoNotMakeOutliersOfTheOrdinaryImages(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	const ordinary = 6
	good := covers(t, ordinary)
	for i := range 4 * ordinary {
		im := cover(t, 50+i, parts.MissingPlate)
		im.Added = true
		good = append(good, im)
	}
	for _, p := range must(trainSmall(t.Context(), Request{Options: Options{DryRun: true}, Good: readable(good)})).Images {
		if p.Excluded {
			t.Errorf("%s is excluded", p.Name)
		}
	}
}

func TestTrainReportsSkippedImages(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	broken := GoodImage{
		Name:  "torn",
		Image: inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, []byte("\x89PNG"))},
	}
	black := image.NewGray(image.Rect(0, 0, 640, 480))
	draw.Draw(black, black.Rect, image.NewUniform(color.Gray{Y: 3}), image.Point{}, draw.Src)
	good := covers(t, 3)
	again := good[1]
	again.Name = "again"
	m := train(t, slices.Concat(good, []GoodImage{broken, asPNG(t, "black", black), again}))
	if len(m.Images) != 3 || len(m.Skipped) != 3 {
		t.Fatalf("%d images were seen, %d not: want 3 and 3", len(m.Images), len(m.Skipped))
	}
	for i, want := range []string{"torn: bad image", "black: invalid: it shows nothing", "again: the same image as " + good[1].Name} {
		if got := fmt.Sprintf("%s: %v", m.Skipped[i].Name, m.Skipped[i].Err); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for name, inputImages := range map[string][]GoodImage{
		"none":      nil,
		"too few":   good[:2],
		"all torn":  {broken, broken, broken},
		"all alike": {good[0], good[0], good[0]},
	} {
		_, err := Train(t.Context(), Config{}, Request{Good: readable(inputImages)}, slog.New(slog.DiscardHandler))
		if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), "at least 3") {
			t.Errorf("%s: %v, want to be told how many are needed", name, err)
		}
	}
}

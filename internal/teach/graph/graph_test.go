package graph

import (
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

func TestSizeForKeepsAspectRatio(t *testing.T) {
	for _, c := range []struct{ ratio, least, most float64 }{
		{1, 1, 1},
		{4. / 3, 1.28, 1.39},
		{16. / 9, 1.7, 1.85},
		{0.5, 0.47, 0.53},
		{50, 7, 9},
		{0.001, 0.1, 0.14},
	} {
		s := SizeFor(c.ratio, 256)
		const area = 256 * 256
		got := float64(
			s.Width,
		) / float64(
			s.Height,
		)
		if got < c.least || got > c.most || s.Width%Stride != 0 || s.Height%Stride != 0 {
			t.Errorf("images of %.3g to 1 are seen at %d x %d px, which is %.3g", c.ratio, s.Width, s.Height, got)
		}
		if n := s.Width * s.Height; n < area*3/4 || n > area*5/4 {
			t.Errorf("images of %.3g to 1 are seen at %d px, want about %d", c.ratio, n, area)
		}
	}
}

func TestDistancesLeaveOutOwnImage(t *testing.T) {
	// Each row contains the cosine similarities of one patch to its best match in each of three images.
	nearest := []float32{
		1, 0.9, 0.7,
		1, 0.5, 0.6,
	}
	for own, want := range map[int][]float64{0: {0.1, 0.4}, 1: {0, 0}, -1: {0, 0}} {
		got := Distances(nearest, 3, own)
		if !slices.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) < 1e-6 }) {
			t.Errorf("own %d: distances %v, want %v", own, got, want)
		}
	}
}

func TestThresholdIsThe90thPercentile(t *testing.T) {
	// The last distance is an outlier, as from a defective part among the good training images.
	distances := []float64{10, 1, 2, 3, 4, 5, 6, 7, 8, 9, 1000}
	limit := vision.Linear.Quantile(distances, 0.9)
	if limit != 10 {
		t.Errorf("threshold %v, want 10", limit)
	}
	if s := ScoreOf(limit, limit); s != 0.5 {
		t.Errorf("the threshold scores %v, want 0.5", s)
	}
	if a, b := ScoreOf(100*limit, limit), ScoreOf(200*limit, limit); !(a < b && b < 1) {
		t.Errorf("far distances score %v and %v, want them told apart", a, b)
	}
}

func TestGraphFitsItsManifest(t *testing.T) {
	e := Extractor{Size: SizeFor(1.5, 256)}
	banks := []Bank{{Patches: make([]float32, 6*Channels), Weight: 1}}
	graph, err := e.Graph(Scorer{Banks: banks, Threshold: 0.2})
	if err != nil {
		t.Fatal(err)
	}
	file, err := onnx.Read(graph)
	if err != nil {
		t.Fatal(err)
	}
	manifest, err := models.ParseManifest(models.ManifestFile, e.Manifest(models.DecodeFull, 2, 0, nil))
	if err != nil {
		t.Fatal(err)
	}
	if err := manifest.Check(models.InfoOf(file)); err != nil || GradeOf(graph) != Standard {
		t.Errorf("grade %s, %v", GradeOf(graph), err)
	}
	for name, s := range map[string]Scorer{
		"threshold 0":   {Banks: banks},
		"no bank":       {Threshold: 1},
		"an empty bank": {Banks: []Bank{{}}, Threshold: 1},
	} {
		if _, err := e.Graph(s); !errors.Is(err, inspection.ErrInvalid) {
			t.Errorf("%s: %v, want ErrInvalid", name, err)
		}
	}
}

func TestPeakBoxHoldsOnlyTheHighestBlob(t *testing.T) {
	values := []float64{
		8, 1, 1, 1,
		1, 1, 9, 1,
		1, 4, 1, 6,
	}
	got := Size{Width: 4 * Stride, Height: 3 * Stride}.PeakBox(values, inspection.Size{Width: 400, Height: 30})
	if want := (inspection.Box{X1: 200, Y1: 10, X2: 400, Y2: 30}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

package train

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newRuntime(t *testing.T) *runtimes.Runtime {
	t.Helper()
	rt := must(runtimes.New(runtimes.Config{}, slog.New(slog.DiscardHandler)))
	t.Cleanup(func() { _ = rt.Close() })
	return rt
}

// trainSmall trains at the smallest input size, for speed.
func trainSmall(ctx context.Context, req Request) (*Model, error) {
	req.Side = graph.MinSide
	return Train(ctx, Config{}, req, slog.New(slog.DiscardHandler))
}

// engineScore runs model m on an image through the real inference engine, and returns the anomaly score.
func engineScore(t *testing.T, m *Model, im GoodImage) float64 {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "cover", "1")
	if err := WriteFiles(dir, m.Files()); err != nil {
		t.Fatal(err)
	}
	v := must(openFolder(dir))
	defer func() { _ = os.RemoveAll(v.copy) }()
	images := []GoldenImage{{Name: "a", Image: im.Image.Data.Bytes()}}
	found := must(v.infer(t.Context(), Config{}, 0.05, images, slog.New(slog.DiscardHandler)))[0].Expect
	if len(found) == 0 { // The score was too low to be reported.
		return 0
	}
	return found[0].Score
}

func withoutPlate(t *testing.T, number int, boxes ...inspection.Box) DefectImage {
	t.Helper()
	c := cover(t, number, parts.MissingPlate)
	return DefectImage{Name: c.Name, Image: c.Image, Boxes: boxes}
}

var middle = inspection.Box{X1: parts.Side / 4, Y1: parts.Side / 4, X2: parts.Side * 3 / 4, Y2: parts.Side * 3 / 4}

// Training computes anomaly scores in Go, whereas inference computes them in the exported ONNX graph. Both must give
// the same score for an image that was excluded from training.
func TestInferenceScoresMatchTrainingScores(t *testing.T) {
	if testing.Short() {
		t.Skip("trains a model")
	}
	images := append(covers(t, 9), cover(t, 50, parts.MissingPlate))
	backbone := graphtest.Backbone(t)
	scores := map[string]float64{}
	for name, req := range map[string]Request{
		"standard": {},
		"fine":     {Options: Options{Grade: graph.Fine}, Backbone: backbone},
	} {
		req.Good = readable(images)
		m := must(trainSmall(t.Context(), req))
		scores[name] = engineScore(t, m, images[9])
		if p := m.Images[9]; !p.Excluded || p.Score < 0.6 || math.Abs(scores[name]-p.Score) > 5e-4 {
			t.Errorf("%s: a node scores %.4f, training %.4f (left out: %v)", name, scores[name], p.Score, p.Excluded)
		}
	}
	if scores["standard"] == scores["fine"] {
		t.Errorf("scores %v: want another backbone in grade fine", scores)
	}
}

func TestTrainRebuildsAFineModelFromItsFiles(t *testing.T) {
	if testing.Short() {
		t.Skip("trains a model")
	}
	var progress []int
	first := must(trainSmall(t.Context(), Request{
		Options:  Options{Grade: graph.Fine},
		Backbone: graphtest.Backbone(t),
		Good:     readable(covers(t, 3)),
		Defects:  []DefectImage{withoutPlate(t, 51, middle)},
		Progress: func(done, total int) { progress = append(progress, total-done) },
	}))
	if !slices.Equal(progress, []int{4, 3, 2, 1, 0}) {
		t.Errorf("steps left: %v", progress)
	}
	d := first.Defects[0]
	if want := (inspection.Box{X1: 32, Y1: 32, X2: 96, Y2: 96}); d.Boxes[0] != want {
		t.Errorf("box %v, want %v", d.Boxes[0], want)
	}
	second := must(trainSmall(t.Context(), Request{
		Options:  Options{Grade: graph.GradeOf(first.Graph)},
		Backbone: first.Graph,
		Good:     readable(covers(t, 3)),
		Defects:  []DefectImage{withoutPlate(t, 51, middle)},
	}))
	if !bytes.Equal(first.Graph, second.Graph) {
		t.Error("the backbone in the first graph gives another graph")
	}
}

func TestTrainReportsUnusableDefects(t *testing.T) {
	if testing.Short() {
		t.Skip("trains a model")
	}
	misnamed := withoutPlate(t, 51)
	misnamed.Class = "*"
	m := must(trainSmall(t.Context(), Request{
		Good: readable(append(covers(t, 3), cover(t, 53, parts.MissingPlate))),
		Defects: []DefectImage{
			misnamed,
			withoutPlate(t, 52, inspection.Box{X1: 5000, X2: 5100, Y2: 100}),
			withoutPlate(t, 53),
		},
	}))
	want := []string{"choose another name", "outside the image", "the same image as 53"}
	says := func(s SkippedImage, want string) bool { return strings.Contains(s.Err.Error(), want) }
	if !slices.EqualFunc(m.Skipped, want, says) || len(m.Images) != 3 || len(m.Defects) != 1 {
		t.Errorf("%d good images, skipped %v; want 3 and %q", len(m.Images), m.Skipped, want)
	}
}

func TestDamagedBackboneIsRefused(t *testing.T) {
	file := graphtest.Backbone(t)
	flipped := slices.Clone(file)
	flipped[bytes.LastIndex(file, []byte("fc1.weight"))+100] ^= 1
	for name, backbone := range map[string][]byte{"none": nil, "cut": file[:len(file)/2], "one bit": flipped} {
		_, err := trainSmall(
			t.Context(),
			Request{Options: Options{Grade: graph.Fine}, Backbone: backbone, Good: readable(nil)},
		)
		if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), "make fine") {
			t.Errorf("%s: %v, want ErrInvalid with the remedy", name, err)
		}
	}
}

func TestTrainingStopsAtTheNextImage(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	steps := 0
	_, err := trainSmall(ctx, Request{
		Good: readable(covers(t, 3)),
		Progress: func(_, _ int) {
			steps++
			cancel()
		},
	})
	if !errors.Is(err, context.Canceled) || steps != 1 {
		t.Errorf("%v after %d steps, want Canceled after 1", err, steps)
	}
}

func TestCoresetKeepsRarePatch(t *testing.T) {
	f := features{rt: newRuntime(t), patches: 50, width: 2}
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		var image []float32
		for range f.patches {
			y, x := math.Sincos(random.Float64())
			image = append(image, float32(x), float32(y))
		}
		f.images = append(f.images, image)
	}
	const rare = 7777
	copy(f.patch(rare), []float32{-1, 0})
	b := must(f.coreset(t.Context(), falseIndices(make([]bool, 200)), 400, 200))
	if !slices.Contains(b.members, rare) || len(b.members) != 400 || b.heldOut[rare] < 1 {
		t.Errorf("%d members, the rare one: %v, at %v from other images",
			len(b.members), slices.Contains(b.members, rare), b.heldOut[rare])
	}
}

package train

import (
	"bytes"
	"cmp"
	"image"
	"log/slog"
	"math"
	"reflect"
	"strconv"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
	"github.com/assay-vision/assay/models"
)

// trainMultiscale trains a model with 8 x 8 patches at the coarser scale, for speed.
func trainMultiscale(t *testing.T, req Request) *Model {
	t.Helper()
	if testing.Short() {
		t.Skip("trains a model")
	}
	req.Grade = graph.Multiscale
	req.Side = graph.Multiscale.SideLike(graph.MinSide)
	if req.Backbone == nil {
		req.Backbone = graphtest.Backbone(t)
	}
	return must(Train(t.Context(), Config{}, req, slog.New(slog.DiscardHandler)))
}

// wantGraphToScoreAsTeaching compares the float graph with teaching, on an image that the model has not learned.
func wantGraphToScoreAsTeaching(t *testing.T, m *Model, outlier ScoredImage) {
	t.Helper()
	outputs := must(runModel(t.Context(), Config{}, m.Graph, []*image.NRGBA{outlier.Resized}))[0]
	if got := float64(outputs[0].Data[0]); !outlier.Excluded || math.Abs(got-outlier.Score) > 1e-3 {
		t.Errorf("the graph scores %.4f, teaching %.4f (left out: %v)", got, outlier.Score, outlier.Excluded)
	}
	if n := len(outputs[1].Data); n != 16*16 {
		t.Fatalf("got a heatmap of %d patches, want those of the finer scale", n)
	}
	for p, got := range outputs[1].Data {
		if math.Abs(float64(got)-outlier.heat[p]) > 2e-3 {
			t.Fatalf("patch %d: the graph scores %.4f, teaching %.4f", p, got, outlier.heat[p])
		}
	}
}

func TestMultiscaleGraphJoinsItsScalesAsTeachingDoes(t *testing.T) {
	good := readable(append(covers(t, 9), cover(t, 50, parts.MissingPlate)))
	m := trainMultiscale(t, Request{Options: Options{DryRun: true}, Good: good})
	wantGraphToScoreAsTeaching(t, m, m.Images[9])
	if got := engineScore(t, m, cover(t, 50, parts.MissingPlate)); math.Abs(got-m.Images[9].Score) > 1e-3 {
		t.Errorf("a node scores %.4f, teaching %.4f", got, m.Images[9].Score)
	}
	if graph.GradeOf(m.Graph) != graph.Multiscale {
		t.Fatalf("the graph has the grade %s", graph.GradeOf(m.Graph))
	}
	again := trainMultiscale(t, Request{Options: Options{DryRun: true}, Good: good, Backbone: m.Graph})
	if !bytes.Equal(again.Graph, m.Graph) {
		t.Error("the backbone in the first graph gives another graph")
	}
}

func TestMultiscaleLearnsFromBadPartsInBothGraphs(t *testing.T) {
	spot := image.Rect(64, 32, 96, 64)
	surface := func(seed int, rough image.Rectangle) GoodImage {
		return asPNG(t, strconv.Itoa(seed), grain(seed, func(p image.Point) float64 {
			if p.In(rough) {
				return 60
			}
			return 20
		}))
	}
	var good []GoodImage
	var req Request
	for n := range 12 {
		good = append(good, surface(n, image.Rectangle{}))
		bad := surface(50+n, spot)
		boxes := []inspection.Box{inspection.BoxOf(spot)}
		req.Defects = append(req.Defects, DefectImage{Name: bad.Name, Image: bad.Image, Boxes: boxes, Class: "rough"})
	}
	req.Good = readable(append(good, surface(99, image.Rect(0, 0, 64, 128))))
	m := trainMultiscale(t, req)
	for k, s := range m.float.scorers {
		if s.DefectHead == nil {
			t.Fatalf("scale %d has no defect head", k)
		}
	}
	wantGraphToScoreAsTeaching(t, m, m.Images[12])
	files, _ := filesOf(t, m)
	if files[graph.Int8File] == nil {
		t.Fatalf("the version has no int8 graph, whose scores differ by %.3f", m.Int8Deviation)
	}
	files[models.ManifestFile] = models.WithoutSections(files[models.ManifestFile], "variants")
	for _, name := range []string{models.GraphFile, graph.Int8File} {
		files[models.GraphFile] = files[name]
		inspect := inspector(t, "{name: a, model: a, classes: {'*': {review_at: 0.6}}, budget: 1m}", files)
		if j := inspect(surface(100, image.Rectangle{}).Image); j.Verdict != inspection.Pass {
			t.Errorf("%s: a good part gets %v with %+v", name, j.Verdict, j.Defects)
		}
		moved := spot.Add(image.Pt(-48, 48))
		called := inspect(surface(101, moved).Image).Called()
		if len(called) == 0 || called[0].Class != "rough" || called[0].Box.Overlap(inspection.BoxOf(moved)) == 0 {
			t.Errorf("%s: got %+v, want a rough spot at %v", name, called, moved)
		}
	}
}

func TestMultiscaleIsSuggestedButNeverChosen(t *testing.T) {
	// The grade fine takes 100 ms, and the grade multiscale 500 ms.
	planFor := func(pixels int) planner {
		return func(grade graph.Grade, side int) (*Model, time.Duration, error) {
			m := &Model{
				Grade:  grade,
				Size:   grade.SizeFor(1, side),
				Frames: []inspection.Size{{Width: pixels, Height: 1}},
			}
			if grade == graph.Multiscale {
				return m, 500 * time.Millisecond, nil
			}
			return m, 100 * time.Millisecond, nil
		}
	}
	const large = minMultiscalePixels
	cost := MultiscaleCost{PartTime: 500 * time.Millisecond, FinePartTime: 100 * time.Millisecond, ImageFactor: 3.0625}
	tooSlow := cost
	tooSlow.TooSlowFor = 900 * time.Millisecond
	for name, c := range map[string]struct {
		req    Request
		pixels int
		want   *MultiscaleCost
	}{
		"enough time":        {Request{Options: Options{CycleTime: time.Second}}, large, &cost},
		"too little time":    {Request{Options: Options{CycleTime: 999 * time.Millisecond}}, large, nil},
		"two views":          {Request{Options: Options{CycleTime: time.Second}, RunsPerPart: 2}, large, nil},
		"no stated time":     {Request{Budget: time.Minute}, large, nil},
		"a divided region":   {Request{Options: Options{CycleTime: time.Minute}, Cells: models.Cells{"a", "b"}}, large, nil},
		"a small area":       {Request{Options: Options{CycleTime: time.Minute}}, large - 1, nil},
		"the grade standard": {Request{Options: Options{Grade: graph.Standard, CycleTime: time.Minute}}, large, nil},
		"chosen":             {Request{Options: Options{Grade: graph.Multiscale}}, 1, &cost},
		"chosen, too slow":   {Request{Options: Options{Grade: graph.Multiscale, CycleTime: tooSlow.TooSlowFor}}, large, &tooSlow},
		"taught again":       {Request{Options: Options{Grade: graph.Multiscale}, Budget: tooSlow.TooSlowFor}, large, &tooSlow},
	} {
		c.req.Backbone = []byte("backbone")
		m := must(c.req.choose(planFor(c.pixels)))
		untrained := func(grade graph.Grade, side int) *Model {
			other, _, _ := planFor(c.pixels)(grade, side)
			return other
		}
		got := c.req.multiscaleCost(m, untrained, func(m *Model) float64 {
			return map[graph.Grade]float64{graph.Fine: 1, graph.Multiscale: 5}[m.Grade]
		})
		if !reflect.DeepEqual(got, c.want) || m.Grade != cmp.Or(c.req.Grade, graph.Fine) {
			t.Errorf("%s: got the grade %s and %+v, want %+v", name, m.Grade, got, c.want)
		}
	}
}

package train

import (
	"bytes"
	"image"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strconv"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
	"github.com/assay-vision/assay/models"
)

func newCache(t *testing.T) *diskcache.Cache {
	return &diskcache.Cache{Dir: t.TempDir(), MaxBytes: 1 << 30}
}

func entriesOf(c *diskcache.Cache) []string {
	return must(filepath.Glob(filepath.Join(c.Dir, "*.entry")))
}

func TestModelDependsOnNeitherTheCacheNorTheCores(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	good := covers(t, 10)
	req := Request{Options: Options{Grade: graph.Fine, Side: graph.MinSide}, Backbone: graphtest.Backbone(t)}
	req.Colour = models.ColourCompared
	version := func(cache *diskcache.Cache, left, images int) map[string][]byte {
		cfg := Config{Cache: cache}
		req.Good = readable(good[:images])
		a := Alignment{Box: image.Rect(left, 0, left+160, 160)}
		m := must(a.Train(t.Context(), cfg, req, slog.New(slog.DiscardHandler)))
		files, _, err := m.Version(t.Context(), cfg, models.Training{Background: models.BackgroundVisible}, nil)
		return must(files, err)
	}
	want := version(nil, 0, 10)
	runtime.GOMAXPROCS(3)
	cache := newCache(t)
	check := func(state string) {
		for name, got := range version(cache, 0, 10) {
			if !bytes.Equal(got, want[name]) {
				t.Errorf("%s differs with a cache that is %s", name, state)
			}
		}
	}
	version(cache, 8, 3)
	version(cache, 0, 6)
	check("filled from another box and from fewer images")
	check("complete")
	for _, path := range entriesOf(cache) {
		data := must(os.ReadFile(path))
		data[len(data)/2] ^= 0x40
		must(0, os.WriteFile(path, data, 0o600))
	}
	check("damaged")
}

func TestFeaturesAreKeyedByAllThatTheyDependOn(t *testing.T) {
	tr := trainer{rt: newRuntime(t), cache: newCache(t), parts: []int{0}}
	tr.set.images = []*image.NRGBA{grain(1, func(image.Point) float64 { return 9 })}
	e := graph.Extractor{Size: graph.SizeFor(1, graph.MinSide)}
	for _, c := range []struct {
		name       string
		change     func()
		newEntries int
	}{
		{"a first image", func() {}, 1},
		{"labels", func() { e.Labelled = true }, 0},
		{"colour", func() { e.Colour = true }, 0},
		{"one pixel", func() { tr.set.images[0].Pix[40]++ }, 1},
		{"int8", func() { e.Int8 = true }, 1},
		{"a mask", func() { e.Mask = make(graph.Mask, e.Size.Width*e.Size.Height) }, 1},
		{"a backbone of two stages", func() { e.DINO = must(graph.ReadDINO(graphtest.Backbone(t))) }, 2},
	} {
		before := len(entriesOf(tr.cache))
		c.change()
		must(tr.extract(t.Context(), e, func() {}))
		if got := len(entriesOf(tr.cache)) - before; got != c.newEntries {
			t.Errorf("%s: got %d new entries, want %d", c.name, got, c.newEntries)
		}
	}
}

func TestCorrectedLabelRunsNoBackbone(t *testing.T) {
	req := markedRequest(t, 4, "red left", "blue left")
	req.Side = graph.MinSide
	cfg := Config{Cache: newCache(t)}
	first := must(TrainClassifier(t.Context(), cfg, req))
	entries := len(entriesOf(cfg.Cache))
	req.Examples[0].Class = "blue left"
	corrected := must(TrainClassifier(t.Context(), cfg, req))
	// The time is stored with the features, and a new run would not repeat it to the nanosecond.
	if corrected.PartTime != first.PartTime || len(entriesOf(cfg.Cache)) != entries {
		t.Error("the backbone has run again")
	}
	fresh := must(TrainClassifier(t.Context(), Config{}, req))
	if !bytes.Equal(must(corrected.classifier.Graph()), must(fresh.classifier.Graph())) {
		t.Error("the classifier differs from one that was taught without the cache")
	}
}

func TestCachedCropNeedsNoCutterAndBelongsToItsAlignment(t *testing.T) {
	cache := newCache(t)
	frame := covers(t, 1)[0].Image
	for i, c := range []struct {
		maxShift float64
		symmetry int // Teaching proposes 1 for a part without symmetry, and a saved recipe then has 0.
		cutters  int
	}{{0, 1, 1}, {0, 1, 0}, {0, 0, 0}, {5, 0, 1}} {
		ref := inspection.ReferenceSpec{MaxShiftPx: c.maxShift}
		ref.Symmetry = c.symmetry
		cutter := NewCutter(ref, cache)
		crops, _, err := cutter.SurfaceCrops(frame, "", false, image.Rect(0, 0, 32, 32))
		if len(must(crops, err)) != 1 || len(cutter.idle) != c.cutters {
			t.Errorf("call %d has used %d cutters, want %d", i, len(cutter.idle), c.cutters)
		}
		cutter.Close()
	}
}

func TestCoresetOfSomeImagesEqualsTheSelectionAmongAll(t *testing.T) {
	f := features{rt: newRuntime(t), cache: newCache(t), patches: 16, width: 4}
	for i := range 100 {
		var values []float32
		for _, v := range grain(i, func(image.Point) float64 { return 60 }).Pix[:4*f.patches*f.width] {
			values = append(values, float32(v)/512) // These values give exact products.
		}
		f.images = append(f.images, pick(values, multiples(4, f.patches*f.width)))
		f.parts = append(f.parts, 500-i)
	}
	sources := multiples(2, 50)
	want := f.emptyBank()
	must(0, want.add(t.Context(), f.all(), f.sample(sources, 64)))
	must(0, want.grow(t.Context(), sources, 64))
	for _, state := range []string{"empty", "filled"} {
		if got := must(f.coreset(t.Context(), sources, 128, 64)); !reflect.DeepEqual(got, want) {
			t.Errorf("the banks differ if the cache is %s", state)
		}
	}
}

func multiples(of, count int) (all []int) {
	for i := range count {
		all = append(all, i*of)
	}
	return all
}

func TestCacheDoesNotVouchForADamagedBackbone(t *testing.T) {
	cache := newCache(t)
	file := bytes.Clone(graphtest.Backbone(t))
	must(graph.ReadCachedDINO(file, cache))
	file[bytes.LastIndex(file, []byte("fc1.weight"))+100] ^= 1
	if _, err := graph.ReadCachedDINO(file, cache); err == nil {
		t.Error("the damaged weights were accepted")
	}
}

func TestManyImagesGiveAnInt8GraphAndReportAnAddedOutlier(t *testing.T) {
	const ordinary = 2*statisticImages + 6
	var good []GoodImage
	for i := range ordinary + 2 {
		im := grain(i, func(p image.Point) float64 { return float64(p.X % 32) })
		if i == ordinary {
			im = marked("red left", 1)
		}
		good = append(good, asPNG(t, strconv.Itoa(i), im))
		good[i].Added = i >= ordinary
	}
	m := trainFine(t, Request{Good: readable(good)})
	if !m.Images[ordinary].KeptOutlier || m.Images[ordinary+1].KeptOutlier {
		t.Errorf("want only the foreign image reported as an outlier; it was: %t", m.Images[ordinary].KeptOutlier)
	}
	if m.Int8Graph == nil || !(m.Int8Deviation > 0) {
		t.Errorf("the int8 graph deviates by %g, want a small, measured deviation", m.Int8Deviation)
	}
}

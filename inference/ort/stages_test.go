package ort

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// taughtModel returns an anomaly model like those from "assay teach", but with random data. If hiddenKey is not empty,
// that key in the graph's metadata is misspelt, so that the runtime does not see it.
func taughtModel(t *testing.T, e graph.Extractor, hiddenKey string) *models.Model {
	s := graph.Scorer{Threshold: 1, LateRatio: 1}
	random := rand.New(rand.NewPCG(uint64(e.Size.Width), 0))
	for _, i := range e.BankMaps() {
		patches := make([]float32, 16*e.Widths()[i])
		for k := range patches {
			patches[k] = (random.Float32() - 0.5) / 8
		}
		colours := patches[:16*graph.ColourWidth]
		s.Banks = append(s.Banks, graph.Bank{Patches: patches, Weight: 1, Colours: colours, ColourGain: 5})
	}
	file := must(e.Graph(slices.Repeat([]graph.Scorer{s}, len(e.Scales()))...))
	if hiddenKey != "" {
		file = bytes.Replace(file, []byte(hiddenKey), []byte(hiddenKey[:1]+"_"+hiddenKey[2:]), 1)
	}
	files := fstest.MapFS{
		"m/1/model.onnx": {Data: file},
		"m/1/model.yaml": {Data: e.Manifest(models.DecodeFull, 2, 0, nil)},
	}
	m := must(must(models.Open(models.Root{Name: t.Name(), FS: files})).Get("m", "1"))
	return sessiontest.WithManifest(m, func(m *models.Manifest) { m.BatchSizes = []int{1, 2} })
}

// firstAnswer returns the outputs for the first sample of a batch of noise.
func firstAnswer(t *testing.T, s backend.Session, size int) (values []float32) {
	b := sessiontest.Lease(t, s, size)
	defer b.Release()
	must(rand.NewChaCha8([32]byte{}).Read(b.Inputs()[0]))
	for _, o := range must(b.Run()) {
		values = append(values, sessiontest.Part(o, 0)...)
	}
	return values
}

func TestTaughtModelsOfAnySizeShareTheirBackbone(t *testing.T) {
	if testing.Short() {
		t.Skip("loads models")
	}
	dino := must(graph.ReadDINO(graphtest.Backbone(t)))
	for name, square := range map[string]graph.Extractor{
		"standard":              {},
		"standard, int8":        {Int8: true},
		"fine":                  {DINO: dino},
		"fine, int8":            {DINO: dino, Int8: true},
		"fine, selecting":       {DINO: dino, Selects: true},
		"fine, selecting, int8": {DINO: dino, Selects: true, Int8: true},
		"multiscale":            {DINO: dino},
		"multiscale, int8":      {DINO: dino, Selects: true, Int8: true},
	} {
		t.Run(name, func(t *testing.T) {
			square.Size = graph.SizeFor(1, graph.MinSide)
			wide := square
			wide.Colour = true
			square.Selects = false // A model with all patches shares both stages with one that selects.
			wide.Size = graph.SizeFor(2, graph.MinSide)
			if strings.HasPrefix(name, "multiscale") { // Both of its scales share the stages of the grade fine.
				wide.Size = graph.Multiscale.SizeFor(2, graph.MinSide)
			}
			wide.Mask = graph.NewMask(
				wide.Size,
				inspection.Size{Width: 9, Height: 9},
				[]inspection.Box{{X2: 3, Y2: 3}},
			)
			var sessions []backend.Session
			chunks := map[string][]byte{}
			for _, e := range []graph.Extractor{square, wide} {
				m := taughtModel(t, e, "")
				sessions = append(sessions, open(t, m))
				maps.Copy(chunks, must(m.Chunks()))
			}
			maps.DeleteFunc(
				chunks,
				func(name string, data []byte) bool { return !models.Describe(name, data).IsShared() },
			)
			stages := len(wide.BankMaps())
			if n := len(backbones.byKey); n != stages || len(chunks) != 1 {
				t.Fatalf("got %d stages in memory and %d backbones on disk, want %d and 1", n, len(chunks), stages)
			}
			must(0, sessions[0].Close())
			if len(backbones.byKey) != stages {
				t.Fatal("the model that compares colours does not use the shared backbone")
			}
			got := firstAnswer(t, sessions[1], 1)
			// Without the first key, the graph runs whole. Without the second, only its first stage is shared.
			for _, key := range []string{onnx.BackboneKey, `"Second"`} {
				other := open(t, taughtModel(t, wide, key))
				if d := sessiontest.LargestDifference(got, firstAnswer(t, other, 1)); !(d < 1e-5) {
					t.Errorf("the scores differ by %g from those of the graph without %s", d, key)
				}
				must(0, other.Close())
			}
			largest := slices.Max(sessions[1].BatchSizes())
			if runsAlone := wide.DINO != nil &&
				wide.Int8; runsAlone != (largest == 1) ||
				sessions[1].Fallbacks() != nil {
				t.Errorf("got batches of up to %d, and the warnings %q", largest, sessions[1].Fallbacks())
			}
			if !slices.Equal(got, firstAnswer(t, sessions[1], largest)) {
				t.Error("the scores depend on the batch")
			}
			if err := sessions[1].Close(); err != nil || len(backbones.byKey) != 0 {
				t.Errorf("got %v and %d backbones after the last model, want none", err, len(backbones.byKey))
			}
		})
	}
}

func TestStructureOfATaughtGraphIgnoresOnlyItsMemoryBank(t *testing.T) {
	dino := must(graph.ReadDINO(graphtest.Backbone(t)))
	structure := func(e graph.Extractor, patches int) string {
		s := graph.Scorer{Threshold: float64(patches), LateRatio: 1}
		for _, i := range e.BankMaps() {
			bank := slices.Repeat([]float32{0.05}, patches*e.Widths()[i])
			s.Banks = append(s.Banks, graph.Bank{Patches: bank, Weight: 1})
		}
		return string(must(onnx.Structure(must(e.Graph(s)))))
	}
	size := graph.SizeFor(1, graph.MinSide)
	seen := map[string]bool{}
	for i, e := range []graph.Extractor{
		{Size: size},
		{Size: graph.SizeFor(2, graph.MinSide)},
		{Size: size, Int8: true},
		{Size: size, Int8: true, DINO: dino},
		{Size: size, Int8: true, DINO: dino, Selects: true},
	} {
		small := structure(e, 16)
		if large := structure(e, 1200); seen[small] || small != large {
			t.Errorf("graph %d: seen before: %v; got\n%s\n%s", i, seen[small], small, large)
		}
		seen[small] = true
	}
}

//go:build gocv_specific_modules

package inference

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/png"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// goldenRuntime is a fake Runtime for testing a model's self-test (its golden set). The model normally detects one spot
// with score 0.9. A test can make the score wrong for certain batch sizes, threading modes or model variants.
type goldenRuntime struct {
	off func(size int, parallel bool) bool
	// wrong lists the model variants that give wrong scores. An entry may add a batch size: "int8 4" means that the
	// int8 variant is wrong only for batches of 4.
	wrong []string

	mu sync.Mutex
	// ran counts the runs for each batch size and threading mode, under keys such as "1", "4" or "1 parallel".
	ran          map[string]int
	open, leased int
	opened       []string // opened lists the model variants in the order in which they were opened.
}

func (o *goldenRuntime) Open(_ context.Context, _ *models.Model, options backend.OpenOptions) (backend.Session, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.open++
	o.opened = append(o.opened, options.Variant)
	return &goldenSession{o, options.Variant}, nil
}

type goldenSession struct {
	*goldenRuntime
	graph string
}

func (s *goldenSession) BatchSizes() []int   { return []int{1, 4} }
func (s *goldenSession) Device() string      { return backend.CPU }
func (s *goldenSession) Fallbacks() []string { return nil }

func (s *goldenSession) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open--
	return nil
}

func (s *goldenSession) Lease(size int) (backend.Batch, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leased++
	return &goldenBatch{
		goldenRuntime: s.goldenRuntime,
		graph:         s.graph,
		size:          size,
		input:         make([]byte, size*8*8*4),
	}, nil
}

type goldenBatch struct {
	*goldenRuntime
	graph string
	size  int
	input []byte
}

func (b *goldenBatch) Inputs() [][]byte                      { return [][]byte{b.input} }
func (b *goldenBatch) Run() ([]decode.Output, error)         { return b.run(false) }
func (b *goldenBatch) RunParallel() ([]decode.Output, error) { return b.run(true) }

func (b *goldenBatch) Release() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.leased--
}

func (b *goldenBatch) run(parallel bool) ([]decode.Output, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	way := map[int]string{1: "1", 4: "4"}[b.size]
	if parallel {
		way += " parallel"
	}
	b.ran[way]++
	scores := decode.Output{Name: "s", Shape: []int64{int64(b.size), 1, 1}}
	boxes := decode.Output{Name: "b", Shape: []int64{int64(b.size), 1, 4}}
	for at := range b.size {
		score := float32(0.9)
		if b.off != nil && b.off(b.size, parallel) && at == b.size-1 { // only the last sample is wrong
			score = 0.8
		}
		if slices.Contains(b.wrong, b.graph) || slices.Contains(b.wrong, fmt.Sprint(b.graph, " ", b.size)) {
			score = 0.7
		}
		scores.Data = append(scores.Data, score)
		boxes.Data = append(boxes.Data, 0.25, 0.25, 0.75, 0.75)
	}
	return []decode.Output{scores, boxes}, nil
}

// goldenModel is the name of the model in goldenModels.
const goldenModel = "spots"

// goldenPNG returns a grey image of the model's input size.
func goldenPNG(t *testing.T) []byte {
	t.Helper()
	im := image.NewGray(image.Rect(0, 0, 8, 8))
	for i := range im.Pix {
		im.Pix[i] = 200
	}
	var b bytes.Buffer
	mustSucceed(t, png.Encode(&b, im))
	return b.Bytes()
}

func goldenRecipe() *inspection.Recipe {
	return &inspection.Recipe{
		Name:     "r",
		Digest:   "d",
		Model:    inspection.ModelSelector{Name: goldenModel},
		ReportAt: 0.1,
		Fallback: inspection.Fail,
		Classes:  map[string]inspection.ClassRule{"*": {ReviewAt: 0.5, RejectAt: 0.5}},
	}
}

// goldenModels returns a repository with one model, which has the given variants and two self-test ("golden") images.
func goldenModels(t *testing.T, variants ...string) *models.Repository {
	t.Helper()
	manifest := `task: detect
inputs: [{name: x, layout: NCHW, width: 8, height: 8, color: gray, resize: none}]
output: {decoder: ssd, tensors: {scores: s, boxes: b}}
labels: [spot]
batch_sizes: [1, 4]
golden:
  images:
    - {image: golden/a.png, expect: [{class: spot, score: 0.9, box: [2, 2, 6, 6]}]}
    - {image: golden/b.png, expect: [{class: spot, score: 0.9, box: [2, 2, 6, 6]}]}
`
	files := fstest.MapFS{
		"spots/1/model.onnx":   {Data: []byte("g")},
		"spots/1/golden/a.png": {Data: goldenPNG(t)},
		"spots/1/golden/b.png": {Data: goldenPNG(t)},
	}
	for i, name := range variants {
		if i == 0 {
			manifest += "variants:\n"
		}
		manifest += fmt.Sprintf("  - {name: %s, file: %[1]s.onnx}\n", name)
		files["spots/1/"+name+".onnx"] = &fstest.MapFile{Data: []byte(name)}
	}
	files["spots/1/model.yaml"] = &fstest.MapFile{Data: []byte(manifest)}
	repo, err := models.Open(models.Root{Name: "here", FS: files})
	if err != nil {
		t.Fatal(err)
	}
	return repo
}

// Prepare runs a model's self-test (its golden set) with different batch sizes and threading modes. If any run gives a
// wrong result, the model must not become ready, and the error must describe the difference.
func TestPrepareChecksGoldenSetInEveryMode(t *testing.T) {
	r := goldenRecipe()
	for _, c := range []struct {
		name string
		off  func(size int, parallel bool) bool
		want bool
	}{
		{"as expected", nil, true},
		{"off in the smallest batch", func(size int, parallel bool) bool { return size == 1 && !parallel }, false},
		{"off in the largest batch", func(size int, parallel bool) bool { return size == 4 && !parallel }, false},
		{"off with all threads", func(size int, parallel bool) bool { return size == 1 && parallel }, false},
		{"off with all threads in the largest batch", func(size int, parallel bool) bool { return size == 4 && parallel }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := &goldenRuntime{off: c.off, ran: map[string]int{}}
			e, err := New(Config{Threads: 2}, o, goldenModels(t), "n", slog.New(slog.DiscardHandler),
				prometheus.NewRegistry())
			if err != nil {
				t.Fatal(err)
			}
			ref, err := e.Prepare(t.Context(), r)
			state := e.Models()[0]
			if c.want {
				if err != nil || state.State != StateReady || o.open != 1 {
					t.Errorf("got %v, %s, %d sessions open; want ready", err, state.State, o.open)
				}
				e.Release(r, ref)
			} else {
				says := "golden/a.png: spot at [2.0 2.0 6.0 6.0] score 0.800, want 0.900 +- 0.02"
				// The fake corrupts only the last sample of a batch. In a batch of 4, that sample is b.png.
				if c.want = o.off(4, false) || o.off(4, true); c.want {
					says = strings.Replace(says, "a.png", "b.png", 1)
				}
				if !errors.Is(err, inspection.ErrGolden) || !strings.Contains(err.Error(), says) ||
					!strings.Contains(err.Error(), "graph default on cpu") {
					t.Errorf("got %v, want ErrGolden that says %s", err, says)
				}
				if state.State != StateFailed || !strings.Contains(state.Message, says) {
					t.Errorf("got %s, %q; want failed, and why", state.State, state.Message)
				}
			}
			if o.open != 0 || o.leased != 0 {
				t.Errorf("%d sessions are open, %d batches leased; want none", o.open, o.leased)
			}
			if want := map[string]int{
				"1":          2,
				"1 parallel": 2,
				"4":          1,
				"4 parallel": 1,
			}; len(o.ran) != len(want) || o.ran["1"] != 2 || o.ran["1 parallel"] != 2 || o.ran["4"] != 1 ||
				o.ran["4 parallel"] != 1 {
				t.Errorf("ran %v, want %v", o.ran, want)
			}
			if err := e.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}

// Like Prepare, Retain must run the model's self-test (its golden set). Recipes that use the same model must share the
// session that Retain opened.
func TestHoldChecksAndSharesModel(t *testing.T) {
	o := &goldenRuntime{ran: map[string]int{}}
	e, err := New(Config{Threads: 1}, o, goldenModels(t), "n", slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	ref, release, err := e.Retain(t.Context(), goldenModel, "1")
	if err != nil || ref.Version != "1" || o.ran["1"] != 2 {
		t.Fatalf("got %v, %v after %v", ref, err, o.ran)
	}
	r := &inspection.Recipe{
		Name:     "r",
		Digest:   "d",
		Model:    inspection.ModelSelector{Name: goldenModel, Version: "9"},
		ReportAt: 0.1,
		Classes:  map[string]inspection.ClassRule{"*": {ReviewAt: 0.5, RejectAt: 0.5}},
	}
	if got, err := e.PrepareOn(t.Context(), r, "1"); err != nil || got != ref || o.open != 1 {
		t.Errorf("prepared on it: got %v, %v with %d sessions; want the one that is open", got, err, o.open)
	}
	release()
	if o.open != 1 {
		t.Error("released with a recipe on it, the model was unloaded")
	}
	e.Release(r, ref)
	if o.open != 0 || len(e.Models()) != 0 {
		t.Errorf("%d sessions are open, states %v; want none", o.open, e.Models())
	}
	o.off = func(int, bool) bool { return true }
	if _, _, err := e.Retain(t.Context(), goldenModel, "1"); !errors.Is(err, inspection.ErrGolden) || o.open != 0 {
		t.Errorf("off: got %v with %d sessions open, want ErrGolden and none", err, o.open)
	}
	if err := e.Close(); err != nil {
		t.Error(err)
	}
	if _, _, err := e.Retain(t.Context(), goldenModel, "1"); !errors.Is(err, inspection.ErrClosed) {
		t.Errorf("closed: got %v, want ErrClosed", err)
	}
}

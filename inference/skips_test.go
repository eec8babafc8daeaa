package inference

import (
	"bytes"
	"context"
	"image"
	"log/slog"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// skipping returns an engine whose model shrinks images by a filter, made ready for a recipe, with what it logs.
func skipping(t *testing.T, filter string, tiling inspection.Tiling) (*Engine, *bytes.Buffer, func(w, h int)) {
	t.Helper()
	manifest := strings.Replace(spotsManifest, "resize: none", "resize: stretch"+filter, 1)
	repo, err := models.Open(
		models.Root{
			Name: "test",
			FS: fstest.MapFS{
				"spots/1/model.yaml": {Data: []byte(manifest)},
				"spots/1/model.onnx": {Data: []byte("g")},
			},
		},
	)
	quiet(t, err)
	var said bytes.Buffer
	e, err := New(
		Config{Threads: 1},
		&spots{},
		repo,
		"n",
		slog.New(slog.NewTextHandler(&said, &slog.HandlerOptions{Level: slog.LevelWarn})),
		prometheus.NewRegistry(),
	)
	quiet(t, err)
	t.Cleanup(func() { quiet(t, e.Close()) })
	r := &inspection.Recipe{
		Name:          "r",
		Digest:        "r",
		Model:         inspection.ModelSelector{Name: "spots"},
		Tiling:        tiling,
		Classes:       map[string]inspection.ClassRule{"*": {ReviewAt: 0.5, RejectAt: 0.5}},
		ReportAt:      0.05,
		MaxCandidates: 100,
	}
	ref, err := e.Prepare(context.Background(), r)
	quiet(t, err)
	return e, &said, func(w, h int) {
		t.Helper()
		_, err := e.Inspect(
			context.Background(),
			inspection.Job{
				Frame:  inspection.Frame{Recipe: "r", Image: grey(w, h, image.Rectangle{}, 0, nil)},
				Recipe: r,
				Model:  ref,
			},
		)
		quiet(t, err)
	}
}

// warned checks how often the engine warned, how many frames it counted, and of which size its status speaks.
func warned(t *testing.T, e *Engine, said *bytes.Buffer, times, frames int, size string) {
	t.Helper()
	if got := strings.Count(said.String(), "model does not see every pixel"); got != times {
		t.Errorf("warned %d times, want %d:\n%s", got, times, said)
	}
	if got := valueOf(t, e.metrics.skipped.WithLabelValues("spots", "1")); got != float64(frames) {
		t.Errorf("%v frames are counted, want %d", got, frames)
	}
	status := e.Models()[0].Skips
	if size == "" && status != "" || !strings.Contains(status, size) {
		t.Errorf("the status says %q, want %q", status, size)
	}
}

func TestAFilterThatSkipsPixelsSaysSo(t *testing.T) {
	e, said, inspect := skipping(t, ", interpolation: linear", inspection.Tiling{})
	inspect(64, 64)
	warned(t, e, said, 0, 0, "")
	inspect(96, 64)
	inspect(96, 64)
	warned(t, e, said, 1, 2, "images of 96 x 64 px are shrunk 3 times")
	inspect(64, 256)
	inspect(96, 96)
	warned(t, e, said, 3, 4, "images of 64 x 256 px are shrunk 8 times")
}

func TestSkippedPixelsAreForeseen(t *testing.T) {
	tiles := inspection.Tiling{Width: 128, Height: 128, Overlap: 16}
	e, said, inspect := skipping(t, ", interpolation: linear", tiles)
	warned(t, e, said, 1, 0, "images of 128 x 128 px are shrunk 4 times")
	inspect(300, 200) // once, however many tiles it has
	warned(t, e, said, 1, 1, "images of 128 x 128 px")
}

func TestOtherFiltersSkipNothing(t *testing.T) {
	for _, filter := range []string{"", ", interpolation: antialias", ", interpolation: area"} {
		e, said, inspect := skipping(t, filter, inspection.Tiling{})
		inspect(2000, 1000)
		warned(t, e, said, 0, 0, "")
	}
}

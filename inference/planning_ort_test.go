//go:build gocv_specific_modules

package inference_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/models"
)

// This test checks only that a real model can be profiled and run. The fastest setting depends on the machine, so
// planning_test.go tests the choice of setting with a fake runtime.
func TestRealModelIsProfiledAndRuns(t *testing.T) {
	if testing.Short() {
		t.Skip("measures a real model")
	}
	config := inference.Config{Threads: 2, Planning: device.Planning{Budget: 2 * time.Minute}}
	log := slog.New(slog.NewTextHandler(t.Output(), nil))
	e, err := inference.New(config, newORT(t), quickModels(t), "node-a", log, prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.Close() })
	job := prepareRecipe(t, e, pairRecipe(t))
	if _, err := e.Inspect(t.Context(), job(jobOf(1, asJPEG(t, board(true))))); err != nil {
		t.Fatal(err)
	}
	p, err := e.Profile(t.Context(), "pcb-pair", "", false)
	if err != nil {
		t.Fatal(err)
	}
	if runs := p.Drift.SingleThread.Runs + p.Drift.Parallel.Runs; !p.Loaded || runs != 1 {
		t.Errorf("loaded %v with %d monitored runs, want the one frame", p.Loaded, runs)
	}
	measuredIntraOp := false
	for _, point := range p.Plan.Surface {
		measuredIntraOp = measuredIntraOp || point.Threads == 2
		if point.Median <= 0 || point.P99 < point.Median || point.Runs < 3 {
			t.Errorf("got the point %+v, want its times", point)
		}
	}
	if !measuredIntraOp {
		t.Errorf("no point with two intra-op threads in %+v", p.Plan.Surface)
	}
}

// If the manifest lists a model variant that cannot run, the default variant must still load.
func TestBrokenVariantFallsBackToDefaultGraph(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	good, err := shippedModels(t).Get("pcb-pair", "")
	if err != nil {
		t.Fatal(err)
	}
	graph, err := good.Graph()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	version := filepath.Join(dir, "pcb-pair", "1")
	if err := os.MkdirAll(filepath.Join(version, "golden"), 0o750); err != nil {
		t.Fatal(err)
	}
	files, err := good.GoldenFiles()
	if err != nil {
		t.Fatal(err)
	}
	files["model.onnx"] = graph
	files["model.int8.onnx"] = []byte("noise")
	files["model.yaml"] = good.Text()
	for name, data := range files {
		if err := os.WriteFile(filepath.Join(version, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	repo, err := models.Open(models.Dir(dir))
	if err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	e, err := inference.New(inference.Config{Threads: 1, Planning: device.Planning{Budget: time.Second}},
		newORT(t), repo, "n", slog.New(slog.NewTextHandler(&log, nil)), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	judge := prepareRecipe(t, e, pairRecipe(t))
	if _, err := e.Inspect(t.Context(), judge(jobOf(1, asJPEG(t, board(true))))); err != nil {
		t.Error(err)
	}
	if err := e.Close(); err != nil {
		t.Error(err)
	}
	if !strings.Contains(log.String(), "is not profiled") || !strings.Contains(log.String(), "graph int8") {
		t.Errorf("the log does not name the bad graph:\n%s", &log)
	}
}

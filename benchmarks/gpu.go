package benchmarks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/assay-vision/assay/internal/loadgen"
)

// The simulated GPU runs its batches in order. One takes gpuOverhead, and gpuPerSample for each of its samples.
const (
	gpuOverhead     = 50 * time.Millisecond
	gpuPerSample    = 5 * time.Millisecond
	gpuLargestBatch = 32
	gpuBudget       = 600 * time.Millisecond
	gpuModel        = "tiny"
)

// gpuDeadlines measures the share of frames that a node with a simulated GPU judges in time, by its number of threads.
func gpuDeadlines(ctx context.Context, s *suite) error {
	if s.FailpointProgram == "" {
		return errNoFailpoints
	}
	w, err := s.load(ctx, gpuModel)
	if err != nil {
		return err
	}
	dir := filepath.Join(s.Dir, s.id)
	if err := writeGPUModel(s.Models, filepath.Join(dir, "models")); err != nil {
		return err
	}
	if err := writeRecipe(filepath.Join(dir, "recipes"), gpuModel); err != nil {
		return err
	}
	for _, threads := range []int{1, 2, 8, 16} {
		if err := s.measureGPUNode(ctx, w, dir, threads); err != nil {
			return err
		}
	}
	return nil
}

// writeGPUModel copies the model, and lets it take batches of up to gpuLargestBatch.
func writeGPUModel(from, to string) error {
	if err := os.CopyFS(filepath.Join(to, gpuModel), os.DirFS(filepath.Join(from, gpuModel))); err != nil {
		return err
	}
	path := filepath.Join(to, gpuModel, "1", "model.yaml")
	manifest, err := os.ReadFile(path) //nolint:gosec // our own copy
	if err != nil {
		return err
	}
	larger := bytes.Replace(manifest, []byte("[1, 2, 4, 8]"), []byte("[1, 2, 4, 8, 16, 32]"), 1)
	if bytes.Equal(larger, manifest) {
		return errors.New(path + " no longer has the batch sizes 1 to 8: adapt writeGPUModel")
	}
	return os.WriteFile(path, larger, 0o600)
}

func (s *suite) measureGPUNode(ctx context.Context, w *workload, dir string, threads int) error {
	config := nodeConfig{
		program:   s.FailpointProgram,
		dir:       filepath.Join(dir, fmt.Sprint(threads)),
		recipes:   filepath.Join(dir, "recipes"),
		models:    filepath.Join(dir, "models"),
		env:       []string{fmt.Sprintf("ASSAY_FAILPOINT=gpu:%v+%v", gpuOverhead, gpuPerSample)},
		overrides: []string{fmt.Sprint("inference.threads=", threads)},
	}
	if err := os.MkdirAll(config.dir, 0o750); err != nil {
		return err
	}
	n, err := startNodeProcess(ctx, config)
	if err != nil {
		return err
	}
	defer n.Stop()
	client, err := n.dial(ctx, gpuModel, 4*defaultStreams)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()

	capacity := gpuLargestBatch / (gpuOverhead + gpuLargestBatch*gpuPerSample).Seconds()
	for _, level := range []struct{ load, bar float64 }{{0.4, 0.99}, {0.8, 0.95}} {
		schedule, err := loadgen.Poisson(level.load*capacity, 4*s.Unit, uint64(threads))
		if err != nil {
			return err
		}
		r, err := w.runSchedule(ctx, n, client, schedule, gpuBudget)
		if err != nil {
			return err
		}
		// The device's speed does not depend on the machine, so there is no baseline that could void the run.
		share := summarize([]pair{{figure: r.report.Goodput(), before: capacity, after: capacity}}, figureOnly)
		what := fmt.Sprintf("%d threads, load %g", threads, level.load)
		row := newRow(idGPUDeadlines, what, Bar{Limit: level.bar}, "", share)
		row.Raw = fmt.Sprintf("%.0f of %.0f frames/s", level.load*capacity, capacity)
		row.Frames = r.report.Frames
		row.note("%s", describeRun(r))
		s.add(row)
	}
	return checkRanOnGPU(ctx, n)
}

// checkRanOnGPU fails if the CPU has judged frames, which would make the figures meaningless.
func checkRanOnGPU(ctx context.Context, n *nodeProcess) error {
	onCPU, err := n.metric(ctx, `assay_device_samples_total{device="cpu"}`)
	if err == nil && onCPU > 0 {
		err = fmt.Errorf("%.0f frames ran on the CPU; the end of the node's log:\n%s", onCPU, n.logTail())
	}
	return err
}

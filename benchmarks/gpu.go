package benchmarks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/assay-vision/assay/internal/loadgen"
)

// The simulated GPU runs its batches in order. A batch takes gpuOverhead plus gpuPerSample for each sample.
const (
	gpuOverhead     = 50 * time.Millisecond
	gpuPerSample    = 5 * time.Millisecond
	gpuLargestBatch = 32
	gpuBatchSizes   = "[1, 2, 4, 8, 16, 32]"
	gpuBudget       = 600 * time.Millisecond
	gpuModel        = "tiny"
)

// gpuDeadlines measures the share of frames that meet their deadline on a node with a simulated GPU. It repeats the
// measurement with several thread counts.
func gpuDeadlines(ctx context.Context, s *suite) error {
	if s.FailpointProgram == "" {
		return errNoFailpoints
	}
	w, err := s.load(ctx, gpuModel)
	if err != nil {
		return err
	}
	dir := filepath.Join(s.Dir, s.id)
	if err := writeGPUModel(s.Models, filepath.Join(dir, "models"), gpuBatchSizes); err != nil {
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

// writeGPUModel copies the model, and gives it other batch sizes, which are a list in YAML.
func writeGPUModel(from, to, batchSizes string) error {
	if err := os.CopyFS(filepath.Join(to, gpuModel), os.DirFS(filepath.Join(from, gpuModel))); err != nil {
		return err
	}
	path := filepath.Join(to, gpuModel, "1", "model.yaml")
	manifest, err := os.ReadFile(path) //nolint:gosec // our own copy
	if err != nil {
		return err
	}
	changed := bytes.Replace(manifest, []byte("[1, 2, 4, 8]"), []byte(batchSizes), 1)
	if bytes.Equal(changed, manifest) {
		return errors.New(path + " no longer has the batch sizes 1 to 8: adapt writeGPUModel")
	}
	return os.WriteFile(path, changed, 0o600)
}

// gpuEnv returns the environment that gives a node the simulated GPU.
func gpuEnv() []string {
	return []string{fmt.Sprintf("ASSAY_FAILPOINT=gpu:%v+%v", gpuOverhead, gpuPerSample)}
}

// startGPUNode starts a node with a simulated GPU, and connects its cameras.
func startGPUNode(ctx context.Context, w *workload, program, dir string, threads int) (*nodeTarget, error) {
	home, err := os.MkdirTemp(dir, "")
	if err != nil {
		return nil, err
	}
	n, err := startNodeProcess(ctx, nodeConfig{
		program:   program,
		dir:       home,
		recipes:   filepath.Join(dir, "recipes"),
		models:    filepath.Join(dir, "models"),
		env:       gpuEnv(),
		overrides: []string{fmt.Sprint("inference.threads=", threads)},
	})
	if err != nil {
		return nil, err
	}
	cameras, err := n.dial(ctx, gpuModel, 4*defaultStreams)
	if err != nil {
		n.Stop()
		return nil, err
	}
	return &nodeTarget{n, cameras, w.options()}, nil
}

// gpuLevel is one case of the GPU benchmark. The load is a fraction of the GPU's capacity. The guard is the fraction of
// frames that must meet their deadline.
type gpuLevel struct{ load, guard float64 }

func gpuLevels() []gpuLevel { return []gpuLevel{{0.4, 0.99}, {0.8, 0.95}} }

// gpuCapacity returns how many frames per second the simulated GPU can process when every batch is full.
func gpuCapacity() float64 {
	return gpuLargestBatch / (gpuOverhead + gpuLargestBatch*gpuPerSample).Seconds()
}

// measureGPUNode measures a node with a simulated GPU at each load level. If a build of an earlier commit is given,
// that build runs at the same time. The two nodes mostly sleep, so they do not disturb each other.
func (s *suite) measureGPUNode(ctx context.Context, w *workload, dir string, threads int) error {
	length := 4 * s.Unit
	play := func(program string) (runs [][]loadgen.Outcome, _ error) {
		n, err := startGPUNode(ctx, w, program, dir, threads)
		if err != nil {
			return nil, err
		}
		defer n.stop()
		for _, level := range gpuLevels() {
			schedule, err := loadgen.Poisson(level.load*gpuCapacity(), length, uint64(threads))
			if err != nil {
				return nil, err
			}
			outcomes, err := n.runOpenLoop(ctx, schedule, gpuBudget)
			if err != nil {
				return nil, err
			}
			runs = append(runs, outcomes)
		}
		return runs, checkRanOnGPU(ctx, n.nodeProcess)
	}
	var before [][]loadgen.Outcome
	var beforeErr error
	var work sync.WaitGroup
	if s.BeforeFailpoints != "" {
		work.Go(func() { before, beforeErr = play(s.BeforeFailpoints) })
	}
	ours, err := play(s.FailpointProgram)
	work.Wait()
	if err := errors.Join(err, beforeErr); err != nil {
		return err
	}
	shares := func(run []loadgen.Outcome) []float64 { return inTime().values(split(run, length, longRunParts)) }
	for i, level := range gpuLevels() {
		r := runResult{report: loadgen.NewReport(ours[i]), fallbackReasons: reasons(ours[i])}
		what := fmt.Sprintf("%d threads, load %g", threads, level.load)
		row := rowOf(idGPUDeadlines, what, Bar{Guard: level.guard}, "", r.report.Goodput())
		row.Raw = fmt.Sprintf("%.0f of %.0f frames/s", level.load*gpuCapacity(), gpuCapacity())
		row.Frames = r.report.Frames
		row.note("%s", describeRun(r))
		s.add(row)
		if before != nil {
			bar := Bar{Guard: 1 - tolerance}
			s.add(ratioRow(idGPUDeadlines, what+", over before", bar, shares(ours[i]), shares(before[i]), shareFloor))
		}
	}
	return nil
}

// checkRanOnGPU returns an error if the node ran any inference on the CPU, because the results would then be
// meaningless.
func checkRanOnGPU(ctx context.Context, n *nodeProcess) error {
	onCPU, err := n.metric(ctx, `assay_device_samples_total{device="cpu"}`)
	if err == nil && onCPU > 0 {
		err = fmt.Errorf("%.0f frames ran on the CPU; the end of the node's log:\n%s", onCPU, n.logTail())
	}
	return err
}

package benchmarks

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/assay-vision/assay/internal/loadgen"
)

// largeNode is a benchmark of the throughput of simulated hardware, which sleeps in place of computing.
type largeNode struct {
	what             string
	failpoint        string
	threads, cameras int
	capacity         float64 // capacity is the most that the hardware can judge, in frames per second.
	guard            float64 // guard is the fraction of the capacity that the node must reach.
	batchSizes       string  // batchSizes replaces the model's batch sizes, unless it is empty. It is a list in YAML.
	// isNew is true if the baseline commit cannot simulate this hardware, so nothing is compared with it.
	isNew bool
}

// oneCamera measures whether a single stream gets enough credits to keep many workers busy.
func oneCamera() largeNode {
	return largeNode{
		what:      "32 workers of 100 ms",
		failpoint: "sleep:100ms",
		threads:   32,
		cameras:   1,
		capacity:  320,
		guard:     0.75,
	}
}

// gpuLanes measures a GPU on which a run needs 8 ms of copies and launches that can overlap with other runs, and 4 ms
// of computing that cannot. With a batch of one, the node must keep three runs in flight to keep this GPU busy.
func gpuLanes() largeNode {
	return largeNode{
		what:       "8 ms of a run overlap, and 4 ms do not",
		failpoint:  "gpu:4ms+0s+8ms",
		batchSizes: "[1]",
		threads:    2,
		cameras:    4,
		capacity:   250,
		guard:      0.85,
		isNew:      true,
	}
}

func (c largeNode) run(ctx context.Context, s *suite) error {
	if s.FailpointProgram == "" {
		return errNoFailpoints
	}
	ours, err := c.measure(ctx, s, s.FailpointProgram)
	if err != nil {
		return err
	}
	row := rowOf(s.id, c.what, Bar{Guard: c.guard * c.capacity}, "frames/s", ours...)
	row.Raw = fmt.Sprintf("at most %.0f frames/s", c.capacity)
	s.add(row)
	if s.BeforeFailpoints == "" || c.isNew {
		return nil
	}
	before, err := c.measure(ctx, s, s.BeforeFailpoints)
	if err != nil {
		return fmt.Errorf("the earlier commit: %w", err)
	}
	s.add(ratioRow(s.id, c.what+", over before", Bar{Guard: 1 - tolerance}, ours, before, shareFloor))
	return nil
}

// measure starts a node and keeps all of its credits in use. It returns the frames per second in each of s.Pairs
// periods, which follow one period of warm-up.
func (c largeNode) measure(ctx context.Context, s *suite, program string) (rates []float64, _ error) {
	w, err := s.load(ctx, gpuModel)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(s.Dir, "")
	if err != nil {
		return nil, err
	}
	recipes := filepath.Join(dir, "recipes")
	if err := writeRecipe(recipes, gpuModel); err != nil {
		return nil, err
	}
	models := s.Models
	if c.batchSizes != "" {
		models = filepath.Join(dir, "models")
		if err := writeGPUModel(s.Models, models, c.batchSizes); err != nil {
			return nil, err
		}
	}
	n, err := startNodeProcess(ctx, nodeConfig{
		program:   program,
		dir:       dir,
		recipes:   recipes,
		models:    models,
		env:       []string{"ASSAY_FAILPOINT=" + c.failpoint},
		overrides: []string{fmt.Sprint("inference.threads=", c.threads)},
	})
	if err != nil {
		return nil, err
	}
	defer n.Stop()
	cameras, err := n.dial(ctx, gpuModel, c.cameras)
	if err != nil {
		return nil, err
	}
	defer cameras.Close()
	length := time.Duration(s.Pairs+1) * s.Unit
	outcomes, err := cameras.RunClosedLoop(ctx, length, w.options())
	for from := s.Unit; from < length; from += s.Unit {
		rates = append(rates, loadgen.Throughput(outcomes, from, from+s.Unit))
	}
	return rates, err
}

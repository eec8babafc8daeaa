package benchmarks

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/assay-vision/assay/internal/loadgen"
)

// transportCost is the CPU time in ms for each MB of a raw frame, beyond what the smallest frame costs.
type transportCost struct {
	node, client float64
	frames       int
	fault        string
}

// sharedMemory is P8c: the CPU a MB of 20 MP raw frames in shared memory, over the same by gRPC as in P8b.
func sharedMemory(ctx context.Context, s *suite) error {
	w, err := s.load(ctx, "tiny")
	if err != nil {
		return err
	}
	n, err := s.node(ctx, true)
	if err != nil {
		return err
	}
	var loads [2]*workload
	for i, size := range [][2]int{rawSizes[0], rawSizes[len(rawSizes)-1]} {
		if loads[i], err = w.other(largeFrames(size[0], size[1], 4)); err != nil {
			return err
		}
	}
	costs := make([]transportCost, 2*max(1, s.Pairs/2)+1) // gRPC, shared, gRPC, ...
	for i := range costs {
		if costs[i], err = measureTransport(ctx, n, loads, i%2 == 1, s.Unit); err != nil {
			return err
		}
	}
	var pairs []pair
	frames, notes := 0, ""
	for i := 1; i < len(costs); i += 2 {
		before := costs[i-1]
		c := costs[i]
		after := costs[i+1]
		pairs = append(
			pairs,
			pair{
				figure: c.node,
				before: before.node,
				after:  after.node,
				fault:  before.fault + c.fault + after.fault,
			},
		)
		frames += c.frames
		notes += fmt.Sprintf(" %.3f + %.3f (%.3f + %.3f)", c.node, c.client, before.node, before.client)
	}
	j := judge(pairs, ratio)
	row := newRow("P8c", "20 MP in shared memory", Bar{0.25, true}, "", j)
	row.Raw = fmt.Sprintf("by gRPC %.3f ms/MB", j.raw.Median)
	row.Frames = frames
	row.note("ms/MB of node + client, shared (by gRPC):%s", notes)
	s.add(row)
	return nil
}

// measureTransport runs the workloads of the smallest and of the largest frames.
func measureTransport(
	ctx context.Context,
	n *child,
	loads [2]*workload,
	shared bool,
	length time.Duration,
) (cost transportCost, err error) {
	c, err := loadgen.Dial(ctx, loadgen.Config{
		Addr:          "unix://" + n.config.socket(),
		Recipe:        loads[0].network,
		Line:          "benchmark",
		Station:       "load",
		Camera:        "camera",
		Streams:       2,
		SeparateConns: true,
		SharedMemory:  shared,
	})
	if err != nil {
		return cost, err
	}
	defer func() { _ = c.Close() }()
	var node, client, megabytes []float64
	self := []int{os.Getpid()}
	for _, w := range loads {
		if _, err := w.saturate(ctx, n, c, length/4, 4); err != nil { // fills the pools
			return cost, err
		}
		before := cpuOf(self)
		r, err := w.saturate(ctx, n, c, length, 4)
		if err != nil {
			return cost, err
		}
		node = append(node, ms(r.cpu))
		client = append(client, ms(cpuOf(self)-before)/float64(max(r.report.Answered, 1)))
		megabytes = append(megabytes, float64(w.frames[0].Image.Data.Len())/1e6)
		cost.frames = r.report.Answered
		cost.fault = cost.fault + r.void()
	}
	cost.node = worstOf(megabytes, node)
	cost.client = worstOf(megabytes, client)
	return cost, nil
}

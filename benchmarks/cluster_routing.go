package benchmarks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/loadgen"
)

// unequalNodes compares Assay's routing with round robin on three nodes of different speeds. It measures the fraction
// of frames that are inspected in time.
func unequalNodes(ctx context.Context, s *suite) error {
	delays := []time.Duration{sampleDelay, 2 * sampleDelay, 4 * sampleDelay}
	nodes, stopAll, err := s.startCluster(ctx, delays...)
	defer stopAll()
	if err != nil {
		return err
	}
	capacity := 0.0
	for _, delay := range delays {
		capacity += nodeCapacity(delay)
	}
	table, err := loadgen.Poisson(0.9*capacity, 2*s.Unit, 1)
	if err != nil {
		return err
	}
	run := func(o loadgen.Options) (good float64, fault string, err error) {
		o.Budget = 10 * sampleDelay
		return sendRoundRobin(ctx, nodes, table, o)
	}
	var pairs []pair
	var routed, turns []float64
	before, fault, err := run(stayingOptions())
	for range s.Pairs {
		if err != nil {
			return err
		}
		good, why, err := run(clusterOptions())
		if err != nil {
			return err
		}
		after, later, err := run(stayingOptions())
		if err != nil {
			return err
		}
		pairs = append(pairs, pair{
			figure: good,
			before: before,
			after:  after,
			fault:  cmp.Or(fault, why, later),
		})
		routed = append(routed, good)
		turns = append(turns, after)
		before = after
		fault = later
	}
	row := newRow(idUnequalNodes, "speeds 1:2:4, load 0.9: judged in time / the same by round robin",
		Bar{Guard: 1.1}, "", summarize(pairs, ratio))
	row.Raw = fmt.Sprintf("%.3f in time", spreadOf(turns).Median)
	row.note("%.3f in time, within %v", spreadOf(routed).Median, 10*sampleDelay)
	s.add(row)
	return nil
}

// fastNode measures the fraction of frames that are inspected in time if seven nodes have the cameras, and only an
// eighth node is fast enough for the budget.
func fastNode(ctx context.Context, s *suite) error {
	const (
		slowNodes = 7
		rate      = 35 // frames a second at all cameras together
	)
	delays := append(slices.Repeat([]time.Duration{15 * sampleDelay}, slowNodes), sampleDelay/2)
	nodes, stopAll, err := s.startCluster(ctx, delays...)
	defer stopAll()
	if err != nil {
		return err
	}
	// These nodes do not profile their model when they start, so each needs some frames to learn its own speed.
	if _, _, err := sendRoundRobin(ctx, nodes, make(loadgen.Schedule, 4*len(nodes)), stayingOptions()); err != nil {
		return err
	}
	o := clusterOptions()
	o.Budget = 10 * sampleDelay
	var shares []float64
	for round := range s.Pairs {
		table, err := loadgen.Poisson(rate, 2*s.Unit, uint64(round+1))
		if err != nil {
			return err
		}
		good, _, err := sendRoundRobin(ctx, nodes[:slowNodes], table, o)
		if err != nil {
			return err
		}
		shares = append(shares, good)
	}
	s.add(
		rowOf(idFastNode, "7 slow nodes with cameras and a fast one: judged in time", Bar{Guard: 0.97}, "", shares...),
	)
	return nil
}

// sendRoundRobin sends the scheduled frames to the nodes in rotation. It returns the fraction of frames that were
// inspected in time.
func sendRoundRobin(
	ctx context.Context,
	nodes []*nodeProcess,
	table loadgen.Schedule,
	o loadgen.Options,
) (good float64, fault string, err error) {
	var mu sync.Mutex
	var all []loadgen.Outcome
	var work sync.WaitGroup
	for i, n := range nodes {
		var share loadgen.Schedule
		for k := i; k < len(table); k += len(nodes) {
			share = append(share, table[k])
		}
		c, dialErr := n.dialTCP(ctx, clusterModel, 8)
		if dialErr != nil {
			return 0, "", dialErr
		}
		work.Go(func() {
			defer c.Close()
			out, runErr := c.RunOpenLoop(ctx, share, o)
			mu.Lock()
			defer mu.Unlock()
			all = append(all, out...)
			err = errors.Join(err, runErr)
		})
	}
	work.Wait()
	r := loadgen.NewReport(all)
	return r.Goodput(), lagFault(r), err
}

// slowNode measures how many frames a node still gets after it became four times slower.
func slowNode(ctx context.Context, s *suite) error {
	nodes, stopAll, err := s.startCluster(ctx, sampleDelay, sampleDelay, sampleDelay, sampleDelay)
	defer stopAll()
	if err != nil {
		return err
	}
	c, err := nodes[0].dialTCP(ctx, clusterModel, 16)
	if err != nil {
		return err
	}
	defer c.Close()
	const changed, settled = 2 * time.Second, 500 * time.Millisecond
	slow := nodes[3]
	capacity := nodeCapacity(4 * sampleDelay)
	var pairs []pair
	for i := range s.Pairs {
		table, err := loadgen.Poisson(0.6*float64(len(nodes))*nodeCapacity(sampleDelay), changed+settled+s.Unit,
			uint64(i+1))
		if err != nil {
			return err
		}
		got := make(chan pair, 1)
		go func() {
			got <- slow.slowDown(ctx, changed, settled, s.Unit-settled, capacity)
		}()
		out, err := c.RunOpenLoop(ctx, table, clusterOptions())
		p := <-got
		if err != nil {
			return err
		}
		p.fault = cmp.Or(p.fault, lagFault(loadgen.NewReport(out)))
		pairs = append(pairs, p)
	}
	row := newRow(idSlowNode,
		"one of 4 nodes 4x slower in mid-run, load 0.6: frames that it gets from 500 ms on / what it can do",
		Bar{Guard: 1.2, AtMost: true}, "", summarize(pairs, ratio))
	row.Raw = fmt.Sprintf("%.1f frames/s", capacity)
	s.add(row)
	return nil
}

// slowDown measures how many frames per second are still forwarded to a slow node. It waits for `after`, slows the node
// down, waits for `settled` while the other nodes react, and then counts frames for `length`.
func (n *nodeProcess) slowDown(ctx context.Context, after, settled, length time.Duration, capacity float64) pair {
	p := pair{before: capacity, after: capacity}
	count := func(wait time.Duration) float64 {
		syncutil.Sleep(ctx, wait)
		v, err := n.metric(ctx, "assay_server_peer_frames_total")
		if err != nil {
			p.fault = err.Error()
		}
		return v
	}
	time.Sleep(after)
	_ = n.Signal(syscall.SIGUSR1)
	first := count(settled)
	begin := time.Now()
	last := count(length)
	p.figure = (last - first) / time.Since(begin).Seconds()
	_ = n.Signal(syscall.SIGUSR2)
	return p
}

package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/assay-vision/assay/benchmarks/raw"
	"github.com/assay-vision/assay/internal/loadgen"
)

// comparedLoad is a load at which two programs are compared.
type comparedLoad struct {
	name  string
	load  float64 // frame rate over the raw loop's
	mixed bool    // the deadlines are those of mixed-deadlines
}

// schedule returns the frames of one turn.
func (l comparedLoad) schedule(capacity float64, length time.Duration, seed uint64) (loadgen.Schedule, error) {
	s, err := loadgen.Poisson(l.load*capacity, length, seed)
	if l.mixed {
		s.AssignBudgets(tightShare, tight, loose, seed+1)
	}
	return s, err
}

// comparedNode is a node with its cameras.
type comparedNode struct {
	node    *nodeProcess
	cameras *loadgen.Client
}

// stop ends what was started.
func (c *comparedNode) stop() {
	if c.cameras != nil {
		_ = c.cameras.Close()
	}
	if c.node != nil {
		c.node.Stop()
	}
}

// deadlinesBefore measures the node beside another assayd, such as an earlier commit. Both get the same frames in
// alternating turns, so a busy host slows both. The benchmarks against the raw loop are void there.
func deadlinesBefore(ctx context.Context, s *suite) error {
	if s.Before == "" {
		return errors.New("there is no program to compare with: set BENCH_BEFORE to another assayd")
	}
	w, err := s.load(ctx, "conv9")
	if err != nil {
		return err
	}
	var nodes [2]comparedNode
	defer nodes[0].stop()
	defer nodes[1].stop()
	for i, program := range []string{s.Program, s.Before} {
		c := &nodes[i]
		if c.node, err = s.startNode(ctx, program, filepath.Join(s.Dir, fmt.Sprint("compared-", i))); err != nil {
			return err
		}
		if c.cameras, err = c.node.dial(ctx, w.network, 4*defaultStreams); err != nil {
			return err
		}
		if _, err := w.saturate(ctx, c.node, c.cameras, s.Unit, 0); err != nil { // warm-up
			return err
		}
	}
	for _, load := range []comparedLoad{
		{name: "load 0.4", load: 0.4},
		{name: "load 0.8", load: 0.8},
		{name: "load 2", load: 2},
		{name: "mixed 0.9", load: 0.9, mixed: true},
	} {
		if err := s.compareAt(ctx, w, nodes, load); err != nil {
			return err
		}
	}
	return nil
}

// compareAt adds the rows of one load.
func (s *suite) compareAt(ctx context.Context, w *workload, nodes [2]comparedNode, load comparedLoad) error {
	capacity, err := w.raw(ctx, raw.HighestThroughput(w.sweep), s.Unit)
	if err != nil {
		return err
	}
	var inTime, cpu [2][]float64
	for round := range s.Pairs {
		schedule, err := load.schedule(capacity.Rate, s.Unit, uint64(700+2*round))
		if err != nil {
			return err
		}
		for turn := range nodes {
			i := (round + turn) % len(nodes) // each goes first in half of the rounds
			r, err := w.runSchedule(ctx, nodes[i].node, nodes[i].cameras, schedule, deadline)
			if err != nil {
				return err
			}
			inTime[i] = append(inTime[i], r.report.Goodput())
			cpu[i] = append(cpu[i], ms(r.cpu))
		}
	}
	s.add(comparisonRow(load.name+", in time", "", inTime))
	s.add(comparisonRow(load.name+", CPU time", " ms a frame", cpu))
	return nil
}

// comparisonRow is the node's figure over that of the other program, round by round.
func comparisonRow(name, unit string, figures [2][]float64) Row {
	var pairs []pair
	for round, before := range figures[1] {
		pairs = append(pairs, pair{figure: figures[0][round], before: before, after: before})
	}
	j := summarize(pairs, ratio)
	row := newRow(idDeadlinesBefore, name, Bar{}, "", j)
	row.Raw = fmt.Sprintf("%.3f, before %.3f%s", spreadOf(figures[0]).Median, j.raw.Median, unit)
	if low, high, ok := medianInterval(j.valid); ok {
		row.Raw += fmt.Sprintf("; 90 %% interval %.3f to %.3f", low, high)
	}
	return row
}

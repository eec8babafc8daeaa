package benchmarks

import (
	"context"
	"fmt"
	"time"

	"github.com/assay-vision/assay/benchmarks/raw"
	"github.com/assay-vision/assay/internal/loadgen"
)

// deadline is each frame's budget in deadline-goodput and camera-count.
const deadline = 50 * time.Millisecond

// deadlineNode returns the network of 9 ms, the node, and a client that the caller must close.
func (s *suite) deadlineNode(ctx context.Context) (w *workload, n *nodeProcess, c *loadgen.Client, err error) {
	if w, err = s.load(ctx, "conv9"); err != nil {
		return nil, nil, nil, err
	}
	if n, err = s.node(ctx); err != nil {
		return nil, nil, nil, err
	}
	c, err = n.dial(ctx, w.network, 4*defaultStreams)
	return w, n, c, err
}

// deadlineGoodput measures the share of frames that the model judged within 50 ms, over what is possible.
func deadlineGoodput(ctx context.Context, s *suite) error {
	w, n, c, err := s.deadlineNode(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	if _, err := w.saturate(ctx, n, c, s.Unit/2, 0); err != nil { // warm-up
		return err
	}
	before, err := w.raw(ctx, raw.HighestThroughput(w.sweep), s.Unit/2)
	if err != nil {
		return err
	}
	for at, level := range []struct {
		load float64
		bar  float64
	}{{0.8, 0.99}, {0.9, 0.95}, {1.25, 0.92}, {2, 0.92}} {
		var pairs []pair
		frames, last := 0, runResult{}
		for i := range max(1, s.Pairs/2) {
			schedule, err := loadgen.Poisson(level.load*before.Rate, 4*s.Unit, uint64(300+10*at+i))
			if err != nil {
				return err
			}
			r, err := w.runSchedule(ctx, n, c, schedule, deadline)
			if err != nil {
				return err
			}
			after, err := w.raw(ctx, raw.HighestThroughput(w.sweep), s.Unit/2)
			if err != nil {
				return err
			}
			last = r
			frames += r.report.Frames
			pairs = append(pairs, r.pair(r.report.Goodput()/min(1, 1/level.load), before.Rate, after.Rate))
			before = after
		}
		j := summarize(pairs, figureOnly)
		row := newRow(idGoodput, fmt.Sprintf("load %g", level.load), Bar{Limit: level.bar}, "", j)
		row.Raw = fmt.Sprintf("ideal %.2f, raw %.1f frames/s", min(1, 1/level.load), j.raw.Median)
		row.Frames = frames
		row.note("%d frames; last run: %s", frames, describeRun(last))
		s.add(row)
	}
	return nil
}

// describeRun is a report in half a line.
func describeRun(s runResult) string {
	r := s.report
	fallbackReasons := s.fallbackReasons
	if fallbackReasons == "" {
		fallbackReasons = "none otherwise"
	}
	return fmt.Sprintf(
		"%d due, p50 %.1f p99 %.1f p99.9 %.1f max %.1f ms, judged %d (%s), wrong %d, missing %d, unsent %d, "+
			"lag p99 %.2f ms",
		r.Frames,
		ms(r.P50),
		ms(r.P99),
		ms(r.P999),
		ms(r.Max),
		r.Judged,
		fallbackReasons,
		r.Wrong,
		r.Missing,
		r.Unsent,
		ms(r.LagP99),
	)
}

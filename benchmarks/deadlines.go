package benchmarks

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/assay-vision/assay/benchmarks/raw"
	"github.com/assay-vision/assay/internal/loadgen"
)

// In mixed-deadlines, three frames in ten have the tight deadline.
const (
	tightShare = 0.3
	tight      = 25 * time.Millisecond
	loose      = 150 * time.Millisecond
)

// mixedDeadlines measures goodput over that of the best textbook policy, simulated on the same schedule with as many
// servers as there are cores, each as fast as the raw loop.
func mixedDeadlines(ctx context.Context, s *suite) error {
	w, n, c, err := s.deadlineNode(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	before, err := w.raw(ctx, raw.HighestThroughput(w.sweep), s.Unit/2)
	if err != nil {
		return err
	}
	for _, pattern := range []struct {
		name  string
		burst int
		load  float64
	}{{"Poisson 0.9", 1, 0.9}, {"Poisson 1.1", 1, 1.1}, {"bursts of 6 0.9", 6, 0.9}, {"bursts of 6 1.1", 6, 1.1}} {
		var m mixedResults
		for i := range max(1, s.Pairs/2) {
			seed := uint64(400 + i)
			table := func(capacity float64) (loadgen.Schedule, error) {
				t, err := loadgen.Bursts(pattern.load*capacity, pattern.burst, 2*s.Unit, seed)
				t.AssignBudgets(tightShare, tight, loose, seed+1)
				return t, err
			}
			if before, err = s.mixedPair(ctx, w, n, c, before, table, &m); err != nil {
				return err
			}
		}
		m.rows(s, pattern.name, pattern.load)
	}
	return nil
}

// mixedResults is what the pairs of one case of mixed-deadlines measured: all frames, and the tight class alone.
type mixedResults struct {
	all, tightClass []pair
	frames          int
	best            string // policy of the last pair
	last            runResult
}

// rows adds the case's lines to the table.
func (m *mixedResults) rows(s *suite, name string, load float64) {
	row := newRow(idMixedDeadlines, name, Bar{Limit: 0.95}, "", summarize(m.all, figureOnly))
	row.Raw = "best of six: " + m.best
	row.Frames = m.frames
	row.note("%d frames; last run: %s", m.frames, describeRun(m.last))
	s.add(row)
	bar := Bar{}
	if load == 0.9 {
		bar.Limit = 0.93
	}
	row = newRow(idMixedDeadlines, name+" tight class", bar, "", summarize(m.tightClass, figureOnly))
	row.Raw = "1"
	row.Frames = m.frames
	s.add(row)
}

// mixedPair runs a schedule through the node, and returns the raw loop's figures after it.
func (s *suite) mixedPair(
	ctx context.Context,
	w *workload,
	n *nodeProcess,
	c *loadgen.Client,
	before raw.Figures,
	table func(float64) (loadgen.Schedule, error),
	m *mixedResults,
) (raw.Figures, error) {
	t, err := table(before.Rate)
	if err != nil {
		return raw.Figures{}, err
	}
	var out []loadgen.Outcome
	r, err := measure(ctx, n, t.Length(), func() ([]loadgen.Outcome, error) {
		var err error
		out, err = c.RunOpenLoop(ctx, t, w.options())
		return out, err
	})
	if err != nil {
		return raw.Figures{}, err
	}
	r.dropsLate = true
	after, err := w.raw(ctx, raw.HighestThroughput(w.sweep), s.Unit/2)
	if err != nil {
		return raw.Figures{}, err
	}
	best, share := bestPolicy(t, cores(), time.Duration(float64(cores())/before.Rate*float64(time.Second)))
	m.best = fmt.Sprintf("%s, simulated %.3f", best.name, share)
	m.last = r
	m.frames += r.report.Frames
	m.all = append(m.all, r.pair(r.report.Goodput()/share, before.Rate, after.Rate))
	m.tightClass = append(m.tightClass, r.pair(goodputOf(out, tight), before.Rate, after.Rate))
	return after, nil
}

// goodputOf is the goodput of the frames with one budget.
func goodputOf(out []loadgen.Outcome, budget time.Duration) float64 {
	n, good := 0, 0
	for _, o := range out {
		if o.Budget != budget {
			continue
		}
		n++
		if o.Good() {
			good++
		}
	}
	return float64(good) / float64(n)
}

// requiredGoodput is the share of frames that camera-count requires in time.
const requiredGoodput = 0.999

// cameraCount measures how many cameras of 10 frames/s get 99.9 % in time, as a share of the theoretical limit.
func cameraCount(ctx context.Context, s *suite) error {
	w, err := s.load(ctx, "conv9")
	if err != nil {
		return err
	}
	n, err := s.node(ctx)
	if err != nil {
		return err
	}
	for _, together := range []bool{false, true} {
		before, err := w.raw(ctx, raw.HighestThroughput(w.sweep), s.Unit/2)
		if err != nil {
			return err
		}
		name := "random phase"
		limit := before.Rate / 10
		if together {
			name = "all together"
			limit = min(before.Rate/10, before.Rate*deadline.Seconds())
		}
		most, notes, fault, err := s.mostCameras(
			together,
			limit,
			func(count int, t loadgen.Schedule) (float64, string, string, error) {
				return s.serveCameras(ctx, w, n, count, t)
			},
		)
		if err != nil {
			return err
		}
		after, err := w.raw(ctx, raw.HighestThroughput(w.sweep), s.Unit/2)
		if err != nil {
			return err
		}
		// Cameras are whole numbers, so the limit is rounded down.
		p := pair{
			figure: float64(most) / max(1, math.Floor(limit)),
			before: before.Rate,
			after:  after.Rate,
			fault:  fault,
		}
		row := newRow(idCameraCount, name, Bar{Limit: 0.85}, "", summarize([]pair{p}, figureOnly))
		row.Raw = fmt.Sprintf("limit %.1f cameras, served %d", limit, most)
		row.note("%s", notes)
		s.add(row)
	}
	return nil
}

// mostCameras bisects for the largest number of cameras that get enough frames in time. try returns that share,
// a note, and why the run is void.
func (s *suite) mostCameras(
	together bool,
	limit float64,
	try func(count int, t loadgen.Schedule) (share float64, note, fault string, err error),
) (most int, notes, fault string, err error) {
	// low is served, high is not
	low := 0
	high := int(math.Ceil(1.05*limit)) + 1
	for count := max(1, int(0.85*limit)); high-low > 1; count = (low + high) / 2 {
		t, err := loadgen.Cameras(count, 10, together, 2*s.Unit, uint64(600+count))
		if err != nil {
			return 0, "", "", err
		}
		share, note, voidReason, err := try(count, t)
		if err != nil {
			return 0, "", "", err
		}
		if voidReason != "" {
			fault = fmt.Sprintf("%d cameras: %s", count, voidReason)
		}
		notes += fmt.Sprintf("%d: %.4f of %d%s, ", count, share, len(t), note)
		if share >= requiredGoodput {
			low = count
		} else {
			high = count
		}
	}
	return low, notes, fault, nil
}

// serveCameras is the node's part of mostCameras.
func (s *suite) serveCameras(
	ctx context.Context,
	w *workload,
	n *nodeProcess,
	count int,
	t loadgen.Schedule,
) (share float64, note, fault string, err error) {
	c, err := n.dial(ctx, w.network, count)
	if err != nil {
		return 0, "", "", err
	}
	r, err := w.runSchedule(ctx, n, c, t, deadline)
	_ = c.Close()
	if err != nil {
		return 0, "", "", err
	}
	note = fmt.Sprintf(" (%s; p99 %.1f max %.1f ms)",
		cmp.Or(r.fallbackReasons, "all judged"), ms(r.report.P99), ms(r.report.Max))
	return r.report.Goodput(), note, r.voidReason(), nil
}

package plan

import (
	"context"
	"errors"
	"slices"
	"time"
)

// Runner runs the model that is being profiled.
type Runner interface {
	// Run executes one run per caller of the setting, concurrently, and returns the run times without queueing time.
	// The error wraps ErrBusy if the threads are in use.
	Run(ctx context.Context, s Setting) ([]time.Duration, error)
}

// ErrBusy means that a setting needs threads that are in use.
var ErrBusy = errors.New("others need the threads")

// How often a setting is run.
const (
	minRuns           = 3  // per point
	minRounds         = 7  // after one warm-up round
	maxRounds         = 50 // for very fast models
	minRoundsDuration = 200 * time.Millisecond
	// longRoundsDuration ends the rounds of a GPU's batch size after minRuns, if they have taken that long.
	longRoundsDuration = 500 * time.Millisecond
)

// measure profiles each series with growing batch sizes until the gain falls below minGain. Settings are interleaved
// run by run, so that machine noise affects them equally. complete is false if a point is missing because the budget
// ran out or the threads were in use.
func measure(ctx context.Context, c Config, space SearchSpace, b Runner) (s Surface, complete bool, err error) {
	budgetCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	end := time.AfterFunc(c.Budget, cancel)
	defer end.Stop()
	if space.CPU {
		needed := (1 + minRuns) * len(space.series())
		b = &overtime{Runner: b, budget: c.Budget, start: time.Now(), end: end, needed: needed}
	}
	complete = true
	growing := space.series()
	last := map[Setting]Point{} // largest measured batch of each series
	for _, size := range space.Batches {
		growing = withinRunLimit(growing, last, size, c.LongestRun)
		times, err := runInterleaved(budgetCtx, growing, size, space.CPU, b)
		if ctx.Err() != nil {
			return nil, false, ctx.Err()
		}
		if err != nil && budgetCtx.Err() == nil {
			return nil, false, err
		}
		var next []Setting
		for i, setting := range growing {
			if len(times[i]) < minRuns {
				complete = false
				continue
			}
			before, grown := last[setting]
			p := summarize(withBatch(setting, size), times[i])
			s = append(s, p)
			last[setting] = p
			if !grown || isFaster(p, before) {
				next = append(next, setting)
			}
		}
		growing = next
	}
	s.sort(space.Variants)
	return s, complete, nil
}

// maxOvertime bounds a measurement, in budgets.
const maxOvertime = 10

// overtime extends the budget for a model whose least number of runs does not fit into it. Otherwise its faster graph
// might never be chosen, and each start would measure it again. Waiting for a busy node earns no time.
type overtime struct {
	Runner
	budget, ran time.Duration
	start       time.Time
	end         *time.Timer
	needed      int // runs
}

func (o *overtime) Run(ctx context.Context, s Setting) ([]time.Duration, error) {
	took, err := o.Runner.Run(ctx, s)
	if o.needed--; o.needed < 0 {
		return took, err
	}
	if err == nil {
		o.ran += slices.Max(took)
	}
	limit := o.budget
	if o.needed > 0 {
		limit = min(o.budget+o.ran, maxOvertime*o.budget)
	}
	o.end.Reset(time.Until(o.start.Add(limit)))
	return took, err
}

func withBatch(setting Setting, size int) Setting {
	setting.Batch = size
	return setting
}

// withinRunLimit drops the series whose run time at this size, extrapolated linearly, exceeds longest. A frame may
// have to wait for such a run.
func withinRunLimit(series []Setting, last map[Setting]Point, size int, longest time.Duration) []Setting {
	var out []Setting
	for _, setting := range series {
		if p, ok := last[setting]; ok && p.Median*time.Duration(size)/time.Duration(p.Batch) > longest {
			continue
		}
		out = append(out, setting)
	}
	return out
}

// runInterleaved runs all series round-robin at one batch size and returns their times, also on error.
func runInterleaved(ctx context.Context, series []Setting, size int, cpu bool, b Runner) ([][]time.Duration, error) {
	times := make([][]time.Duration, len(series))
	if len(series) == 0 {
		return nil, nil
	}
	start := time.Now()
	for round := range maxRounds {
		if round > minRounds && time.Since(start) > minRoundsDuration {
			break
		}
		if !cpu && round > minRuns && time.Since(start) > longRoundsDuration {
			break
		}
		for i, setting := range series {
			took, err := b.Run(ctx, withBatch(setting, size))
			switch {
			case err == nil && round > 0:
				times[i] = append(times[i], took...)
			case ctx.Err() != nil:
				return times, ctx.Err()
			case err != nil && !errors.Is(err, ErrBusy):
				return times, err
			}
		}
	}
	return times, nil
}

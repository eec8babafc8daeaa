package plan

import (
	"context"
	"errors"
	"slices"
	"time"
)

// Runner runs the model that is being profiled.
type Runner interface {
	// Run performs s.Callers concurrent runs and returns their durations, excluding time spent in the queue. The error
	// wraps ErrBusy if the threads are in use.
	Run(ctx context.Context, s Setting) ([]time.Duration, error)
}

// ErrBusy means that a profiling run could not start because other work is using the threads.
var ErrBusy = errors.New("the threads are in use")

// Limits on how many times each setting is run.
const (
	minRuns = 3 // minRuns is the number of timed runs needed for a valid measurement.
	// minRounds is the number of times that each setting is normally timed, after one untimed warm-up run.
	minRounds = 7
	// maxRounds limits how many times each setting is run. Only very fast models reach this limit.
	maxRounds         = 50
	minRoundsDuration = 200 * time.Millisecond
	// longRoundsDuration limits the time spent profiling one batch size, once minRuns runs have been timed. Other
	// programs disturb the runs, so the limit applies only to the settings whose times are steady.
	longRoundsDuration = 500 * time.Millisecond
	// maxSteadySpread is the fraction by which the median of steady times may exceed the fastest. It is half of the
	// gain for which a variant or a further thread is chosen.
	maxSteadySpread = minVariantGain / 2
)

// measure benchmarks the model with each setting in the search space. It tries ever larger batches, until throughput
// improves by less than minGain. Runs of different settings are interleaved, so that other load on the machine affects
// them equally.
//
// The result `complete` is false if a measurement was skipped, because c.Budget ran out or the inference threads were
// busy.
func measure(ctx context.Context, c Config, space SearchSpace, b Runner) (s Surface, complete bool, err error) {
	budgetCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	end := time.AfterFunc(c.Budget, cancel)
	defer end.Stop()
	needed := (1 + minRuns) * len(space.series())
	b = &overtime{Runner: b, budget: c.Budget, start: time.Now(), end: end, needed: needed}
	complete = true
	growing := space.series()
	last := map[Setting]Point{} // last maps each setting to its measurement at the largest batch size so far.
	for _, size := range space.Batches {
		growing = withinRunLimit(growing, last, size, c.LongestRun)
		times, err := runInterleaved(budgetCtx, growing, size, b)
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

// maxOvertime limits the duration of a measurement to this multiple of the budget.
const maxOvertime = 10

// overtime is a Runner that extends the profiling budget until a slow model has done the minimum number of runs. An
// incomplete profile could miss the fastest variant, and would be redone at every start.
//
// The budget is extended only by the time that the model spends running, not by time spent waiting on a busy node.
type overtime struct {
	Runner
	budget, ran time.Duration
	start       time.Time
	end         *time.Timer
	needed      int // number of runs still required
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

// withinRunLimit returns the settings in series that should run a batch of the given size within `longest`, judging by
// their previous measurement in `last`. Profiling runs must be short, because a production frame may have to wait for
// one.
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

// runInterleaved runs the settings round-robin at one batch size. It returns the times measured so far even on error.
func runInterleaved(ctx context.Context, series []Setting, size int, b Runner) ([][]time.Duration, error) {
	times := make([][]time.Duration, len(series))
	if len(series) == 0 {
		return nil, nil
	}
	start := time.Now()
	for round := range maxRounds {
		if round > minRounds && time.Since(start) > minRoundsDuration {
			break
		}
		isLong := round > minRuns && time.Since(start) > longRoundsDuration
		for i, setting := range series {
			if isLong && isSteady(setting, times[i]) {
				continue
			}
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

// isSteady reports whether further runs would hardly change a setting's median. Other programs can only slow a run
// down, so a median near the fastest run is undisturbed.
func isSteady(s Setting, times []time.Duration) bool {
	if len(times) < minRuns*s.Callers {
		return false
	}
	p := summarize(s, times)
	return float64(p.Median) <= (1+maxSteadySpread)*float64(p.Fastest)
}

package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection/stats"
)

// Setting is one way to run a model.
type Setting struct {
	Variant string `json:"variant"` // Variant is the name of one of the graphs in the model's manifest.
	Threads int    `json:"threads"` // Threads is the number of native threads that each run uses.
	Callers int    `json:"callers"` // number of concurrent runs, or of lanes
	Batch   int    `json:"batch"`   // Batch is the number of images that each run processes.
}

// Point is the measured run time of one setting.
type Point struct {
	Setting
	Median time.Duration `json:"median_ns"`
	// Fastest is the shortest run time.
	Fastest time.Duration `json:"fastest_ns"`
	// P99 is the 99th percentile of the run times. With few runs, it equals the longest time.
	P99  time.Duration `json:"p99_ns"`
	Runs int           `json:"runs"` // number of timed runs
}

// Rate returns the total throughput of all concurrent runs, in samples per second.
func (p Point) Rate() float64 {
	if p.Median <= 0 {
		return 0
	}
	return float64(p.Callers*p.Batch) / p.Median.Seconds()
}

// summarize reduces one or more run times to a Point.
func summarize(s Setting, times []time.Duration) Point {
	times = slices.Sorted(slices.Values(times))
	return Point{
		Setting: s,
		Median:  times[len(times)/2],
		Fastest: times[0],
		P99:     stats.Quantile(times, 0.99),
		Runs:    len(times),
	}
}

// Surface contains all measurements of a model, sorted by variant, threads, callers and batch size.
type Surface []Point

// find returns the measurement for the given setting, and whether there is one.
func (s Surface) find(want Setting) (Point, bool) {
	i := slices.IndexFunc(s, func(p Point) bool { return p.Setting == want })
	if i < 0 {
		return Point{}, false
	}
	return s[i], true
}

// sort orders the points for display. Variants keep the manifest's order.
func (s Surface) sort(variants []string) {
	slices.SortFunc(s, func(a, b Point) int {
		return cmp.Or(
			cmp.Compare(slices.Index(variants, a.Variant), slices.Index(variants, b.Variant)),
			cmp.Compare(a.Threads, b.Threads), cmp.Compare(a.Callers, b.Callers), cmp.Compare(a.Batch, b.Batch),
		)
	})
}

// SearchSpace lists the settings to profile.
type SearchSpace struct {
	// Variants names the graph variants to profile. If two are equally fast, the earlier one is chosen.
	Variants []string
	// Preferred names the variant that is chosen unless another one is clearly faster. It may be empty.
	Preferred string
	// Refused lists the variants that must not run. They are not profiled, but the plan records them.
	Refused []RejectedVariant
	// Cores is the maximum number of concurrent runs. It is the number of CPU threads.
	Cores   int
	Batches []int // Batches lists the batch sizes that the model supports, in ascending order.
}

// series returns the combinations of variant, threads and callers to profile, with Batch left unset. It never uses more
// threads than cores. That was 1.6 to 2.2 times slower in measurements, and would exceed the limit on runnable threads.
func (s SearchSpace) series() []Setting {
	var out []Setting
	for _, v := range s.Variants {
		out = append(out, Setting{Variant: v, Threads: 1, Callers: 1})
		if s.Cores == 1 {
			continue
		}
		out = append(out, Setting{Variant: v, Threads: 1, Callers: s.Cores})
		out = append(out, Setting{Variant: v, Threads: s.Cores, Callers: 1})
	}
	return out
}

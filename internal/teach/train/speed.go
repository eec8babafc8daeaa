package train

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models"
)

// timedRuns is how often a model is timed. The first run is somewhat slower, because it allocates the memory.
const timedRuns = 3

// runTime estimates a model's time per image on one core, as the shortest run of an untrained model of the same size.
//
// It measures CPU time. Wall time would be too high on a busy machine, and a needlessly small model would be chosen.
func runTime(ctx context.Context, rt *runtimes.Runtime, e graph.Extractor, turns int) (time.Duration, error) {
	var scorers []graph.Scorer
	for _, scale := range e.Scales() {
		s := graph.Scorer{Threshold: 1}
		size := bankSize(scale.Size, turns, 1)
		for _, width := range pick(e.Widths(), e.BankMaps()) {
			patches := slices.Repeat([]float32{0.01}, size*width)
			colours := make([]float32, size*graph.ColourWidth)
			s.Banks = append(s.Banks, graph.Bank{Patches: patches, Weight: 1, Colours: colours})
		}
		scorers = append(scorers, s)
	}
	file, err := e.Graph(scorers...)
	if err != nil {
		return 0, err
	}
	loaded, err := rt.LoadGraph(file)
	if err != nil {
		return 0, err
	}
	defer func() { _ = loaded.Close() }()
	black := make([]byte, 3*e.Size.Width*e.Size.Height)
	shortest := time.Duration(math.MaxInt64)
	for range timedRuns {
		shortest = min(shortest, cpuTime(func() { _, err = loaded.Run(black, nil) }))
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return 0, err
		}
	}
	return shortest, nil
}

// multiplications returns about how many multiplications a model of the grade fine or multiscale needs for an image,
// in its backbone and in the search of its memory banks.
func multiplications(e graph.Extractor, turns int) (sum float64) {
	for _, scale := range e.Scales() {
		patches := scale.Size.Patches()
		sum += e.DINO.Multiplications(patches)
		for _, width := range pick(e.Widths(), e.BankMaps()) {
			sum += float64(patches) * float64(bankSize(scale.Size, turns, 1)*width)
		}
	}
	return sum
}

// threadTime returns the CPU time used by the calling thread. If that is unavailable, it returns the wall-clock time.
func threadTime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t); err != nil {
		return time.Duration(time.Now().UnixNano())
	}
	return time.Duration(t.Nano())
}

// SlowdownNote warns that a proposed version of a model needs clearly more time for a frame than the active version.
// Both arguments contain a version's files by path. The result is "" if the proposal is about as fast, or faster.
func SlowdownNote(active, proposed map[string][]byte) string {
	before := active[models.GraphFile]
	after := proposed[models.GraphFile]
	var reason string
	bySpeed := []graph.Grade{graph.Standard, graph.Fine, graph.Multiscale}
	grade := graph.GradeOf(after)
	switch slower := slices.Index(bySpeed, grade) - slices.Index(bySpeed, graph.GradeOf(before)); {
	case slower < 0:
		return ""
	case slower > 0:
		reason = "it has the grade " + string(grade)
	case graph.SelectsPatches(before) && !graph.SelectsPatches(after):
		reason = "it has learned from bad parts, and now examines the familiar areas of an image in full too"
	case active[graph.Int8File] != nil && proposed[graph.Int8File] == nil:
		reason = "it has no int8 graph"
	default:
		return ""
	}
	return "this version is slower than the active one, because " + reason +
		": after activation, check that the station still has the capacity for the line"
}

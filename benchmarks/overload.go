package benchmarks

import (
	"context"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/loadgen"
)

const (
	// longRunTurns is the duration of a long run, as a multiple of Config.Turn. By default a long run takes 60 s.
	longRunTurns = 30
	// longRunParts is the number of segments into which a long run is split to compute a confidence interval.
	longRunParts = 12
	// memoryBoundMiB is how much a node's memory may grow under overload: 256 MiB for images, plus a margin. The 256
	// MiB is the setting limits.in_flight_bytes, which also covers images waiting to be written to disk.
	memoryBoundMiB = 256 + 64
)

// lastingOverload runs each node at twice its capacity for a long time. In a short burst, a node could look faster than
// it is by putting off work.
func lastingOverload(ctx context.Context, s *suite) error {
	c := scenario{id: idOverload, name: "load-2", load: 2, figures: []figure{inTime(0), unanswered(0)}}
	a, err := s.openArena(ctx)
	if err != nil {
		return err
	}
	// The whole run depends on this one measurement, so it lasts longer than in the other cases. On a shared host,
	// measurements of one second have ranged from 109 to 173 frames/s.
	full, err := a.fullRate(ctx, longRunTurns*s.Turn/4)
	if err != nil {
		return err
	}
	length := longRunTurns * s.Turn
	arrivals, err := loadgen.Poisson(c.load*full, length, 900)
	if err != nil {
		return err
	}
	turns := map[string][]turn{}
	var images, memory Row
	for _, node := range a.nodes() {
		from, err := node.tallyImages(ctx)
		if err != nil {
			return err
		}
		stopWatching := watchMemory(ctx, node.node.PID())
		t, err := node.play(ctx, arrivals)
		first, peak := stopWatching()
		if err != nil {
			return err
		}
		to, err := node.tallyImages(ctx)
		if err != nil {
			return err
		}
		turns[node.name] = split(t.outcomes, length, longRunParts)
		lost := imagesRow(c.id, c.name, from, to)
		grown := fmt.Sprintf("from %.0f to at most %.0f MiB", first, peak)
		if node.name != ourColumn {
			images.note("%s lost %.0f", node.name, lost.Figure)
			memory.note("%s grew %s", node.name, grown)
			continue
		}
		images = lost
		bound := Bar{Guard: memoryBoundMiB, AtMost: true}
		memory = rowOf(c.id, c.name+": growth of resident memory", bound, "MiB", peak-first)
		memory.Raw = grown
	}
	rows := c.rows(a.nodes(), turns)
	rows[0].note("one run of %v each; load 1 is %.0f frames/s", length, full)
	s.add(append(rows, images, memory)...)
	return nil
}

// watchMemory samples a process's resident memory in the background. The returned function stops the sampling, and
// returns the first and the largest sample in MiB.
func watchMemory(ctx context.Context, pid int) (stop func() (first, peak float64)) {
	const mib = 1 << 20
	ctx, cancel := context.WithCancel(ctx)
	first := residentBytes(pid)
	peak := make(chan int64)
	go func() {
		most := first
		for syncutil.Sleep(ctx, 100*time.Millisecond) {
			most = max(most, residentBytes(pid))
		}
		peak <- most
	}()
	return func() (float64, float64) {
		cancel()
		return float64(first) / mib, float64(<-peak) / mib
	}
}

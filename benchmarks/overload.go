package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"slices"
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
// it is by putting off work. The nodes run in the order A, B, B, A, so that a change of the host's speed affects both.
func lastingOverload(ctx context.Context, s *suite) error {
	c := scenario{id: idOverload, name: "load-2", load: 2, figures: []figure{inTime(), unanswered(0)}}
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
	order := a.nodes()
	slices.Reverse(order)
	runs := map[string][][]turn{}
	var guards []Row
	var others []string
	for _, node := range slices.Concat(a.nodes(), order) {
		name := fmt.Sprintf("%s, run %d", c.name, len(runs[node.name])+1)
		t, images, memory, err := overloadOnce(ctx, node, name, arrivals)
		if err != nil {
			return err
		}
		runs[node.name] = append(runs[node.name], split(t.outcomes, length, longRunParts))
		if node.name == ourColumn {
			guards = append(guards, images, memory)
		} else {
			others = append(
				others,
				fmt.Sprintf("%s lost %.0f images, and grew %s", node.name, images.Figure, memory.Raw),
			)
		}
	}
	// Each part of a node's first run is pooled with the same part of its second run, so a steady drift cancels out.
	turns := map[string][]turn{}
	for name, two := range runs {
		for i := range longRunParts {
			turns[name] = append(turns[name], turn{outcomes: slices.Concat(two[0][i].outcomes, two[1][i].outcomes)})
		}
	}
	rows := c.rows(a.nodes(), turns)
	rows[0].note("two runs of %v each, in the order A, B, B, A; load 1 is %.0f frames/s", length, full)
	for _, text := range others {
		rows[0].note("%s", text)
	}
	s.add(append(rows, guards...)...)
	return nil
}

// overloadOnce sends the arrivals to a node, and also returns the rows for its lost images and its memory.
func overloadOnce(
	ctx context.Context, node *server, name string, arrivals loadgen.Schedule,
) (t turn, images, memory Row, _ error) {
	from, err := node.tallyImages(ctx)
	if err != nil {
		return t, images, memory, err
	}
	stopWatching := watchMemory(ctx, node.node.PID())
	t, err = node.play(ctx, arrivals)
	first, peak := stopWatching()
	to, errTally := node.tallyImages(ctx)
	bound := Bar{Guard: memoryBoundMiB, AtMost: true}
	memory = rowOf(idOverload, name+": growth of resident memory", bound, "MiB", peak-first)
	memory.Raw = fmt.Sprintf("from %.0f to at most %.0f MiB", first, peak)
	return t, imagesRow(idOverload, name, from, to), memory, errors.Join(err, errTally)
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

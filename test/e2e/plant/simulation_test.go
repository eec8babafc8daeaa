package plant

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/testutil"
)

var (
	oneSeed    = flag.Uint64("plant.seed", 0, "play this seed, and not the fixed ones")
	searchTime = flag.Duration("plant.search", 0, "draw new seeds for so long")
	shrinkTime = flag.Duration("plant.shrink", 5*time.Minute, "look for a shorter failing sequence for so long")
	patience   = flag.Duration("plant.patience", 2*time.Minute, "how long a promised event may take")
	programs   = flag.String("plant.programs", "", "the folder with assay and assayd; default: build them")
	goOn       = flag.Bool("plant.continue", false, "let the other cells go on after a failure")
	keepLogs   = flag.Bool("plant.keep", false, "keep the logs of a seed that passes, too")
)

// canMount is true if the test may mount a tmpfs, which it needs to simulate a full disk.
var canMount bool

func program(name string) string { return filepath.Join(*programs, name) }

// fixedSeeds together draw each action. CI plays the first seed, and `make check-all` plays them all.
var fixedSeeds = []uint64{290, 3}

func TestPlantSimulation(t *testing.T) { simulate(t, fixedSeeds[0]) }

func TestPlantWithFurtherSeeds(t *testing.T) { simulate(t, fixedSeeds[1:]...) }

// simulate plays the given seeds, unless the command line asks for others.
func simulate(t *testing.T, seeds ...uint64) {
	if *programs == "" {
		*programs = filepath.Dir(testutil.Program(t, "assayd"))
	}
	t.Run("full disks", func(t *testing.T) {
		testutil.MountSmallDisk(t, "1m") // If mounting fails, this skips the subtest and logs why.
		canMount = true
	})
	began := time.Now()
	switch {
	case *oneSeed != 0:
		seeds = []uint64{*oneSeed}
	case *searchTime > 0:
		seeds = nil
	}
	for i := 0; !t.Failed() && (i < len(seeds) || time.Since(began) < *searchTime); i++ {
		seed := 1 + rand.Uint64N(1e9)
		if i < len(seeds) {
			seed = seeds[i]
		}
		playSeed(t, seed)
	}
	t.Logf("%d operations, %d answers, %d true yeses; %d yeses were not judged, because a node had stalled",
		totals.operations.Load(), totals.answers.Load(), totals.yeses.Load(), totals.excused.Load())
	t.Logf("%d images were sent in unary calls, and %d of them passed; %d calls went to a node with a fault",
		totals.calls.Load(), totals.passedCalls.Load(), totals.callsToLostNodes.Load())
	t.Logf("all readers agreed with the interlock %d times", totals.comparisons.Load())
	if !t.Failed() && totals.comparisons.Load() == 0 {
		t.Error("no reader was compared with the interlock")
	}
	if !t.Failed() && totals.passedCalls.Load() == 0 {
		t.Error("no unary call passed, so the oracle has checked none")
	}
}

func playSeed(t *testing.T, seed uint64) {
	logs := testutil.RepoPath("build", "plant", fmt.Sprint(seed))
	playAs := func(name string, s scenario) (f *failure) {
		t.Run(fmt.Sprint(seed, name), func(t *testing.T) { f = play(t, s, logs+name) })
		return f
	}
	s := drawScenario(seed)
	f := playAs("", s)
	if f == nil {
		return
	}
	t.Errorf("seed %d, cell %d: %v\nthe logs are in %s; `make simulate SEED=%[1]d` repeats it", seed, f.cell, f, logs)
	deadline := time.Now().Add(*shrinkTime)
	short := shrink(s, f, func(s scenario) *failure {
		if time.Now().After(deadline) {
			return nil
		}
		return playAs("-shorter", s)
	})
	var text strings.Builder
	for _, op := range short.operations {
		fmt.Fprintln(&text, op)
	}
	t.Errorf("the shortest sequence found, in the cells %+v:\n%s", short.cells, &text)
}

// only shrinks the scenario to the steps that could have caused failure f. Of the steps up to the failure, it keeps all
// injected faults and the operations on f.cell.
func (s scenario) only(f *failure) scenario {
	cell := max(f.cell, 0)
	short := scenario{cells: s.cells[cell : cell+1]}
	for _, op := range s.operations[:f.step] {
		if op.fault != nil || op.cell == cell {
			op.cell = 0
			short.operations = append(short.operations, op)
		}
	}
	return short
}

// shrink minimises a failing scenario. It removes ever smaller groups of operations, and keeps each removal if the same
// failure still occurs. Every attempt has to start a new cluster, so shrink saves time by first removing whole kinds of
// operations.
func shrink(s scenario, f *failure, play func(scenario) *failure) scenario {
	s = s.only(f)
	failsWithout := func(isOut func(i int, op operation) bool) bool {
		short := scenario{cells: s.cells}
		for i, op := range s.operations {
			if !isOut(i, op) {
				short.operations = append(short.operations, op)
			}
		}
		if len(short.operations) == len(s.operations) {
			return false
		}
		again := play(short)
		if again == nil || again.promise != f.promise {
			return false
		}
		s = short.only(again)
		return true
	}
	failsWithout(func(_ int, op operation) bool { return op.fault != nil })
	for station := range stationCount {
		failsWithout(func(_ int, op operation) bool { return op.fault == nil && op.station == station })
	}
	for size := (len(s.operations) + 1) / 2; size > 0; size /= 2 {
		for first := 0; first < len(s.operations); {
			if !failsWithout(func(i int, _ operation) bool { return first <= i && i < first+size }) {
				first += size
			}
		}
	}
	return s
}

func TestShrinkKeepsOnlyWhatTheFailureNeeds(t *testing.T) {
	play := func(s scenario) *failure {
		audited := slices.IndexFunc(s.operations, func(op operation) bool { return op.action == auditAction })
		for i, op := range s.operations {
			if op.action == remedyAction && 0 <= audited && audited < i {
				return &failure{cell: op.cell, step: i + 1}
			}
		}
		return nil
	}
	s := drawScenario(1)
	if short := shrink(s, play(s), play); len(short.operations) != 2 || play(short) == nil {
		t.Errorf("got %v, want an audit and one remedy", short.operations)
	}
}

func TestFixedSeedsDrawEachAction(t *testing.T) {
	missing := append(slices.Concat(append(features, faults)...), backUpAction, restoreAction, failOverAction)
	for _, seed := range fixedSeeds {
		for _, op := range drawScenario(seed).operations {
			missing = slices.DeleteFunc(missing, func(a *action) bool { return a == op.action })
		}
	}
	for _, a := range missing {
		t.Errorf("no fixed seed draws %q: choose other seeds", a.text)
	}
}

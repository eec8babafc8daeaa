package pipeline

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestALineThatFillsTheNodeCrowdsOutNoOtherLine(t *testing.T) {
	excess := inspection.Excess{Line: newJob(1, "a").Frame.Key.Line, Device: "cpu", Asks: 20, Gets: 8.7, Part: 0.87}
	change := func(c *Config, s *memStore) {
		c.InFlight = 2
		c.CommitQueue = 1
		c.Excesses = func() []inspection.Excess { return []inspection.Excess{{Line: "third"}, excess} }
		s.lookup = func(inspection.FrameKey) (time.Duration, error) { return 2 * time.Millisecond, nil }
	}
	withFixture(t, after(50*time.Millisecond, inspection.Pass), change, func(t *testing.T, b *fixture) {
		var wg sync.WaitGroup
		for seq := range uint64(3) {
			wg.Go(func() { b.inspect(t, newJob(seq+1, "a")) })
			// Frames that end at the same instant would compete for the one place in the commit queue.
			synctest.Sleep(5 * time.Millisecond)
		}
		steady := newJob(1, "a")
		steady.Frame.Key.Line = "steady"
		passed := answer{Verdict: inspection.Pass, Source: inspection.SourceModel, Recorded: true}
		check(t, "the other line", b.inspect(t, steady), passed)
		wg.Wait()
		got := b.store.result(t, newJob(3, "").Frame.Key).Judgements[0]
		want := "exceeds its share of cpu: it asks for 20.0 frames a second, and gets 8.7 with 87 % of that device's time"
		if got.Reason != inspection.ReasonOverloaded || !strings.HasPrefix(got.Detail, "line "+excess.Line+" "+want) {
			t.Errorf(
				"the third frame of the flood: got %s with %q, want OVERLOADED with its cause",
				got.Reason,
				got.Detail,
			)
		}
	})
}

package pipeline

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// fakeChallenges simulates a station that can be stopped by a failed challenge. The challenge part has the serial
// "MASTER".
type fakeChallenges struct {
	stopped  atomic.Bool
	stopping atomic.Bool // the station stops after the next call to Stopped
}

func (*fakeChallenges) IsChallengePart(serial string) bool { return serial == "MASTER" }

func (c *fakeChallenges) Stopped(f *inspection.Frame) string {
	if c.stopped.Load() && !c.IsChallengePart(f.Serial) {
		return "the station is stopped"
	}
	c.stopped.CompareAndSwap(false, c.stopping.Load())
	return ""
}

func TestStoppedStationTellsNoProductPass(t *testing.T) {
	challenges := &fakeChallenges{}
	configure := func(c *Config, _ *memStore) { c.Challenges = challenges }
	withFixture(t, after(time.Millisecond, inspection.Pass), configure, func(t *testing.T, b *fixture) {
		passed := answer{inspection.Pass, inspection.SourceModel, inspection.ReasonNone, true, false}
		refused := answer{inspection.Undetermined, inspection.SourceRule, inspection.ReasonStationStopped, true, false}
		check(t, "before the stop", b.inspect(t, newJob(1, "a")), passed)

		challenges.stopping.Store(true)
		check(t, "a stop during the commit", b.inspect(t, newJob(4, "d")), refused)
		if r := b.store.result(t, newJob(4, "d").Frame.Key); effectiveForLine(r).Verdict == inspection.Pass {
			t.Error("the record has PASS for a frame that the stop has refused")
		}
		product := newJob(2, "b")
		check(t, "a product", b.inspect(t, product), refused)
		if r := b.store.result(t, product.Frame.Key); r.Primary().Verdict != inspection.Pass || !r.Stopped() {
			t.Errorf("judgements %+v, want the model's PASS and the stop", r.Judgements)
		}
		if got := b.inspect(t, newJob(1, "a")); got.Effective.Reason != inspection.ReasonStationStopped {
			t.Errorf("a frame from before the stop that is sent again: got %+v, want the stop", got.Effective)
		}
		challengePart := newJob(3, "c")
		challengePart.Frame.Serial = "MASTER"
		check(t, "a master", b.inspect(t, challengePart), passed)
	})
}

package pipeline

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestCutOffNodeTellsNoProductPass(t *testing.T) {
	var why atomic.Pointer[string]
	why.Store(new(""))
	configure := func(c *Config, _ *memStore) {
		c.Challenges = &fakeChallenges{}
		c.CutOff = func() string { return *why.Load() }
	}
	withFixture(t, after(time.Millisecond, inspection.Pass), configure, func(t *testing.T, b *fixture) {
		passed := answer{inspection.Pass, inspection.SourceModel, inspection.ReasonNone, true, false}
		refused := answer{inspection.Undetermined, inspection.SourceRule, inspection.ReasonCutOff, true, false}
		check(t, "before", b.inspect(t, newJob(1, "a")), passed)

		why.Store(new("it is cut off"))
		check(t, "a product", b.inspect(t, newJob(2, "b")), refused)
		if got := b.inspect(t, newJob(1, "a")); got.Effective.Reason != inspection.ReasonCutOff {
			t.Errorf("an earlier frame that is sent again: got %+v, want a refusal", got.Effective)
		}
		challengePart := newJob(3, "c")
		challengePart.Frame.Serial = "MASTER"
		check(t, "a master", b.inspect(t, challengePart), passed)
	})
}

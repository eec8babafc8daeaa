package store

import (
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// When the database's clock jumps, the node measures the jump and compensates for it. The measurement can be wrong by
// up to a round trip. That error must not change the order of frames.
func TestACorrectedStepOfTheClockReordersNoFrames(t *testing.T) {
	t.Parallel()
	const slack = 300 * time.Millisecond // slack is the error of a clock reading from a slow database.
	began := time.Now()
	known := clockSync{local: began, at: inspection.Instant(0).Add(100 * time.Hour), uncertainty: time.Microsecond}
	noticed := began.Add(time.Second)
	first := inspection.Capture{Received: noticed.Add(-2 * time.Millisecond)}
	second := inspection.Capture{Received: noticed.Add(-time.Millisecond)}
	for _, step := range []time.Duration{-time.Hour, time.Hour} {
		for _, misread := range []time.Duration{-slack, 0, slack} {
			server := known.instant(noticed).Add(step)
			sample := clockSample{clockSync: clockSync{local: noticed, at: server.Add(misread), uncertainty: slack}}
			raise, begin := sample.correction(&known)
			corrected := clockSync{local: noticed, at: server.Add(raise), uncertainty: time.Microsecond}
			if begin != nil {
				corrected.breaks = []clockBreak{*begin}
			}
			if corrected.captureTime(first).Earliest > known.captureTime(second).Latest {
				t.Errorf("step of %v, misread by %v: a frame that is recorded late counts as taken after a newer one",
					step, misread)
			}
			if corrected.at < known.instant(noticed) {
				t.Errorf("step of %v, misread by %v: the timeline runs backwards", step, misread)
			}
		}
	}
}

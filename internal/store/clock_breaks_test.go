package store

import (
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestAClockBreakWidensJournaledTimesOnlyWhereTheClockMayHaveStepped(t *testing.T) {
	const outage = time.Minute
	for name, c := range map[string]struct {
		step, startedAfter time.Duration
		widened            bool
	}{
		"another node started":   {},
		"the clock was set":      {step: time.Hour, widened: true},
		"this node started late": {startedAfter: outage / 2, widened: true},
	} {
		known := &clockSync{
			local:       time.Now().Add(c.startedAfter - outage),
			at:          firstInstant.Add(c.startedAfter),
			uncertainty: time.Millisecond,
		}
		known.markContinuousBreaks(nil)
		back := firstInstant.Add(outage + c.step)
		local := known.local.Add(outage - c.startedAfter)
		at := known.captureTime(inspection.Capture{Received: local.Add(-time.Second)})
		for look := range 2 {
			next := &clockSync{
				local:       local,
				at:          back,
				uncertainty: time.Millisecond,
				breaks:      []clockBreak{{start: back, gap: outage + c.step}},
			}
			next.markContinuousBreaks(known)
			if known = next; (next.widenByBreaks(at, 0) != at) != c.widened {
				t.Errorf("%s, look %d: %+v became %+v, want widened %v",
					name, look, at, next.widenByBreaks(at, 0), c.widened)
			}
		}
	}
}

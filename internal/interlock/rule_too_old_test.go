package interlock

import (
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

func TestRuleTooOld(t *testing.T) {
	testRule(t, "OLD", []ruleCase{
		{
			name:   "the run is newer",
			change: func(e *evidence) { e.question.Since = inspected.Add(-time.Minute) },
		},
		{
			name:   "the run began at that very time",
			change: func(e *evidence) { e.question.Since = inspected },
			want: "the part was last inspected at 2026-01-02T03:04:05Z, not after 2026-01-02T03:04:05Z: measure it " +
				"again",
		},
		{
			name: "the clock was set",
			change: func(e *evidence) {
				e.question.Since = inspected.Add(-time.Minute)
				e.ClockSteps = time.Hour
			},
			want: "by a clock that was set by 1h0m0s since",
		},
		{
			name:   "the clock was set, but the caller gave no time",
			change: func(e *evidence) { e.ClockSteps = time.Hour },
		},
		{
			name: "the image came late",
			change: func(e *evidence) {
				e.question.Since = inspected.Add(-time.Minute)
				e.Run.Order.AddSource(trace.RunSource{Received: inspection.Instant(0).Add(time.Hour)})
			},
			want: "came up to 1h0m0s late",
		},
	})
}

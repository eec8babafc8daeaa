package belt

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

// reportEvery is how often a period is reported again while it grows.
const reportEvery = 2 * time.Second

// Period is a time in which a part could have crossed the line unseen, or twice. Its times are on the clock of
// Observation.Time. A period that grows is reported again, with the same Number and a later To.
type Period struct {
	Number   int // Number counts a tracker's periods from 1.
	From, To time.Duration
	Reason   inspection.UnobservedReason
	Detail   string
}

// cause says why a frame has no boxes, or why its boxes cannot be followed.
type cause struct {
	reason inspection.UnobservedReason
	detail string
}

// periodLog joins the doubts about single frames into periods.
type periodLog struct {
	last Period
	// isOpen is true if the last period may still grow, and hasGrown is true if it has grown since its last report.
	isOpen, hasGrown bool
	reportedAt       time.Duration
}

// add notes a doubt. The doubt extends the last period if it begins at most `bridge` after that period.
func (l *periodLog) add(from, to, bridge time.Duration, why cause, events *Events) {
	if l.isOpen && from <= l.last.To+bridge {
		l.hasGrown = l.hasGrown || to > l.last.To
		l.last.To = max(l.last.To, to)
		return
	}
	l.close(events)
	l.last = Period{Number: l.last.Number + 1, From: from, To: to, Reason: why.reason, Detail: why.detail}
	l.isOpen = true
	l.reportedAt = to
	events.Periods = append(events.Periods, l.last)
}

// reportGrowth reports the last period again if it has grown, and if its last report was long enough ago.
func (l *periodLog) reportGrowth(now time.Duration, events *Events) {
	if l.hasGrown && now-l.reportedAt >= reportEvery {
		l.hasGrown = false
		l.reportedAt = now
		events.Periods = append(events.Periods, l.last)
	}
}

// close reports the last period's final length.
func (l *periodLog) close(events *Events) {
	l.reportGrowth(l.reportedAt+reportEvery, events)
	l.isOpen = false
}

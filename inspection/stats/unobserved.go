package stats

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Unobserved sums up the unobserved periods that overlap a report's time range. See inspection.UnobservedPeriod.
type Unobserved struct {
	Count int64 `json:"count"`
	// Seconds adds up the time that the periods have in common with the report's time range.
	Seconds float64 `json:"seconds"`
	// Periods lists the latest periods, newest first. It may be shorter than Count.
	Periods []UnobservedPeriod `json:"periods"`
}

// UnobservedPeriod is an inspection.UnobservedPeriod as a report shows it.
type UnobservedPeriod struct {
	Line    string                      `json:"line"`
	Station string                      `json:"station"`
	Camera  string                      `json:"camera"`
	Recipe  string                      `json:"recipe"`
	Lot     string                      `json:"lot"`
	From    time.Time                   `json:"from"`
	To      time.Time                   `json:"to"`
	Reason  inspection.UnobservedReason `json:"reason"`
	Detail  string                      `json:"detail"`
	// VideoSeconds is the time stamp at which the period begins in a video file. It is nil for a live camera.
	VideoSeconds *float64 `json:"videoSeconds,omitempty"`
}

// localUnobserved returns a copy of u with its times in the plant's zone, or nil if u has no period.
func (c Calendar) localUnobserved(u Unobserved) *Unobserved {
	if u.Count == 0 {
		return nil
	}
	periods := make([]UnobservedPeriod, len(u.Periods))
	for i, p := range u.Periods {
		p.From = c.local(p.From)
		p.To = c.local(p.To)
		periods[i] = p
	}
	u.Periods = periods
	return &u
}

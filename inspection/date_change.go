package inspection

import "time"

// DateChecker is a Checker that can compare a date on the part with the day of capture.
type DateChecker interface {
	// DayBegins returns how long after midnight the expected date changes. A negative duration is before midnight.
	DayBegins() time.Duration
	// VerifiesExpiry reports whether an expected date counts from the expiry in the job order.
	VerifiesExpiry() bool
}

// VerifiesExpiry reports whether the tool compares a date on the part with the expiry in the job order.
func (t Tool) VerifiesExpiry() bool {
	dated, ok := t.Checker.(DateChecker)
	return ok && dated.VerifiesExpiry()
}

// SinceDateChange returns how long before the given local time a date last changed, either in the calendar or for one
// of the recipe's tools. The receiver may be nil.
func (r *Recipe) SinceDateChange(local time.Time) time.Duration {
	sinceMidnight := func(t time.Time) time.Duration { return t.Sub(t.Truncate(24 * time.Hour)) }
	since := sinceMidnight(local)
	if r == nil {
		return since
	}
	for _, tool := range r.Tools {
		if dated, ok := tool.Checker.(DateChecker); ok {
			since = min(since, sinceMidnight(local.Add(-dated.DayBegins())))
		}
	}
	return since
}

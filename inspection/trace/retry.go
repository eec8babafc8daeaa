package trace

import "time"

// RetryWindow is how long an identical repair without an ID, or an identical waiver without ETags, counts as a retry of
// the first. A program sends such a call again after a timeout, and must not thereby cover a failure that came since.
const RetryWindow = 10 * time.Minute

// IsRetryOf reports whether r is identical to an earlier repair of the same serial, apart from its ID, and came within
// RetryWindow of it.
func (r Repair) IsRetryOf(earlier Repair) bool {
	return r.Instant.Sub(earlier.Instant) <= RetryWindow &&
		r.Line == earlier.Line && r.Station == earlier.Station &&
		r.By == earlier.By && r.RecordedBy == earlier.RecordedBy &&
		r.Code == earlier.Code && r.Note == earlier.Note
}

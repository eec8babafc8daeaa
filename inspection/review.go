package inspection

import (
	"slices"
	"time"
)

// ClaimDuration is how long a Claim lasts unless it is renewed.
const ClaimDuration = time.Minute

// Claim records who is reviewing a result, so that other operators skip that part. A claim is only advisory, and does
// not stop anybody from deciding.
type Claim struct {
	Result   ResultID
	Operator string
	Client   string        // Client identifies the screen, in case one operator uses several. It may be empty.
	Left     time.Duration // time until the claim expires
}

// BulkTarget identifies one of the results that an operator decides on all at once.
type BulkTarget struct {
	ID       ResultID
	Revision uint64 // the result's revision when it was selected
}

// BulkOutcome reports what happened when a disposition on many results was recorded or withdrawn.
type BulkOutcome struct {
	// Recorded is the number of results that were updated, including those from an earlier attempt.
	Recorded int
	Skipped  []ResultID // results that changed after they were selected, or were not found
}

// IsHeld reports whether an operator has put a frame on hold for an engineer. This is the case if the current
// disposition on the whole frame is Inconclusive.
func IsHeld(ds []Disposition) bool {
	return applyDispositions(ds).frame == Inconclusive
}

// IsJudgedBad reports whether the operators' current disposition on the whole frame is JudgedBad.
func IsJudgedBad(ds []Disposition) bool {
	return applyDispositions(ds).frame == JudgedBad
}

// IndividualDispositions returns the dispositions in ds that are still in force and were not made in bulk. Only these
// dispositions are trusted for training, for exported labels, and for counting real defects and false alarms.
func IndividualDispositions(ds []Disposition) []Disposition {
	return slices.DeleteFunc(ActiveDispositions(ds), func(d Disposition) bool {
		return d.Bulk != ""
	})
}

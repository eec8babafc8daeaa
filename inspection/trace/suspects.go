package trace

import (
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// SuspectRange is a period in which a station's results cannot be trusted. When a station fails a challenge, it may
// have been faulty ever since the last challenge that it passed.
//
// The interlock refuses every part inspected in that period, whatever its recipe and at every station, until an
// engineer frees the parts or puts them on hold.
type SuspectRange struct {
	// ID is borrowed from the run in which the station failed its challenge, so it stays the same if the range is
	// rebuilt after a restore.
	ID      inspection.ResultID `json:"id"`
	Line    string              `json:"line"`
	Station string              `json:"station"`
	Recipe  string              `json:"recipe"`  // Recipe names the recipe with which the station failed its challenge.
	Failure string              `json:"failure"` // Failure describes how the station failed its challenge.

	// Taken is the range of capture times that makes a part suspect. It starts at the station's last passed challenge
	// or, if there was none, when challenges were first required. It ends when the station was stopped.
	Taken Stop `json:"taken"`
	// From (inclusive) and To are the same period as Taken, but by the time when frames arrived rather than when they
	// were captured. They are used for display and for putting the parts on hold.
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Includes reports whether the given capture time lies in the suspect period.
func (r SuspectRange) Includes(taken inspection.Instant) bool { return r.Taken.refuses(taken) }

// SuspectWaiver is a request to let suspect parts pass. Parts become suspect when the station that inspected them later
// fails a challenge. ID names the SuspectRange, and is required so that nobody waives a range without having seen it.
type SuspectWaiver struct {
	ChallengeWaiver
	ID inspection.ResultID
}

// Validate returns an error that wraps ErrInvalid and names the first rule that w breaks, or nil.
func (w SuspectWaiver) Validate() error {
	if w.ID == "" || inspection.ValidName("id", string(w.ID)) != nil {
		return fmt.Errorf("%w: the id names no suspect range: 'assay challenges' lists them", inspection.ErrInvalid)
	}
	return w.ChallengeWaiver.Validate()
}

package trace

import (
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// SuspectRange is the runs of all recipes that a station took between a good check and a failed one. They are refused
// until an engineer holds or frees them. The doubt is about the images, so a later run of the same part is not suspect.
type SuspectRange struct {
	ID      inspection.ResultID `json:"id"` // of the wrong run, so it is the same when a journal is replayed
	Line    string              `json:"line"`
	Station string              `json:"station"`
	Recipe  string              `json:"recipe"`  // whose check has failed
	Failure string              `json:"failure"` // describes the wrong run

	// Taken decides. It is from the last good check, or else from when the station began to be checked, until the stop.
	Taken Stop `json:"taken"`
	// From and To are the same range as times of receipt, for people and containments. From is inclusive.
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Includes reports whether an image that was taken at an instant is suspect.
func (r SuspectRange) Includes(taken inspection.Instant) bool { return r.Taken.refuses(taken) }

// SuspectWaiver asks to free the parts of one SuspectRange. It names the range, so it frees none that its author has
// not seen.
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

package trace

import (
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// ChallengeEvent is one entry in a station's history of challenges.
type ChallengeEvent struct {
	Number                int64 // Number increases with each event. Some numbers are skipped.
	Line, Station, Recipe string
	Kind                  inspection.ChallengeEventKind
	// Serial is the serial number of the challenge part. It is empty if the event does not concern a particular part.
	Serial string
	// Run identifies the run of the challenge part. It is empty if no part was inspected.
	Run    inspection.ResultID
	Detail string // Detail describes the event in one sentence, for display.
	At     time.Time
	// Suspect is the period in which the station may have passed defective parts. It is set only for a failed
	// challenge, and uses only From and To.
	Suspect SuspectRange
}

// ChallengeQuery is a filter for listing the status or history of stations' challenges. A zero field matches
// everything.
type ChallengeQuery struct {
	Line, Station string
	Lines         []string // Lines lists the production lines that the caller may see. Empty means all lines.
	Before        int64    // Before selects only the events whose Number is below this value.
	Limit         int      // the maximum number of events, 1..1000; 0 means 100
}

// Matches reports whether a station is selected.
func (q ChallengeQuery) Matches(line, station string) bool {
	return (q.Line == "" || q.Line == line) && (q.Station == "" || q.Station == station) &&
		(len(q.Lines) == 0 || slices.Contains(q.Lines, line))
}

// RepeatedChallengePartImage is the message shown when an old image of a challenge part is sent again. A challenge
// requires a fresh image.
const RepeatedChallengePartImage = "the image is a repeat of an earlier one: take a new one"

// doubtOnChallengePart returns why the run of a challenge part is not a valid challenge, or "" if it is valid. A valid
// run is complete, consists of new images of a single part, and was judged entirely by recipe r.
func doubtOnChallengePart(r *inspection.Recipe, run *Run, frames []inspection.Result) string {
	if !run.Complete || len(frames) == 0 {
		return "the run is not complete"
	}
	if run.MixesParts() {
		return "its run id has named two parts"
	}
	for _, f := range frames {
		switch j := f.Primary(); {
		case f.Frozen():
			return RepeatedChallengePartImage
		case j.Source != inspection.SourceModel || j.Verdict == inspection.Undetermined:
			return fmt.Sprintf("no model has judged it (%s)", j.Reason)
		case j.Recipe.Digest != r.Digest:
			return "its views were judged by different recipes or revisions"
		}
	}
	if taken, _ := run.Order.StartTimes(); taken == 0 {
		return RepeatedChallengePartImage
	}
	return ""
}

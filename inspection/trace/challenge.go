package trace

import (
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// ChallengeEvent is one entry in the history of a station's checks.
type ChallengeEvent struct {
	Number                int64 // rises with each event, with gaps
	Line, Station, Recipe string
	Kind                  inspection.ChallengeEventKind
	Serial                string              // of the master; only for a run
	Part                  inspection.ResultID // the run; empty for other kinds
	Detail                string              // one sentence for a person
	At                    time.Time
	Suspect               SuspectRange // From and To, of a ChallengeWrong that has made parts suspect
}

// ChallengeQuery selects stations, or their events. Zero fields do not limit.
type ChallengeQuery struct {
	Line, Station string
	Lines         []string // the lines that the caller may see; empty: all
	Before        int64    // only events with a smaller Number
	Limit         int      // of events, 1..1000; 0 means 100
}

// Matches reports whether a station is selected.
func (q ChallengeQuery) Matches(line, station string) bool {
	return (q.Line == "" || q.Line == line) && (q.Station == "" || q.Station == station) &&
		(len(q.Lines) == 0 || slices.Contains(q.Lines, line))
}

// RepeatedMasterImage says why a master's run with a known image proves nothing.
const RepeatedMasterImage = "the image is a repeat of an earlier one: take a new one"

// doubtOnMaster says why a run is not one measurement that the recipe's models have judged in full, or returns "".
func doubtOnMaster(r *inspection.Recipe, run *Run, frames []inspection.Result) string {
	if !run.Complete || len(frames) == 0 {
		return "the run is not complete"
	}
	if run.MixesParts() {
		return "its run id has named two parts"
	}
	for _, f := range frames {
		switch j := f.Primary(); {
		case f.Frozen():
			return RepeatedMasterImage
		case j.Source != inspection.SourceModel || j.Verdict == inspection.Undetermined:
			return fmt.Sprintf("no model has judged it (%s)", j.Reason)
		case j.Recipe.Digest != r.Digest:
			return "its views were judged by different recipes or revisions"
		}
	}
	if taken, _ := run.Order.StartTimes(); taken == 0 {
		return RepeatedMasterImage
	}
	return ""
}

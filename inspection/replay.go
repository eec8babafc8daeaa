package inspection

import (
	"fmt"
	"strings"
	"time"
)

// ReplaySide names by content what judges on one side of a replay. The zero value is no side.
type ReplaySide struct {
	Recipe RecipeRef `json:"recipe"` // Revision is 0 for a recipe that only a draft has
	Model  ModelRef  `json:"model"`  // joined
}

// Key is equal for sides that judge alike. It is empty for the zero value.
func (s ReplaySide) Key() string {
	if s.Recipe.Digest == "" {
		return ""
	}
	return s.Recipe.Digest + "/" + s.Model.Digest
}

// ReplayPurpose says who needs a replay. It is empty if a person asked for the report.
type ReplayPurpose string

// The purposes.
const (
	ReplayForRelease     ReplayPurpose = "release"
	ReplayForLearning    ReplayPurpose = "learning"
	ReplayForContainment ReplayPurpose = "containment"
)

// ReplayRequest asks for a replay of one recipe. Exactly one of TestSet, Filter and Items says on which images.
type ReplayRequest struct {
	DraftID  string        `json:"draft_id,omitempty"` // empty: Draft's recipe is a revision
	Draft    ReplaySide    `json:"draft"`
	Baseline ReplaySide    `json:"baseline"` // what is active; zero if nothing is
	Purpose  ReplayPurpose `json:"purpose,omitempty"`
	By       string        `json:"by"`

	TestSet string `json:"test_set,omitempty"`
	Only    Truth  `json:"only,omitempty"` // limits TestSet to the items with this truth; empty: all
	// Replaces names recipes whose sets count as part of TestSet, see DraftEffect.
	Replaces []string `json:"-"`
	// Filter selects recorded frames. The replay sets its Recipe and its paging, and ends it at its own start.
	Filter *Query `json:"filter,omitempty"`
	// Items are given images: the test sets' copy if Image.State is ImageKept and there is one, else the result's.
	Items []TestItem `json:"-"`

	// LiveShare makes it a live replay (shadow mode), of this share of the parts that arrive from now on: 0 to 1. Of
	// Filter only line, station and lot count; the replay sets its time range. LiveFor is its length; 0: 8 hours.
	LiveShare float64       `json:"live_share,omitempty"`
	LiveFor   time.Duration `json:"live_for_ns,omitempty"`
}

// Live reports whether the replay is of live frames.
func (r ReplayRequest) Live() bool { return r.LiveShare != 0 }

// ReplayState says whether a replay has ended, and how.
type ReplayState string

// The states.
const (
	ReplayRunning   ReplayState = "running"
	ReplayDone      ReplayState = "done"
	ReplayFailed    ReplayState = "failed"
	ReplayCancelled ReplayState = "cancelled"
)

// Replay is a job in which all nodes judge kept images with a draft, and compare that with the active revision. It
// records no result.
type Replay struct {
	ID            string
	ReplayRequest // without Items
	// SetDigest and DefectDigest are those of the TestSet when the replay began.
	SetDigest, DefectDigest string

	State ReplayState
	// Detail says why the replay failed, who cancelled it, or what it waits for.
	Detail         string
	Listed         bool // Total is final
	Total, Done    int  // images
	Skipped        int  // live frames that the draft did not see, because a node had no room for them
	Kept           bool // a release or a containment cites it, so it is never cleaned up
	Started, Ended time.Time
	Report         *ReplayReport // set with ReplayDone
}

// Recipe returns the name of the recipe that is replayed.
func (r ReplayRequest) Recipe() string { return r.Draft.Recipe.Name }

// Source names the images for a person, as in "test set cups" or "frames of lot 7 to 2026-11-22T08:00:00Z".
func (r ReplayRequest) Source() string {
	switch {
	case r.TestSet != "" && r.Only != "":
		return fmt.Sprintf("the %s images of test set %s", r.Only, r.TestSet)
	case r.TestSet != "":
		return "test set " + r.TestSet
	case r.Filter == nil:
		return "given images"
	}
	var terms []string
	add := func(name, value string) {
		if value != "" {
			terms = append(terms, name+" "+value)
		}
	}
	add("of lot", r.Filter.Lot)
	add("of line", r.Filter.Line)
	add("of station", r.Filter.Station)
	if !r.Filter.From.IsZero() {
		add("from", r.Filter.From.UTC().Format(time.RFC3339))
	}
	add("to", r.Filter.To.UTC().Format(time.RFC3339))
	if r.Live() {
		return fmt.Sprintf("%g %% of the live frames %s", float32(100*r.LiveShare), strings.Join(terms, " "))
	}
	return "frames " + strings.Join(terms, " ")
}

// Err returns nil if the replay is done. Otherwise the error says why it has no report, and wraps ErrNotReady while it
// runs, and else ErrRefused.
func (r Replay) Err() error {
	switch r.State {
	case ReplayDone:
		return nil
	case ReplayRunning:
		return fmt.Errorf("%w: replay %s is still running: see 'assay replay show %[2]s'", ErrNotReady, r.ID)
	case ReplayFailed, ReplayCancelled:
	}
	return fmt.Errorf("%w: replay %s %s: %s", ErrRefused, r.ID, r.State, r.Detail)
}

// ReplayQuery selects replays, the newest first. Zero fields do not limit.
type ReplayQuery struct {
	Recipe   string
	DraftID  string
	DraftKey string // ReplaySide.Key of the draft's side
	State    ReplayState
	After    string // the id of the last replay of the previous page
	Limit    int    // 1..1000; 0 means DefaultLimit
}

// ReplayReport compares a draft with the active revision.
type ReplayReport struct {
	Images   int `json:"images"`   // all, judged or not
	Missing  int `json:"missing"`  // whose image is gone
	Unjudged int `json:"unjudged"` // that could not be judged for another reason
	Changed  int `json:"changed"`  // whose verdicts differ
	Lost     int `json:"lost"`     // see ReplayImage.Lost

	// Learned has the judged images that a model of either side has learned from, and Unseen the others. Only Unseen
	// says how the line will fare. All has both.
	Unseen  ReplayComparison `json:"unseen"`
	Learned ReplayComparison `json:"learned"`
	All     ReplayComparison `json:"all"`

	DraftLatency    ReplayLatency `json:"draft_latency"`
	BaselineLatency ReplayLatency `json:"baseline_latency"`
}

// ReplayComparison scores both sides on some images.
type ReplayComparison struct {
	Good      int         `json:"good"`
	Defective int         `json:"defective"`
	Undecided int         `json:"undecided"` // without truth
	Draft     ReplayScore `json:"draft"`
	Baseline  ReplayScore `json:"baseline"`
}

// ReplayScore is how one side fared. The intervals are exact (Clopper-Pearson).
type ReplayScore struct {
	Escapes    Rate `json:"escapes"`     // PASS among the defective images, without Refused
	FalseCalls Rate `json:"false_calls"` // anything but PASS among the good images
	// Refused counts the defective images that were UNDETERMINED. They did not pass, but no defect was found.
	Refused int `json:"refused"`
	Passed  int `json:"passed"` // images of any truth
}

// ReplayLatency is the time that judging one image took, without any queue. Images is a sample, which was judged
// alone. The quantiles are at most 2 % too high.
type ReplayLatency struct {
	Images     int           `json:"images"`
	P50        time.Duration `json:"p50_ns"`
	P99        time.Duration `json:"p99_ns"`
	Max        time.Duration `json:"max_ns"`
	Budget     time.Duration `json:"budget_ns"`   // the draft's, or the shortest that a frame came with
	OverBudget int           `json:"over_budget"` // images that took longer than theirs
}

// NoReplay returns the ErrNotFound for the id of a replay.
func NoReplay(id string) error {
	return fmt.Errorf("%w: there is no replay %.40q: see 'assay replay list'", ErrNotFound, id)
}

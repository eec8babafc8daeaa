package replay

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Side names by content what judges on one side of a replay. The zero value is no side.
type Side struct {
	Recipe inspection.RecipeRef `json:"recipe"` // Revision is 0 for a recipe that only a draft has
	Model  inspection.ModelRef  `json:"model"`  // joined
}

// Key is equal for sides that judge alike. It is empty for the zero value.
func (s Side) Key() string {
	if s.Recipe.Digest == "" {
		return ""
	}
	return s.Recipe.Digest + "/" + s.Model.Digest
}

// Purpose says who needs a replay. It is empty if a person asked for the report.
type Purpose string

// The purposes.
const (
	ForRelease     Purpose = "release"
	ForLearning    Purpose = "learning"
	ForContainment Purpose = "containment"
)

// Request asks for a replay of one recipe. Exactly one of TestSet, Filter and Items says on which images.
type Request struct {
	DraftID  string  `json:"draft_id,omitempty"` // empty: Draft's recipe is a revision
	Draft    Side    `json:"draft"`
	Baseline Side    `json:"baseline"` // what is active; zero if nothing is
	Purpose  Purpose `json:"purpose,omitempty"`
	By       string  `json:"by"`

	TestSet string           `json:"test_set,omitempty"`
	Only    inspection.Truth `json:"only,omitempty"` // limits TestSet to the items with this truth; empty: all
	// Replaces names recipes whose sets count as part of TestSet, see DraftEffect.
	Replaces []string `json:"-"`
	// Filter selects recorded frames. The replay sets its Recipe and its paging, and ends it at its own start.
	Filter *inspection.Query `json:"filter,omitempty"`
	// Items are given images: the test sets' copy if Image.State is ImageKept and there is one, else the result's.
	Items []inspection.TestItem `json:"-"`

	// LiveShare makes it a live replay (shadow mode), of this share of the parts that arrive from now on: 0 to 1. Of
	// Filter only line, station and lot count; the replay sets its time range. LiveFor is its length; 0: 8 hours.
	LiveShare float64       `json:"live_share,omitempty"`
	LiveFor   time.Duration `json:"live_for_ns,omitempty"`
}

// Live reports whether the replay is of live frames.
func (r Request) Live() bool { return r.LiveShare != 0 }

// State says whether a replay has ended, and how.
type State string

// The states.
const (
	Running   State = "running"
	Done      State = "done"
	Failed    State = "failed"
	Cancelled State = "cancelled"
)

// Replay is a job in which all nodes judge kept images with a draft, and compare that with the active revision. It
// records no result.
type Replay struct {
	ID      string
	Request // without Items
	// SetDigest and DefectDigest are those of the TestSet when the replay began.
	SetDigest, DefectDigest string

	State State
	// Detail says why the replay failed, who cancelled it, or what it waits for.
	Detail         string
	Listed         bool // Total is final
	Total, Done    int  // images
	Skipped        int  // live frames that the draft did not see, because a node had no room for them
	Kept           bool // a release or a containment cites it, so it is never cleaned up
	Started, Ended time.Time
	Report         *Report // set with Done
}

// Recipe returns the name of the recipe that is replayed.
func (r Request) Recipe() string { return r.Draft.Recipe.Name }

// Source names the images for a person, as in "test set cups" or "frames of lot 7 to 2026-11-22T08:00:00Z".
func (r Request) Source() string {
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
	case Done:
		return nil
	case Running:
		return fmt.Errorf("%w: replay %s is still running: see 'assay replay show %[2]s'", inspection.ErrNotReady, r.ID)
	case Failed, Cancelled:
	}
	return fmt.Errorf("%w: replay %s %s: %s", inspection.ErrRefused, r.ID, r.State, r.Detail)
}

// Query selects replays, the newest first. Zero fields do not limit.
type Query struct {
	Recipe   string
	DraftID  string
	DraftKey string // Side.Key of the draft's side
	State    State
	After    string // the id of the last replay of the previous page
	Limit    int    // 1..1000; 0 means DefaultLimit
}

// Report compares a draft with the active revision.
type Report struct {
	Images   int `json:"images"`   // all, judged or not
	Missing  int `json:"missing"`  // whose image is gone
	Unjudged int `json:"unjudged"` // that could not be judged for another reason
	Changed  int `json:"changed"`  // whose verdicts differ
	Lost     int `json:"lost"`     // see ReplayImage.Lost

	// Learned has the judged images that a model of either side has learned from, and Unseen the others. Only Unseen
	// says how the line will fare. All has both.
	Unseen  Comparison `json:"unseen"`
	Learned Comparison `json:"learned"`
	All     Comparison `json:"all"`

	DraftLatency    Latency `json:"draft_latency"`
	BaselineLatency Latency `json:"baseline_latency"`
}

// Comparison scores both sides on some images.
type Comparison struct {
	Good      int   `json:"good"`
	Defective int   `json:"defective"`
	Undecided int   `json:"undecided"` // without truth
	Draft     Score `json:"draft"`
	Baseline  Score `json:"baseline"`
}

// Score is how one side fared. The intervals are exact (Clopper-Pearson).
type Score struct {
	Escapes    inspection.Rate `json:"escapes"`     // PASS among the independent, unlearned defects, without Refused
	FalseCalls inspection.Rate `json:"false_calls"` // anything but PASS among the good parts; see goodImage
	// Refused counts the defective images that were UNDETERMINED. They did not pass, but no defect was found.
	Refused int `json:"refused"`
	Passed  int `json:"passed"` // images of any truth
	Missed  int `json:"missed"` // all defective images that got PASS; the gate counts these
}

// Latency is the time that judging one image took, without any queue. Images is a sample, which was judged
// alone. The quantiles are at most 2 % too high.
type Latency struct {
	Images     int           `json:"images"`
	P50        time.Duration `json:"p50_ns"`
	P99        time.Duration `json:"p99_ns"`
	Max        time.Duration `json:"max_ns"`
	Budget     time.Duration `json:"budget_ns"`   // the draft's, or the shortest that a frame came with
	OverBudget int           `json:"over_budget"` // images that took longer than theirs
}

// ImageState says what became of an image of a replay.
type ImageState string

// The states. Only ImageOpen is not final.
const (
	ImageOpen     ImageState = "open"
	ImageSame     ImageState = "same"     // both sides gave one verdict, or there is no baseline
	ImageChanged  ImageState = "changed"  // the verdicts differ, or only the draft gave one
	ImageMissing  ImageState = "missing"  // the image is gone for good, or was never kept
	ImageUnjudged ImageState = "unjudged" // the image may exist: its node stayed away, or judging it failed
)

// ReplayImage is one image of a replay: what judging it needs, and the outcome.
type ReplayImage struct {
	N     int        `json:"-"` // from 1, in the order of the source
	State ImageState `json:"-"`

	Result inspection.ResultID  `json:"result,omitempty"` // empty for a file
	Item   string               `json:"item,omitempty"`   // TestItem.ID; empty if a filter selected it
	File   string               `json:"file,omitempty"`
	Image  inspection.ImageInfo `json:"image"`
	Truth  inspection.Truth     `json:"truth"`
	Class  string               `json:"class,omitempty"` // see TestItem
	Boxes  []inspection.Box     `json:"boxes,omitempty"` // see TestItem

	Decided inspection.DecidedCalls `json:"decided,omitzero"`

	Line      string              `json:"line,omitempty"`
	Station   string              `json:"station,omitempty"`
	View      string              `json:"view,omitempty"`
	Reference string              `json:"reference,omitempty"`
	Serial    string              `json:"serial,omitempty"` // as recorded
	RunID     string              `json:"run_id,omitempty"`
	Stated    inspection.Identity `json:"stated,omitzero"`    // see Result.StatedIdentity
	Repeated  bool                `json:"repeated,omitempty"` // see Job.Repeated
	Budget    time.Duration       `json:"budget_ns,omitempty"`

	// These are as in the frame.
	Camera      string    `json:"camera,omitempty"`
	Sensor      string    `json:"sensor,omitempty"`
	Calibration int       `json:"calibration,omitempty"`
	LocalTime   time.Time `json:"local_time,omitzero"`

	// Draft and Baseline are nil where that side gave no judgement. They have no heatmap. To keep a long time range
	// small, a PASS of a frame that a filter selected has only its verdict, source and timings.
	Draft    *inspection.Judgement `json:"draft,omitempty"`
	Baseline *inspection.Judgement `json:"baseline,omitempty"`

	Independent bool `json:"independent,omitempty"` // see TestItem

	Recorded bool   `json:"recorded,omitempty"` // Baseline is the judgement that the line got
	Learned  bool   `json:"learned,omitempty"`  // a model of either side has learned from this image or its part
	Batched  bool   `json:"batched,omitempty"`  // it was judged with other images, so its timings are no latency
	Problem  string `json:"problem,omitempty"`  // why a side gave no judgement
	Node     string `json:"node,omitempty"`     // that judged it
	Away     bool   `json:"away,omitempty"`     // it is unjudged because the node with the image is away
}

// Name returns the file's name, or the result's id.
func (im ReplayImage) Name() string { return cmp.Or(im.File, string(im.Result), im.Item) }

// Lost reports whether the draft passes a defective image that the baseline is not known to pass.
func (im ReplayImage) Lost() bool {
	passes := func(j *inspection.Judgement) bool { return j != nil && j.Verdict == inspection.Pass }
	return im.Truth == inspection.TruthDefective && passes(im.Draft) && !passes(im.Baseline)
}

// Finds returns the calls of a side's judgement that can be the defect of a defective image.
func (im ReplayImage) Finds(j *inspection.Judgement) []inspection.Defect {
	return slices.DeleteFunc(slices.Clone(j.WithValues().Called()), func(d inspection.Defect) bool {
		return !im.Decided.Finds(j, d)
	})
}

package trace

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// maxRunViews limits how many different views one run tracks. Further views are counted together under an empty name.
const maxRunViews = 256

// Run is one inspection of a part at one station. It combines the part's frames into one verdict. A physical part gets
// a new Run at each station, and each time it is inspected again. The zero value has the verdict UNDETERMINED.
//
// A PASS verdict alone does not allow the part to move on. Only the interlock gives that permission.
type Run struct {
	ID     inspection.ResultID // the result id of the run's first frame
	Number int64               // Number increases with each recorded run.

	Line, Station string
	Serial        string // Serial is the part's serial number, or empty if it is unknown.
	RunID         string // RunID is an optional id that was sent with the frames to group them.
	// Ordinal is 1 for the part's first run at this station, 2 for the second, and so on.
	Ordinal int

	// Lot, WorkOrder and Product come from the run's frames. Each keeps the first non-empty value.
	Lot, WorkOrder, Product string
	Recipe                  string // the recipe of the first frame
	RecipeRevision          int
	// OtherRecipe is the recipe of a later frame, if it differs from Recipe. It is usually empty.
	OtherRecipe string
	// Fields are the plant's fields of the run's frames. Each name keeps its first value.
	Fields inspection.Fields

	// Verdict is the part's overall verdict. It can be stricter than this run's own verdict, because unresolved
	// findings from other runs count too.
	Verdict  inspection.Verdict
	Complete bool // Complete is true once all required images of the part have arrived.
	Closed   bool // Closed is true if the run timed out while images were still missing.
	// Replaced is true if this run no longer determines the part's verdict. Usually the part was inspected again later.
	// If the order of two runs is uncertain, the one with the stricter verdict replaces the other.
	Replaced bool

	RequiredViews []string    // RequiredViews lists the views that the recipe requires.
	Views         []ViewTally // Views counts the frames received for each view, in order of arrival.

	First, Last time.Time // First and Last are the arrival times of the run's first and last frame.
	Until       time.Time // Until is when the run stops accepting frames that have no RunID.

	Order RunOrder
	// SerialInDoubt is true if the serial was seen so often within RepeatWindow that it may be a placeholder.
	SerialInDoubt bool
	// Carrier is true if the serial belongs to a reusable carrier, such as a pallet. Each run then shows a different
	// part.
	Carrier bool
	// IsChallengePart is true for a challenge part. It is set when the run is recorded, and later changes to the recipe
	// do not affect it.
	IsChallengePart bool

	FindingHistory
	// Refusal is set if the part is stopped at this station. Only the interlock and a store.RefusalReader set it.
	Refusal *inspection.Refusal

	Revision uint64 // Revision is the value that the store's change counter had when this record last changed.
	// Event is the latest Revision of this run that produced an event for webhooks and other consumers, or 0 if there
	// has been no event.
	Event uint64
}

// ViewTally counts the frames that one run received for one view.
type ViewTally struct {
	View   string
	Frames [4]int // Frames counts the view's frames, indexed by inspection.Verdict.
	// Results lists the view's frames in order of arrival. The store may truncate a long list.
	Results []inspection.ResultID
}

// Verdict returns the strictest verdict of the view's frames.
func (v ViewTally) Verdict() inspection.Verdict {
	var all []inspection.Verdict
	for verdict, n := range v.Frames {
		if n > 0 {
			all = append(all, inspection.Verdict(verdict))
		}
	}
	return inspection.Strictest(all...)
}

// Add counts one more frame.
func (run *Run) Add(spec inspection.PartSpec, view string, v inspection.Verdict) {
	for _, required := range spec.Views {
		if !slices.Contains(run.RequiredViews, required) {
			run.RequiredViews = append(slices.Clip(run.RequiredViews), required)
		}
	}
	run.tally(view).Frames[orUndetermined(v)]++
	run.recompute()
}

// Change moves one frame in the run's counts, from its old view and verdict to the new ones.
func (run *Run) Change(view string, v inspection.Verdict, toView string, to inspection.Verdict) {
	if previous := run.tally(view); previous.Frames[orUndetermined(v)] > 0 {
		previous.Frames[orUndetermined(v)]--
		run.tally(toView).Frames[orUndetermined(to)]++
	}
	run.recompute()
}

// Remove takes a frame out of the run's counts, because another frame has replaced it.
func (run *Run) Remove(view string, v inspection.Verdict) {
	if previous := run.tally(view); previous.Frames[orUndetermined(v)] > 0 {
		previous.Frames[orUndetermined(v)]--
	}
	run.recompute()
}

// tally returns the frame counters for a view, creating them if needed.
func (run *Run) tally(view string) *ViewTally {
	at := func() int {
		return slices.IndexFunc(run.Views, func(t ViewTally) bool {
			return t.View == view
		})
	}
	i := at()
	if i < 0 && len(run.Views) >= maxRunViews {
		view = ""
		i = at()
	}
	if i < 0 {
		run.Views = append(slices.Clip(run.Views), ViewTally{View: view})
		i = len(run.Views) - 1
	}
	return &run.Views[i]
}

// recompute updates Complete, Closed and Verdict after the run has changed.
func (run *Run) recompute() {
	run.Views = slices.DeleteFunc(run.Views, func(t ViewTally) bool {
		return t.Frames == [4]int{}
	})
	run.Complete = len(run.Views) > 0 && len(run.Missing()) == 0
	run.Closed = run.Closed && !run.Complete
	run.Verdict = run.OwnVerdict()
	if run.Withdrawn() {
		run.Verdict = inspection.Strictest(run.Verdict, inspection.Undetermined)
	}
	for _, f := range run.Inherited {
		run.Verdict = inspection.Strictest(run.Verdict, f.Verdict)
	}
}

// OwnVerdict returns the strictest verdict among this run's frames, ignoring the part's other runs. It returns
// UNDETERMINED or a stricter verdict if:
//   - a required image is missing,
//   - frames of different parts may be mixed up, or
//   - the serial belongs to another product.
func (run *Run) OwnVerdict() inspection.Verdict {
	verdict := inspection.Pass
	if !run.Complete || len(run.Views) == 0 || run.MixesParts() || run.Order.SecondProduct != nil {
		verdict = inspection.Undetermined
	}
	for _, t := range run.Views {
		verdict = inspection.Strictest(verdict, t.Verdict())
	}
	return verdict
}

// Missing returns the required views for which no image has arrived.
func (run *Run) Missing() (missing []string) {
	for _, required := range run.RequiredViews {
		if !run.hasView(required) {
			missing = append(missing, required)
		}
	}
	return missing
}

func (run *Run) hasView(view string) bool {
	return slices.ContainsFunc(run.Views, func(t ViewTally) bool {
		return t.View == view
	})
}

// Frames returns how many frames the part has.
func (run *Run) Frames() (n int) {
	for _, t := range run.Views {
		for _, frames := range t.Frames {
			n += frames
		}
	}
	return n
}

// ShouldNotify reports whether webhooks and other consumers must be told that this run has changed. The argument
// `before` is its previous state. The first notification is due when the run is complete or has timed out. Further
// notifications are due when:
//   - the verdict, completeness, serial or lot changes, or a frame adds a field
//   - a repair is recorded
//   - the run had been replaced by another, but now counts again
func (run *Run) ShouldNotify(before Run) bool {
	if !run.Complete && !run.Closed || len(run.Views) == 0 {
		return false
	}
	return before.Event == 0 || run.Verdict != before.Verdict || run.Complete != before.Complete ||
		run.Serial != before.Serial || run.Lot != before.Lot || run.Fields != before.Fields ||
		before.Replaced && !run.Replaced || len(run.Repairs) > len(before.Repairs)
}

// Merge adds the frames of r to `run`. It is used when the two runs turn out to be the same run.
func (run *Run) Merge(r Run) {
	run.Order.merge(r.Order)
	run.SerialInDoubt = run.SerialInDoubt || r.SerialInDoubt
	run.Last = later(run.Last, r.Last)
	run.Fields = run.Fields.Or(r.Fields)
	for _, other := range [...]string{r.Recipe, r.OtherRecipe} {
		if run.OtherRecipe == "" && other != run.Recipe {
			run.OtherRecipe = other
		}
	}
	for _, required := range r.RequiredViews {
		if !slices.Contains(run.RequiredViews, required) {
			run.RequiredViews = append(slices.Clip(run.RequiredViews), required)
		}
	}
	for _, v := range r.Views {
		t := run.tally(v.View)
		for verdict, n := range v.Frames {
			t.Frames[verdict] += n
		}
		t.Results = append(slices.Clip(t.Results), v.Results...)
	}
	run.noteProduct(r.Order.Product)
	run.noteProduct(r.Order.SecondProduct)
	for _, serial := range r.OtherSerials {
		run.addOtherSerial(serial)
	}
	for _, f := range r.Findings {
		if f.Serial == "" {
			run.addFindings(f)
		}
	}
	run.recompute()
}

// Clear empties `run` after its frames have been moved to another Run by Merge.
func (run *Run) Clear() {
	run.Views = nil
	run.FindingHistory = FindingHistory{OtherSerials: run.OtherSerials}
	run.recompute()
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// RunQuery selects runs of parts. A run must match every field that is set.
type RunQuery struct {
	Serial    string               `json:"Serial"`
	Line      string               `json:"Line"`
	Station   string               `json:"Station"`
	Lot       string               `json:"Lot"`
	WorkOrder string               `json:"WorkOrder"`
	Product   string               `json:"Product"`
	Recipe    string               `json:"Recipe"`
	RunID     string               `json:"RunID"`
	Verdicts  []inspection.Verdict `json:"Verdicts"`
	// Field selects the runs that have one of the plant's fields. See inspection.ParseFieldFilter.
	Field inspection.Fields `json:"Field,omitempty"`
	// Stopped, if set, selects the runs that have a Refusal, or those that have none. If it is true, a list has one run
	// of each part at each station, and only runs that the statistics count.
	Stopped *bool `json:"Stopped,omitempty"`
	// From and To select runs by the arrival time of their first frame. From is inclusive and To is exclusive.
	From time.Time `json:"From"`
	To   time.Time `json:"To"`
	// Lines lists the production lines that the caller may see. Empty means all lines.
	Lines []string `json:"Lines,omitempty"`

	Limit int `json:"Limit"` // page size, 1..1000; 0 means 100
	// Cursor continues an earlier query. Set it to the Next field of the previous RunPage.
	Cursor string `json:"Cursor"`
}

// RunChanges describes a long poll for changed parts.
type RunChanges struct {
	// After is the cursor from the previous call. Use "" to start from now, or "0" to start from the beginning.
	After string
	// Events selects only the changes that trigger a notification, as decided by Run.ShouldNotify.
	Events bool
	Wait   time.Duration // how long to wait for a change; 0 returns immediately
}

// RunPage is one page of a list of runs, newest first.
type RunPage struct {
	Runs []Run
	Next string // cursor of the next page; empty at the end
}

// CleanNames passes all identifying strings of q through CleanName.
func (q *RunQuery) CleanNames() {
	for _, s := range [...]*string{&q.Serial, &q.Line, &q.Station, &q.Lot, &q.WorkOrder, &q.Product, &q.Recipe, &q.RunID} {
		*s = inspection.CleanName(*s)
	}
}

// orUndetermined returns v, or UNDETERMINED if v is invalid.
func orUndetermined(v inspection.Verdict) inspection.Verdict {
	if !v.Valid() {
		return inspection.Undetermined
	}
	return v
}

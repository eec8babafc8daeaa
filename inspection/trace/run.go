package trace

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// maxPartViews limits how many different views (sides of the part) one inspection tracks. Further views are counted
// together under an empty name.
const maxPartViews = 256

// Run is one inspection of a part at one station. It combines the part's frames into one verdict. A physical part gets
// a new Run at each station, and each time it is inspected again. The zero value has the verdict UNDETERMINED.
//
// A PASS verdict alone does not allow the part to move on. Only the interlock gives that permission.
type Run struct {
	ID     inspection.ResultID // the result id of the run's first frame
	Number int64               // Number is a sequence number that increases with each recorded inspection.

	Line, Station string
	Serial        string // Serial is the part's serial number, or empty if it is unknown.
	RunID         string // RunID is an optional id that was sent with the frames to group them.
	// Ordinal is 1 for the part's first inspection at this station, 2 for the second, and so on.
	Ordinal int

	// Lot, WorkOrder and Product come from the inspection's frames. Each keeps the first non-empty value.
	Lot, WorkOrder, Product string
	Recipe                  string // the recipe of the first frame
	RecipeRevision          int
	// OtherRecipe is the recipe of a later frame, if it differs from Recipe. It is usually empty.
	OtherRecipe string

	// Verdict is the part's overall verdict. It can be stricter than this inspection's own verdict, because unresolved
	// defects and holds from other inspections count too.
	Verdict  inspection.Verdict
	Complete bool // Complete is true once all required images of the part have arrived.
	Closed   bool // Closed is true if the inspection timed out while images were still missing.
	// Replaced is true if this inspection no longer determines the part's verdict. Usually the part was inspected again
	// later. If the order of two inspections is uncertain, the one with the stricter verdict replaces the other.
	Replaced bool

	Asked []string    // Asked lists the views (sides of the part) that the recipe requires.
	Views []ViewTally // Views counts the frames received for each side of the part, in order of arrival.

	First, Last time.Time // First and Last are the arrival times of the inspection's first and last frame.
	Until       time.Time // Until is when the inspection stops accepting frames that have no RunID.

	Order RunOrder
	// SerialInDoubt is true if the serial was seen so often within RepeatWindow that it may be a placeholder.
	SerialInDoubt bool
	// Carrier is true if the serial belongs to a reusable carrier, such as a pallet. Each inspection then shows a
	// different part.
	Carrier bool
	// IsChallengePart is true for a challenge part. It is set when the inspection is recorded, and later changes to the
	// recipe do not affect it.
	IsChallengePart bool

	Rework

	Revision uint64 // Revision is the value that the store's change counter had when this record last changed.
	// Event is the latest Revision of this inspection that produced an event for webhooks and other consumers, or 0 if
	// there has been no event.
	Event uint64
}

// ViewTally counts the frames that one inspection received for one view (side of the part).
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
func (p *Run) Add(spec inspection.PartSpec, view string, v inspection.Verdict) {
	for _, required := range spec.Views {
		if !slices.Contains(p.Asked, required) {
			p.Asked = append(slices.Clip(p.Asked), required)
		}
	}
	p.tally(view).Frames[orUndetermined(v)]++
	p.recompute()
}

// Change moves one frame in the inspection's counts, from its old view and verdict to the new ones.
func (p *Run) Change(view string, v inspection.Verdict, toView string, to inspection.Verdict) {
	if previous := p.tally(view); previous.Frames[orUndetermined(v)] > 0 {
		previous.Frames[orUndetermined(v)]--
		p.tally(toView).Frames[orUndetermined(to)]++
	}
	p.recompute()
}

// Remove takes a frame out of the inspection's counts, because another frame has replaced it.
func (p *Run) Remove(view string, v inspection.Verdict) {
	if previous := p.tally(view); previous.Frames[orUndetermined(v)] > 0 {
		previous.Frames[orUndetermined(v)]--
	}
	p.recompute()
}

// tally returns the frame counters for a view (side of the part), creating them if needed.
func (p *Run) tally(view string) *ViewTally {
	at := func() int {
		return slices.IndexFunc(p.Views, func(t ViewTally) bool {
			return t.View == view
		})
	}
	i := at()
	if i < 0 && len(p.Views) >= maxPartViews {
		view = ""
		i = at()
	}
	if i < 0 {
		p.Views = append(slices.Clip(p.Views), ViewTally{View: view})
		i = len(p.Views) - 1
	}
	return &p.Views[i]
}

// recompute updates Complete, Closed and Verdict after the inspection has changed.
func (p *Run) recompute() {
	p.Views = slices.DeleteFunc(p.Views, func(t ViewTally) bool {
		return t.Frames == [4]int{}
	})
	p.Complete = len(p.Views) > 0 && len(p.Missing()) == 0
	p.Closed = p.Closed && !p.Complete
	p.Verdict = p.OwnVerdict()
	if p.Withdrawn() {
		p.Verdict = inspection.Strictest(p.Verdict, inspection.Undetermined)
	}
	for _, f := range p.Inherited {
		p.Verdict = inspection.Strictest(p.Verdict, f.Verdict)
	}
}

// OwnVerdict returns the strictest verdict among this inspection's frames, ignoring the part's other inspections. It
// returns UNDETERMINED or a stricter verdict if:
//   - a required image is missing,
//   - frames of different parts may be mixed up, or
//   - the serial belongs to another product.
func (p *Run) OwnVerdict() inspection.Verdict {
	verdict := inspection.Pass
	if !p.Complete || len(p.Views) == 0 || p.MixesParts() || p.Order.SecondProduct != nil {
		verdict = inspection.Undetermined
	}
	for _, t := range p.Views {
		verdict = inspection.Strictest(verdict, t.Verdict())
	}
	return verdict
}

// Missing returns the required views (sides of the part) for which no image has arrived.
func (p *Run) Missing() (missing []string) {
	for _, required := range p.Asked {
		if !p.hasView(required) {
			missing = append(missing, required)
		}
	}
	return missing
}

func (p *Run) hasView(view string) bool {
	return slices.ContainsFunc(p.Views, func(t ViewTally) bool {
		return t.View == view
	})
}

// Frames returns how many frames the part has.
func (p *Run) Frames() (n int) {
	for _, t := range p.Views {
		for _, frames := range t.Frames {
			n += frames
		}
	}
	return n
}

// ShouldNotify reports whether webhooks and other consumers must be told that this inspection has changed. The argument
// `before` is its previous state. The first notification is due when the inspection is complete or has timed out.
// Further notifications are due when:
//   - the verdict, completeness, serial or lot changes
//   - a repair is recorded
//   - the inspection had been replaced by another, but now counts again
func (p *Run) ShouldNotify(before Run) bool {
	if !p.Complete && !p.Closed || len(p.Views) == 0 {
		return false
	}
	return before.Event == 0 || p.Verdict != before.Verdict || p.Complete != before.Complete ||
		p.Serial != before.Serial || p.Lot != before.Lot || before.Replaced && !p.Replaced ||
		len(p.Repairs) > len(before.Repairs)
}

// Merge adds the frames of r to p. It is used when the two runs turn out to be the same inspection.
func (p *Run) Merge(r Run) {
	p.Order.merge(r.Order)
	p.SerialInDoubt = p.SerialInDoubt || r.SerialInDoubt
	p.Last = later(p.Last, r.Last)
	for _, other := range [...]string{r.Recipe, r.OtherRecipe} {
		if p.OtherRecipe == "" && other != p.Recipe {
			p.OtherRecipe = other
		}
	}
	for _, required := range r.Asked {
		if !slices.Contains(p.Asked, required) {
			p.Asked = append(slices.Clip(p.Asked), required)
		}
	}
	for _, v := range r.Views {
		t := p.tally(v.View)
		for verdict, n := range v.Frames {
			t.Frames[verdict] += n
		}
		t.Results = append(slices.Clip(t.Results), v.Results...)
	}
	p.noteProduct(r.Order.Product)
	p.noteProduct(r.Order.SecondProduct)
	for _, serial := range r.OtherSerials {
		p.addOtherSerial(serial)
	}
	for _, f := range r.Findings {
		if f.Serial == "" {
			p.addFindings(f)
		}
	}
	p.recompute()
}

// Clear empties p after its frames have been moved to another Run by Merge.
func (p *Run) Clear() {
	p.Views = nil
	p.Rework = Rework{OtherSerials: p.OtherSerials}
	p.recompute()
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// RunQuery selects inspections of parts. An inspection must match every field that is set.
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
	// From and To select inspections by the arrival time of their first frame. From is inclusive and To is exclusive.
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

// RunPage is one page of a list of inspections, newest first.
type RunPage struct {
	Parts []Run
	Next  string // cursor of the next page; empty at the end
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

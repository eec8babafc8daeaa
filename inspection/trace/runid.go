package trace

// RunIDUse says how far a run id identifies a part whose serial was read from one of its images. The part's other
// frames have nothing but that id, and cameras reuse ids. See ADR 0071.
type RunIDUse uint8

// The uses, from the most to the least trusted. They are stored: never renumber one.
const (
	RunIDPlain  RunIDUse = iota // no serial was read under the id
	RunIDUnique                 // one serial was read under it, so all its frames show that part
	RunIDReused                 // another serial was read under it within the part timeout
	RunIDMixed                  // it was reused, and frames may have gone to the wrong part
)

// NoteRunID records what has become known about the run's id. Trust is never regained.
func (p *Run) NoteRunID(use RunIDUse) {
	if use > p.Order.IDUse {
		p.Order.IDUse = use
		p.recompute()
	}
}

// HasSeveralSides reports whether the run has or awaits frames of several views or recipes.
func (p *Run) HasSeveralSides() bool {
	return len(p.Asked) > 1 || len(p.Views) > 1 || p.OtherRecipe != ""
}

// MixesParts reports whether the run may have a frame of another part, or lack one of its own. It cannot pass then.
func (p *Run) MixesParts() bool {
	return p.Order.IDUse == RunIDMixed || p.Order.IDUse == RunIDReused && p.HasSeveralSides()
}

package trace

// RunIDUse says whether all frames with the same run ID can be trusted to show the same part. Often only one of a
// part's images shows its serial, and the run ID links the other images to it. That link is unreliable if the camera
// has reused the ID for another part. See ADR 0071.
type RunIDUse uint8

// The values of RunIDUse, from most to least reliable. They are stored, so they must not be renumbered.
const (
	RunIDPlain RunIDUse = iota // RunIDPlain means that no serial was read from the frames with this id.
	// RunIDUnique means that exactly one serial was read from the frames with this run ID, so they all show the same
	// part.
	RunIDUnique
	// RunIDReused means that frames with this id showed two different serials within the recipe's part_timeout.
	RunIDReused
	RunIDMixed // RunIDMixed means that the ID was reused, and that frames may have been assigned to the wrong part.
)

// NoteRunID records what is known about reuse of run.RunID. The value can only increase: for example, RunIDReused never
// goes back to RunIDUnique.
func (run *Run) NoteRunID(use RunIDUse) {
	if use > run.Order.IDUse {
		run.Order.IDUse = use
		run.recompute()
	}
}

// HasSeveralViews reports whether the run covers more than one view or recipe. Views whose images have not arrived yet
// count too.
func (run *Run) HasSeveralViews() bool {
	return len(run.RequiredViews) > 1 || len(run.Views) > 1 || run.OtherRecipe != ""
}

// MixesParts reports whether frames may have been mixed up between this part and another. Such a run cannot pass.
func (run *Run) MixesParts() bool {
	return run.Order.IDUse == RunIDMixed || run.Order.IDUse == RunIDReused && run.HasSeveralViews()
}

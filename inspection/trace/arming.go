package trace

import "github.com/assay-vision/assay/inspection"

// ArmState is the progress and result of an ArmRequest, which asks a station to inspect one part. The zero value does
// not let the part pass.
type ArmState struct {
	RunID string // RunID groups the frames that are taken for this request.
	Phase inspection.ArmPhase
	// OK is true if this run allows the part to move on along the line.
	OK      bool
	Verdict inspection.Verdict // Verdict is the part's verdict. It is never PASS while OK is false.
	Why     string             // why the part may not pass
	Run     *Run               // Run is the record of the run, or nil if nothing has been recorded yet.
	Fault   bool               // Fault is true if images are missing or may show another part.
	// SetupMode is true if the part may not pass because it was requested in setup mode.
	SetupMode bool
	// Refusal is the interlock's problem, such as PART_HELD. It is nil unless Why is its text.
	Refusal *inspection.Problem

	Summary inspection.PartSummary
}

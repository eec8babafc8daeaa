package trace

import "github.com/assay-vision/assay/inspection"

// ArmState is the state of an ArmRequest. The zero value does not let the part pass.
type ArmState struct {
	RunID   string // of the request's frames and part
	Phase   inspection.ArmPhase
	OK      bool               // the interlock's answer for exactly this run
	Verdict inspection.Verdict // PASS only with OK
	Why     string             // why the part may not pass
	Part    *Run               // nil: nothing is recorded
	Defects int                // called defects in the frames that are not PASS
	Fault   bool               // images are missing or may show another part

	Findings inspection.PartFindings
}

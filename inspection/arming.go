package inspection

import "time"

// ArmRequest announces a part to a station: the station's next frames without a run id belong to it.
type ArmRequest struct {
	Line, Station string
	Serial        string        // empty: the part has none
	Timeout       time.Duration // how long the station stays armed; 0: the node's default
}

// ArmPhase is the progress of an ArmRequest.
type ArmPhase uint8

// The phases, in order.
const (
	ArmWaiting    ArmPhase = iota // an earlier request still has the station
	ArmArmed                      // the camera may be triggered
	ArmInspecting                 // all views have arrived
	ArmDecided                    // there is a verdict, which may still change
)

// ArmState is the state of an ArmRequest. The zero value does not let the part pass.
type ArmState struct {
	RunID   string // of the request's frames and part
	Phase   ArmPhase
	OK      bool    // the interlock's answer for exactly this run
	Verdict Verdict // PASS only with OK
	Why     string  // the part may not pass
	Part    *Part   // nil: nothing is recorded
	Defects int     // called defects in the frames that are not PASS
	Fault   bool    // images are missing or may show another part
}

package inspection

import (
	"errors"
	"time"
)

const (
	// ArmedRunPrefix begins the run id of every request.
	ArmedRunPrefix = "arm-"
	// ArmingCamera is the camera name under which requests and their faults are recorded.
	ArmingCamera = "arming"
)

// ArmRequest announces a part to a station: the station's next frames without a run id belong to it.
type ArmRequest struct {
	Line, Station string
	Serial        string        // empty: the part has none
	Timeout       time.Duration // how long the station stays armed; 0: the node's default
	Number        uint16        // the PLC's request number; 0: the controller has none
}

// OpenRequest is the record of an ArmRequest. It is committed before the station is armed. Until its run has a frame
// or a gap, no earlier run of its serial may pass.
type OpenRequest struct {
	ArmRequest
	RunID    string
	Recipe   string        // of the station's last frame; empty if unknown
	Lifetime time.Duration // if no frame of its run arrives within this time, the store records a gap
}

// Key returns the key of the request's entry, and of its gap.
func (r OpenRequest) Key() FrameKey {
	return FrameKey{
		Line:    r.Line,
		Station: r.Station,
		Camera:  ArmingCamera,
		Session: r.RunID,
		Seq:     1,
	}
}

// Validate returns an error that wraps ErrInvalid, or nil.
func (r OpenRequest) Validate() error {
	return errors.Join(r.Key().Validate(), ValidName("serial", r.Serial), ValidName("recipe", r.Recipe))
}

// Gap returns the record of a fault, which makes the request's run UNDETERMINED. It joins the run before or after its
// frames, and counts once however often it is committed.
func (r OpenRequest) Gap(why string, at time.Time) Entry {
	return Entry{
		Key: r.Key(),
		Drop: &Drop{
			Key:    r.Key(),
			First:  1,
			Last:   1,
			At:     at,
			Serial: r.Serial,
			RunID:  r.RunID,
			Recipe: r.Recipe,
			Reason: string(ReasonArming),
			Detail: TruncateDetail(why),
		},
	}
}

// ArmPhase is the progress of an ArmRequest.
type ArmPhase uint8

// The phases, in order.
const (
	ArmWaiting    ArmPhase = iota // it is being recorded, or an earlier request still has the station
	ArmArmed                      // the camera may be triggered
	ArmInspecting                 // all views have arrived
	ArmDecided                    // there is a verdict, which may still change
)

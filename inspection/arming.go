package inspection

import (
	"errors"
	"time"
)

const (
	// ArmedRunPrefix is the prefix of a run's ID if the part was announced in advance with an ArmRequest.
	ArmedRunPrefix = "arm-"
	// ArmingCamera is a dummy camera name. An ArmRequest comes from no camera, so the request and its faults are
	// recorded under this name.
	ArmingCamera = "arming"
)

// ArmRequest tells a station that a part is about to be inspected. The station assigns its next frames to this part,
// unless they already have a RunID.
type ArmRequest struct {
	Line    string `json:"Line"`
	Station string `json:"Station"`
	Serial  string `json:"Serial"` // empty if the part has no serial
	// Timeout is how long the station waits for the part's frames. If it is 0, the node's default applies.
	Timeout time.Duration `json:"Timeout"`
	// Number is the PLC's request number, or 0 if the PLC does not number its requests.
	Number uint16 `json:"Number"`
}

// OpenRequest is an ArmRequest that is still waiting for its images. It is committed before the wait begins, and keeps
// the part from passing on the basis of an earlier run. It is closed when a frame with its RunID is recorded or
// reported lost.
type OpenRequest struct {
	ArmRequest
	RunID string `json:"RunID"`
	// Recipe is the recipe of the station's last frame, or empty if unknown.
	Recipe string `json:"Recipe"`
	// Lifetime is how long to wait for a frame. If none arrives in time, the store records a lost frame.
	Lifetime time.Duration `json:"Lifetime"`
}

// Key returns the frame key under which the request is stored. A failure of the request is recorded under the same key.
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

// Gap returns the entry to commit if the request fails. The entry records a lost frame, which makes the part
// UNDETERMINED. It may be committed before or after the part's real frames, and more than once.
func (r OpenRequest) Gap(why string, at time.Time) Entry {
	return Entry{
		Key: r.Key(),
		Gap: &Gap{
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
	// ArmWaiting means that the request is being saved, or is queued behind an earlier request.
	ArmWaiting    ArmPhase = iota
	ArmArmed               // the camera may be triggered
	ArmInspecting          // ArmInspecting means that all images of the part have arrived.
	ArmDecided             // there is a verdict, which may still change
)

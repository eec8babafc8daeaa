package inspection

import (
	"cmp"
	"fmt"
	"time"
)

// UnobservedReason says why a camera could not follow its belt. Never rename a value, because the values are part of the
// API and are stored in the database.
type UnobservedReason string

// The reasons for an unobserved period.
const (
	UnobservedLostFrames UnobservedReason = "LOST_FRAMES"   // Frames were missing or damaged.
	UnobservedNoAnswer   UnobservedReason = "NO_ANSWER"     // No node gave the boxes of the parts in time.
	UnobservedImage      UnobservedReason = "BAD_IMAGE"     // The image was outside the belt's limits, or had another size.
	UnobservedTooFast    UnobservedReason = "TOO_FAST"      // The parts moved too far between two frames.
	UnobservedReversal   UnobservedReason = "REVERSAL"      // Counted parts ran backwards out of the image.
	UnobservedFrozen     UnobservedReason = "FROZEN_CAMERA" // A live camera repeated one image.
	// UnobservedRestart means that the camera's client did not run. A client reports such a period when it begins to
	// watch a belt. The node moves its beginning back to the end of the camera's previous session, or drops the report
	// if there was none.
	UnobservedRestart UnobservedReason = "RESTART"
)

// UnobservedPeriod is a time in which a part could have crossed a belt's line unseen, or twice. It is no part, so it
// changes no yield.
//
// A camera reports a period when it begins, and again while it grows. The store keeps the beginning and the reason of
// the first report, and the longest duration.
type UnobservedPeriod struct {
	// Key identifies the camera and its session. Key.Seq numbers the session's periods from 1, and names no frame.
	Key FrameKey `json:"Key"`
	// From is when the period began, by the wall clock of the node that received the report.
	From     time.Time     `json:"From"`
	Duration time.Duration `json:"Duration"`
	// VideoTime is the time stamp at which the period begins in a video file. It is nil for a live camera.
	VideoTime *time.Duration   `json:"VideoTime"`
	Reason    UnobservedReason `json:"Reason"`
	Detail    string           `json:"Detail"` // Detail explains the reason to a person. It may be empty.
	Recipe    string           `json:"Recipe"`
	Lot       string           `json:"Lot"` // Lot is the lot that was running when the period began.
}

// Validate returns an error that wraps ErrInvalid and names the first rule that p breaks, or nil.
func (p UnobservedPeriod) Validate() error {
	switch {
	case p.Reason == "":
		return fmt.Errorf("%w: reason is empty: say why the belt was not observed", ErrInvalid)
	case p.Duration < 0 || p.Duration > MaxAge:
		return fmt.Errorf("%w: duration is %v: give 0 to %v", ErrInvalid, p.Duration, MaxAge)
	case len(p.Detail) > MaxDetail:
		return fmt.Errorf("%w: detail has %d bytes: cut it to %d", ErrInvalid, len(p.Detail), MaxDetail)
	}
	return cmp.Or(
		p.Key.Validate(),
		ValidName("reason", string(p.Reason)),
		ValidName("recipe", p.Recipe),
		ValidName("lot", p.Lot),
	)
}

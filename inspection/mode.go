package inspection

import (
	"cmp"
	"fmt"
	"time"
)

// Mode says whether a station is in production or is being set up. Only frames taken in production are recorded as
// parts. The values are stored in the database. See ADR 0027.
type Mode string

// The modes. A station that was never switched is in production.
const (
	ModeProduction Mode = "production"
	ModeSetup      Mode = "setup"
	// ModeRemoved retires a station, whose results and findings stay. If the station is used again, it reappears in
	// production mode, like a new station.
	ModeRemoved Mode = "removed"
)

// NoRecipe stands in for the recipe's name in a frame of a station that has no recipe yet. Such a frame is recorded as
// UNDETERMINED, and its image can be used to teach the first product. No real recipe can have this name.
const NoRecipe = "(none)"

// Retention limits for frames taken in setup mode.
const (
	SetupFramesKept = 600 // per camera
	SetupFrameAge   = 2 * time.Hour
	// SetupImageEvery limits how often a camera's images are stored in setup mode. On average, one image is stored per
	// interval, with bursts of up to 60.
	SetupImageEvery = time.Second
)

// SetupRefusal is the message for a part that cannot pass because its station is in setup mode.
const SetupRefusal = "the station is in setup mode: let it go live, and measure the part again"

// ModeChange switches a station's mode.
type ModeChange struct {
	Line    string    `json:"Line"`
	Station string    `json:"Station"`
	Mode    Mode      `json:"Mode"`
	Created bool      `json:"Created"` // Created is true if this change creates the station.
	Since   Instant   `json:"Since"`   // Since is when the new mode takes effect.
	At      time.Time `json:"At"`
	By      string    `json:"By"`
	Reason  string    `json:"Reason"`
	// Base is the Since of the latest change that the requester has seen, or nil if the requester does not say. It is not
	// stored.
	Base *Instant `json:"-"`
}

// Validate returns an error that wraps ErrInvalid and names the first rule that c breaks, or nil.
func (c ModeChange) Validate() error {
	switch {
	case c.Line == "" || c.Station == "":
		return fmt.Errorf("%w: line is %q and station %q: name both", ErrInvalid, c.Line, c.Station)
	case c.Mode != ModeProduction && c.Mode != ModeSetup && c.Mode != ModeRemoved:
		return fmt.Errorf("%w: the mode is unknown: give setup or production", ErrInvalid)
	case c.Reason == "" && !c.Created && c.Mode != ModeRemoved:
		return fmt.Errorf("%w: reason is empty: say why the mode changes, for the audit log", ErrInvalid)
	}
	return cmp.Or(ValidName("line", c.Line), ValidName("station", c.Station))
}

// CheckBase returns an error that wraps ErrStale if c is based on another change than the station's latest one.
func (c ModeChange) CheckBase(latest ModeChange) error {
	if c.Base == nil || *c.Base == latest.Since {
		return nil
	}
	return fmt.Errorf("%w: %q has meanwhile changed the mode to %s: look at the station again",
		ErrStale, latest.By, cmp.Or(latest.Mode, ModeProduction))
}

// AuditEntry describes the change.
func (c ModeChange) AuditEntry() AuditEntry {
	e := AuditEntry{Subject: c.Line + "/" + c.Station, Reason: c.Reason, Actor: Actor{Name: c.By}, At: c.At}
	switch {
	case c.Created:
		e.Action = "station.create"
		e.Detail = "it starts in setup mode"
	case c.Mode == ModeRemoved:
		e.Action = "station.remove"
	default:
		e.Action = "station.mode"
		e.Detail = "the mode is " + string(c.Mode)
	}
	return e
}

// ModeHistory lists a station's mode changes, latest first.
type ModeHistory []ModeChange

// Latest returns the most recent change, which may not be in effect yet. If the history is empty, it returns a change
// to ModeProduction.
func (h ModeHistory) Latest() ModeChange {
	if len(h) == 0 {
		return ModeChange{Mode: ModeProduction}
	}
	return h[0]
}

// ModeAtCapture is the mode that the station was in when an image was taken. The values are stored on disk, so they
// must not change.
type ModeAtCapture uint8

// The values of ModeAtCapture.
const (
	CapturedInProduction ModeAtCapture = iota
	CapturedInSetup
	// CapturedAtSwitch means that the image was taken around a mode change, so its mode is uncertain. The frame is
	// recorded with its part, but cannot pass.
	CapturedAtSwitch
)

// At returns the mode that the station was in when an image was taken. The result `since` is the time of the last mode
// change before the image, or 0 if there was none.
func (h ModeHistory) At(at CaptureTime) (captured ModeAtCapture, since Instant) {
	for _, c := range h {
		if c.Since > at.Latest {
			continue
		}
		mode := CapturedInProduction
		if c.Mode == ModeSetup {
			mode = CapturedInSetup
		}
		if since == 0 {
			captured = mode
			since = c.Since
		}
		if mode != captured {
			return CapturedAtSwitch, since
		}
		if c.Since <= at.Earliest || c.Created {
			return captured, since
		}
	}
	// The image may predate the first mode change, when the station was still in production.
	if captured == CapturedInSetup {
		return CapturedAtSwitch, since
	}
	return captured, since
}

// SetModeAtCapture records which mode the station was in when the frame was taken. The arguments come from
// [ModeHistory.At]. A frame from setup mode is also marked as simulated, so that it is not counted, reviewed, delivered
// or added to a part. SetModeAtCapture may be called more than once.
func (f *Frame) SetModeAtCapture(mode ModeAtCapture, since Instant) {
	if f.IsSetup() {
		f.Simulated = f.Capture.Simulated
	}
	f.Capture.ModeAtCapture = mode
	f.Capture.ModeSince = since
	if f.IsSetup() {
		f.Capture.Simulated = f.Simulated
		f.Simulated = true
	}
}

// IsSetup reports whether the frame was taken in setup mode. It is always false for a frame that was loaded from the
// database.
func (f *Frame) IsSetup() bool { return f.Capture.ModeAtCapture == CapturedInSetup }

// SetupJudgement returns the judgement that keeps a frame from passing if its station was in setup mode. It does not
// replace `primary`, the recipe's own judgement. Both are stored, so that users can still see what the recipe found.
func SetupJudgement(primary Judgement, mode ModeAtCapture) Judgement {
	j := StoppedJudgement(primary, "the station was in setup mode around the time of the image: measure the part again")
	j.Reason = ReasonSetup
	if mode == CapturedInSetup {
		j.Detail = "the station is in setup mode"
	}
	return j
}

package alarm

import (
	"slices"
	"strings"
	"time"
)

// Kind names the condition of an alarm. The values are part of the API and the database: never rename one.
type Kind string

// The kinds, each with what its Key.Subject names.
const (
	ConsecutiveDefects Kind = "consecutive_defects" // the defect class
	RepeatedLocation   Kind = "repeated_location"   // the defect class
	LateAnswers        Kind = "late_answers"        // nothing
	NoFrames           Kind = "no_frames"           // nothing
	FrozenCamera       Kind = "frozen_camera"       // the camera
	DiskSpace          Kind = "disk_space"          // nothing
	ConsumerFailing    Kind = "consumer_failing"    // the consumer
	ChallengeOverdue   Kind = "challenge_overdue"   // the recipe
	ChallengeFailed    Kind = "challenge_failed"    // the recipe
	CameraAway         Kind = "camera_away"         // the camera
	ValueDrift         Kind = "value_drift"         // the value, as RECIPE/CAMERA/VIEW/REGION/NAME
)

// Kinds returns all kinds in the order of their bits. PLC programs rely on it: only append.
func Kinds() []Kind {
	return []Kind{
		ConsecutiveDefects, RepeatedLocation, LateAnswers, NoFrames, FrozenCamera,
		DiskSpace, ConsumerFailing, ChallengeOverdue, ChallengeFailed, CameraAway,
		ValueDrift,
	}
}

// OfChallenge reports whether a recipe's Challenge turns the kind on, and not an alarm rule.
func (k Kind) OfChallenge() bool { return k == ChallengeOverdue || k == ChallengeFailed }

// Bit returns the kind's mask in a PLC's alarm register. A kind that only a newer node knows has the highest bit.
func (k Kind) Bit() uint16 {
	if i := slices.Index(Kinds(), k); i >= 0 {
		return 1 << i
	}
	return 1 << 15
}

// Key identifies a condition. At most one alarm is active for a key.
type Key struct {
	Kind          Kind
	Line, Station string // empty for an alarm about a disk or a consumer
	Node          string // only for an alarm about a disk
	Subject       string // see the kinds
}

// Concerns reports whether the alarm affects a station. An empty argument matches all. An alarm without a station
// affects all.
func (k Key) Concerns(line, station string) bool {
	return k.Station == "" || (line == "" || line == k.Line) && (station == "" || station == k.Station)
}

// Alarm is one occurrence of a condition that needs attention. It has two events: it is raised, and later cleared. It
// never changes a verdict.
type Alarm struct {
	ID string // a UUID, the same in both events
	Key
	Message   string    // the cause when it was raised, then the remedy; it contains no serial
	RaisedAt  time.Time // wall clock; for display only
	ClearedAt time.Time // zero while it is active
	Event     uint64    // store revision of this event; 0: not recorded yet

	// Who has acknowledged it, and when (ISA-18.2). That is no event, and the event that raised it never has them.
	AcknowledgedBy string
	AcknowledgedAt time.Time
}

// Label names the condition for a person, such as "camera_away L1/aoi top".
func (k Key) Label() string {
	return strings.Join(strings.Fields(
		string(k.Kind)+" "+strings.Trim(k.Line+"/"+k.Station, "/")+" "+k.Node+" "+k.Subject), " ")
}

// Active reports whether the alarm had not been cleared as of this event.
func (a Alarm) Active() bool { return a.ClearedAt.IsZero() }

// State returns "raised" or "cleared".
func (a Alarm) State() string {
	if a.Active() {
		return "raised"
	}
	return "cleared"
}

// At returns the time of this event.
func (a Alarm) At() time.Time {
	if a.Active() {
		return a.RaisedAt
	}
	return a.ClearedAt
}

// EventID identifies this event, so that a receiver can drop a repeated delivery.
func (a Alarm) EventID() string { return a.ID + "." + a.State() }

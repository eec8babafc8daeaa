package alarm

import (
	"slices"
	"strings"
	"time"
)

// Kind names the condition of an alarm. Never rename a value, because the values are part of the API and are stored in
// the database.
type Kind string

// The kinds of alarm. The comment on each kind describes its Key.Subject.
const (
	ConsecutiveDefects Kind = "consecutive_defects" // Subject is the defect class.
	RepeatedLocation   Kind = "repeated_location"   // Subject is the defect class.
	LateAnswers        Kind = "late_answers"        // Subject is empty.
	NoFrames           Kind = "no_frames"           // Subject is empty.
	FrozenCamera       Kind = "frozen_camera"       // Subject is the camera's name.
	DiskSpace          Kind = "disk_space"          // Subject is empty.
	ConsumerFailing    Kind = "consumer_failing"    // Subject names the webhook, broker or folder.
	ChallengeOverdue   Kind = "challenge_overdue"   // Subject is the recipe's name.
	ChallengeFailed    Kind = "challenge_failed"    // Subject is the recipe's name.
	CameraAway         Kind = "camera_away"         // Subject is the camera's name.
	ValueDrift         Kind = "value_drift"         // Subject is RECIPE/CAMERA/VIEW/REGION/NAME.
	NotJudged          Kind = "not_judged"          // Subject is empty.
	LowYield           Kind = "low_yield"           // Subject is empty.
	Unobserved         Kind = "unobserved"          // Subject is the camera's name.
	// ExpiryCorrected has the Subject LOT/EXPIRY/PARTS, with the earlier date and the number of parts that have passed
	// with it. PARTS is empty if that number is unknown. Acknowledging the alarm also clears it.
	ExpiryCorrected Kind = "expiry_corrected"
	// RollbackPassesDefects has the Subject RECIPE/TIME/DEFECTS, with the time of the rollback in RFC 3339, and the
	// number of confirmed defects that pass. DEFECTS is empty if they could not be judged. Acknowledging the alarm also
	// clears it.
	RollbackPassesDefects Kind = "rollback_passes_defects"
)

// Kinds returns all kinds in the order of their bits in the PLC alarm register. Only append to the list, because PLC
// programs depend on the order.
func Kinds() []Kind {
	return []Kind{
		ConsecutiveDefects, RepeatedLocation, LateAnswers, NoFrames, FrozenCamera,
		DiskSpace, ConsumerFailing, ChallengeOverdue, ChallengeFailed, CameraAway,
		ValueDrift, NotJudged, LowYield, ExpiryCorrected, RollbackPassesDefects,
		Unobserved,
	}
}

// HasNoRule reports whether the store raises the alarm together with its cause, such as a failed challenge. Such alarms
// are always enabled, and the alarm monitor does not evaluate them.
func (k Kind) HasNoRule() bool {
	return k == ChallengeOverdue || k == ChallengeFailed || k.EndsWhenAcknowledged()
}

// EndsWhenAcknowledged reports whether acknowledging also clears the alarm, because nothing that happens on the line
// could end it.
func (k Kind) EndsWhenAcknowledged() bool { return k == ExpiryCorrected || k == RollbackPassesDefects }

// Bit returns the kind's mask in a PLC's alarm register. An unknown kind maps to the highest bit.
func (k Kind) Bit() uint16 {
	if i := slices.Index(Kinds(), k); i >= 0 {
		return 1 << i
	}
	return 1 << 15
}

// Key identifies the problem that an alarm is about. At most one alarm is active for a key.
type Key struct {
	Kind Kind `json:"Kind"`
	// Line and Station are empty for an alarm about a disk or about message delivery.
	Line    string `json:"Line"`
	Station string `json:"Station"`
	// Node names the node whose disk the alarm is about. It is empty for other alarms.
	Node    string `json:"Node"`
	Subject string `json:"Subject"` // what the alarm is about; see the Kind constants
}

// Concerns reports whether the alarm affects the given station. An empty line or station argument is a wildcard. An
// alarm that names no station affects every station.
func (k Key) Concerns(line, station string) bool {
	return k.Station == "" || (line == "" || line == k.Line) && (station == "" || station == k.Station)
}

// Alarm is one occurrence of a condition that needs attention. It has two events: it is raised, and later cleared. It
// never changes a verdict.
type Alarm struct {
	// ID is a UUID. The events that raise and clear an alarm have the same ID.
	ID string `json:"ID"`
	Key
	// Message gives the cause and the remedy. It never contains a part's serial number.
	Message   string    `json:"Message"`
	RaisedAt  time.Time `json:"RaisedAt"`  // wall clock; for display only
	ClearedAt time.Time `json:"ClearedAt"` // zero while the alarm is active
	// Event is the sequence number of the event that raised or cleared the alarm, or 0 if that event is not stored yet.
	Event uint64 `json:"Event"`

	// AcknowledgedBy and AcknowledgedAt say who acknowledged the alarm, and when (ISA-18.2). Acknowledging neither
	// creates a new event nor updates the event that raised the alarm.
	AcknowledgedBy string    `json:"AcknowledgedBy"`
	AcknowledgedAt time.Time `json:"AcknowledgedAt"`
}

// Label returns a readable name for the condition, such as "camera_away L1/aoi top".
func (k Key) Label() string {
	return strings.Join(strings.Fields(
		string(k.Kind)+" "+strings.Trim(k.Line+"/"+k.Station, "/")+" "+k.Node+" "+k.Subject), " ")
}

// Active reports whether the alarm is still raised, according to this record.
func (a Alarm) Active() bool { return a.ClearedAt.IsZero() }

// State returns "raised" or "cleared".
func (a Alarm) State() string {
	if a.Active() {
		return "raised"
	}
	return "cleared"
}

// At returns when the alarm was raised or, for a cleared alarm, when it was cleared.
func (a Alarm) At() time.Time {
	if a.Active() {
		return a.RaisedAt
	}
	return a.ClearedAt
}

// EventID identifies the raising or clearing of this alarm, so that a receiver can drop a repeated delivery.
func (a Alarm) EventID() string { return a.ID + "." + a.State() }

package interlock

import (
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// Fact is the result of checking one possible reason to refuse a part. The check either found no problem, found a
// problem, or has an unknown result. The zero value is unknown, so a skipped check never lets a part pass.
type Fact struct {
	state factState
	why   string
	// problem replaces the rule's code, if the rule has several remedies.
	problem inspection.ProblemCode
	origin  origin
	// mayBeCarrier is true if the message ends with carrierHint.
	mayBeCarrier bool
}

// origin says at which other station, and under which recipe, the reason for a refusal arose. It is zero if the reason
// arose at the station that was asked.
type origin struct {
	station string // LINE/STATION
	recipe  string
}

func (o origin) String() string { return fmt.Sprintf("%s (product %q)", o.station, o.recipe) }

// sharedSerialHint ends a refusal whose reason arose at another station, because that station may have seen another
// product's part with the same serial.
const sharedSerialHint = "; if that was another part with the same serial, set parts.serials_per_product"

type factState uint8

const (
	stateUnknown factState = iota
	stateClear
	stateRefuses
)

// Clear returns the Fact for a check that found no problem or does not apply.
func Clear() Fact { return Fact{state: stateClear} }

// RefuseIf returns a Fact that refuses the part if condition is true, and Clear() otherwise. The Fact has no message,
// so the rule that uses it must add one.
func RefuseIf(condition bool) Fact {
	if condition {
		return Fact{state: stateRefuses}
	}
	return Clear()
}

// Refuse returns a Fact that refuses the part, even if the message is empty. Prefer Refuse to RefuseIf when only the
// caller knows the details for the message, such as a node's name.
func Refuse(why string) Fact { return Fact{state: stateRefuses, why: why} }

// RefuseFor returns a Fact that refuses the part because of its run at another station.
func RefuseFor(other *trace.Run) Fact {
	return Fact{state: stateRefuses, origin: origin{other.Line + "/" + other.Station, other.Recipe}}
}

// Refuses reports whether the check found a reason to refuse the part. It returns false both when the check passed and
// when the result is unknown.
func (f Fact) Refuses() bool { return f.state == stateRefuses }

// The because method returns a copy of f with an explanation attached. The explanation is shown if f causes a part to
// be refused.
func (f Fact) because(why string) Fact {
	f.why = why
	return f
}

func refusef(format string, args ...any) Fact { return Refuse(fmt.Sprintf(format, args...)) }

// Facts contains what the rules need to know from the database about one run and its station.
type Facts struct {
	// Run is the run that the caller asked about, or nil if the database has no such run.
	Run *trace.Run
	// ClockSteps is the sum of all wall-clock jumps since the run began. The timestamps in Run may be wrong by that
	// much.
	ClockSteps time.Duration

	// The following facts have no message of their own. Create them with RefuseIf.

	Setup        Fact // Setup refuses the part if the station is currently in setup mode.
	NotInspected Fact // NotInspected refuses the part if the database has no matching run.
	// ChallengePart refuses the part if it is a challenge part, or was one when it was inspected.
	ChallengePart Fact
	// Suspect refuses a part if a station that inspected it went on to fail its next challenge, and so may already have
	// been faulty. If that was another station, create the fact with RefuseFor.
	Suspect Fact
	// Restored refuses a part that was inspected before the database was restored from a backup, because a later FAIL
	// may have been lost. An admin can lift this refusal.
	Restored Fact
	// RequestedAgain refuses the part if a PLC has asked to inspect it again, and no image of the new run is recorded
	// yet.
	RequestedAgain Fact

	// The following facts carry their own message. Create them with Refuse.

	// Stopped refuses a part if its station is stopped by a failed or overdue challenge, or was stopped when it
	// inspected the part.
	Stopped Fact
	// Contained refuses a part that a containment has not decided on yet. A containment re-examines parts that may have
	// passed wrongly, and either clears them or puts them on hold.
	Contained Fact
	// Outdated refuses a part that was judged with a recipe revision, model version or calibration that had already
	// been replaced.
	Outdated Fact
	// LostEvidence refuses the part if the database has lost or rejected a record about the part's serial.
	LostEvidence Fact
	// CutOffNode refuses the part if newer results may exist on a node that cannot reach the database.
	CutOffNode Fact
}

// evidence is the input of a rule.
type evidence struct {
	Facts
	question       Question
	pendingFrame   Fact
	pendingRequest Fact
}

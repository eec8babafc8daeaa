package interlock

import (
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection/trace"
)

// Fact is what a source knows about one reason to refuse a part. A fact is clear, objects, or is unknown. The zero
// value is unknown, so a fact that nobody has looked up never lets a part pass.
type Fact struct {
	state factState
	why   string
}

type factState uint8

const (
	stateUnknown factState = iota
	stateClear
	stateObjects
)

// Clear returns the fact of a source that has looked and found nothing, or that does not apply.
func Clear() Fact { return Fact{state: stateClear} }

// ObjectsIf returns a fact that objects if the condition holds, and is clear otherwise. Its rule words the refusal.
func ObjectsIf(condition bool) Fact {
	if condition {
		return Fact{state: stateObjects}
	}
	return Clear()
}

// Objection returns a fact that objects with a sentence for a person, or a clear fact if that sentence is empty. It is
// for a source that knows details which the rule does not, such as the name of a node.
func Objection(why string) Fact { return ObjectsIf(why != "").because(why) }

// Objects reports whether the fact is an objection. A fact that does not object may still be unknown.
func (f Fact) Objects() bool { return f.state == stateObjects }

// because sets the sentence that is shown if the fact objects.
func (f Fact) because(why string) Fact {
	f.why = why
	return f
}

func objectf(format string, args ...any) Fact { return Objection(fmt.Sprintf(format, args...)) }

// Facts is what the record knows about a run and its station.
type Facts struct {
	// Run is the run that the question is about, or nil if there is no such run.
	Run *trace.Run
	// ClockSteps is the sum of the steps of the wall clock since the run began. The run's times may be off by that much.
	ClockSteps time.Duration

	// These facts are made by ObjectsIf.

	Setup          Fact // the station is in setup mode now
	NotInspected   Fact // the record has no such run
	Master         Fact // the serial is that of a master part, or was when the run was recorded
	Suspect        Fact // the part was inspected between a good check with master parts and a failed check
	Restored       Fact // the run began before a restore from a backup, and no admin has released it
	RequestedAgain Fact // a later request for the serial is recorded, but has no run yet

	// These facts are made by Objection.

	Stopped      Fact // a failed or overdue check has stopped the station, now or when it inspected the part
	Contained    Fact // a containment covers the part, and has neither cleared it nor put it on hold yet
	Outdated     Fact // a recipe revision, model version or calibration judged the run after it had been replaced
	LostEvidence Fact // the database has lost or refused a record about the serial
	CutOffNode   Fact // a node that cannot reach the database may know something that the database does not
}

// evidence is all that a rule may look at.
type evidence struct {
	Facts
	question       Question
	pendingFrame   Fact
	pendingRequest Fact
}

package inspection

import (
	"errors"
	"fmt"
)

// A guard is one of the checks with which the locator refuses a frame. The guard's code is the parameter "guard" of the
// judgement's cause. The following guards leave the part without a pose, so their cause is CauseNotLocated.
const (
	GuardAbsent        ProblemCode = "LOCATE_ABSENT"         // Nothing in the frame resembles the part.
	GuardFaint         ProblemCode = "LOCATE_FAINT"          // The part has much less contrast than in the template.
	GuardFlipped       ProblemCode = "LOCATE_FLIPPED"        // The part is the mirror image of the template.
	GuardTurned        ProblemCode = "LOCATE_TURNED"         // The part's angle exceeds max_angle_deg.
	GuardShifted       ProblemCode = "LOCATE_SHIFTED"        // The part's shift exceeds max_shift_px.
	GuardOutsideWindow ProblemCode = "LOCATE_OUTSIDE_WINDOW" // The only part lies outside the search window.
	GuardCutOff        ProblemCode = "LOCATE_CUT_OFF"        // The part lies partly outside the frame.
	GuardAreaOutside   ProblemCode = "LOCATE_AREA_OUTSIDE"   // An inspected area lies partly outside the frame.
	GuardTwoParts      ProblemCode = "LOCATE_TWO_PARTS"      // The search window contains two parts.
	GuardAmbiguous     ProblemCode = "LOCATE_AMBIGUOUS"      // One part fits the template in two poses.
	GuardScale         ProblemCode = "LOCATE_SCALE"          // The whole part is larger or smaller than the template.
	GuardFurtherObject ProblemCode = "LOCATE_FURTHER_OBJECT" // Another large object lies in the search window.
)

// The following guards refuse a part that has a valid pose, so their cause is CauseWrongShape.
const (
	GuardTooLong    ProblemCode = "SHAPE_TOO_LONG"   // The part continues beyond one of the template's ends.
	GuardTooShort   ProblemCode = "SHAPE_TOO_SHORT"  // The part stops before one of the template's ends.
	GuardArea       ProblemCode = "SHAPE_AREA"       // The silhouette's area is outside area_px.
	GuardLength     ProblemCode = "SHAPE_LENGTH"     // The silhouette's length is outside length_px.
	GuardEndsAlike  ProblemCode = "SHAPE_ENDS_ALIKE" // The silhouette's two ends cannot be told apart.
	GuardProtrusion ProblemCode = "SHAPE_PROTRUSION" // Material joins the part and leaves the inspected area.
)

type guardError struct {
	error
	guard ProblemCode
}

func (e *guardError) Unwrap() error { return e.error }

// GuardErrorf is like fmt.Errorf, but the error also carries the code of the guard that refuses the frame.
func GuardErrorf(guard ProblemCode, format string, args ...any) error {
	return &guardError{error: fmt.Errorf(format, args...), guard: guard}
}

// GuardOf returns the code of the outermost error in err's chain that comes from GuardErrorf, or "" if there is none.
func GuardOf(err error) ProblemCode {
	if e, ok := errors.AsType[*guardError](err); ok {
		return e.guard
	}
	return ""
}

// refuseByLocator records that the frame cannot pass because of the locator's error.
func (c *evaluation) refuseByLocator(cause ProblemCode, err error) {
	p := Problemf(cause, "%v", err)
	if guard := GuardOf(err); guard != "" {
		p = p.With("guard", guard)
	}
	c.refuseFor(ReasonAlignment, p)
}

package gauge

import (
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// These are the causes for which a gauge cannot measure.
const (
	causeRegionTooSmall     inspection.ProblemCode = "REGION_TOO_SMALL"
	causeFeatureOutside     inspection.ProblemCode = "FEATURE_OUTSIDE"
	causeScaleMissing       inspection.ProblemCode = "SCALE_MISSING"
	causeMastersImplausible inspection.ProblemCode = "MASTERS_IMPLAUSIBLE"
	causeMasterMissing      inspection.ProblemCode = "MASTER_MISSING"
	causeSensorChanged      inspection.ProblemCode = "SENSOR_CHANGED"
	causeOutsideCalibration inspection.ProblemCode = "OUTSIDE_CALIBRATION"
	causeEdgeTooShort       inspection.ProblemCode = "EDGE_TOO_SHORT"
)

// refusalError says why a gauge cannot measure, with the code from which the page writes its own sentence.
type refusalError struct {
	code inspection.ProblemCode
	text string
}

func (e *refusalError) Error() string { return e.text }

func refusef(code inspection.ProblemCode, format string, args ...any) error {
	return &refusalError{code, fmt.Sprintf(format, args...)}
}

// problemOf returns the text of err with its code. The code is empty unless err wraps a refusalError.
func problemOf(err error) inspection.Problem {
	p := inspection.Problem{Text: err.Error()}
	if refusal, ok := errors.AsType[*refusalError](err); ok {
		p.Code = refusal.code
	}
	return p
}

package inspection

import (
	"path"
	"slices"
)

// MaxPLCValues is the number of measured values that a PLC can receive with each verdict.
const MaxPLCValues = 8

// Measurer is implemented by Checkers that produce numeric values. Only those values can be sent to a PLC.
type Measurer interface {
	// NumberNames returns the Value.Name of every number that Judge can give with the checker's settings.
	NumberNames() []string
}

// NumberNames returns the names of the numbers that the tool can measure, or nil if it measures none.
func (t Tool) NumberNames() []string {
	if t.Classifier != nil {
		return t.Classifier.NumberNames()
	}
	if t.Detector != "" {
		return t.countNames()
	}
	if checker, measures := t.Checker.(Measurer); measures {
		return checker.NumberNames()
	}
	return nil
}

// ValueRef identifies one measured value of a part. The zero ValueRef identifies no value.
type ValueRef struct {
	// View is the view in which the value is measured. If it is empty, any view with the region matches.
	View   string
	Region string
	Value  string // the Value.Name, such as "diameter"
}

// String returns a name such as "bore/diameter", or "top/bore/diameter" if the reference has a view.
func (v ValueRef) String() string { return path.Join(v.View, v.Region, v.Value) }

// PLCValue is one measurement of a part that is sent to a PLC, as configured in Recipe.PLCValues. The zero value means
// "not measured".
type PLCValue struct {
	Ref ValueRef
	// Valid reports whether the value was measured. A measurement outside its limits is valid too.
	Valid  bool
	Number float64 // Number is the measured value, in the unit given by Unit. Ignore it if Valid is false.
	Unit   string
}

// PLCValuesOf extracts the measurements to send to the PLC from the frames of one run. The recipe may be nil.
//
// A value is valid only if exactly one usable frame measured it. If the frames could not be matched to the PLC's
// request, for example after a double trigger, they might show a neighbouring part, and so no value is valid.
// The number of a class that an operator has dismissed or changed is not valid either. If that class is an
// object's, no count of a class in the object's region is valid.
func (r *Recipe) PLCValuesOf(frames []Result) (values [MaxPLCValues]PLCValue) {
	if r == nil {
		return values
	}
	if slices.ContainsFunc(frames, hasArmingFault) {
		frames = nil
	}
	for i, ref := range r.PLCValues {
		values[i].Ref = ref
		if found := ref.measurements(frames); len(found) == 1 {
			values[i] = PLCValue{Ref: ref, Valid: true, Number: *found[0].Number, Unit: found[0].Unit}
		}
	}
	return values
}

func hasArmingFault(r Result) bool {
	return r.Frame.Key.Camera == ArmingCamera ||
		slices.ContainsFunc(r.Judgements, func(j Judgement) bool { return j.Reason == ReasonArming })
}

// measurements collects the values that v refers to from the given frames. It skips images and regions that could not
// be judged.
func (v ValueRef) measurements(frames []Result) (found []Value) {
	for i := range frames {
		j, usable := frames[i].AcceptedJudgement()
		if !usable || v.View != "" && v.View != frames[i].Frame.View {
			continue
		}
		for _, g := range frames[i].withDecidedClasses(j.Regions) {
			for _, value := range g.Values {
				if g.Name == v.Region && value.Name == v.Value && value.Number != nil &&
					!g.countsOverruledClass(value.Name) {
					found = append(found, value)
				}
			}
		}
	}
	return found
}

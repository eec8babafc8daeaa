package truth

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Kind says what kind of test item r's image is, such as a false call or an escape. `part` lists all frames of the same
// part, and may be nil.
//
// Kind returns TestUndecided if no operator has judged the frame, or if the operator's disposition may not apply to
// this image:
//   - The camera repeated an old image, which shows another part.
//   - The part is good, but no model scored the image, so it may be unusable, for example blurred.
//   - The whole part was judged bad, but this frame passed and the defect is in another frame.
func Kind(r inspection.Result, part []inspection.Result) inspection.TestKind {
	scored := ScoredJudgementIndex(r) >= 0
	switch t := Of(r).Truth; {
	case r.Frozen():
	case t == inspection.TruthGood && passedByModel(r):
		return inspection.TestGood
	case t == inspection.TruthGood && scored:
		return inspection.TestFalseCall
	case t == inspection.TruthDefective && !passedByModel(r):
		return inspection.TestDefect
	case t == inspection.TruthDefective && !defectIsElsewhere(r, part):
		return inspection.TestEscape
	}
	return inspection.TestUndecided
}

func passedByModel(r inspection.Result) bool {
	at := ScoredJudgementIndex(r)
	return at >= 0 && r.Judgements[at].Verdict == inspection.Pass
}

// defectIsElsewhere reports whether frame r is labelled bad only because another frame of the same part shows a defect.
// For example, an operator judges a whole part bad for a scratch on its top, and r shows the bottom.
func defectIsElsewhere(r inspection.Result, part []inspection.Result) bool {
	for _, d := range inspection.IndividualDispositions(r.Dispositions) {
		sameDecision := func(o inspection.Disposition) bool { return o.ID == d.ID }
		showsIt := func(o inspection.Result) bool {
			f := Of(o)
			return o.ID != r.ID && f.Truth == inspection.TruthDefective && len(f.Defects) > 0 &&
				slices.ContainsFunc(o.Dispositions, sameDecision)
		}
		if SaysDefective(d) && (d.Kind != inspection.JudgedBad || !slices.ContainsFunc(part, showsIt)) {
			return false
		}
	}
	return true
}

// SaysDefective reports whether a disposition says that there is a real defect.
func SaysDefective(d inspection.Disposition) bool {
	return d.Kind == inspection.RealDefect || d.Kind == inspection.Escape || d.Kind == inspection.JudgedBad
}

// MayTeachAsGood reports whether a recorded part may be taught as good, given one or more of its frames. It may not if
// an operator has reported a defect and has not withdrawn that report, or if a bulk decision still rejects a frame. A
// bulk decision labels no image as bad, but a model that learned a scrapped part could pass that part's defect.
func MayTeachAsGood(frames ...inspection.Result) bool {
	for _, r := range frames {
		for _, d := range inspection.ActiveDispositions(r.Dispositions) {
			if SaysDefective(d) && (d.Bulk == "" || r.Effective.Verdict != inspection.Pass) {
				return false
			}
		}
	}
	return true
}

// Boxes returns the positions of the defects that operators drew or individually confirmed, in pixels of the frame.
func (f Frame) Boxes() (boxes []inspection.Box) {
	for _, d := range f.Defects {
		if SaysDefective(d.By) && !d.By.AppliesToWholeFrame() && d.Box != (inspection.Box{}) {
			boxes = append(boxes, d.Box)
		}
	}
	return boxes
}

// Classes returns the distinct classes that operators assigned to defects, sorted. The model's classes are not
// included, because confirming a defect does not confirm its class.
func Classes(ds []inspection.Disposition) (names []string) {
	for _, d := range ds {
		if SaysDefective(d) && d.Class != "" {
			names = append(names, d.Class)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Item converts a result to a test set item. The caller must still copy the image. The argument `part` lists all frames
// of the same part, and may be nil.
func Item(r inspection.Result, part []inspection.Result) inspection.TestItem {
	it := inspection.TestItem{
		ID:     string(r.ID),
		Kind:   Kind(r, part),
		Result: r.ID,
		Frame:  r.Frame,
		Image:  r.Image,
	}
	it.Decided = DecidedCalls(r)
	it.Proposed = r.GivenClasses()
	stated := r.StatedIdentity()
	it.Frame.Serial = stated.Serial
	it.Frame.Lot = stated.Lot
	it.Image.Ref = ""
	it.Image.Node = ""
	it.Image.State = inspection.ImagePending
	if r.Image.Size == 0 || r.Image.State == inspection.ImageEvicted || r.Image.State == inspection.ImageLost {
		it.Image.State = inspection.ImageLost
		it.Missing = "the image was no longer kept when the item was added"
	}
	for _, d := range r.Dispositions {
		// Record who made the last individual disposition, and when. Withdrawing a disposition counts too.
		if d.Bulk == "" {
			it.By = d.Operator
			it.At = d.At
		}
	}
	if it.Kind.Truth() == inspection.TruthDefective {
		it.Boxes = Of(r).Boxes()
		if classes := Classes(inspection.IndividualDispositions(r.Dispositions)); len(classes) == 1 {
			it.Class = classes[0]
		}
		if class, boxes := Of(r).codeFaults(); class != "" {
			it.Class = class
			it.Boxes = boxes
		}
	}
	return it
}

// DecidedCalls summarises what operators decided about the checks that failed in r. If they blamed specific checks and
// nothing else, it lists those in Confirmed. Otherwise it lists, in Cleared, the checks that they dismissed as false
// calls.
func DecidedCalls(r inspection.Result) inspection.DecidedCalls {
	var confirmed, cleared []inspection.Characteristic
	onFrame, _ := lastFrameDisposition(inspection.IndividualDispositions(r.Dispositions))
	anywhere := onFrame.Kind == inspection.JudgedBad
	for _, d := range Defects(&r) {
		switch c := d.Characteristic(); {
		case d.Tool == "": // The defect belongs to no tool: either an operator drew it, or the recipe has no tools.
			anywhere = anywhere || SaysDefective(d.By)
		case d.Decision == inspection.RealDefect && !slices.Contains(confirmed, c):
			confirmed = append(confirmed, c)
		case d.Decision == inspection.FalseCall && !slices.Contains(cleared, c):
			cleared = append(cleared, c)
		}
	}
	if len(confirmed) > 0 && !anywhere {
		return inspection.DecidedCalls{Confirmed: confirmed}
	}
	isConfirmed := func(c inspection.Characteristic) bool { return slices.Contains(confirmed, c) }
	return inspection.DecidedCalls{Cleared: slices.DeleteFunc(cleared, isConfirmed)}
}

// codeFaults returns the class and boxes of the confirmed defects if they are all barcode faults, such as an unreadable
// code. Otherwise it returns zero values.
func (f Frame) codeFaults() (class string, boxes []inspection.Box) {
	for _, d := range f.Defects {
		if !SaysDefective(d.By) {
			continue
		}
		// An operator who judges the whole frame may name a defect that no tool reported, so use the operator's class
		// in that case.
		class = d.Class
		if d.By.AppliesToWholeFrame() {
			class, _ = d.Named()
		}
		if !inspection.IsCodeFault(class) {
			return "", nil
		}
		boxes = append(boxes, d.Box)
	}
	return class, boxes
}

package inspection

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// DispositionKind is the type of a disposition on a result.
type DispositionKind string

// These are the kinds of disposition. RealDefect confirms a defect, and FalseCall dismisses one. Escape reports a
// missed defect. Withdrawn cancels another disposition. The other kinds apply to the whole frame.
//
// Contained means that a containment has put the frame on hold. Disposition.Bulk is the containment's ID.
// Disposition.Judgement is the index of the judgement that the containment added, or 0 if it added none.
const (
	RealDefect   DispositionKind = "real"
	FalseCall    DispositionKind = "false_call"
	Escape       DispositionKind = "escape"
	Withdrawn    DispositionKind = "withdrawn"
	Inconclusive DispositionKind = "inconclusive"
	JudgedGood   DispositionKind = "judged_good"
	JudgedBad    DispositionKind = "judged_bad"
	Contained    DispositionKind = "contained"
)

// MaxComment bounds the comment of a Disposition in bytes.
const MaxComment = 1000

// MaxDispositions limits the number of dispositions that one request can record. A disposition on a whole part counts
// once for each of the part's frames.
const MaxDispositions = 256

// Disposition is an operator's decision on a result or on one of its defects. Dispositions are only ever appended,
// never overwritten.
type Disposition struct {
	ID   string          `json:"id"` // idempotency key from the client, unique per result
	Kind DispositionKind `json:"kind"`
	// Judgement is the index in Result.Judgements of the judgement that this disposition refers to.
	Judgement int `json:"judgement,omitempty"`
	// DefectID is the ID of the defect that was decided on. It is unique only within one judgement.
	DefectID int `json:"defect_id,omitempty"`
	// Of is the ID of the disposition to cancel. It is set only if Kind is Withdrawn.
	Of    string `json:"of,omitempty"`
	Class string `json:"class,omitempty"` // Class is the defect class that the operator chose from the recipe.
	Code  string `json:"code,omitempty"`  // the plant's defect code for Class
	// ClassNumber is set if the operator gave a class to the region of a classifier's defect. Class is then the name of
	// that class. Kind is FalseCall if the class passes in the region, and RealDefect if it does not (ADR 0143).
	ClassNumber int `json:"class_number,omitempty"`
	// Box is where the operator marked a missed defect, in frame pixels. It is zero if no box was drawn.
	Box Box `json:"box,omitzero"`
	// Blind is true if the operator decided without seeing the model's output.
	Blind    bool      `json:"blind,omitempty"`
	Operator string    `json:"operator"`
	Comment  string    `json:"comment,omitempty"`
	At       time.Time `json:"at"` // At is when the disposition was recorded. It is never used to order dispositions.
	// Revision is the version of the result or part that the operator was looking at, or 0 if unknown. CheckConflict
	// uses it to detect concurrent changes.
	Revision uint64 `json:"revision,omitempty"`
	// Bulk is an ID shared by all dispositions that were made in one bulk action. It is empty for an individual
	// disposition.
	Bulk string `json:"bulk,omitempty"`
}

// Validate checks that d is well formed, without looking at the result that d refers to. It returns the first problem
// as an error that wraps ErrInvalid.
func (d Disposition) Validate() error {
	for _, f := range [...]struct{ field, value string }{
		{"operator", d.Operator}, {"id", d.ID}, {"withdrawn_id", d.Of}, {"class", d.Class}, {"code", d.Code}, {"bulk", d.Bulk},
	} {
		if err := ValidName(f.field, f.value); err != nil {
			return err
		}
	}
	ofDefect := d.Kind == RealDefect || d.Kind == FalseCall
	switch {
	case d.Operator == "":
		return fmt.Errorf("%w: operator is empty: name the author of the disposition", ErrInvalid)
	case d.ID == "":
		return fmt.Errorf(
			"%w: a disposition has no id: give each its own, such as a random UUID, so that a retry counts once",
			ErrInvalid,
		)
	case !ofDefect && !d.AppliesToWholeFrame() && d.Kind != Escape && d.Kind != Contained:
		return fmt.Errorf(
			"%w: kind %q: use real, false_call, escape, inconclusive, judged_good, judged_bad or withdrawn",
			ErrInvalid, d.Kind,
		)
	case len(d.Comment) > MaxComment:
		return fmt.Errorf("%w: comment has %d bytes: write at most %d", ErrInvalid, len(d.Comment), MaxComment)
	case !ofDefect && d.Kind != Contained && (d.Judgement != 0 || d.DefectID != 0):
		return fmt.Errorf("%w: %s refers to no defect: leave judgement and defect_id out", ErrInvalid, d.Kind)
	case (d.Kind == Withdrawn) != (d.Of != ""):
		return fmt.Errorf("%w: kind %s with withdrawn_id %q: set it for withdrawn, and for no other kind",
			ErrInvalid, d.Kind, d.Of)
	}
	return cmp.Or(d.validateBox(), d.validateClassNumber())
}

func (d Disposition) validateClassNumber() error {
	switch {
	case d.ClassNumber == 0:
	case d.Kind != RealDefect && d.Kind != FalseCall:
		return fmt.Errorf("%w: %s has a class_number: only real and false_call may have one", ErrInvalid, d.Kind)
	case d.ClassNumber < 0 || d.ClassNumber > MaxClassNumber || d.Class == "":
		return fmt.Errorf("%w: class %q has the number %d: give the name and the number that the recipe lists",
			ErrInvalid, d.Class, d.ClassNumber)
	}
	return nil
}

func (d Disposition) validateBox() error {
	switch {
	case d.Box == Box{}:
		return nil
	case d.Kind != Escape:
		return fmt.Errorf("%w: %s has a box: only an escape may have one", ErrInvalid, d.Kind)
	case !finite(d.Box.X1, d.Box.Y1, d.Box.X2, d.Box.Y2) || d.Box.W() <= 0 || d.Box.H() <= 0:
		return fmt.Errorf("%w: box %v has no area: give x1 < x2 and y1 < y2 in pixels of the frame", ErrInvalid, d.Box)
	}
	return nil
}

// AppliesToWholeFrame reports whether d is a disposition on the frame as a whole, not on one defect or location. Only
// such a disposition can be applied to all frames of a part.
func (d Disposition) AppliesToWholeFrame() bool {
	return slices.Contains([]DispositionKind{JudgedGood, JudgedBad, Inconclusive, Withdrawn}, d.Kind)
}

// ActiveDispositions returns the dispositions in ds that have not been withdrawn. The withdrawals themselves are left
// out too. Withdrawing a withdrawal restores the original disposition.
func ActiveDispositions(ds []Disposition) []Disposition {
	withdrawn := make([]bool, len(ds))
	var targets map[string]bool // Walk backwards, collecting in targets the IDs that later entries have withdrawn.
	for i, d := range slices.Backward(ds) {
		withdrawn[i] = targets[d.ID]
		if d.Kind != Withdrawn {
			continue
		}
		if !withdrawn[i] {
			if targets == nil {
				targets = map[string]bool{}
			}
			targets[d.Of] = true
		}
		withdrawn[i] = true
	}
	var active []Disposition
	for i, d := range ds {
		if !withdrawn[i] {
			active = append(active, d)
		}
	}
	return active
}

// NeedsReview reports whether a frame awaits a disposition. It takes the same arguments as Effective. The first of
// these rules that applies gives the answer:
//   - A frame needs review if a containment has put it on hold.
//   - It needs no review once an operator has decided on the whole frame.
//   - It needs no review while it fails for a called defect on a line that only ejects. See Judgement.EjectOnly.
//   - It needs review if an undecided defect affects the verdict.
//   - It needs no review if a disposition determines the verdict.
//   - Otherwise, it needs review if it did not pass or was picked for a spot check.
func NeedsReview(js []Judgement, announced []Announcement, ds []Disposition) bool {
	active := ActiveDispositions(ds)
	if holdNeedsReview(js, active) {
		return true
	}
	decided := map[defectRef]bool{}
	for _, d := range active {
		switch d.Kind {
		case JudgedGood, JudgedBad, Inconclusive:
			return false
		case RealDefect, FalseCall:
			decided[defectRef{d.Judgement, d.DefectID}] = true
		case Escape, Withdrawn, Contained: // These kinds neither confirm nor dismiss a reported defect.
		}
	}
	if isEjected(js, announced, active) {
		return false
	}
	for i, j := range js {
		for _, d := range j.Defects {
			if d.Called && j.Kind.Counts() && !decided[defectRef{i, d.ID}] {
				return true
			}
		}
	}
	spotCheck := slices.ContainsFunc(js, func(j Judgement) bool { return j.SpotCheck })
	e := Effective(js, announced, active)
	return (e.Verdict != Pass || spotCheck) && e.Source != SourceOperator
}

package inspection

import (
	"fmt"
	"slices"
	"time"
)

// DispositionKind is a person's word on a result.
type DispositionKind string

// The dispositions. The first two speak of one defect, Escape of a defect that nobody called, Withdrawn of another
// word, the rest of the frame.
const (
	RealDefect   DispositionKind = "real"
	FalseCall    DispositionKind = "false_call"
	Escape       DispositionKind = "escape"
	Withdrawn    DispositionKind = "withdrawn"
	Inconclusive DispositionKind = "inconclusive"
	JudgedGood   DispositionKind = "judged_good"
	JudgedBad    DispositionKind = "judged_bad"
)

// MaxComment bounds the comment of a Disposition in bytes.
const MaxComment = 1000

// Disposition references a result, and for RealDefect and FalseCall one defect of one of its judgements, and overwrites
// neither.
type Disposition struct {
	ID        string          `json:"id"` // made by who said it; within a result one id is one word
	Kind      DispositionKind `json:"kind"`
	Judgement int             `json:"judgement,omitempty"` // index into the result's judgements
	DefectID  int             `json:"defect_id,omitempty"` // Defect.ID within it
	Of        string          `json:"of,omitempty"`        // of Withdrawn: the id of the word that is taken back
	Class     string          `json:"class,omitempty"`     // what the person says it is, a class of the recipe
	Code      string          `json:"code,omitempty"`      // the plant's code for it
	// of Escape: where it is, in pixels of the frame; zero where nobody drew it
	Box      Box       `json:"box,omitzero"`
	Blind    bool      `json:"blind,omitempty"` // the person had not been shown what the model said
	Operator string    `json:"operator"`
	Comment  string    `json:"comment,omitempty"`
	At       time.Time `json:"at"` // when it was recorded, for people to read; it orders nothing
	// Revision is that of the result, or of the part, as the author saw it; 0 where none was stated. See Admit.
	Revision uint64 `json:"revision,omitempty"`
}

// Validate returns an error that wraps ErrInvalid and names the first rule that d breaks by itself, or nil.
func (d Disposition) Validate() error {
	for _, f := range [...]struct{ field, value string }{
		{"operator", d.Operator}, {"id", d.ID}, {"of", d.Of}, {"class", d.Class}, {"code", d.Code},
	} {
		if err := ValidName(f.field, f.value); err != nil {
			return err
		}
	}
	ofDefect := d.Kind == RealDefect || d.Kind == FalseCall
	switch {
	case d.Operator == "":
		return fmt.Errorf("%w: operator is empty: a word names the person who said it", ErrInvalid)
	case d.ID == "":
		return fmt.Errorf("%w: a word has no id: give each its own, such as a random UUID, so that one that is sent again counts once", ErrInvalid)
	case !slices.Contains([]DispositionKind{RealDefect, FalseCall, Escape, Withdrawn, Inconclusive, JudgedGood, JudgedBad}, d.Kind):
		return fmt.Errorf("%w: kind %q: use real, false_call, escape, inconclusive, judged_good, judged_bad or withdrawn", ErrInvalid, d.Kind)
	case len(d.Comment) > MaxComment:
		return fmt.Errorf("%w: comment has %d bytes: write at most %d", ErrInvalid, len(d.Comment), MaxComment)
	case !ofDefect && (d.Judgement != 0 || d.DefectID != 0):
		return fmt.Errorf("%w: %s speaks of no defect: leave judgement and defect_id out", ErrInvalid, d.Kind)
	case (d.Kind == Withdrawn) != (d.Of != ""):
		return fmt.Errorf("%w: kind %s with of %q: withdrawn, and nothing else, names in of the word that it takes back", ErrInvalid, d.Kind, d.Of)
	case d.Box == Box{}:
		return nil
	case d.Kind != Escape:
		return fmt.Errorf("%w: %s has a box: only an escape has a place of its own", ErrInvalid, d.Kind)
	case !finite(d.Box.X1, d.Box.Y1, d.Box.X2, d.Box.Y2) || d.Box.W() <= 0 || d.Box.H() <= 0:
		return fmt.Errorf("%w: box %v has no area: give x1 < x2 and y1 < y2 in pixels of the frame", ErrInvalid, d.Box)
	}
	return nil
}

// OfWhole reports whether a word can be said of a part, and so of each of its frames: it speaks of no defect and of no
// place.
func (d Disposition) OfWhole() bool {
	return slices.Contains([]DispositionKind{JudgedGood, JudgedBad, Inconclusive, Withdrawn}, d.Kind)
}

// Standing returns the words that count: without those that were withdrawn, and without the withdrawals. A withdrawal
// takes back the word before it that has the id, and may be withdrawn itself: then that word stands again.
func Standing(ds []Disposition) []Disposition {
	gone := make([]bool, len(ds))
	for i, d := range slices.Backward(ds) {
		if d.Kind != Withdrawn {
			continue
		}
		if !gone[i] {
			if at := slices.IndexFunc(ds[:i], func(w Disposition) bool { return w.ID == d.Of }); at >= 0 {
				gone[at] = true
			}
		}
		gone[i] = true
	}
	var stand []Disposition
	for i, d := range ds {
		if !gone[i] {
			stand = append(stand, d)
		}
	}
	return stand
}

// Open reports whether a person has still to decide on a frame: there is no word on it as a whole, and a called defect
// has none, or the verdict is neither PASS nor a person's. It takes what Effective takes. A shadow's defects need no
// word.
func Open(js []Judgement, announced []Announcement, ds []Disposition) bool {
	stand := Standing(ds)
	said := map[target]bool{}
	for _, d := range stand {
		switch d.Kind {
		case JudgedGood, JudgedBad, Inconclusive:
			return false
		case RealDefect, FalseCall:
			said[target{d.Judgement, d.DefectID}] = true
		case Escape, Withdrawn: // they decide no called defect
		}
	}
	for i, j := range js {
		for _, d := range j.Defects {
			if d.Called && j.Role != RoleShadow && !said[target{i, d.ID}] {
				return true
			}
		}
	}
	e := Effective(js, announced, stand)
	return e.Verdict != Pass && e.Source != SourceOperator
}

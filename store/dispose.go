package store

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// automatic is the author of the withdrawals that the store makes itself.
const automatic = "assay"

// Dispose adds what a person says to a result, all words or none, durable on return, and returns the result as it then
// is, without the pictures of heatmaps. Dispositions count in the order of recording; one without a time gets the
// store's.
//
// A word that is there already is not added again. ErrExists when another one has its id, ErrNotFound when there is no
// such result, ErrInvalid for a word that is none or that names what is not there, ErrStale by
// inspection.Disposition.Admit.
func (s *Store) Dispose(ctx context.Context, id inspection.ResultID, words ...inspection.Disposition) (inspection.Result, error) {
	var r *row
	err := s.w.transact(ctx, func(t *tx) (err error) {
		if r, err = t.find(id); err != nil {
			return err
		}
		return t.say(r, r.Revision, words, s.cfg.Now())
	})
	if err != nil {
		return inspection.Result{}, fmt.Errorf("store: disposition of result %s: %w", id, err)
	}
	s.changes.announce()
	return r.Result, nil
}

// DisposePart says the same words of each frame of a part, all or none, and returns the part as it then is; a view that
// is missing stays missing. The words are of whole frames, see inspection.Disposition.OfWhole. The part is found by the
// result id of any of its frames.
//
// The revision that a disposition states is the part's. One that is sent again does not reach frames that came since:
// its author never saw them.
// A withdrawal passes over frames of which its word was not said. Errors are
// those of Dispose, and ErrRefused for a part of which no picture came.
func (s *Store) DisposePart(ctx context.Context, id inspection.ResultID, words ...inspection.Disposition) (inspection.Part, error) {
	err := s.w.transact(ctx, func(t *tx) error {
		p, err := t.partOf(id)
		if err != nil {
			return err
		}
		from, args := p.frames()
		rs, err := readResults(t.ctx, t, "SELECT "+resultColumns+" FROM "+from, args...)
		if err == nil {
			err = complete(t.ctx, t, rs, withoutPictures)
		}
		switch {
		case err != nil:
			return err
		case !slices.ContainsFunc(rs, func(r *row) bool { return !r.stub }):
			return fmt.Errorf("%w: no picture of the part came, and nobody can judge it by one: measure it again", inspection.ErrRefused)
		}
		return t.sayOfAll(rs, p.Revision, words, s.cfg.Now())
	})
	if err != nil {
		return inspection.Part{}, fmt.Errorf("store: disposition of part %s: %w", id, err)
	}
	s.changes.announce()
	return s.Part(ctx, id)
}

func (t *tx) sayOfAll(rs []*row, revision uint64, words []inspection.Disposition, now time.Time) error {
	repeated := map[string]bool{}
	for _, r := range rs {
		for _, d := range r.Dispositions {
			repeated[d.ID] = true
		}
	}
	withdrawn := map[string]bool{} // by the id of the word: some frame had it
	for _, r := range rs {
		said := map[string]bool{}
		for _, d := range r.Dispositions {
			said[d.ID] = true
		}
		var heard []inspection.Disposition
		for _, d := range words {
			switch {
			case !d.OfWhole():
				return fmt.Errorf("%w: %s speaks of one place of one picture: say it of that frame; of a part say judged_good, judged_bad, inconclusive or withdrawn", inspection.ErrInvalid, d.Kind)
			case repeated[d.ID] && !said[d.ID]:
				continue
			case d.Kind == inspection.Withdrawn:
				withdrawn[d.Of] = withdrawn[d.Of] || said[d.Of]
				if !said[d.Of] {
					continue
				}
			}
			said[d.ID] = true
			heard = append(heard, d)
		}
		if err := t.say(r, revision, heard, now); err != nil {
			return err
		}
	}
	for of, known := range withdrawn {
		if !known {
			return fmt.Errorf("%w: word %q cannot be withdrawn: nobody said it of this part", inspection.ErrInvalid, of)
		}
	}
	return nil
}

// say adds words to a whole result and folds it again. revision is the one that they must have been made on.
func (t *tx) say(r *row, revision uint64, words []inspection.Disposition, now time.Time) error {
	known := len(r.Dispositions)
	now = now.UTC().Truncate(time.Microsecond)
	for _, d := range words {
		if d.At.IsZero() {
			d.At = now
		}
		before := r.Dispositions
		if err := t.dispose(r, d); err != nil {
			return err
		}
		if len(r.Dispositions) == len(before) {
			continue // a repeat is never stale
		}
		if err := d.Admit(revision, before); err != nil {
			return err // rolls the transaction back
		}
	}
	if len(r.Dispositions) == known {
		return nil
	}
	was := r.Effective.Verdict
	if err := t.refold(r); err != nil {
		return err
	}
	if r.part == 0 || r.Effective.Verdict != was {
		return nil
	}
	// A confirmed FAIL is a new state of the part too: a decision made before it must be stale.
	return t.changePart(r.part, r.Revision, func(*partRow) {})
}

// dispose adds one word to a whole result, which is to be folded again.
func (t *tx) dispose(r *row, d inspection.Disposition) error {
	if err := checkDisposition(r.Result, d); err != nil {
		return err
	}
	if i := slices.IndexFunc(r.Dispositions, func(w inspection.Disposition) bool { return w.ID == d.ID }); i >= 0 {
		same := d
		same.At, same.Revision = r.Dispositions[i].At, r.Dispositions[i].Revision
		if same != r.Dispositions[i] {
			return fmt.Errorf("%w: word %q of this result says something else: give every word an id of its own", inspection.ErrExists, d.ID)
		}
		return nil
	}
	box, err := json.Marshal(d.Box)
	if err != nil {
		return fmt.Errorf("%w: box: %w", inspection.ErrInvalid, err)
	}
	if _, err := t.exec(`INSERT INTO dispositions (result, id, kind, judgement, defect_id, withdraws, class, code, box, blind, operator, comment, at, revision)
		VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14)`,
		r.n, d.ID, d.Kind, d.Judgement, d.DefectID, d.Of, d.Class, d.Code, string(box), d.Blind, d.Operator, d.Comment, micros(d.At), int64(d.Revision)); err != nil {
		return fmt.Errorf("write disposition: %w", err)
	}
	r.Dispositions = append(r.Dispositions, d)
	return nil
}

// appendUnseen appends the judgement of a picture that nobody can have seen yet: the first of a stub, or a second one
// under the same key. Unless it is PASS, an earlier judged_good is withdrawn: it was not said of this picture.
func (t *tx) appendUnseen(r *row, j *judgementRow) error {
	for _, d := range inspection.Standing(r.Dispositions) {
		if d.Kind != inspection.JudgedGood || j.Verdict == inspection.Pass || slices.ContainsFunc(r.Judgements, j.same) {
			continue
		}
		if err := t.dispose(r, inspection.Disposition{
			ID: fmt.Sprintf("unseen-%d-%d", r.Revision, len(r.Dispositions)), Kind: inspection.Withdrawn, Of: d.ID,
			Operator: automatic, At: cmp.Or(j.At, d.At), Comment: "a picture came that its author had not seen",
		}); err != nil {
			return err
		}
	}
	return t.appendJudgement(r, j)
}

// checkDisposition checks a word by itself, and that what it names is there.
func checkDisposition(r inspection.Result, d inspection.Disposition) error {
	if err := d.Validate(); err != nil {
		return err
	}
	switch d.Kind {
	case inspection.RealDefect, inspection.FalseCall:
		if d.Judgement < 0 || d.Judgement >= len(r.Judgements) {
			return fmt.Errorf("%w: judgement %d: the result has %d, counted from 0", inspection.ErrInvalid, d.Judgement, len(r.Judgements))
		}
		if !slices.ContainsFunc(r.Judgements[d.Judgement].Defects, func(c inspection.Defect) bool { return c.ID == d.DefectID }) {
			return fmt.Errorf("%w: judgement %d has no defect %d", inspection.ErrInvalid, d.Judgement, d.DefectID)
		}
	case inspection.Withdrawn:
		if !slices.ContainsFunc(r.Dispositions, func(w inspection.Disposition) bool { return w.ID == d.Of && w.ID != d.ID }) {
			return fmt.Errorf("%w: word %q cannot be withdrawn: nobody said it of this result", inspection.ErrInvalid, d.Of)
		}
	// they refer to nothing
	case inspection.Escape, inspection.Inconclusive, inspection.JudgedGood, inspection.JudgedBad:
	}
	return nil
}

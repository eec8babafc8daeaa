package store

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/inspection/truth"
)

// systemOperator is the operator name that is recorded when the store itself withdraws someone's disposition.
const systemOperator = "assay"

// Dispose records dispositions on a result, in one durable transaction. It returns the updated result without heatmap
// images. Dispositions take effect in the order in which they are recorded, and their time defaults to now. A
// disposition that is already recorded is ignored. The errors are:
//   - ErrExists if a different disposition has the same ID
//   - ErrNotFound for an unknown result
//   - ErrInvalid if a disposition is invalid or refers to something that does not exist
//   - ErrStale if a newer disposition was committed first, or if inspection.Disposition.CheckConflict finds a conflict
//   - ErrRefused if the disposition is "good" but the image may show a different part, or if it clears a defect whose
//     image is missing (see Tx.checkDecidableUnseen)
func (s *Store) Dispose(
	ctx context.Context,
	id inspection.ResultID,
	dispositions ...inspection.Disposition,
) (inspection.Result, error) {
	if err := checkCallSize(len(dispositions), 1); err != nil {
		return inspection.Result{}, err
	}
	var r *resultRow
	err := s.w.transact(ctx, func(t *Tx) (err error) {
		if r, err = t.loadForUpdate(id); err != nil {
			return err
		}
		if err := t.addDispositions(r, r.Revision, dispositions, s.cfg.Now()); err != nil {
			return err
		}
		// Reload the result, because the database has just computed a new value for the column "superseded".
		r, err = t.loadForUpdate(id)
		return err
	})
	if err != nil {
		return inspection.Result{}, fmt.Errorf("store: disposition of result %s: %w", id, err)
	}
	s.changes.Notify()
	return r.Result, nil
}

// DisposePart applies dispositions to every frame of a part, in one transaction, and returns the updated part. The part
// is identified by the result ID of any of its frames.
//
// Each disposition must be about a whole frame (see inspection.Disposition.AppliesToWholeFrame), and its Revision field
// refers to the part's revision. No disposition can make up for a missing image.
//
// Retrying a disposition does not apply it to frames that have arrived since, because the operator never saw them.
// Likewise, withdrawing a disposition affects only the frames that have it.
//
// DisposePart returns the same errors as Dispose, and ErrRefused if the part has no image at all.
func (s *Store) DisposePart(
	ctx context.Context,
	id inspection.ResultID,
	dispositions ...inspection.Disposition,
) (trace.Run, error) {
	err := s.w.transact(ctx, func(t *Tx) error {
		run, err := t.runOfFrame(id)
		if err != nil {
			return err
		}
		if err := checkCallSize(len(dispositions), run.Frames()); err != nil {
			return err
		}
		from, args := run.framesClause(t.Dialect())
		rs, err := readWithEvidence(t.ctx, t, selectResults(from, args...))
		switch {
		case err != nil:
			return err
		case !slices.ContainsFunc(rs, func(r *resultRow) bool { return !r.stub }):
			return fmt.Errorf("%w: the part has no image to review: measure it again", inspection.ErrRefused)
		}
		return t.addPartDispositions(rs, run.Revision, dispositions, s.cfg.Now())
	})
	if err != nil {
		return trace.Run{}, fmt.Errorf("store: disposition of part %s: %w", id, err)
	}
	s.changes.Notify()
	return s.GetRun(ctx, id)
}

func (t *Tx) addPartDispositions(
	rs []*resultRow,
	revision uint64,
	dispositions []inspection.Disposition,
	now time.Time,
) error {
	repeated := map[string]bool{}
	for _, r := range rs {
		for _, d := range r.Dispositions {
			repeated[d.ID] = true
		}
	}
	// withdrawn detects attempts to withdraw a disposition that does not exist. It maps each withdrawn ID to whether
	// any of the part's frames has that disposition.
	withdrawn := map[string]bool{}
	for _, r := range rs {
		recorded := map[string]bool{}
		for _, d := range r.Dispositions {
			recorded[d.ID] = true
		}
		var applicable []inspection.Disposition
		for _, d := range dispositions {
			switch {
			case !d.AppliesToWholeFrame():
				return fmt.Errorf(
					"%w: %s refers to one defect in one image: send it for that frame; "+
						"for a part use judged_good, judged_bad, inconclusive or withdrawn",
					inspection.ErrInvalid,
					d.Kind,
				)
			case repeated[d.ID] && !recorded[d.ID]:
				continue
			case d.Kind == inspection.Withdrawn:
				withdrawn[d.Of] = withdrawn[d.Of] || recorded[d.Of]
				if !recorded[d.Of] {
					continue
				}
			}
			recorded[d.ID] = true
			applicable = append(applicable, d)
		}
		if err := t.addDispositions(r, revision, applicable, now); err != nil {
			return err
		}
	}
	for of, known := range withdrawn {
		if !known {
			return fmt.Errorf("%w: disposition %q cannot be withdrawn: it does not exist on this part",
				inspection.ErrInvalid, of)
		}
	}
	return nil
}

// addDispositions adds dispositions to r, which must be fully loaded, and recomputes its verdict. To refuse
// dispositions based on stale data, it needs the current revision number of r or of r's part.
func (t *Tx) addDispositions(
	r *resultRow,
	revision uint64,
	dispositions []inspection.Disposition,
	now time.Time,
) error {
	t.stats.trackResult(r)
	known := len(r.Dispositions)
	now = now.UTC().Truncate(time.Microsecond)
	for _, d := range dispositions {
		if err := cmp.Or(checkShowsItsPart(r, d), checkHolds(r, d)); err != nil {
			return err
		}
		if d.At.IsZero() {
			d.At = now
		}
		before := r.Dispositions
		if err := t.insertDisposition(r, d); err != nil {
			return err
		}
		if len(r.Dispositions) == len(before) {
			continue // The disposition was already recorded, so it needs no further checks.
		}
		if err := d.CheckConflict(revision, before); err != nil {
			return err // Returning the error rolls back the insert above.
		}
		if err := t.checkLateDisposition(r.ID, d); err != nil {
			return err
		}
		if err := t.checkDecidableUnseen(r, before); err != nil {
			return err
		}
		if err := t.countDisposition(r, d); err != nil {
			return err
		}
	}
	if len(r.Dispositions) == known {
		return nil
	}
	if err := t.recordCommand(resultSubject(r.ID)); err != nil {
		return err
	}
	if err := t.indexNamedClasses(r); err != nil {
		return err
	}
	was := r.counted
	if err := t.updateEffective(r); err != nil {
		return err
	}
	if r.run == 0 || r.counted != was {
		return nil
	}
	// Give the part a new revision even if its verdict is unchanged, for example when an operator confirms a FAIL.
	// Other dispositions that are based on the old revision are then refused as stale.
	return t.changeRun(r.run, r.Revision, func(*runRow) {})
}

// indexNamedClasses makes a result searchable by the defect classes that operators have assigned. It adds those classes
// to the index table called_defects, and removes any that were withdrawn.
func (t *Tx) indexNamedClasses(r *resultRow) error {
	stands := map[string]bool{}
	for _, d := range r.Dispositions {
		if d.Class != "" {
			stands[d.Class] = false
		}
	}
	if len(stands) == 0 {
		return nil
	}
	for _, d := range truth.Defects(&r.Result) {
		if class, _ := d.Named(); d.Decision == inspection.RealDefect {
			stands[class] = true
		}
	}
	for _, j := range r.Judgements {
		for _, d := range j.Called() {
			// Classes that the inspection itself reported stay in the index, whatever operators decide.
			delete(stands, d.Class)
		}
	}
	for class, wanted := range stands {
		var err error
		row := []Column{{"class", class}, {"received", r.Received.UnixMicro()}, {"result", r.n}}
		if wanted {
			err = t.InsertIfNew("called_defects", row)
		} else {
			_, err = t.Exec("DELETE FROM called_defects WHERE class = $1 AND received = $2 AND result = $3",
				columnValues(row)...)
		}
		if err != nil {
			return fmt.Errorf("write named class: %w", err)
		}
	}
	return nil
}

// checkShowsItsPart returns an error if an operator is not allowed to make disposition d on frame r. An operator may
// not:
//   - judge a frame good if it may show the wrong part, because looking at the image cannot settle that;
//   - judge a frame good if its station was stopped;
//   - decide on a challenge part, except to withdraw a disposition.
func checkShowsItsPart(r *resultRow, d inspection.Disposition) error {
	armingFault := func(j inspection.Judgement) bool {
		return j.Reason == inspection.ReasonSourceGap &&
			strings.HasPrefix(j.Detail, string(inspection.ReasonArming)+":")
	}
	switch {
	case r.IsChallengePart && d.Kind != inspection.Withdrawn:
		return fmt.Errorf("%w: operators cannot decide on a challenge part: see 'assay challenges history'",
			inspection.ErrRefused)
	case clearsMismatch(r, d):
		return fmt.Errorf("%w: the code is not the announced one, so this image may show another part: "+
			"inspect the part again; it needs no repair for that", inspection.ErrRefused)
	case d.Kind != inspection.JudgedGood:
	case r.Stopped():
		return fmt.Errorf("%w: the station was stopped, so this image proves nothing: "+
			"inspect the part again after the station has passed a challenge", inspection.ErrRefused)
	case slices.ContainsFunc(r.Judgements, armingFault):
		return fmt.Errorf("%w: the images of this part are missing or may show another part: inspect it again",
			inspection.ErrRefused)
	case r.Frozen():
		return fmt.Errorf("%w: the camera was frozen, so this image shows an earlier part: "+
			"check the camera, and inspect the part again", inspection.ErrRefused)
	}
	return nil
}

// clearsMismatch reports whether the operator's disposition d would overrule a code mismatch, such as an image that
// shows another part's serial. If the frame was put on hold, JudgedGood does not count as overruling: it only lifts the
// hold, and the frame still fails.
func clearsMismatch(r *resultRow, d inspection.Disposition) bool {
	if d.Kind != inspection.JudgedGood {
		return d.Kind == inspection.FalseCall && r.ConcernsMismatch(d)
	}
	wasHeld := slices.ContainsFunc(r.Dispositions, func(earlier inspection.Disposition) bool {
		return earlier.Kind == inspection.Inconclusive || earlier.Kind == inspection.Contained
	})
	return !wasHeld && slices.ContainsFunc(r.Judgements, inspection.Judgement.Mismatched)
}

// insertDisposition stores one operator's disposition. The caller must then call updateEffective to recompute the
// verdict.
func (t *Tx) insertDisposition(r *resultRow, d inspection.Disposition) error {
	if err := checkDisposition(r.Result, d); err != nil {
		return err
	}
	sameID := func(w inspection.Disposition) bool { return w.ID == d.ID }
	if i := slices.IndexFunc(r.Dispositions, sameID); i >= 0 {
		same := d
		same.At = r.Dispositions[i].At
		same.Revision = r.Dispositions[i].Revision
		if same != r.Dispositions[i] {
			return fmt.Errorf(
				"%w: disposition %q of this result has different content: give every disposition its own id",
				inspection.ErrExists, d.ID,
			)
		}
		return nil
	}
	box, err := json.Marshal(d.Box)
	if err != nil {
		return fmt.Errorf("%w: box: %w", inspection.ErrInvalid, err)
	}
	err = t.Insert("dispositions", []Column{
		{"result", r.n},
		{"id", d.ID},
		{"kind", d.Kind},
		{"judgement", d.Judgement},
		{"defect_id", d.DefectID},
		{"withdraws", d.Of},
		{"class", d.Class},
		{"class_number", d.ClassNumber},
		{"code", d.Code},
		{"box", string(box)},
		{"blind", d.Blind},
		{"operator", d.Operator},
		{"comment", d.Comment},
		{"at", Micros(d.At)},
		{"revision", int64(d.Revision)},
		{"bulk", d.Bulk},
	})
	if err != nil {
		return fmt.Errorf("write disposition: %w", err)
	}
	r.Dispositions = append(r.Dispositions, d)
	t.trackDecision(r)
	return nil
}

// appendUnseen adds judgement j to an existing result, when j is about an image that operators have not seen. That
// happens if a frame arrives late or a camera reuses a frame key. Unless j is a PASS, earlier "good" dispositions are
// withdrawn, because they were made without this image.
func (t *Tx) appendUnseen(r *resultRow, j *judgementRow) error {
	for _, d := range inspection.ActiveDispositions(r.Dispositions) {
		unaffected := d.Kind != inspection.JudgedGood || j.Verdict == inspection.Pass
		if unaffected || slices.ContainsFunc(r.Judgements, j.equals) {
			continue
		}
		withdrawal := inspection.Disposition{
			ID:       fmt.Sprintf("unseen-%d-%d", r.Revision, len(r.Dispositions)),
			Kind:     inspection.Withdrawn,
			Of:       d.ID,
			Operator: systemOperator,
			At:       cmp.Or(j.At, d.At),
			Comment:  "an image came that its author had not seen",
		}
		if err := t.insertDisposition(r, withdrawal); err != nil {
			return err
		}
	}
	return t.appendJudgement(r, j)
}

// checkDisposition validates a disposition. Any judgement, defect or earlier disposition that it refers to must exist
// in r.
func checkDisposition(r inspection.Result, d inspection.Disposition) error {
	if err := d.Validate(); err != nil {
		return err
	}
	switch d.Kind {
	case inspection.RealDefect, inspection.FalseCall:
		if d.Judgement < 0 || d.Judgement >= len(r.Judgements) {
			return fmt.Errorf("%w: judgement %d: the result has %d, counted from 0",
				inspection.ErrInvalid, d.Judgement, len(r.Judgements))
		}
		isDefect := func(c inspection.Defect) bool { return c.ID == d.DefectID }
		if !slices.ContainsFunc(r.Judgements[d.Judgement].Defects, isDefect) {
			return fmt.Errorf("%w: judgement %d has no defect %d", inspection.ErrInvalid, d.Judgement, d.DefectID)
		}
	case inspection.Withdrawn:
		isWithdrawn := func(w inspection.Disposition) bool { return w.ID == d.Of && w.ID != d.ID }
		if !slices.ContainsFunc(r.Dispositions, isWithdrawn) {
			return fmt.Errorf("%w: disposition %q cannot be withdrawn: it does not exist on this result",
				inspection.ErrInvalid, d.Of)
		}
	// The remaining kinds have no references to check.
	case inspection.Escape, inspection.Inconclusive, inspection.JudgedGood, inspection.JudgedBad, inspection.Contained:
	}
	return nil
}

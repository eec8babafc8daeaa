package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// BulkBatch is how many results are updated per transaction when an operator decides on many results at once. The
// number is small because incoming frames wait for each transaction.
const BulkBatch = 8

// DisposeBulk records one operator's disposition d on many results. The field d.Bulk identifies the whole operation;
// d.ID and d.Revision are ignored. A result is skipped in these cases:
//   - The result is unknown.
//   - The result's revision differs from the target's, and the disposition does not stop the part.
//   - The disposition would weaken an earlier disposition that the part is bad.
//   - The disposition is JudgedGood, and the frame never had an image.
//   - The disposition is JudgedGood, and the frame was put on hold automatically or by someone else, or has a defect
//     whose image is missing. To include such frames, set overrule and give a reason in d.Comment.
//
// DisposeBulk is idempotent but not atomic. After an error, repeat the call or undo it with WithdrawBulk. The error is
// ErrInvalid for an invalid disposition, and ErrExists if a different disposition has the same ID.
func (s *Store) DisposeBulk(
	ctx context.Context,
	d inspection.Disposition,
	targets []inspection.BulkTarget,
	overrule bool,
) (inspection.BulkOutcome, error) {
	if d.Bulk == "" || !d.AppliesToWholeFrame() || d.Kind == inspection.Withdrawn {
		return inspection.BulkOutcome{}, fmt.Errorf(
			"%w: bulk decision %q of kind %q: give an id, and judged_good, judged_bad or inconclusive",
			inspection.ErrInvalid, d.Bulk, d.Kind,
		)
	}
	d.ID = "bulk-" + d.Bulk
	return s.inBatches(ctx, d, targets, func(t *Tx, r *resultRow, target inspection.BulkTarget) (bool, error) {
		sameID := func(known inspection.Disposition) bool { return known.ID == d.ID }
		if slices.ContainsFunc(r.Dispositions, sameID) {
			return true, nil // An earlier attempt has already recorded this disposition, so count it as done.
		}
		if d.Kind == inspection.JudgedGood && (r.Image.Size == 0 || !overrule && heldByAnother(r, d.Operator)) {
			return false, nil
		}
		if d.Kind == inspection.JudgedGood && (!overrule || !hasReason(d)) && r.hasStandingDefect(r.Dispositions) {
			if why, err := t.whyImageIsMissing(r); why != "" || err != nil {
				return false, err
			}
		}
		isCurrent := r.Revision == target.Revision
		return (isCurrent || d.Stops()) && !softensDecision(r, d) && checkShowsItsPart(r, d) == nil, nil
	})
}

// softensDecision reports whether d would overrule a stricter decision on the frame.
func softensDecision(r *resultRow, d inspection.Disposition) bool {
	return slices.ContainsFunc(
		inspection.ActiveDispositions(r.Dispositions),
		func(earlier inspection.Disposition) bool {
			return earlier.Kind != inspection.Inconclusive && d.Softens(earlier)
		},
	)
}

// heldByAnother reports whether the frame was put on hold automatically or by a different operator. It checks all
// active holds and not just the latest, so that an operator cannot bypass a hold by adding a newer one.
func heldByAnother(r *resultRow, operator string) bool {
	if len(inspection.UnresolvedHolds(r.Judgements, r.Dispositions)) > 0 {
		return true
	}
	return inspection.IsHeld(r.Dispositions) &&
		slices.ContainsFunc(inspection.ActiveDispositions(r.Dispositions), func(d inspection.Disposition) bool {
			return d.Kind == inspection.Inconclusive && d.Operator != operator
		})
}

// WithdrawBulk undoes a disposition that an operator made with DisposeBulk. Other dispositions are kept. If `lines` is
// not empty, only results from those production lines are changed. WithdrawBulk is idempotent. It returns ErrNotFound
// if the operator made no such disposition.
func (s *Store) WithdrawBulk(
	ctx context.Context,
	bulk, operator string,
	lines []string,
) (inspection.BulkOutcome, error) {
	d := inspection.Disposition{
		ID:       "undo-" + bulk,
		Kind:     inspection.Withdrawn,
		Of:       "bulk-" + bulk,
		Operator: operator,
		Bulk:     bulk,
	}
	sel := filterSQL{terms: []string{"d.operator = $2", "d.id = $3"}, args: []any{bulk, operator, d.Of}}
	sel.restrictToLines("r.line", lines)
	from := s.dialect().Indexed("dispositions d", "dispositions_bulk") +
		s.dialect().LookupJoin("results", "r", "r.n = d.result") +
		" WHERE d.bulk = $1 AND d.bulk <> '' AND " + rowByRow(sel.terms...)
	columns := func(target *inspection.BulkTarget) []Column {
		return []Column{{"r.id", &target.ID}}
	}

	targets, err := ReadAll(ctx, s.queryPool, SelectRows(columns, from, sel.args...))
	if err == nil && len(targets) == 0 {
		err = inspection.ErrNotFound
	}
	if err != nil {
		return inspection.BulkOutcome{}, fmt.Errorf("store: bulk decision %q by %s: %w", bulk, operator, err)
	}
	return s.inBatches(ctx, d, targets, func(*Tx, *resultRow, inspection.BulkTarget) (bool, error) {
		return true, nil
	})
}

// inBatches records the disposition d on the target results, using one transaction per batch. It skips a result if the
// callback `admit` returns false.
func (s *Store) inBatches(
	ctx context.Context,
	d inspection.Disposition,
	targets []inspection.BulkTarget,
	admit func(*Tx, *resultRow, inspection.BulkTarget) (bool, error),
) (out inspection.BulkOutcome, err error) {
	for batch := range slices.Chunk(targets, BulkBatch) {
		var skipped []inspection.ResultID
		err := s.w.transact(ctx, func(t *Tx) error {
			skipped = nil
			for _, target := range batch {
				r, err := t.loadForUpdate(target.ID)
				admitted := false
				if err == nil {
					admitted, err = admit(t, r, target)
				}
				switch {
				case errors.Is(err, inspection.ErrNotFound), err == nil && !admitted:
					skipped = append(skipped, target.ID)
					continue
				case err != nil:
					return err
				}
				d.Revision = target.Revision
				if err := t.addDispositions(r, r.Revision, []inspection.Disposition{d}, s.cfg.Now()); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return out, fmt.Errorf("store: bulk decision %q, after %d results: %w", d.Bulk, out.Recorded, err)
		}
		out.Recorded += len(batch) - len(skipped)
		out.Skipped = append(out.Skipped, skipped...)
		s.changes.Notify()
	}
	return out, nil
}

// withdrawBulkGood cancels a bulk "good" disposition on a frame if the new judgement j is not PASS. An operator who
// decides in bulk sees only the defects reported so far, not the whole image, and so has not seen what j found. The
// caller must call updateEffective afterwards.
func (t *Tx) withdrawBulkGood(r *resultRow, j inspection.Judgement) error {
	if j.Verdict == inspection.Pass || !j.Kind.Counts() {
		return nil
	}
	for _, d := range inspection.ActiveDispositions(r.Dispositions) {
		if d.Kind != inspection.JudgedGood || d.Bulk == "" {
			continue
		}
		withdrawal := inspection.Disposition{
			ID:       fmt.Sprintf("unseen-%d-%d", r.Revision, len(r.Dispositions)),
			Kind:     inspection.Withdrawn,
			Of:       d.ID,
			Bulk:     d.Bulk,
			Operator: systemOperator,
			At:       cmp.Or(j.At, d.At),
			Comment:  "a judgement came that its author had not seen",
		}
		if err := t.insertDisposition(r, withdrawal); err != nil {
			return err
		}
	}
	return nil
}

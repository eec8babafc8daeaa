package store

import (
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// leftQueue reports whether the run no longer needs review, because a newer run has superseded it and it has no
// unresolved defects. If the serial number is not unique, as with a reusable carrier, the newer run may show another
// part, so `run` stays in the queue.
func (run *runRow) leftQueue() bool {
	return run.supersededBy != 0 && !run.HasUnresolvedFindings() && !run.SerialInDoubt && !run.Carrier
}

// runLeftQueue is a subquery for use in an UPDATE of the results table. It yields 1 if the result's part no longer
// needs review, and 0 otherwise. It must agree with runRow.leftQueue.
const runLeftQueue = `(SELECT count(*) FROM parts p WHERE p.n = results.part AND p.superseded_by <> 0
	AND p.standing = 0 AND p.serial_in_doubt = 0 AND p.carrier = 0)`

// syncQueue removes the run's frames from the review queue when a later run supersedes `run`. It puts the frames back
// if `run` becomes relevant again. Each moved frame gets a new revision, so that watching clients see the change.
func (t *Tx) syncQueue(run *runRow) error {
	left := run.leftQueue()
	was := run.hadLeftQueue
	run.hadLeftQueue = left
	if run.OwnVerdict() == inspection.Pass || !left && !was {
		return nil
	}
	moving := "r.superseded = 1"
	if left {
		moving = "r.open = 1"
	}
	from, args := run.framesClause(t.Dialect())
	from += " AND " + rowByRow(moving)
	// Each updated frame needs its own revision number, so find out how many to reserve. The part's total number of
	// frames is an upper bound, which usually saves a count query while the write lock is held.
	most := run.Frames()
	if left == was {
		count, err := SelectValues[int]("SELECT count(*) FROM "+from, args...).One(t.ctx, t)
		if err != nil {
			return fmt.Errorf("count the frames of a superseded run: %w", err)
		}
		most = count
	}
	if most == 0 {
		return nil
	}
	first, err := t.nextRevision()
	if err != nil {
		return err
	}
	t.revision += uint64(most - 1)
	sel := filterSQL{args: args}
	base := sel.addArg(int64(first - 1))
	from += " AND " + rowByRow("r.n <= "+base) // The insert of a later frame may overtake this update.
	update := "UPDATE results SET open = superseded, superseded = open, revision = moved.place + " + base +
		" FROM (SELECT r.n, row_number() OVER () AS place FROM " + from + ") moved WHERE results.n = moved.n"
	if err := t.execIndependentUpdate("results", update, sel.args...); err != nil {
		return fmt.Errorf("write the frames of a superseded run: %w", err)
	}
	return nil
}

// reviewFlags returns the names of the boolean review columns on which q filters, the most selective first. Each column
// has a partial index.
func reviewFlags(q inspection.Query) (columns []string) {
	for _, f := range [...]struct {
		column string
		asked  bool
	}{{"held", q.Held}, {"open", q.Open}, {"reviewed", q.Decided}} {
		if f.asked {
			columns = append(columns, f.column)
		}
	}
	return columns
}

// scanFlagIndex makes the query scan the index on column flags[0], once for each value in `simulated`. The other flags
// are tested row by row.
func (s *filterSQL) scanFlagIndex(flags, simulated []string) {
	s.from = s.dialect.Indexed("results r", "results_"+flags[0])
	for _, sim := range simulated {
		s.scans = append(s.scans, "r.simulated = "+sim+" AND r."+flags[0]+" = 1")
	}
	for _, flag := range flags[1:] {
		s.terms = append(s.terms, rowByRow("r."+flag+" = 1"))
	}
}

// flaggedResult is the SQL condition for inspection.Query.Flagged. It matches results that did not pass, were picked
// for a spot check, or have a disposition. To save time, it looks for dispositions only if the result has changed since
// it was inserted.
const flaggedResult = "(r.effective_verdict <> 'PASS' OR r.open + r.superseded > 0 OR r.revision <> r.n AND " +
	"(SELECT count(*) FROM dispositions d WHERE d.result = r.n) > 0)"

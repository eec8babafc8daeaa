package store

import (
	"context"
	"slices"
	"strconv"

	"github.com/assay-vision/assay/internal/interlock"
)

// These are the results of objectionsQuery. Each says how much the interlock has to read about a part.
const (
	noObjection    = iota
	mayHaveFinding // another run of the serial has an open finding, or another part's run showed this serial
	mayBeSuspect   // one of the part's stations has a suspect range, so both findings and suspicion must be read
)

// objectionsQuery returns a query whose greatest value says what may stop the part of `run`, apart from its own frames.
//
// The interlock runs this query for every part. For a good part, SQLite answers it from three indexes, and reads no row
// of the parts table.
func objectionsQuery(d Dialect, run *runRow) Query[int] {
	doubts := mayDoubt("p.line", "p.station", d.JSONInteger("p.run_order", "start"),
		d.JSONInteger("p.run_order", "latest"))
	finding := " UNION ALL SELECT " + strconv.Itoa(mayHaveFinding) + " FROM "
	text := "SELECT coalesce(max((SELECT " + strconv.Itoa(mayBeSuspect) + " FROM suspect_ranges r WHERE " + doubts +
		" LIMIT 1)), " + strconv.Itoa(noObjection) + ") FROM " + currentRuns(d, "$1") +
		finding + unresolvedRuns(d) + " AND " + rowByRow("p.n <> $2") +
		finding + "other_serials WHERE serial = $1"
	return SelectValues[int](text, run.Serial, run.n)
}

// readObjections prepares the queries for what any station knows against the part of `run`. The caller must execute
// `reads` and then call `done`, which sets *suspect, and updates the findings and the verdict of `run`.
func (s *Store) readObjections(
	q Querier,
	run *runRow,
	suspect *interlock.Fact,
) (reads readBatch, done func(context.Context) error) {
	// Other stations cannot know a part that has no serial of its own, and a replaced run passes nothing.
	if !run.IdentifiesPart() || run.Replaced {
		read, answer := s.readSuspect(q, run, run)
		return readBatch{read}, func(ctx context.Context) error {
			doubted, err := answer(ctx)
			*suspect = interlock.RefuseIf(doubted != nil && !run.IsChallengePart)
			return err
		}
	}
	policy := s.w.rules.Load().Findings
	var found []int
	return readBatch{objectionsQuery(q.Dialect(), run).allInto(&found)}, func(ctx context.Context) (err error) {
		*suspect = interlock.Clear()
		objection := slices.Max(found)
		if objection == noObjection {
			return nil
		}
		h := &runHistory{serial: run.Serial}
		h.add(run)
		reads := h.unresolvedReads(q.Dialect(), policy)
		var deciding []*runRow
		if objection == mayBeSuspect && !policy.IsIndependent(&run.Run) {
			from := currentRuns(q.Dialect(), "$1") + " AND p.replaced = 0"
			reads = append(reads, selectRuns(from, run.Serial).allInto(&deciding))
		}
		if err := reads.run(ctx, q); err != nil {
			return err
		}
		// The row contains what the run inherited when it was written. The settings may have changed since, or an
		// earlier version may have written the row under another rule.
		h.connect(ctx, q, policy, &err).Inherit(&run.Run, h.ofPart(), h.overflow)
		if err == nil && objection == mayBeSuspect {
			*suspect, err = s.suspicion(ctx, q, run, deciding)
		}
		return err
	}
}

// suspicion checks whether the part of `run` is suspect at its own station, or else at the station of one of the runs
// in `deciding`, each of which decides the part's verdict at its station.
func (s *Store) suspicion(ctx context.Context, q Querier, run *runRow, deciding []*runRow) (interlock.Fact, error) {
	others := slices.DeleteFunc(
		deciding,
		func(r *runRow) bool { return !r.IdentifiesPart() || r.SameStation(&run.Run) },
	)
	var reads readBatch
	var answers []func(context.Context) (*runRow, error)
	for _, r := range slices.Concat([]*runRow{run}, others) {
		read, answer := s.readSuspect(q, r, run)
		reads = append(reads, read)
		answers = append(answers, answer)
	}
	if err := reads.run(ctx, q); err != nil {
		return interlock.Fact{}, err
	}
	for _, answer := range answers {
		switch doubted, err := answer(ctx); {
		case err != nil:
			return interlock.Fact{}, err
		case doubted == nil:
		case doubted.SameStation(&run.Run):
			return interlock.RefuseIf(true), nil
		default:
			return interlock.RefuseFor(&doubted.Run), nil
		}
	}
	return interlock.Clear(), nil
}

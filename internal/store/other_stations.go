package store

import (
	"context"
	"strconv"

	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
)

// otherStationsQuery returns a query that yields a row if another run may stop the part of `run`: a run that is not
// PASS, a run at a station with a suspect range, or another part's run that showed this serial.
//
// The interlock runs this query for every part, so it searches the table of parts only once, and reads no whole run.
// That suffices, because an open finding keeps the current run at its own station from being PASS.
func otherStationsQuery(d Dialect, run *runRow, policy trace.FindingPolicy) Query[int] {
	// The limit keeps PostgreSQL from repeating the subquery for suspect ranges in the plan of each partition.
	current := "SELECT p.line, p.station, p.verdict, p.run_order FROM " + currentRuns(d, "$1") + " AND " +
		rowByRow("p.n <> $2") + " LIMIT " + strconv.Itoa(maxUnresolvedPerProduct)
	doubts := mayDoubt("o.line", "o.station", d.JSONInteger("o.run_order", "start"),
		d.JSONInteger("o.run_order", "latest"))
	text := "SELECT 1 FROM (" + current + ") o WHERE o.verdict <> 'PASS' OR " +
		"(SELECT count(*) FROM suspect_ranges r WHERE " + doubts + ") > 0 " +
		"UNION ALL SELECT 1 FROM other_serials WHERE serial = $1"
	if policy.SerialsPerProduct { // The current run at the finding's station may show another product.
		text += " UNION ALL SELECT 1 FROM " + unresolvedRuns(d) + " AND " + rowByRow("p.n <> $2")
	}
	return SelectValues[int](text+" LIMIT 1", run.Serial, run.n)
}

// readOtherStations prepares the queries for what the other stations know against the part of `run`. The caller must
// execute `reads`, set f.Suspect for the part's own station, and then call `done`. That updates the findings and the
// verdict of `run`, and sets f.Suspect if the part is suspect at another station.
func (s *Store) readOtherStations(
	q Querier,
	run *runRow,
	f *interlock.Facts,
) (reads readBatch, done func(context.Context) error) {
	policy := s.w.rules.Load().Findings
	var found int
	if run.IdentifiesPart() {
		reads = readBatch{otherStationsQuery(q.Dialect(), run, policy).firstInto(&found)}
	}
	return reads, func(ctx context.Context) (err error) {
		if found == 0 {
			return nil
		}
		h := &runHistory{serial: run.Serial}
		h.add(run)
		var current []*runRow
		deciding := selectRuns(currentRuns(q.Dialect(), "$1")+" AND p.replaced = 0", run.Serial)
		if err := append(h.unresolvedReads(q.Dialect(), policy), deciding.allInto(&current)).run(ctx, q); err != nil {
			return err
		}
		// The row contains what the run inherited when it was written. The settings may have changed since, or an
		// earlier version may have written the row under another rule.
		if !run.Replaced {
			h.connect(ctx, q, policy, &err).Inherit(&run.Run, h.ofPart(), h.overflow)
		}
		if err != nil || f.Suspect.Refuses() || policy.IsIndependent(&run.Run) {
			return err
		}
		doubted, err := s.suspectElsewhere(ctx, q, run, current)
		if doubted != nil {
			f.Suspect = interlock.RefuseFor(&doubted.Run)
		}
		return err
	}
}

// suspectElsewhere returns a run that makes the part of `run` suspect at another station, or nil. The argument `current`
// has the run that decides at each of the part's stations.
func (s *Store) suspectElsewhere(ctx context.Context, q Querier, run *runRow, current []*runRow) (*runRow, error) {
	var reads readBatch
	var answers []func(context.Context) (*runRow, error)
	for _, other := range current {
		if other.IdentifiesPart() && !other.SameStation(&run.Run) {
			read, answer := s.readSuspect(q, other, run)
			reads = append(reads, read)
			answers = append(answers, answer)
		}
	}
	if err := reads.run(ctx, q); err != nil {
		return nil, err
	}
	for _, answer := range answers {
		if doubted, err := answer(ctx); doubted != nil || err != nil {
			return doubted, err
		}
	}
	return nil, nil
}

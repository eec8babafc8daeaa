package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
)

// InterlockFacts returns what the interlock needs to allow or refuse a part: the part's run, and every recorded reason
// to refuse it. It reads a single database snapshot and contacts no other node.
//
// The error wraps inspection.ErrNotReady if the shared database is unreachable or this node cannot store results.
// Asking about a part that was never inspected is not an error.
func (s *Store) InterlockFacts(ctx context.Context, about interlock.Question) (interlock.Facts, error) {
	if err := s.checkRecording(ctx); err != nil {
		return interlock.Facts{}, err
	}
	limited := ctx
	cancel := context.CancelFunc(func() {})
	if s.cfg.shared() {
		limited, cancel = context.WithTimeout(ctx, shortTimeout)
	}
	defer cancel()
	var facts interlock.Facts
	err := s.nodePool.Snapshot(limited, func(q Querier) (err error) {
		facts, err = s.readFacts(limited, q, about)
		return err
	})
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("%w: the shared database gave no answer within %v: check the server that record.url names",
			inspection.ErrNotReady, shortTimeout)
	}
	if err != nil {
		name := cmp.Or(about.RunID, about.Serial)
		return interlock.Facts{}, fmt.Errorf("store: part %q at %s/%s: %w", name, about.Line, about.Station, err)
	}
	// A scanner's placeholder, such as "NO READ", identifies no part. Answer "not inspected", even if a part was
	// recorded under it before it was added to the no-read list. This check comes last because the query above
	// refreshes that list.
	if asksBySerial(about) && s.w.rules.Load().isNoRead(about.Serial) {
		return noReadFacts(), nil
	}
	return facts, nil
}

// noReadFacts returns the facts about a text that stands for an unread code.
func noReadFacts() interlock.Facts { return interlock.Facts{NotInspected: interlock.RefuseIf(true)} }

// asksBySerial reports whether a question identifies the part only by its serial, without a run id or number.
func asksBySerial(about interlock.Question) bool { return about.RunID == "" && about.Number == 0 }

// DiskReserve is the minimum free disk space for a commit, in bytes. Even a small commit needs room, because the
// write-ahead log grows by whole pages.
const DiskReserve = 1 << 20

// checkRecording returns an error if the store cannot write to disk, because a part's latest result may then be
// missing. It detects recovery with a test write, since a stopped production line causes no other writes.
func (s *Store) checkRecording(ctx context.Context) error {
	if !s.w.diskFull.Load() {
		return nil
	}
	if free, err := s.DiskFree(); err == nil && free < DiskReserve || s.tryWrite(ctx) != nil {
		return fmt.Errorf("%w: this node cannot record, so a newer result may be missing: free space on its disk",
			inspection.ErrNotReady)
	}
	s.w.diskFull.Store(false)
	return nil
}

// tryWrite makes a dummy write to the journal, or to the database if there is no journal.
func (s *Store) tryWrite(ctx context.Context) error {
	if j := s.w.journal.Load(); j != nil {
		_, err := j.append(ctx, journalRecord{})
		return err
	}
	return s.w.transact(ctx, func(t *Tx) error {
		_, err := t.nextRevision()
		return err
	})
}

// runQuery returns a query for the run that the caller asks about. It searches by row number, by run ID or by serial
// number, in that order of preference.
func runQuery(d Dialect, about interlock.Question) Query[*runRow] {
	switch {
	case about.Number != 0:
		const from = "parts p WHERE p.n = $1 AND p.line = $2 AND p.station = $3 LIMIT 1"
		return selectRuns(from, about.Number, about.Line, about.Station)
	case about.RunID != "":
		from := d.Indexed("parts p", "parts_run") + `
			WHERE p.run_id = $1 AND p.line = $2 AND p.station = $3 AND p.run_id <> '' AND p.views <> '[]'
			ORDER BY p.serial DESC, p.n DESC LIMIT 1`
		return selectRuns(from, about.RunID, about.Line, about.Station)
	}
	return latestRunQuery(d, stationSerial{about.Line, about.Station, about.Serial})
}

// readFacts implements InterlockFacts. To save round trips to PostgreSQL, it sends its queries in just two batches. The
// first finds the part's run and the station's state. The second contains the queries that need that run as input.
func (s *Store) readFacts(ctx context.Context, q Querier, about interlock.Question) (f interlock.Facts, _ error) {
	var run *runRow
	var nodes clusterState
	var openContainments int
	setup := s.InSetup(about.Line, about.Station)
	reads := readBatch{runQuery(q.Dialect(), about).firstInto(&run), openContainmentsQuery.oneInto(&openContainments)}
	if s.cfg.shared() {
		reads = append(reads, s.readSetup(about.Line, about.Station, &setup))
		reads = append(
			reads,
			nodes.reads(s.w.monotonic, "WHERE line = $1 AND station = $2", about.Line, about.Station)...)
	}
	applyRules := func(context.Context) error { return nil }
	if shared, ok := pipelineOf(q); ok {
		applyRules = s.w.rules.prefetch(shared)
	}
	if err := reads.run(ctx, q); err != nil {
		return f, err
	}
	if err := applyRules(ctx); err != nil {
		return f, err
	}
	f.Setup = interlock.RefuseIf(setup)
	f.NotInspected = interlock.RefuseIf(run == nil)
	if run == nil {
		return f, nil
	}

	err := s.readRunFacts(ctx, q, run, asksBySerial(about) || !run.Carrier, &nodes, openContainments, &f)
	return f, err
}

// readRunFacts fills in the facts that depend on the run. bySerial is true if a newer request for the run's serial is
// about the same part. `nodes` must have only the camera registrations of the run's station.
//
// Lists skip this function for most runs, so each fact that it reads needs a condition in newScreenSQL.
func (s *Store) readRunFacts(
	ctx context.Context,
	q Querier,
	run *runRow,
	bySerial bool,
	nodes *clusterState,
	openContainments int,
	f *interlock.Facts,
) error {
	reads := append(run.readResultIDs(q.Dialect()), readRestored(run, &f.Restored), readClockSteps(run, &f.ClockSteps))
	if run.Serial != "" && bySerial {
		reads = append(reads, readNewerRequest(run, &f.RequestedAgain))
	} else {
		// Without a serial of its own, a part cannot be matched to a newer inspection request. A carrier's serial does
		// not help, because the carrier is reused for other parts.
		f.RequestedAgain = interlock.Clear()
	}
	var lost lostRecord
	if s.cfg.shared() {
		f.CutOffNode = nodes.cutOffFact(run)
		reads = append(
			reads,
			lastLostRecordQuery(run.Serial).firstInto(&lost),
			readOutdated(q.Dialect(), run, &f.Outdated),
		)
	} else {
		// These two checks apply only to clusters. A single node on SQLite is never cut off from its database, and
		// never misses a configuration change.
		f.CutOffNode = interlock.Clear()
		f.Outdated = interlock.Clear()
	}
	var candidates []frameOfRun
	if openContainments > 0 {
		reads = append(reads, containmentCandidates(q.Dialect(), run).allInto(&candidates))
	}
	checks, finishChecks := s.readChallengeFacts(q, run, f)
	objections, finishObjections := s.readObjections(q, run, &f.Suspect)
	err := slices.Concat(reads, checks, objections).run(ctx, q)
	if err != nil {
		return err
	}

	if f.LostEvidence, err = lost.fact(ctx, q, run); err != nil {
		return err
	}
	if f.Contained, err = s.containmentFact(ctx, q, run, candidates); err != nil {
		return err
	}
	if err = finishChecks(ctx); err == nil {
		err = finishObjections(ctx)
	}
	f.Run = new(run.toRun())
	return err
}

// cutOffFact refuses the run if a node may have newer results of its station that are not in the database.
func (p *clusterState) cutOffFact(run *runRow) interlock.Fact {
	began, _ := run.Order.StartTimes()
	if doubts := p.listDoubts(began, stationName(run.Line, run.Station)); len(doubts) > 0 {
		return interlock.Refuse(doubts[0].Text)
	}
	return interlock.Clear()
}

// ofStation returns a copy of p that has only the camera registrations of one station.
func (p *clusterState) ofStation(line, station string) clusterState {
	own := *p
	own.registrations = slices.DeleteFunc(slices.Clone(p.registrations), func(r registration) bool {
		return r.conn.Key.Line != line || r.conn.Key.Station != station
	})
	return own
}

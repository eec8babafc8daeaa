package store

import (
	"cmp"
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// LatestRun returns the run of a serial at a station that decides, with all that the interlock must know of it. It is
// one transaction and asks no other node. ErrNotFound if there is no run, ErrNotReady while a shared database is
// away or the node cannot record.
func (s *Store) LatestRun(ctx context.Context, line, station, serial string) (inspection.Part, error) {
	run, err := s.interlockRun(ctx, line, station, serial, func(ctx context.Context, q Querier) (*partRow, error) {
		where := stationSerial{line, station, serial}
		return s.readRun(ctx, q, where, latestRunQuery(q.Dialect(), where), true)
	})
	// Parts may have been recorded under the text before it was listed. The read has brought the rules up to date.
	if s.w.rules.Load().isNoRead(serial) {
		return inspection.Part{}, fmt.Errorf("store: %q stands for a code that was not read: %w",
			serial, inspection.ErrNotFound)
	}
	return run, err
}

// NamedRun is LatestRun for the run with a run id. It also finds a run that was replaced or has no serial.
func (s *Store) NamedRun(ctx context.Context, line, station, runID string) (inspection.Part, error) {
	from := s.dialect().Indexed("parts p", "parts_run") + `
		WHERE p.run_id = $1 AND p.line = $2 AND p.station = $3 AND p.run_id <> '' AND p.views <> '[]'
		ORDER BY p.serial DESC, p.n DESC LIMIT 1`
	return s.interlockRun(ctx, line, station, runID, func(ctx context.Context, q Querier) (*partRow, error) {
		p, err := selectParts(from, runID, line, station).First(ctx, q)
		if p == nil {
			return nil, cmp.Or(err, inspection.ErrNotFound)
		}
		return s.readRun(ctx, q, stationSerial{line, station, p.Serial}, partByNumber(p.n), false)
	})
}

// interlockRun calls read in one transaction. name identifies the run in errors.
func (s *Store) interlockRun(
	ctx context.Context,
	line, station, name string,
	read func(context.Context, Querier) (*partRow, error),
) (inspection.Part, error) {
	if err := s.checkRecording(ctx); err != nil {
		return inspection.Part{}, err
	}
	limited := ctx
	cancel := context.CancelFunc(func() {})
	if s.cfg.shared() {
		limited, cancel = context.WithTimeout(ctx, shortTimeout)
	}
	defer cancel()
	var p *partRow
	err := s.nodePool.Snapshot(limited, func(q Querier) (err error) {
		shared, ok := pipelineOf(q)
		if !ok {
			p, err = read(limited, q)
			return err
		}
		applyRules := s.w.rules.prefetch(shared)
		if p, err = read(limited, q); err != nil {
			return err
		}
		return applyRules(limited)
	})
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("%w: the shared database gave no answer within %v: check the server that record.url names",
			inspection.ErrNotReady, shortTimeout)
	}
	if err != nil {
		return inspection.Part{}, fmt.Errorf("store: part %q at %s/%s: %w", name, line, station, err)
	}
	return p.toPart(), nil
}

// DiskReserve is the free space, in bytes, that a commit needs: the write-ahead log grows by pages.
const DiskReserve = 1 << 20

// checkRecording fails while the disk refuses writes, because newer results may then be missing. It tries a write
// itself: a line that the interlock has stopped sends no frame that would show the recovery.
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

// tryWrite writes nothing of meaning where frames are recorded first.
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

// readRun reads a run of a serial with all that may keep it from passing. bySerial says that the caller asks for the
// serial's deciding run, and not for a run id.
func (s *Store) readRun(
	ctx context.Context,
	q Querier,
	of stationSerial,
	run Query[*partRow],
	bySerial bool,
) (*partRow, error) {
	var p *partRow
	var nodes clusterState
	var held hold
	setup := s.InSetup(of.line, of.station)
	var openContainments int
	reads := readBatch{run.firstInto(&p), openContainmentsQuery.oneInto(&openContainments)}
	if s.cfg.shared() {
		reads = append(reads, s.readSetup(of.line, of.station, &setup))
		reads = append(reads, lastHoldQuery(of.serial).firstInto(&held))
		reads = append(reads, nodes.reads(s.w.timeline, "WHERE line = $1 AND station = $2", of.line, of.station)...)
	}
	if err := reads.run(ctx, q); err != nil {
		return nil, err
	}
	switch {
	case p == nil && setup:
		return nil, inspection.ErrSetup
	case p == nil:
		return nil, inspection.ErrNotFound
	}
	p.Setup = setup

	began, _ := p.Order.StartTimes()
	stopped, err := held.stops(ctx, q, p)
	if err != nil {
		return nil, err
	}
	if stopped {
		p.InDoubt = held.reason + ": check the part, record that with 'assay parts repair', and measure it again"
	} else if s.cfg.shared() {
		if doubts := nodes.listDoubts(began, stationName(of.line, of.station)); len(doubts) > 0 {
			p.InDoubt = doubts[0]
		}
	}

	reads = readBatch{readRestoreHold(p), readClockSteps(p)}
	// A carrier's next request is for another part than the run that was named.
	if p.Serial != "" && (bySerial || !p.Carrier) {
		reads = append(reads, readNewerRequest(p))
	}
	if s.cfg.shared() && p.InDoubt == "" { // the only node of a database knows of each change at once
		reads = append(reads, readOutdated(q.Dialect(), p))
	}
	reads = append(reads, p.readResultIDs(q.Dialect())...)
	var candidates []frameOfRun
	if openContainments > 0 {
		reads = append(reads, containmentCandidates(q.Dialect(), p).allInto(&candidates))
	}
	holds, done := s.readChallengeHolds(q, p)
	if err := append(reads, holds...).run(ctx, q); err != nil {
		return nil, err
	}
	contained, err := s.containmentRefusal(ctx, q, p, candidates)
	if err != nil {
		return nil, err
	}
	p.InDoubt = cmp.Or(contained, p.InDoubt)
	return p, done(ctx)
}

// NumberedRun is NamedRun for a run that was listed, which may have neither serial nor run id.
func (s *Store) NumberedRun(ctx context.Context, p inspection.Part) (inspection.Part, error) {
	return s.interlockRun(ctx, p.Line, p.Station, p.Serial, func(ctx context.Context, q Querier) (*partRow, error) {
		return s.readRun(ctx, q, stationSerial{p.Line, p.Station, p.Serial}, partByNumber(p.Number), false)
	})
}

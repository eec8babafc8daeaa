package store

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// LatestRun returns the run of a serial at a station that decides, with all that the interlock must know of it. It is
// one transaction and asks no other node. ErrNotFound if there is no run, ErrNotReady while a shared database is
// away.
func (s *Store) LatestRun(ctx context.Context, line, station, serial string) (inspection.Part, error) {
	if inspection.IsNoRead(serial, s.cfg.NoRead) { // also where parts were recorded under it before it was listed
		return inspection.Part{}, fmt.Errorf("store: %q stands for a code that was not read: %w", serial, inspection.ErrNotFound)
	}
	limited, cancel := ctx, context.CancelFunc(func() {})
	if s.cfg.shared() {
		limited, cancel = context.WithTimeout(ctx, shortTimeout)
	}
	defer cancel()
	var p *partRow
	err := s.snapshot(limited, s.nodePool, func(q querier) (err error) {
		p, err = s.readLatestRun(limited, q, line, station, serial)
		return err
	})
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("%w: the shared database gave no answer within %v: check the server that record.url names", inspection.ErrNotReady, shortTimeout)
	}
	if err != nil {
		return inspection.Part{}, fmt.Errorf("store: part %q at %s/%s: %w", serial, line, station, err)
	}
	return s.exportPart(p), nil
}

func (s *Store) readLatestRun(ctx context.Context, q querier, line, station, serial string) (p *partRow, err error) {
	var (
		nodes     clusterState
		heldSince inspection.Instant
		heldFor   string
	)
	reads := []func(querier) error{func(q querier) (err error) {
		p, err = readPart(ctx, q, latestRun, serial, line, station)
		return err
	}}
	if s.cfg.shared() {
		reads = append(reads, func(q querier) (err error) {
			heldSince, heldFor, err = readHold(ctx, q, serial)
			return err
		})
		reads = append(reads, nodes.reads(ctx, s.w.timeline, "WHERE line = ?1 AND station = ?2", line, station)...)
	}
	if err := readPipelined(q, reads...); err != nil {
		return nil, err
	}
	if p == nil {
		return nil, inspection.ErrNotFound
	}
	p.Number = p.n
	began, _ := p.Order.Began()
	if heldSince != 0 && began <= heldSince {
		p.InDoubt = heldFor + ": measure the part again"
	} else if s.cfg.shared() {
		if doubts := nodes.doubts(began); len(doubts) > 0 {
			p.InDoubt = doubts[0]
		}
	}
	return p, readPipelined(q, func(q querier) (err error) {
		p.Restored, err = heldAfterRestore(ctx, q, &p.Part)
		return err
	}, func(q querier) (err error) {
		p.ClockSet, err = clockSetSince(ctx, q, p.n)
		return err
	}, func(q querier) error { return holdImported(ctx, q, &p.Part) }, func(q querier) error { return p.readResults(ctx, q) })
}

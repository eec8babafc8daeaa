package store

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// incarnation is SQL for what changes when the server is restarted or replaced, or a dump is restored into it.
const incarnation = "extract(epoch FROM pg_postmaster_start_time())::text || '/' || server.tableoid::text"

// serverRow is the state of the shared database as a whole.
type serverRow struct {
	generation string // a period in which the database lost no commit; leases end with it
	current    bool   // false: the server has another incarnation, and no node has begun a generation for it
	since      inspection.Instant
	recalled   inspection.Instant // when a node last found that commits were lost
	orders     int64              // changes with each job order
	clock      time.Time
	offset     int64 // of the timeline from clock, in microseconds
}

func (r serverRow) now() inspection.Instant {
	return inspection.Instant(r.clock.UnixMicro() + r.offset)
}

// readServer fails with ErrRefused where the database is for nodes of another protocol.
func readServer(ctx context.Context, q querier) (r serverRow, err error) {
	rows, err := q.QueryContext(
		ctx,
		"SELECT protocol, generation, incarnation = "+incarnation+`, since, data_loss, orders,
		(extract(epoch FROM clock_timestamp()) * 1000000)::bigint, clock_offset FROM server WHERE one = 1`,
	)
	if err != nil {
		return r, err
	}
	var protocol int
	if err := one(
		rows,
		&protocol,
		&r.generation,
		&r.current,
		&r.since,
		&r.recalled,
		&r.orders,
		timeColumn{&r.clock},
		&r.offset,
	); err != nil {
		return r, err
	}
	if protocol != inspection.Protocol {
		return r, fmt.Errorf(
			"%w: the shared database is for nodes of protocol %d, and this one has %d: "+
				"install the version of the other nodes",
			inspection.ErrRefused,
			protocol,
			inspection.Protocol,
		)
	}
	return r, nil
}

// checkServer begins each write transaction. The first one after a restart of the server begins a generation.
func (t *tx) checkServer() (err error) {
	if t.server, err = readServer(t.ctx, t); err != nil || t.server.current {
		return err
	}
	return t.beginGeneration()
}

// beginGeneration ends all leases, and begins a history for cursors.
func (t *tx) beginGeneration() error {
	first := t.server.generation == ""
	t.server.generation = rand.Text()
	t.server.current = true
	t.server.since = t.w.timeline.now()
	if first { // there is no node to wait for
		t.server.since = 0
	}
	if _, err := t.exec(
		"UPDATE server SET generation = ?1, since = ?2, incarnation = "+incarnation,
		t.server.generation,
		int64(t.server.since),
	); err != nil {
		return err
	}
	return t.beginHistory()
}

// recallJournals makes all interlocks wait for each node that has not shipped to this generation.
func (t *tx) recallJournals() error {
	if t.server.recalled <= t.server.since { // once for a generation
		if _, err := t.nextRevision(); err != nil {
			return err
		}
		t.revision += restoreGap
	}
	now := int64(t.w.timeline.now())
	if _, err := t.exec(
		"UPDATE journals SET data_loss = ?2 WHERE generation <> ?1",
		t.server.generation,
		now,
	); err != nil {
		return err
	}
	_, err := t.exec("UPDATE server SET data_loss = ?1", now)
	return err
}

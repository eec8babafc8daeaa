package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

// startGrace is how long nodes are given to reconnect after the database starts. No part may pass until all nodes are
// back or this time is up, because the database may have lost commits that only a missing node knows about.
const startGrace = 5 * time.Second

// clusterState is a snapshot of all nodes' journals, leases and cameras in the shared database.
type clusterState struct {
	server        serverRow
	now           inspection.Instant
	journals      []journalRow
	registrations []registration
}

var knownJournals = selectJournals("forgotten = '' ORDER BY node")

// reads returns the queries that fill in p. The optional WHERE clause `terms` filters the camera registrations.
//
// Every table read here needs a database trigger that updates the version of topicCluster, because the heartbeat caches
// the results until that version changes.
func (p *clusterState) reads(clock *monotonicClock, terms string, args ...any) readBatch {
	return readBatch{
		{serverQuery.Statement, func(ctx context.Context, from RowSource) (err error) {
			p.server, err = serverQuery.One(ctx, from)
			// The database server's clock may just have been set back, so use this node's time if it is later.
			p.now = max(p.server.now(), clock.now())
			return err
		}},
		knownJournals.allInto(&p.journals),
		selectRegistrations(terms+" ORDER BY line, station, camera", args...).allInto(&p.registrations),
	}
}

func (p *clusterState) journal(id string) journalRow {
	hasID := func(r journalRow) bool { return r.id == id }
	if i := slices.IndexFunc(p.journals, hasID); i >= 0 {
		return p.journals[i]
	}
	return journalRow{}
}

// inCurrentGeneration reports whether a node has shipped its journal since the database last started or lost commits.
func (p *clusterState) inCurrentGeneration(j journalRow) bool {
	return p.server.current && j.generation == p.server.generation || omitted("generation")
}

func (p *clusterState) isStarting() bool {
	return !p.server.current || p.now < p.server.since.Add(startGrace)
}

func (p *clusterState) hasLease(j journalRow) bool {
	return p.inCurrentGeneration(j) && p.now < j.expires
}

// isReplaced reports whether j's node has since switched to a new journal.
func (p *clusterState) isReplaced(j journalRow) bool {
	return slices.ContainsFunc(p.journals, func(n journalRow) bool {
		return n.node == j.node && n.id != j.id && n.renewed > j.renewed
	})
}

// hasRegistrations reports whether the cameras registered for a journal match conns exactly.
func (p *clusterState) hasRegistrations(journal string, conns []inspection.CameraConn) bool {
	own := slices.DeleteFunc(slices.Clone(p.registrations), func(r registration) bool {
		return r.journal != journal
	})
	return len(own) == len(conns) && !slices.ContainsFunc(own, func(r registration) bool {
		return r.moved != 0 || !slices.ContainsFunc(conns, func(c inspection.CameraConn) bool {
			return c.ID == r.conn.ID && c.Key == r.conn.Key && slices.Equal(c.Views, r.conn.Views) &&
				c.CameraReport == r.conn.CameraReport
		})
	})
}

func (p *clusterState) formatInstant(at inspection.Instant) string {
	return p.server.clock.Add(at.Sub(p.server.now())).Format(time.RFC3339)
}

// listDoubts returns the reasons why the database may be missing results newer than a run that began at the given
// instant. One example is an unreachable node.
//
// station is "LINE/STATION", or "" for any station. p must contain that station's camera registrations.
func (p *clusterState) listDoubts(began inspection.Instant, station string) (doubts []inspection.Problem) {
	doubt := func(j journalRow, problem inspection.Problem) {
		remedy := fmt.Sprintf("if node %s is running and connected, wait until it has sent its results; "+
			"otherwise start node %[1]s, or if it is gone for good run 'assay cluster forget %[1]s'", j.node)
		if p.isReplaced(j) {
			remedy = fmt.Sprintf("its own copy of the results is lost; 'assay cluster forget %s' accepts that", j.node)
		}
		problem.Text += ": " + remedy
		doubts = append(doubts, problem.With("node", j.node))
	}
	for _, j := range p.journals {
		switch {
		case p.inCurrentGeneration(j):
		case j.mayHaveLost(station) && !p.isReplaced(j):
			doubt(j, inspection.Problemf("DATABASE_AWAITS_JOURNAL",
				"the database has lost results, and %s passes until node %s has sent its results again",
				j.describeStopped(), j.node))
		case j.mayHaveLost(station) && began <= j.dataLoss:
			doubt(j, inspection.Problemf("NODE_IMAGES_MISSING",
				"the database may have lost images of node %s, so parts from before %s must be measured again",
				j.node, p.formatInstant(j.dataLoss)))
		case p.isStarting() && !p.isReplaced(j):
			doubts = append(doubts,
				inspection.Problemf("DATABASE_RECOVERING",
					"the database has just started, and node %s is not back yet: ask again", j.node))
		}
	}
	// A database that has lost commits may have forgotten a node entirely, so the loop above would miss that node. Give
	// such nodes one lease TTL to reconnect.
	if p.now < p.server.dataLoss.Add(DefaultLease) && !omitted("generation") {
		doubts = append(doubts, inspection.Problemf("DATABASE_RECOVERING",
			"the database has lost results, and the nodes are sending them again: ask again"))
	}
	for _, r := range p.registrations {
		j, camera := p.journal(r.journal), r.conn.Key.CameraName()
		switch until := r.doubtUntil(j); {
		case p.hasLease(j):
		case until == unboundedDoubt:
			doubt(j, inspection.Problemf("NODE_AWAY_WITH_CAMERA",
				"node %s, which has camera %s, has not reached the database since %s",
				j.node, camera, p.formatInstant(j.renewed)).
				With("camera", camera))
		case began <= until && !omitted("marks"):
			doubt(j, inspection.Problemf("NODE_IMAGES_MISSING",
				"node %s may have later images of camera %s, so parts from before %s must be measured again",
				j.node, camera, p.formatInstant(until)))
		}
	}
	return slices.CompactFunc(doubts, func(a, b inspection.Problem) bool { return a.Text == b.Text })
}

// describeStopped returns a phrase for error messages, such as "no part of L1/S1". It names the stations that are
// blocked until this journal is shipped.
func (j journalRow) describeStopped() string {
	if own, known := j.ownStations(); known {
		return "no part of " + strings.Join(own, ", ")
	}
	return "no part"
}

// Warnings describes the cluster problems that currently prevent parts from passing, each with its remedy.
func (j *Journal) Warnings(ctx context.Context) (warnings []inspection.Problem) {
	ctx, cancel := context.WithTimeout(ctx, shortTimeout)
	defer cancel()
	s := j.store
	var p clusterState
	var lost, replica []inspection.Problem
	err := s.nodePool.Snapshot(ctx, func(q Querier) error {
		return append(p.reads(s.w.monotonic, ""),
			lostRecordWarningsQuery(s.Now()).allInto(&lost),
			replicaWarningQuery().allInto(&replica),
		).run(ctx, q)
	})
	j.mu.Lock()
	defer j.mu.Unlock()
	if failure := cmp.Or(j.failure, err); failure != nil {
		// Put the error on one line. The database driver's error has one line per host.
		failure := strings.Join(strings.Fields(failure.Error()), " ")
		warnings = append(warnings,
			inspection.Problemf("JOURNAL_WAITS",
				"%v; %d records wait in this node's journal", failure, j.last-j.shipped).
				With("count", j.last-j.shipped))
	}
	if err != nil {
		return warnings
	}
	return slices.Concat(replica, warnings, p.listDoubts(0, ""), lost)
}

// Forget gives up waiting for a node that is gone, so that parts can pass again. Any results left in that node's
// journal are disregarded, and the images that it had yet to write count as lost. The name may also be that of a single
// camera, written as LINE/STATION/CAMERA.
// Forget returns ErrRefused if the node still has a lease, and ErrNotFound for an unknown name.
func (s *Store) Forget(ctx context.Context, name, by string) error {
	if !s.cfg.shared() {
		return fmt.Errorf("%w: this node has no shared database, and waits for no other node", inspection.ErrRefused)
	}
	return s.w.transact(ctx, func(t *Tx) error {
		var p clusterState
		// Lock the tables, so that a returning node cannot renew its lease during this transaction.
		if _, err := t.Exec("LOCK TABLE registrations, journals IN EXCLUSIVE MODE"); err != nil {
			return err
		}
		if err := p.reads(t.w.monotonic, "").run(t.ctx, t); err != nil {
			return err
		}
		var errs []error
		var nodes []string
		refusal := error(nil)
		isRunning := func(j journalRow) bool { return p.hasLease(j) || t.arrivedBefore(j.renewed) }
		forget := func(j journalRow, query string, args ...any) {
			if isRunning(j) {
				refusal = fmt.Errorf("%w: node %s is running, and nothing waits for it: stop it first",
					inspection.ErrRefused, j.node)
				return
			}
			_, err := t.Exec(query, args...)
			errs = append(errs, err)
		}
		for _, j := range p.journals {
			if nodes = append(nodes, j.node); j.node == name {
				forget(j, "UPDATE journals SET forgotten = $2, expires = 0 WHERE id = $1",
					j.id, fmt.Sprintf("by %s at %s", by, p.formatInstant(p.now)))
			}
		}
		for _, r := range p.registrations {
			if j := p.journal(r.journal); j.node == name || r.conn.Key.CameraName().String() == name {
				forget(j, "DELETE FROM registrations WHERE journal = $1 AND conn = $2", r.journal, int64(r.conn.ID))
				if !isRunning(j) {
					errs = append(errs, t.stopAfterMove(r, j, p.now))
				}
			}
		}
		if refusal == nil && slices.Contains(nodes, name) {
			errs = append(errs, t.losePendingImages(name))
		}
		if len(errs) == 0 {
			return cmp.Or(refusal, fmt.Errorf("%q: %w: name one of the nodes %s, or a camera as LINE/STATION/CAMERA",
				name, inspection.ErrNotFound, strings.Join(slices.Compact(nodes), ", ")))
		}
		return errors.Join(errs...)
	})
}

// Nodes returns the names of all nodes that have used the shared database, running or not, except those removed by
// Forget.
func (s *Store) Nodes(ctx context.Context) (names []string, err error) {
	if !s.cfg.shared() {
		return nil, nil
	}
	const query = "SELECT DISTINCT node FROM journals WHERE forgotten = '' ORDER BY node"
	return ReadAll(ctx, s.queryPool, SelectValues[string](query))
}

// NodesBehind returns the names of the other nodes that may not have seen all commits made so far. A node counts as up
// to date once it renews its lease, so NodesBehind waits until every lease is renewed or has expired. That takes about
// 250 ms in a healthy cluster, and at most 4 s.
func (s *Store) NodesBehind(ctx context.Context) ([]string, error) {
	if !s.cfg.shared() {
		return nil, nil
	}
	var began inspection.Instant
	for {
		var p clusterState
		read := func(q Querier) error { return p.reads(s.w.monotonic, "WHERE false").run(ctx, q) }
		if err := s.nodePool.Snapshot(ctx, read); err != nil {
			return nil, fmt.Errorf("store: read the leases of the nodes: %w", err)
		}
		began = cmp.Or(began, p.server.now())
		var behind []string
		leased := false
		for _, j := range p.journals {
			if j.renewed <= began && j.node != s.cfg.Node && !p.isReplaced(j) {
				behind = append(behind, j.node)
				leased = leased || p.hasLease(j)
			}
		}
		if !leased || p.now.Sub(began) > shortTimeout {
			return behind, nil
		}
		if !syncutil.Sleep(ctx, pollEvery) {
			return nil, context.Cause(ctx)
		}
	}
}

// KnownNodes returns the names of the nodes of a shared database, except those removed by Forget. With SQLite it
// returns nil.
func (s *Store) KnownNodes(ctx context.Context) ([]string, error) {
	if !s.cfg.shared() {
		return nil, nil
	}
	query := "SELECT node FROM " + s.dialect().LiveRows("journals", "id") + " WHERE forgotten = ''"
	return ReadAll(ctx, s.nodePool, SelectValues[string](query))
}

// AwayNodes returns the nodes that have lost contact with the shared database. It maps each node's name to the time of
// the last contact. Nodes removed with Forget are left out.
func (s *Store) AwayNodes(ctx context.Context) (map[string]time.Time, error) {
	away := map[string]time.Time{}
	if !s.cfg.shared() {
		return away, nil
	}
	var nodes clusterState
	err := s.nodePool.Snapshot(ctx, func(q Querier) error {
		return nodes.reads(s.w.monotonic, "WHERE false").run(ctx, q)
	})
	if err != nil {
		return nil, fmt.Errorf("store: list the nodes that are away: %w", err)
	}
	for _, j := range nodes.journals {
		if !nodes.hasLease(j) && !nodes.isReplaced(j) {
			away[j.node] = s.cfg.Now().Add(j.renewed.Sub(nodes.now))
		}
	}
	return away, nil
}

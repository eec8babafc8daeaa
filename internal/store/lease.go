package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// heartbeatEvery is how often a node renews its lease.
	heartbeatEvery = 250 * time.Millisecond
	// leaseMargin allows for clock jumps that are too small to detect. Other nodes rely on a lease until it expires by
	// their clocks, so its holder honours it for this much longer.
	leaseMargin = 2 * stepTolerance
	// shortTimeout keeps urgent database calls from hanging on a broken connection. It applies to lease renewals,
	// journal shipping and interlock checks.
	shortTimeout = 4 * time.Second
	// A camera connection that has sent no frame counts as in use only after it has been open for idleConnectionAge.
	// This excludes abandoned connection attempts, because a client that gets no Welcome message gives up sooner.
	idleConnectionAge = 4 * time.Second
)

// registration records in the database that a camera is connected to a node. It entitles that node to acknowledge the
// frames of the camera's stream while the database is unreachable.
type registration struct {
	journal string
	conn    inspection.CameraConn
	since   inspection.Instant // when the camera connected
	// moved is when the camera failed over to another node, or 0. For a camera that makes unary calls, it is 0 or
	// unboundedDoubt; see Tx.doubtCallsAfterFailover.
	moved inspection.Instant
}

func selectRegistrations(terms string, args ...any) Query[registration] {
	return SelectRows(func(r *registration) []Column {
		return []Column{
			{"journal", &r.journal},
			{"conn", &r.conn.ID},
			{"line", &r.conn.Key.Line},
			{"station", &r.conn.Key.Station},
			{"camera", &r.conn.Key.Camera},
			{"session", &r.conn.Key.Session},
			{"host", &r.conn.Host},
			{"views", JSONColumn{&r.conn.Views}},
			{"since", &r.since},
			{"moved", &r.moved},
			{"report", JSONColumn{&r.conn.CameraReport}},
		}
	}, "registrations "+terms, args...)
}

func (j *Journal) heartbeatLoop(ctx context.Context) {
	tick := time.NewTicker(heartbeatEvery)
	defer tick.Stop()
	for {
		if err := j.renew(ctx); err != nil {
			// Stop renewing until journal shipping has reconnected. Frames wait for the database until the lease
			// expires, and even a failed renewal extends the lease locally. Further attempts would therefore keep them
			// waiting for ever.
			j.store.log.Debug("the lease was not renewed", "error", err)
			j.mu.Lock()
			j.attached = false
			j.mu.Unlock()
			signal(j.ship)
			select { // Wait one tick before retrying, even if an early heartbeat is requested.
			case <-tick.C:
			case <-ctx.Done():
			}
		}
		select {
		case <-tick.C:
		case <-j.heartbeat:
		case <-ctx.Done():
			return
		}
	}
}

// lease contains the data written by one lease renewal.
type lease struct {
	generation string
	// position is the journal position that the database must have reached for the renewal to succeed.
	position         int64
	renewed, expires inspection.Instant
	// register is true if this lease renewal also registers conns in the database, replacing the node's previous list
	// of cameras.
	register    bool
	conns       []inspection.CameraConn
	lastProcess string // lastProcess records a clean shutdown. It is empty in an ordinary renewal.
}

var errDetached = errors.New("the database has restarted or changed since this node last wrote to it")

// renew extends the node's lease, and updates the database's list of this node's cameras. It does so only if the
// database has every record that this node has acknowledged.
func (j *Journal) renew(ctx context.Context) error {
	j.mu.Lock()
	shipped := j.shipped
	renewed := j.renewed
	j.mu.Unlock()
	p, err := j.readClusterState(ctx)
	j.holders.observeRead(p.server, err)
	if err != nil {
		return err
	}
	if j.appendUnwritten(ctx) != nil {
		return nil //nolint:nilerr // the lease runs out, so that no node says yes for the cameras of this one
	}
	j.mu.Lock()
	own := p.journal(j.file.id)
	current := j.attached && p.server.current && p.server.generation == j.generation && own.position >= shipped &&
		own.renewed >= renewed
	keepsUp := j.shipped == j.last || time.Since(j.caughtUp) < j.cfg.Lease/2
	// Set leaseEnd before renewing the lease in the database. The renewal may commit even if it returns an error, and
	// this node must then still honour the lease.
	if current && keepsUp {
		j.leaseEnd = time.Now().Add(j.cfg.Lease + leaseMargin)
	}
	if current {
		j.seen = p.journals
	}
	attached := j.attached
	conns := j.connections()
	l := lease{
		generation: j.generation,
		position:   j.confirmed,
		renewed:    max(p.server.now(), renewed),
		expires:    p.server.now().Add(j.cfg.Lease),
	}
	j.mu.Unlock()
	if attached && !current {
		return errDetached
	} else if !current || !keepsUp {
		return nil
	}
	l.conns = inUse(conns)
	l.register = renewed == 0 || !p.hasRegistrations(j.file.id, l.conns)
	leased, cancel := j.whileLeased(ctx)
	defer cancel()
	isShipped := func() bool { return j.shipped >= l.position }
	if err := j.await(leased, isShipped); err != nil {
		return err
	}
	if err := j.writeLease(ctx, l); err != nil {
		return err
	}
	j.holders.observeRenewal(&p, l)
	// noteRenewal unblocks the first frame of a newly connected camera, so it must run after syncRemoteCameras. That
	// call may detect a failover and stop the station, in which case the frame must not pass.
	defer j.noteRenewal(l)
	return j.syncRemoteCameras(ctx, p, conns)
}

// noteRenewal updates the journal's state after the database has committed a renewal.
func (j *Journal) noteRenewal(l lease) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.renewed = l.renewed
	j.registered = map[uint64]bool{}
	for _, c := range l.conns {
		_, isMoving := j.moving.Load(c.ID)
		j.registered[c.ID] = !isMoving
	}
	j.notify()
}

// inUse selects the camera connections to list in the database. It skips closed connections. It also skips new
// connections that have sent no frame, because the camera may only be probing this node.
func inUse(conns []inspection.CameraConn) []inspection.CameraConn {
	return slices.DeleteFunc(slices.Clone(conns), func(c inspection.CameraConn) bool {
		return c.Closed || len(c.Views) == 0 && time.Since(c.Since) < idleConnectionAge
	})
}

// writeLease writes a lease renewal to the database. It does not take the cluster-wide write lock. Otherwise one node
// that hung with that lock would make all other leases expire.
func (j *Journal) writeLease(ctx context.Context, l lease) error {
	conn, err := j.store.leases.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	p := pipeline{conn}
	defer p.reset(ctx)
	if l.register {
		if err := j.queueRegistrations(p, l.conns); err != nil {
			return err
		}
	}
	renewal := updateStatement(p.Dialect(), "journals", []Column{
		{"generation", l.generation},
		{"renewed", int64(l.renewed)},
		{"expires", int64(l.expires)},
		{"data_loss", 0},
		{"forgotten", ""},
		{"last_process", l.lastProcess},
	}, Column{"process", j.process})
	terms := filterSQL{args: renewal.Args}
	terms.terms = append(terms.terms, p.Dialect().LiveRow("journals", "id = "+terms.addArg(j.file.id)))
	terms.addTerm("position >= %s", l.position)
	terms.addTerm("EXISTS (SELECT 1 FROM server WHERE generation = %s AND incarnation = "+incarnation+")", l.generation)
	r, err := p.ExecContext(ctx, renewal.Text+" AND "+strings.Join(terms.terms, " AND "), terms.args...)
	if err != nil {
		return err
	}
	if n, _ := r.RowsAffected(); n == 0 {
		return errDetached
	}
	if l.register {
		_, err = p.ExecContext(ctx, "COMMIT")
	}
	return err
}

func (j *Journal) queueRegistrations(p pipeline, conns []inspection.CameraConn) error {
	errs := []error{
		p.queue("BEGIN ISOLATION LEVEL READ COMMITTED"),
		p.queue("DELETE FROM registrations WHERE journal = $1", j.file.id),
	}
	for _, c := range conns {
		views, err := json.Marshal(c.Views)
		errs = append(errs, err)
		report, err := json.Marshal(c.CameraReport)
		errs = append(errs, err, p.insert("registrations", []Column{
			{"journal", j.file.id},
			{"conn", int64(c.ID)},
			{"line", c.Key.Line},
			{"station", c.Key.Station},
			{"camera", c.Key.Camera},
			{"session", c.Key.Session},
			{"host", c.Host},
			{"views", string(views)},
			{"since", int64(j.connectedAt(c))},
			{"report", string(report)},
		}))
	}
	return errors.Join(errs...)
}

// connectedAt returns when a camera connected, on the cluster's monotonic clock. The value is cached so that it does
// not change as the clocks drift. Only the heartbeat goroutine may call connectedAt.
func (j *Journal) connectedAt(c inspection.CameraConn) inspection.Instant {
	if j.connected[c.ID] == 0 {
		j.connected[c.ID] = j.store.CaptureTime(inspection.Capture{Received: c.Since}).Latest
	}
	return j.connected[c.ID]
}

// syncRemoteCameras updates this node's list of the cameras on other nodes. If another node's lease has expired and one
// of its cameras is now connected here, the failover is recorded.
func (j *Journal) syncRemoteCameras(ctx context.Context, p clusterState, conns []inspection.CameraConn) error {
	var remote []inspection.CameraConn
	for _, r := range p.registrations {
		holder := p.journal(r.journal)
		if r.journal == j.file.id || r.moved != 0 {
			continue
		}
		if p.hasLease(holder) {
			remote = append(remote, r.conn)
			continue
		}
		i := slices.IndexFunc(conns, func(c inspection.CameraConn) bool {
			return j.movedHere(c, r, holder) && !p.isDistinctCamera(c, r)
		})
		if i < 0 {
			conflicts := func(c inspection.CameraConn) bool { return j.conflictsWith(c, r, holder) || p.isDistinctCamera(c, r) }
			if slices.ContainsFunc(conns, conflicts) {
				remote = append(remote, r.conn)
			}
			continue
		}
		if err := j.markMoved(ctx, &p, r, conns[i]); err != nil {
			return fmt.Errorf("mark a camera as moved: %w", err)
		}
	}
	maps.DeleteFunc(j.connected, func(id uint64, _ inspection.Instant) bool {
		return !slices.ContainsFunc(conns, func(c inspection.CameraConn) bool {
			return c.ID == id
		})
	})
	if j.cfg.Cameras != nil {
		j.cfg.Cameras.SetRemote(remote)
	}
	return nil
}

// movedHere reports whether a camera has failed over from the node `holder` to this node. r is the camera's
// registration at holder, and c is a connection to this node that may come from the same camera.
func (j *Journal) movedHere(c inspection.CameraConn, r registration, holder journalRow) bool {
	// Unary calls need no failover, because a node without a lease refuses them.
	if c.Key.IsCall() || r.conn.Key.IsCall() {
		return false
	}
	used := len(c.Views) > 0
	if c.Key == r.conn.Key {
		return j.connectedAt(c) > r.since && (used || !c.Closed && time.Since(c.Since) > idleConnectionAge)
	}
	// With a new session ID, c could be the same camera after a restart, or another camera with the same name. Assume a
	// restart if c connected after `holder` last renewed its lease.
	return used && c.Key.CameraName() == r.conn.Key.CameraName() && j.connectedAt(c) > holder.renewed
}

// conflictsWith reports whether the local camera c and another node's camera r send the same view at the same station.
// They conflict only if both were connected at once, that is, if c had connected by the other node's last lease
// renewal. The expiry of that lease does not end the conflict.
func (j *Journal) conflictsWith(c inspection.CameraConn, r registration, holder journalRow) bool {
	return !c.Closed && !c.Key.IsCall() && c.Key.Line == r.conn.Key.Line && c.Key.Station == r.conn.Key.Station &&
		slices.ContainsFunc(c.Views, func(view string) bool {
			return slices.Contains(r.conn.Views, view)
		}) &&
		j.connectedAt(c) <= holder.renewed
}

// isDistinctCamera reports whether c and r are two different cameras with the same name. The evidence is that r's node
// had both connected at the same time, from different hosts.
func (p *clusterState) isDistinctCamera(c inspection.CameraConn, r registration) bool {
	return !c.Key.IsCall() && c.Key != r.conn.Key && c.Key.CameraName() == r.conn.Key.CameraName() &&
		slices.ContainsFunc(p.registrations, func(own registration) bool {
			return own.journal == r.journal && own.conn.Key == c.Key && own.conn.Host != r.conn.Host
		})
}

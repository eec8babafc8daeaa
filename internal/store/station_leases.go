package store

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

// returnGrace is how long after a database outage this node waits before taking over another node's station. It gives
// that node time to reconnect, which can take twice shortTimeout: once to notice the broken connection, and once to
// give up on an unresponsive database host.
const returnGrace = 10 * time.Second

// StationLeases assigns each PLC-triggered station to one node, which keeps the station for as long as it renews its
// lease in the database. Changes of lease holder are noticed through the journal's heartbeat, without extra polling.
// See ADR 0048.
//
// Renewed and Valid are safe for concurrent use. The other methods must not be called concurrently.
type StationLeases struct {
	journal *Journal
	renewed syncutil.Broadcast

	mu   sync.Mutex
	last renewal
	read renewal // read is the lease renewal that was current when the station assignments were last loaded.
	// contact is the database server's state at the last heartbeat. It is zero if that heartbeat failed.
	contact serverRow

	// changes says which node currently serves each station. Every element has already been written to the journal.
	changes  []inspection.LeaseChange
	silences map[armedStation]silence
}

type armedStation struct{ line, station string }

// renewal is the cluster's state as of a heartbeat that extended the lease.
type renewal struct {
	generation string
	version    string   // version changes whenever any station's lease holder changes.
	leased     []string // leased lists the journal IDs of the nodes that have a valid lease.
	expires    inspection.Instant
	// steadySince is the time since which this node has had its lease without a break.
	steadySince inspection.Instant
	// contactSince is when this node's unbroken contact with the database began. An outage or a database failover
	// resets it.
	contactSince inspection.Instant
	first        inspection.Instant // when this process got its first lease
}

// silence tracks a node whose lease has expired, and which may be dead. row is the node's row in the journals table, as
// last seen. If the row changes, the node is still alive.
type silence struct {
	row   journalRow
	until time.Time // until is when the node will be declared dead, unless `row` changes in the database first.
	// locked is true if `row` was read under the write lock. Only such a reading can begin the proof of a node's death.
	locked bool
}

func (l *StationLeases) init(j *Journal) {
	l.journal = j
	l.silences = map[armedStation]silence{}
}

// Stations returns this node's StationLeases.
func (j *Journal) Stations() *StationLeases { return &j.holders }

// observeRead tracks how long the database has been reachable without a break. It is called with the result of each
// heartbeat's query.
func (l *StationLeases) observeRead(server serverRow, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.contact
	if l.contact = server; err != nil {
		l.contact = serverRow{}
	} else if server.generation != before.generation || server.now().Sub(before.now()) > l.journal.cfg.Lease {
		l.last.contactSince = server.now()
	}
}

// observeRenewal is called after each renewal of the lease.
func (l *StationLeases) observeRenewal(p *clusterState, granted lease) {
	var leased []string
	for _, row := range p.journals {
		if p.hasLease(row) {
			leased = append(leased, row.id)
		}
	}
	now := l.journal.store.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last.first == 0 {
		l.last.first = now
	}
	if now >= l.last.expires || granted.generation != l.last.generation {
		l.last.steadySince = now
	}
	l.last.generation = granted.generation
	l.last.version = l.journal.store.Version(topicLeaseChanges)
	l.last.leased = leased
	l.last.expires = granted.expires
	l.renewed.Notify()
}

// Renewed returns a channel that is closed at the next renewal of the lease.
func (l *StationLeases) Renewed() <-chan struct{} { return l.renewed.Next() }

// Valid reports whether the result of the last call to LastChanges is still reliable, that is, whether this node has
// kept its own lease ever since.
func (l *StationLeases) Valid() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.journal.store.Now() < l.last.expires && l.read.steadySince == l.last.steadySince
}

// current returns the latest renewal of this node's lease, or ErrNotReady if the lease has expired.
func (l *StationLeases) current() (renewal, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.journal.store.Now() >= l.last.expires {
		return renewal{}, fmt.Errorf("%w: this node has no lease: 'assay status' says why", inspection.ErrNotReady)
	}
	return l.last, nil
}

// LastChanges returns each station's latest lease change, which says what node serves it. It returns ErrNotReady if
// this node's own lease has expired, because this node's journal may then contain lease changes that the database
// lacks.
func (l *StationLeases) LastChanges(ctx context.Context) ([]inspection.LeaseChange, error) {
	now, err := l.current()
	if err != nil {
		return nil, err
	}
	if now.version == "" || now.version != l.read.version || now.steadySince != l.read.steadySince {
		if err := l.readLastChanges(ctx, now); err != nil {
			return nil, fmt.Errorf("store: read the holders of stations: %w", err)
		}
	}
	changes := slices.Clone(l.changes)
	for i := range changes {
		t := &changes[i]
		t.Own = t.Journal == l.journal.file.id
		t.Lapsed = t.Journal != "" && !t.Own && !slices.Contains(now.leased, t.Journal)
		// An abrupt takeover (one without a release of the lease) no longer matters if it happened before this process
		// started, because the journal has been shipped since.
		t.Abrupt = t.Abrupt && t.Since >= now.first
	}
	return changes, nil
}

func (l *StationLeases) readLastChanges(ctx context.Context, now renewal) error {
	var server serverRow
	var changes []inspection.LeaseChange
	err := sharedSnapshot(ctx, l.journal.store.leases, func(q Querier) error {
		return readBatch{serverQuery.oneInto(&server), lastLeaseChangesQuery.allInto(&changes)}.run(ctx, q)
	})
	if err != nil {
		return err
	}
	if !server.current || server.generation != now.generation {
		return errDetached
	}
	// Journal each new lease change, so that after a database restore it is shipped before the results that depend on
	// it. Include other nodes' lease changes, in case those nodes never return to ship their own journals.
	var news []inspection.LeaseChange
	for _, t := range changes {
		if !slices.Contains(l.changes, t) {
			t.Own = t.Journal == l.journal.file.id
			news = append(news, t)
		}
	}
	if len(news) > 0 {
		if _, err := l.journal.append(ctx, journalRecord{LeaseChanges: news}); err != nil {
			return err
		}
	}
	l.changes = changes
	l.mu.Lock()
	defer l.mu.Unlock()
	l.read = now
	return nil
}

// Take tries to acquire a station's lease for this node. Call LastChanges afterwards to see whether it succeeded.
//
// The lease can be taken if it is free or its holder is dead. Detecting a dead holder takes two calls, at least half a
// lease TTL apart. On takeover, the station's pending inspection requests become UNDETERMINED.
func (l *StationLeases) Take(ctx context.Context, line, station string) error {
	name := armedStation{line, station}
	if time.Now().Before(l.silences[name].until) {
		return nil
	}
	if writing, err := l.isStillWriting(ctx, name); writing || err != nil {
		return err
	}
	j := l.journal
	return l.change(ctx, name, func(t *Tx, last inspection.LeaseChange, now renewal) error {
		if last.Journal == j.file.id {
			return nil
		}
		if last.Journal != "" {
			// Lock the lease holder's row, so that a concurrent renewal waits for this transaction and then sees the
			// takeover.
			locked := selectJournal(last.Journal)
			locked.Text += " FOR UPDATE"
			holder, err := locked.First(t.ctx, t)
			if err != nil || !l.isGone(name, holder, t.server, now) {
				return err
			}
		}
		change := t.nextLeaseChange(name, last)
		change.Node = j.store.cfg.Node
		change.Journal = j.file.id
		change.Abrupt = last.Journal != ""
		if err := t.insertLeaseChanges(change); err != nil {
			return err
		}
		return t.closeRequestsOf(name)
	})
}

// isStillWriting reports whether a holder whose lease has expired has written anything since the previous call of Take.
// It does not take the write lock. Such a holder is shipping a backlog, and if every node that wants the station took
// the lock to find that out, the holder would fall further behind.
func (l *StationLeases) isStillWriting(ctx context.Context, name armedStation) (bool, error) {
	j := l.journal
	before := l.silences[name]
	if time.Since(before.until) > j.cfg.Lease { // An older observation belongs to an earlier expiry.
		return false, nil
	}
	holder, err := selectJournal(before.row.id).First(ctx, j.store.nodePool.db)
	if err != nil {
		return false, fmt.Errorf("store: read the holder of %s/%s: %w", name.line, name.station, err)
	}
	if holder.position <= before.row.position || holder.renewed != before.row.renewed {
		return false, nil
	}
	l.silences[name] = silence{row: holder, until: time.Now().Add(j.cfg.Lease / 2)}
	return true, nil
}

// isGone reports whether a station's lease holder is dead. Another node is considered dead if it has neither renewed
// its lease nor written results since the previous call, so at least two calls are needed.
//
// The caller holds the database's write lock. That proves that the database accepts writes, and so is not the cause of
// the silence.
func (l *StationLeases) isGone(name armedStation, holder journalRow, server serverRow, now renewal) bool {
	state := clusterState{server: server, now: server.now()}
	before := l.silences[name]
	delete(l.silences, name)
	if state.hasLease(holder) {
		return false
	}
	// The holder is one of this node's own earlier journals, so it is certainly gone.
	if holder.node == l.journal.store.cfg.Node {
		return true
	}
	wait := time.Duration(0)
	// Give the other node extra time, because it may be recovering from the same database outage as this node.
	if holder.renewed <= now.contactSince {
		wait = now.contactSince.Add(returnGrace).Sub(state.now)
	}
	if !before.locked || before.row != holder {
		wait = max(wait, l.journal.cfg.Lease/2)
	}
	if wait > 0 {
		l.silences[name] = silence{row: holder, until: time.Now().Add(wait), locked: true}
	}
	return wait <= 0
}

// Release gives up this node's lease of a station, if it has the lease, so that another node can take over at once. The
// caller must first commit all of the station's inspection requests.
func (l *StationLeases) Release(ctx context.Context, line, station string) error {
	name := armedStation{line, station}
	return l.change(ctx, name, func(t *Tx, last inspection.LeaseChange, _ renewal) error {
		if last.Journal != l.journal.file.id {
			return nil
		}
		return t.insertLeaseChanges(t.nextLeaseChange(name, last))
	})
}

// change runs fn in a write transaction, passing the station's most recent lease change as `last`. It uses the
// journal's database connection, which has a short timeout.
func (l *StationLeases) change(
	ctx context.Context,
	name armedStation,
	fn func(t *Tx, last inspection.LeaseChange, now renewal) error,
) error {
	if _, err := l.current(); err != nil {
		return err
	}
	err := l.journal.writer.transactFirst(ctx, nil, func(t *Tx) error {
		// Check the lease again, because it may have expired during the wait for the write lock.
		now, err := l.current()
		if err != nil {
			return err
		}
		if t.server.generation != now.generation {
			return errDetached
		}
		last, err := lastLeaseChangeQuery(name).First(t.ctx, t)
		if err != nil {
			return err
		}
		return fn(t, last, now)
	})
	l.mu.Lock()
	l.read.version = "" // force a reread, because even a failed commit may have taken effect
	l.mu.Unlock()
	if err != nil {
		return fmt.Errorf("store: change the holder of %s/%s: %w", name.line, name.station, err)
	}
	l.journal.store.changes.Notify()
	return nil
}

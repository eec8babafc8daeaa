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

// returnGrace is how long a holder has to come back after this node was without the database too. It covers a call on a
// severed connection and a new connection past a silent host, shortTimeout each.
const returnGrace = 10 * time.Second

// StationLeases ties the holding of armed stations to a journal's lease. It learns of changes from the heartbeat, and
// asks the database nothing while there is none. See ADR 0063.
//
// Renewed and Valid are safe for concurrent use. The other methods are for one goroutine at a time.
type StationLeases struct {
	journal *Journal
	renewed syncutil.Broadcast

	mu      sync.Mutex
	last    renewal
	read    renewal   // as of which terms were read
	contact serverRow // as the last heartbeat read it; zero: that failed

	terms    []inspection.StationTerm // the journal has each of them
	silences map[armedStation]silence
}

type armedStation struct{ line, station string }

// renewal is what a heartbeat that extended the lease has seen.
type renewal struct {
	generation   string
	version      string   // of topicTerms
	leased       []string // the journals that have a lease
	expires      inspection.Instant
	steadySince  inspection.Instant // this node has had its lease without a break since then
	contactSince inspection.Instant // and has reached the database, in this generation, since then
	first        inspection.Instant // this process got its first lease
}

// silence is the state in which a holder without a lease was found.
type silence struct {
	row   journalRow
	until time.Time // if the row is still the same then, the holder is gone
}

func (l *StationLeases) init(j *Journal) {
	l.journal = j
	l.silences = map[armedStation]silence{}
}

// Stations returns the node's side of the stations' leases.
func (j *Journal) Stations() *StationLeases { return &j.holders }

// observeRead is called after each heartbeat's read.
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
	l.last.version = l.journal.store.Version(topicTerms)
	l.last.leased = leased
	l.last.expires = granted.expires
	l.renewed.Notify()
}

// Renewed returns a channel that is closed at the next renewal of the lease.
func (l *StationLeases) Renewed() <-chan struct{} { return l.renewed.Next() }

// Valid reports whether the own terms that Terms returned last are certain: the lease has not lapsed since.
func (l *StationLeases) Valid() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.journal.store.Now() < l.last.expires && l.read.steadySince == l.last.steadySince
}

// current returns the last renewal, or ErrNotReady if it has run out.
func (l *StationLeases) current() (renewal, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.journal.store.Now() >= l.last.expires {
		return renewal{}, fmt.Errorf("%w: this node has no lease: 'assay status' says why", inspection.ErrNotReady)
	}
	return l.last, nil
}

// Terms returns the newest term of each station. ErrNotReady without a lease: the database may then lack a term that
// only this node's journal has.
func (l *StationLeases) Terms(ctx context.Context) ([]inspection.StationTerm, error) {
	now, err := l.current()
	if err != nil {
		return nil, err
	}
	if now.version == "" || now.version != l.read.version || now.steadySince != l.read.steadySince {
		if err := l.readTerms(ctx, now); err != nil {
			return nil, fmt.Errorf("store: read the holders of stations: %w", err)
		}
	}
	terms := slices.Clone(l.terms)
	for i := range terms {
		t := &terms[i]
		t.Own = t.Journal == l.journal.file.id
		t.Lapsed = t.Journal != "" && !t.Own && !slices.Contains(now.leased, t.Journal)
		t.Abrupt = t.Abrupt && t.Since >= now.first // a later process has shipped all that its term knew
	}
	return terms, nil
}

func (l *StationLeases) readTerms(ctx context.Context, now renewal) error {
	var server serverRow
	var terms []inspection.StationTerm
	err := sharedSnapshot(ctx, l.journal.store.leases, func(q Querier) error {
		return readBatch{serverQuery.oneInto(&server), newestTermsQuery.allInto(&terms)}.run(ctx, q)
	})
	if err != nil {
		return err
	}
	if !server.current || server.generation != now.generation {
		return errDetached
	}
	// A database that loses an own term gets it again from the journal, ahead of that term's entries. The terms of
	// other nodes are kept too, because those may never come back.
	var news []inspection.StationTerm
	for _, t := range terms {
		if !slices.Contains(l.terms, t) {
			t.Own = t.Journal == l.journal.file.id
			news = append(news, t)
		}
	}
	if len(news) > 0 {
		if _, err := l.journal.append(ctx, journalRecord{Terms: news}); err != nil {
			return err
		}
	}
	l.terms = terms
	l.mu.Lock()
	defer l.mu.Unlock()
	l.read = now
	return nil
}

// Take begins a term of this node if the station has no holder, or one that is gone. The requests that are open then
// end UNDETERMINED. It takes two calls, half a lease or more apart, to find that a holder is gone. Terms shows the
// outcome.
func (l *StationLeases) Take(ctx context.Context, line, station string) error {
	name := armedStation{line, station}
	if time.Now().Before(l.silences[name].until) {
		return nil
	}
	j := l.journal
	return l.change(ctx, name, func(t *Tx, last inspection.StationTerm, now renewal) error {
		if last.Journal == j.file.id {
			return nil
		}
		if last.Journal != "" {
			// The row lock makes a renewal wait, so that its node then finds the new term.
			locked := selectJournal(last.Journal)
			locked.Text += " FOR UPDATE"
			holder, err := locked.First(t.ctx, t)
			if err != nil || !l.isGone(name, holder, t.server, now) {
				return err
			}
		}
		term := t.nextTerm(name, last)
		term.Node = j.store.cfg.Node
		term.Journal = j.file.id
		term.Abrupt = last.Journal != ""
		if err := t.insertTerms(term); err != nil {
			return err
		}
		return t.closeRequestsOf(name)
	})
}

// isGone reports whether a holder has neither renewed its lease nor shipped anything since an earlier call. Both calls
// have the write lock, so a database that takes no writes does not count against the holder.
func (l *StationLeases) isGone(name armedStation, holder journalRow, server serverRow, now renewal) bool {
	state := clusterState{server: server, now: server.now()}
	before, found := l.silences[name]
	delete(l.silences, name)
	if state.hasLease(holder) {
		return false
	}
	if holder.node == l.journal.store.cfg.Node { // this node, with the journal that it had before
		return true
	}
	wait := time.Duration(0)
	if holder.renewed <= now.contactSince { // it may have lost the database together with this node
		wait = now.contactSince.Add(returnGrace).Sub(state.now)
	}
	if !found || before.row != holder {
		wait = max(wait, l.journal.cfg.Lease/2)
	}
	if wait > 0 {
		l.silences[name] = silence{holder, time.Now().Add(wait)}
	}
	return wait <= 0
}

// Release gives up a station if this node holds it, so that another may take it at once. All of its requests must be
// committed.
func (l *StationLeases) Release(ctx context.Context, line, station string) error {
	name := armedStation{line, station}
	return l.change(ctx, name, func(t *Tx, last inspection.StationTerm, _ renewal) error {
		if last.Journal != l.journal.file.id {
			return nil
		}
		return t.insertTerms(t.nextTerm(name, last))
	})
}

// change calls fn in a write transaction, with the station's newest term. It uses the shipper's connection, whose
// timeout is short.
func (l *StationLeases) change(
	ctx context.Context,
	name armedStation,
	fn func(t *Tx, last inspection.StationTerm, now renewal) error,
) error {
	if _, err := l.current(); err != nil {
		return err
	}
	err := l.journal.writer.transactFirst(ctx, nil, func(t *Tx) error {
		now, err := l.current() // the wait for the lock may have been long
		if err != nil {
			return err
		}
		if t.server.generation != now.generation {
			return errDetached
		}
		last, err := newestTermQuery(name).First(t.ctx, t)
		if err != nil {
			return err
		}
		return fn(t, last, now)
	})
	l.mu.Lock()
	l.read.version = "" // also after an error, whose commit may have succeeded
	l.mu.Unlock()
	if err != nil {
		return fmt.Errorf("store: change the holder of %s/%s: %w", name.line, name.station, err)
	}
	l.journal.store.changes.Notify()
	return nil
}

package store

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/store/images"
)

// All nodes wait while one holds the write lock, and a transaction holds it for one round trip or more. So a node that
// is far from the database lets a near one write for it. That is only ever a shortcut: after any error, and for
// anything unusual, the node writes by itself. See ADR 0065.

const (
	// farRoundTrip is the round trip to the database above which a node is far from it.
	farRoundTrip = 5 * time.Millisecond
	// farCloseDelay is how long a far node leaves an overdue part to the other nodes.
	farCloseDelay = 3 * time.Second
)

// Relay passes a request to Journal.WriteForPeer of another node. After an error the outcome is unknown.
type Relay func(ctx context.Context, request []byte) (reply []byte, err error)

// relayRequest is a transaction of another node. Both nodes run the same version of the program.
type relayRequest struct {
	Node       string
	Generation string // of the database that the node is attached to
	Shipment   *relayedShipment
	Images     []images.StateChange
}

// relayedShipment continues a journal whose row is as its node left it.
type relayedShipment struct {
	Journal, Process string
	Renewed          inspection.Instant
	From, To         int64
	Entries          []inspection.Entry // of all records, with their final capture times
	Records          []journalRecord    // without entries
}

// relayedVeto is an entry of the reply. Without it, each PASS of a far node would wait for a read of its own, and a few
// frames a second would use up its connections.
type relayedVeto struct {
	Key  inspection.FrameKey
	Veto interlock.Veto
}

// roundTrip is the shortest recent round trip to the shared database.
func (s *Store) roundTrip() time.Duration { return 2 * s.w.timeline.Load().uncertainty }

func (s *Store) isFar() bool { return s.roundTrip() > farRoundTrip }

// SetRelay sets how this node reaches others while it is far from the database. nil: it does not.
func (j *Journal) SetRelay(relay Relay) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.relay = relay
}

// tryRelay reports whether another node has committed the request.
func (j *Journal) tryRelay(ctx context.Context, request func() relayRequest) bool {
	j.mu.Lock()
	relay := j.relay
	attached := j.attached
	generation := j.generation
	if j.store.Fence().Check(j.server) != nil { // only a write of its own tells the journal of the new server
		attached = false
	}
	j.mu.Unlock()
	if relay == nil || !j.store.isFar() {
		return false
	}
	if !attached {
		j.store.m.farWrites.Inc()
		return false
	}
	r := request()
	r.Node = j.store.cfg.Node
	r.Generation = generation
	body, err := json.Marshal(r)
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, shipTime+3*j.store.roundTrip())
		defer cancel()
		body, err = relay(ctx, body)
	}
	var vetoes []relayedVeto
	if err == nil {
		err = json.Unmarshal(body, &vetoes)
	}
	for _, v := range vetoes {
		j.store.w.vetoes.put(v.Key, v.Veto)
	}
	if err != nil {
		j.store.m.farWrites.Inc()
	}
	if failedBefore := j.relayFailed.Swap(err != nil); err != nil && !failedBefore {
		j.store.log.Info("this node is far from the database, and no nearer one writes for it",
			"round_trip", j.store.roundTrip(), "error", err)
	}
	return err == nil
}

// relayShipment is applyAndAdvance by another node. It reports whether that succeeded.
func (j *Journal) relayShipment(ctx context.Context, b shipment, items []preparedEntry) bool {
	if b.to == b.from || b.trimmed || b.generation != "" || len(b.refused) > 0 {
		return false
	}
	if slices.ContainsFunc(b.records, func(r journalRecord) bool { return len(r.Terms) > 0 }) {
		return false // restoreTerms may need several transactions
	}
	request := func() relayRequest {
		j.mu.Lock()
		defer j.mu.Unlock()
		s := &relayedShipment{
			Journal: j.file.id,
			Process: j.process,
			Renewed: j.renewed,
			From:    b.from,
			To:      b.to,
			Records: slices.Clone(b.records),
		}
		for i := range s.Records {
			s.Records[i].Entries = nil
		}
		for _, it := range items {
			s.Entries = append(s.Entries, *it.Entry)
			if it.Frame != nil {
				j.store.w.vetoes.take(it.Key) // that of an earlier delivery is out of date
			}
		}
		return relayRequest{Shipment: s}
	}
	if !j.tryRelay(ctx, request) {
		return false
	}
	j.store.changes.Notify()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.shipped = b.to
	return true
}

// WriteForPeer commits what another node has passed to its Relay, in that node's name. A request may be repeated or
// come late. ErrRefused: this node is far from the database too. ErrStale: the database is not as that node expects.
func (j *Journal) WriteForPeer(ctx context.Context, request []byte) (reply []byte, err error) {
	if j.store.isFar() {
		return nil, fmt.Errorf("%w: node %s is far from the database too", inspection.ErrRefused, j.store.cfg.Node)
	}
	var r relayRequest
	if err := json.Unmarshal(request, &r); err != nil {
		return nil, fmt.Errorf("%w: the request of another node: %w", inspection.ErrInvalid, err)
	}
	s := r.Shipment
	if s == nil {
		s = &relayedShipment{}
	}
	items, err := prepare(s.Entries)
	if err != nil {
		return nil, err
	}
	b := shipment{records: s.Records}
	err = j.writer.transactFirst(ctx, func(t *Tx) {
		t.prefetchImageStates(r.Images)
		if r.Shipment != nil {
			t.prefetch(transactionScope{}, selectJournal(s.Journal).Statement)
			t.prefetchShipment(b, items)
		}
	}, func(t *Tx) error {
		// The two nodes may be connected to different servers, of which one is a former primary.
		if t.server.generation != r.Generation {
			return fmt.Errorf("%w: the database has another generation", inspection.ErrStale)
		}
		t.imageNode = r.Node
		if r.Shipment != nil {
			if err := t.continueJournal(s, b, items); err != nil {
				return err
			}
		}
		return t.changeImageStates(r.Images)
	})
	if err != nil {
		return nil, fmt.Errorf("store: write for node %s: %w", r.Node, err)
	}
	j.store.changes.Notify()
	var vetoes []relayedVeto
	for _, e := range s.Entries {
		if v, ok := j.writer.vetoes.take(e.Key); ok {
			vetoes = append(vetoes, relayedVeto{e.Key, v})
		}
	}
	return json.Marshal(vetoes)
}

func (t *Tx) continueJournal(s *relayedShipment, b shipment, items []preparedEntry) error {
	row, err := selectJournal(s.Journal).First(t.ctx, t)
	if err != nil {
		return err
	}
	if row.process != s.Process || row.position != s.From || row.renewed < s.Renewed {
		return fmt.Errorf("%w: the journal's row has changed", inspection.ErrStale)
	}
	if err := t.applyFenced(s.Journal, b, items); err != nil {
		return err
	}
	return t.updateHot("journals", []Column{{"position", s.To}, {"forgotten", ""}}, Column{"id", s.Journal})
}

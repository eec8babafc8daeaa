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

// A transaction holds the cluster-wide write lock for at least one round trip, so a node with high latency to the
// database would slow down all nodes. Such a "far" node relays its writes through a nearer node. Relaying is only an
// optimisation: after any error, and in unusual cases, the node writes directly. See ADR 0065.

const (
	// farRoundTrip is the round-trip time to the database above which a node relays its writes.
	farRoundTrip = 5 * time.Millisecond
	// farCloseDelay is an extra delay before a node with a slow database link closes parts that have timed out. It
	// gives a node with a faster link the chance to do so first.
	farCloseDelay = 3 * time.Second
)

// Relay sends a write request to another node, which commits it with Journal.WriteForPeer. After an error, the write
// may or may not have been committed.
type Relay func(ctx context.Context, request []byte) (reply []byte, err error)

// relayRequest describes a transaction that one node asks another to commit. Both nodes run the same version of Assay.
type relayRequest struct {
	Node string `json:"Node"`
	// Generation is an ID that changes when the database restarts or loses commits. The request fails if the sender and
	// the receiver see different IDs.
	Generation string               `json:"Generation"`
	Shipment   *relayedShipment     `json:"Shipment"`
	Images     []images.StateChange `json:"Images"`
}

// relayedShipment is a batch of journal records that one node asks another to write to the database. Process, Renewed
// and From guard against a stale request: the batch is written only if they still match the sender's row in the
// journals table.
type relayedShipment struct {
	Journal string             `json:"Journal"`
	Process string             `json:"Process"`
	Renewed inspection.Instant `json:"Renewed"`
	From    int64              `json:"From"`
	To      int64              `json:"To"`
	// Entries contains the entries of all records, with their final capture times.
	Entries []inspection.Entry `json:"Entries"`
	Records []journalRecord    `json:"Records"` // the records, with their entries removed
}

// relayedVeto says whether a frame may be answered with PASS. A node with a slow link to the database relays its writes
// through another node, and gets these vetoes back in the reply. Querying them itself, once for every PASS, would use
// up its connections at just a few frames per second.
type relayedVeto struct {
	Key  inspection.FrameKey `json:"Key"`
	Veto interlock.Veto      `json:"Veto"`
}

// roundTrip is the shortest recent round trip to the shared database.
func (s *Store) roundTrip() time.Duration { return 2 * s.w.monotonic.Load().uncertainty }

func (s *Store) isFar() bool { return s.roundTrip() > farRoundTrip }

// SetRelay sets the function through which this node relays writes while its latency to the database is high. nil
// disables relaying.
func (j *Journal) SetRelay(relay Relay) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.relay = relay
}

// tryRelay asks another node to commit the request, and reports whether it did.
func (j *Journal) tryRelay(ctx context.Context, request func() relayRequest) bool {
	j.mu.Lock()
	relay := j.relay
	attached := j.attached
	generation := j.generation
	// After a database failover, j.server is out of date. Only a direct write refreshes it, so do not relay this one.
	if j.store.Fence().Check(j.server) != nil {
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
		j.store.log.Info("this node is far from the database, and no nearer node relays its writes",
			"round_trip", j.store.roundTrip(), "error", err)
	}
	return err == nil
}

// relayShipment asks a node nearer to the database to write a batch of this node's journal records. It reports whether
// the batch was written.
func (j *Journal) relayShipment(ctx context.Context, b shipment, items []preparedEntry) bool {
	if b.to == b.from || b.trimmed || b.generation != "" || len(b.refused) > 0 {
		return false
	}
	if slices.ContainsFunc(b.records, func(r journalRecord) bool { return len(r.LeaseChanges) > 0 }) {
		// The batch includes a change of lease holder. Writing that may take several transactions, so it cannot be
		// relayed.
		return false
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
				// Drop any veto that is still cached from an earlier commit of this frame.
				j.store.w.vetoes.take(it.Key)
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

// WriteForPeer commits a write that another node has relayed here because that node is far from the database. A request
// may safely be repeated or delayed. The error is ErrRefused if this node is far from the database too, and ErrStale if
// the database is not in the state that the sender expects.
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
		// Check that both nodes use the same database server. After a failover, one node may still be connected to the
		// former primary.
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

package arming

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/line/readiness"
)

const (
	// demandTTL is how long a call of a camera or a controller makes this node a candidate for its station.
	demandTTL = 10 * time.Second
	// camerasFirst is the head start of a node that has a camera of the station, which then need not move again.
	camerasFirst = 2 * time.Second
	// desertedAfter is how long a holder waits for cameras that are connected to other nodes, and do not follow.
	desertedAfter = 10 * time.Second
	// askPeersEvery is how often a node without a lease asks the others for the holders.
	askPeersEvery = time.Second
)

// Leases records the holders in a shared database; see store.StationLeases.
type Leases interface {
	Renewed() <-chan struct{}
	Valid() bool
	Terms(ctx context.Context) ([]inspection.StationTerm, error)
	Take(ctx context.Context, line, station string) error
	Release(ctx context.Context, line, station string) error
}

// Cluster is what a node needs to share its stations with others. All fields are required. Only AskPeers may block.
type Cluster struct {
	Leases  Leases
	Cameras func(line, station string) readiness.StationCameras
	// Address returns host:port of a node's gRPC port, or "".
	Address func(node string) string
	// AskPeers returns line, station, node and start of the terms that the other nodes know.
	AskPeers func(ctx context.Context) []inspection.StationTerm
}

// keeper takes and gives up the stations of a node, and knows who holds the others. See ADR 0063.
type keeper struct {
	Cluster
	stations *Stations
	wake     chan struct{}
	changed  syncutil.Broadcast

	mu     sync.Mutex // never held while Stations.mu is taken
	terms  map[Name]inspection.StationTerm
	demand map[Name]demand

	// Only run uses these.
	freeSince     map[Name]time.Time // the station has been wanted here, and without a live holder
	desertedSince map[Name]time.Time // this node has held it while all its cameras were elsewhere
	askedPeers    time.Time
}

// demand is when a station's clients last reached this node.
type demand struct{ camera, any time.Time }

func newKeeper(cluster Cluster, stations *Stations) *keeper {
	return &keeper{
		Cluster:       cluster,
		stations:      stations,
		wake:          make(chan struct{}, 1),
		terms:         map[Name]inspection.StationTerm{},
		demand:        map[Name]demand{},
		freeSince:     map[Name]time.Time{},
		desertedSince: map[Name]time.Time{},
	}
}

// term returns the zero value for a station that never had a holder.
func (k *keeper) term(name Name) inspection.StationTerm {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.terms[name]
}

func (k *keeper) snapshot() map[Name]inspection.StationTerm {
	k.mu.Lock()
	defer k.mu.Unlock()
	return maps.Clone(k.terms)
}

func (k *keeper) noteDemand(name Name, byCamera bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	d := k.demand[name]
	d.any = time.Now()
	if byCamera {
		d.camera = d.any
	}
	k.demand[name] = d
}

func (k *keeper) run(ctx context.Context) {
	for failing := false; ctx.Err() == nil; {
		renewed := k.Leases.Renewed()
		err := inspection.CatchPanic(func() error { return k.step(ctx) })
		// The journal reports a missing lease.
		if err != nil && !failing && ctx.Err() == nil && !errors.Is(err, inspection.ErrNotReady) {
			k.stations.log.Error("the holders of stations cannot be kept current; retrying", "error", err)
		}
		failing = err != nil
		select {
		case <-renewed:
		case <-k.wake:
		case <-time.After(askPeersEvery):
		case <-ctx.Done():
		}
	}
}

// step reads the terms, and takes or gives up each station that is due.
func (k *keeper) step(ctx context.Context) error {
	if err := k.refresh(ctx); err != nil {
		k.learnFromPeers(ctx)
		return err
	}
	var errs []error
	for _, st := range k.stations.list() {
		switch term := k.term(st.name); {
		case term.Own && k.mustGiveUp(st.name):
			errs = append(errs, k.release(ctx, st, "the node gave the station up"))
		case k.mayTake(st.name, term):
			errs = append(errs, k.Leases.Take(ctx, st.name.Line, st.name.Station))
		}
	}
	return errors.Join(append(errs, k.refresh(ctx))...)
}

func (k *keeper) refresh(ctx context.Context) error {
	list, err := k.Leases.Terms(ctx)
	if err != nil {
		return err
	}
	terms := map[Name]inspection.StationTerm{}
	for _, t := range list {
		terms[Name{t.Line, t.Station}] = t
	}
	k.adopt(terms)
	return nil
}

// learnFromPeers lets a node without the database hear of a takeover. It never gains a station that way.
func (k *keeper) learnFromPeers(ctx context.Context) {
	if time.Since(k.askedPeers) < askPeersEvery || len(k.stations.Names()) == 0 {
		return
	}
	k.askedPeers = time.Now()
	terms := k.snapshot()
	for _, t := range k.AskPeers(ctx) {
		if name := (Name{t.Line, t.Station}); t.Since > terms[name].Since {
			terms[name] = t
		}
	}
	k.adopt(terms)
}

// adopt replaces the known terms, and begins and ends those of this node's stations.
func (k *keeper) adopt(terms map[Name]inspection.StationTerm) {
	before := k.snapshot()
	if maps.Equal(terms, before) {
		return
	}
	s := k.stations
	s.mu.Lock()
	k.mu.Lock()
	k.terms = terms
	k.mu.Unlock()
	s.syncTerms()
	s.mu.Unlock()
	k.changed.Notify()
	for name, t := range terms {
		if t.Node != before[name].Node {
			s.log.Info("the holder of a station has changed", "line", name.Line, "station", name.Station,
				"holder", t.Node, "before", before[name].Node)
		}
	}
}

// mayTake reports whether this node should try to take a station now. Only a node that the station's clients reach
// does: any other might be in a network that they cannot.
func (k *keeper) mayTake(name Name, term inspection.StationTerm) bool {
	k.mu.Lock()
	d := k.demand[name]
	k.mu.Unlock()
	wanted := time.Since(d.any) < demandTTL && k.stations.Station(name.Line, name.Station) != nil
	free := term.Node == "" || term.Lapsed
	if !wanted || !free {
		delete(k.freeSince, name)
		return false
	}
	hasCamera := time.Since(d.camera) < demandTTL && len(k.Cameras(name.Line, name.Station).Local) > 0
	return lasted(k.freeSince, name) >= camerasFirst || hasCamera
}

// mustGiveUp reports whether this node cannot serve a station that it holds.
func (k *keeper) mustGiveUp(name Name) bool {
	if k.stations.Station(name.Line, name.Station) == nil {
		return true
	}
	if cameras := k.Cameras(name.Line, name.Station); len(cameras.Local) > 0 || len(cameras.Remote) == 0 {
		delete(k.desertedSince, name)
		return false
	}
	return lasted(k.desertedSince, name) >= desertedAfter
}

// lasted returns the time since the first call for a name that is not in the map.
func lasted(since map[Name]time.Time, name Name) time.Duration {
	if since[name].IsZero() {
		since[name] = time.Now()
	}
	return time.Since(since[name])
}

// release ends the term of a station here, and then in the database.
func (k *keeper) release(ctx context.Context, st *Station, why string) error {
	delete(k.desertedSince, st.name)
	st.endTerm(why)
	terms := k.snapshot()
	terms[st.name] = inspection.StationTerm{
		Line:    st.name.Line,
		Station: st.name.Station,
		Since:   terms[st.name].Since,
	}
	k.adopt(terms)
	if err := st.recordPending(ctx); err != nil {
		return err
	}
	return k.Leases.Release(ctx, st.name.Line, st.name.Station)
}

// releaseAll hands over the stations of a node that stops. Where that fails, the end of its lease does it.
func (k *keeper) releaseAll(ctx context.Context) {
	for _, st := range k.stations.list() {
		if !k.term(st.name).Own {
			continue
		}
		if err := k.release(ctx, st, stoppedReason); err != nil {
			st.log.Warn("the station was not handed over: another node takes it when the lease has ended", "error", err)
		}
	}
}

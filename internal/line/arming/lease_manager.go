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
	// demandTTL is how long this node keeps trying to acquire a station's lease after it last heard from the station's
	// camera or controller.
	demandTTL = 10 * time.Second
	// camerasFirst is how long a node waits before acquiring a station's free lease if none of the station's cameras is
	// connected to it. The delay favours nodes that have a camera.
	camerasFirst = 2 * time.Second
	// desertedAfter is how long a node keeps a station's lease while all the station's cameras are connected to other
	// nodes.
	desertedAfter = 10 * time.Second
	// askPeersEvery applies while the database is unreachable. It is how often a node asks its peers who has each
	// station's lease.
	askPeersEvery = time.Second
)

// Leases stores the stations' leases in the shared database; see store.StationLeases.
type Leases interface {
	Renewed() <-chan struct{}
	Valid() bool
	LastChanges(ctx context.Context) ([]inspection.LeaseChange, error)
	Take(ctx context.Context, line, station string) error
	Release(ctx context.Context, line, station string) error
}

// Cluster contains the dependencies for deciding which node has each station's lease. All fields are required. Cameras
// and Address must not block, but AskPeers may.
type Cluster struct {
	Leases  Leases
	Cameras func(line, station string) readiness.StationCameras
	// Address returns a node's gRPC address as host:port, or "" if the address is unknown.
	Address func(node string) string
	// AskPeers asks the other nodes who has each station's lease. In the results, only Line, Station, Node and Since
	// are set.
	AskPeers func(ctx context.Context) []inspection.LeaseChange
}

// leaseManager acquires and releases station leases for this node, and tracks the lease holders of all stations. See
// ADR 0048.
type leaseManager struct {
	Cluster
	stations *Stations
	wake     chan struct{}
	changed  syncutil.Broadcast

	mu      sync.Mutex // mu guards changes and demand. Do not lock Stations.mu while holding mu.
	changes map[Name]inspection.LeaseChange
	demand  map[Name]demand

	// freeSince records, for each station that this node wants to serve, when it first saw that no node had the lease.
	// This field and those below need no lock, because only the leaseManager.run goroutine uses them.
	freeSince map[Name]time.Time
	// desertedSince records when each station was first seen deserted. A station is deserted if this node has its
	// lease, but all its cameras are connected to other nodes.
	desertedSince map[Name]time.Time
	askedPeers    time.Time
}

// demand records when this node last heard from one of a station's cameras, and from any of its clients (camera or
// PLC).
type demand struct{ camera, any time.Time }

func newLeaseManager(cluster Cluster, stations *Stations) *leaseManager {
	return &leaseManager{
		Cluster:       cluster,
		stations:      stations,
		wake:          make(chan struct{}, 1),
		changes:       map[Name]inspection.LeaseChange{},
		demand:        map[Name]demand{},
		freeSince:     map[Name]time.Time{},
		desertedSince: map[Name]time.Time{},
	}
}

// lastChange returns which node has a station's lease, and since when. It returns the zero value if no node has ever
// had the lease.
func (m *leaseManager) lastChange(name Name) inspection.LeaseChange {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changes[name]
}

func (m *leaseManager) snapshot() map[Name]inspection.LeaseChange {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.changes)
}

func (m *leaseManager) noteDemand(name Name, byCamera bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d := m.demand[name]
	d.any = time.Now()
	if byCamera {
		d.camera = d.any
	}
	m.demand[name] = d
}

func (m *leaseManager) run(ctx context.Context) {
	for failing := false; ctx.Err() == nil; {
		renewed := m.Leases.Renewed()
		err := inspection.CatchPanic(func() error { return m.step(ctx) })
		// Log only the first error of a series. Do not log ErrNotReady: the store already reports that this node's
		// database lease is invalid.
		if err != nil && !failing && ctx.Err() == nil && !errors.Is(err, inspection.ErrNotReady) {
			m.stations.log.Error("station leases cannot be updated; retrying", "error", err)
		}
		failing = err != nil
		select {
		case <-renewed:
		case <-m.wake:
		case <-time.After(askPeersEvery):
		case <-ctx.Done():
		}
	}
}

// step reads the current leases, and acquires or releases each station's lease as needed.
func (m *leaseManager) step(ctx context.Context) error {
	if err := m.refresh(ctx); err != nil {
		m.learnFromPeers(ctx)
		return err
	}
	var errs []error
	for _, st := range m.stations.list() {
		switch change := m.lastChange(st.name); {
		case change.Own && m.mustGiveUp(st.name):
			errs = append(errs, m.release(ctx, st, "the node gave the station up"))
		case m.mayTake(st.name, change):
			errs = append(errs, m.Leases.Take(ctx, st.name.Line, st.name.Station))
		}
	}
	return errors.Join(append(errs, m.refresh(ctx))...)
}

func (m *leaseManager) refresh(ctx context.Context) error {
	list, err := m.Leases.LastChanges(ctx)
	if err != nil {
		return err
	}
	changes := map[Name]inspection.LeaseChange{}
	for _, t := range list {
		changes[Name{t.Line, t.Station}] = t
	}
	m.adopt(changes)
	return nil
}

// learnFromPeers asks the other nodes who has each station's lease. This lets a node learn of a failover while it
// cannot reach the database. The node never acquires a lease this way.
func (m *leaseManager) learnFromPeers(ctx context.Context) {
	if time.Since(m.askedPeers) < askPeersEvery || len(m.stations.Names()) == 0 {
		return
	}
	m.askedPeers = time.Now()
	changes := m.snapshot()
	for _, t := range m.AskPeers(ctx) {
		if name := (Name{t.Line, t.Station}); t.Since > changes[name].Since {
			changes[name] = t
		}
	}
	m.adopt(changes)
}

// adopt replaces this node's view of who has each station's lease. It then starts or stops serving stations to match.
func (m *leaseManager) adopt(changes map[Name]inspection.LeaseChange) {
	before := m.snapshot()
	if maps.Equal(changes, before) {
		return
	}
	s := m.stations
	s.mu.Lock()
	m.mu.Lock()
	m.changes = changes
	m.mu.Unlock()
	s.syncTerms()
	s.mu.Unlock()
	m.changed.Notify()
	for name, t := range changes {
		if t.Node != before[name].Node {
			s.log.Info("the holder of a station has changed", "line", name.Line, "station", name.Station,
				"holder", t.Node, "before", before[name].Node)
		}
	}
}

// mayTake reports whether this node should try to acquire a station's lease now. The lease must be free, and one of the
// station's cameras or PLCs must have contacted this node recently, which shows that they can reach it.
func (m *leaseManager) mayTake(name Name, change inspection.LeaseChange) bool {
	m.mu.Lock()
	d := m.demand[name]
	m.mu.Unlock()
	wanted := time.Since(d.any) < demandTTL && m.stations.Station(name.Line, name.Station) != nil
	free := change.Node == "" || change.Lapsed
	if !wanted || !free {
		delete(m.freeSince, name)
		return false
	}
	hasCamera := time.Since(d.camera) < demandTTL && len(m.Cameras(name.Line, name.Station).Local) > 0
	return lasted(m.freeSince, name) >= camerasFirst || hasCamera
}

// mustGiveUp reports whether this node should release a station's lease, because the station is no longer configured or
// its cameras stay connected to other nodes.
func (m *leaseManager) mustGiveUp(name Name) bool {
	if m.stations.Station(name.Line, name.Station) == nil {
		return true
	}
	if cameras := m.Cameras(name.Line, name.Station); len(cameras.Local) > 0 || len(cameras.Remote) == 0 {
		delete(m.desertedSince, name)
		return false
	}
	return lasted(m.desertedSince, name) >= desertedAfter
}

// lasted returns how long ago since[name] was set. A missing entry is first set to the current time.
func lasted(since map[Name]time.Time, name Name) time.Duration {
	if since[name].IsZero() {
		since[name] = time.Now()
	}
	return time.Since(since[name])
}

// release gives up a station's lease, first locally and then in the database.
func (m *leaseManager) release(ctx context.Context, st *Station, why string) error {
	delete(m.desertedSince, st.name)
	st.endTerm(why)
	changes := m.snapshot()
	changes[st.name] = inspection.LeaseChange{
		Line:    st.name.Line,
		Station: st.name.Station,
		Since:   changes[st.name].Since,
	}
	m.adopt(changes)
	if err := st.recordPending(ctx); err != nil {
		return err
	}
	return m.Leases.Release(ctx, st.name.Line, st.name.Station)
}

// releaseAll releases this node's station leases at shutdown. A lease that cannot be released expires after its TTL.
func (m *leaseManager) releaseAll(ctx context.Context) {
	for _, st := range m.stations.list() {
		if !m.lastChange(st.name).Own {
			continue
		}
		if err := m.release(ctx, st, stoppedReason); err != nil {
			st.log.Warn("the station was not handed over: another node takes it when the lease has ended", "error", err)
		}
	}
}

package arming

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
)

// MaxTimeout is the longest time for which a request may wait for its images.
const MaxTimeout = 24 * time.Hour

const stoppedReason = "the node stopped"

// Name identifies a station.
type Name struct{ Line, Station string }

// String returns LINE/STATION.
func (n Name) String() string { return n.Line + "/" + n.Station }

// Config lists the stations at which a line controller requests each inspection, and sets their time limits.
type Config struct {
	Stations []Name
	// Timeout is the default time limit for all of a part's images to arrive. It starts when the station becomes ready
	// for the part.
	Timeout time.Duration
	// Settle is the quiet period after a fault. The station accepts the next part once no image has arrived for this
	// long.
	Settle time.Duration
	// Recipes looks up recipes, and may be nil. It is set once by New, and cannot be changed with Configure.
	Recipes Recipes
}

// Recipes returns a revision of a recipe, or nil if it cannot be read.
type Recipes func(ctx context.Context, name string, revision int) *inspection.Recipe

// Store reads parts and results; see package store.
type Store interface {
	ListRuns(ctx context.Context, q trace.RunQuery) (trace.RunPage, error)
	RunsAfter(ctx context.Context, c trace.RunChanges, q trace.RunQuery) (trace.RunPage, error)
	IsLastRequest(ctx context.Context, r inspection.ArmRequest) (bool, error)
	Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error)
	CaptureTime(c inspection.Capture) inspection.CaptureTime
	InSetup(line, station string) bool
}

// Recorder writes entries to the node's store and looks up recorded frames. It is a subset of pipeline.Store.
type Recorder interface {
	Commit(ctx context.Context, entries []inspection.Entry) error
	Lookup(ctx context.Context, key inspection.FrameKey) (inspection.Result, error)
}

// Stations manages all stations at which a line controller requests each inspection. It is safe for concurrent use.
type Stations struct {
	store    Store
	recipes  Recipes
	recorder Recorder
	check    interlock.CheckFunc
	log      *slog.Logger
	faults   *prometheus.CounterVec
	// leaseManager manages the stations' leases. It is nil on a standalone node, which needs no leases.
	leaseManager *leaseManager
	added        chan struct{} // added wakes the Run method when a station has been added.

	mu    sync.Mutex
	armed map[Name]*Station
	// all lists every station that was ever configured. Removed stations stay in the list, because they may still have
	// faults to store.
	all []*Station
}

// New creates the configured stations. cluster is nil on a standalone node, and reg may be nil. The caller must call
// Run and then Close.
func New(
	cfg Config,
	cluster *Cluster,
	store Store,
	recorder Recorder,
	check interlock.CheckFunc,
	log *slog.Logger,
	reg prometheus.Registerer,
) *Stations {
	s := &Stations{
		store:    store,
		recipes:  cfg.Recipes,
		recorder: recorder,
		check:    check,
		log:      log,
		added:    make(chan struct{}, 1),
		faults: promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
			Name: "assay_arming_faults_total",
			Help: "Requests at an armed station whose images were missing or may show another part.",
		}, []string{"line", "station"}),
	}
	if s.recipes == nil {
		s.recipes = func(context.Context, string, int) *inspection.Recipe { return nil }
	}
	if cluster != nil {
		s.leaseManager = newLeaseManager(*cluster, s)
	}
	s.Configure(cfg)
	return s
}

// Configure replaces the list of stations and their timing. It may be called before or during Run. Open requests of a
// removed station become UNDETERMINED, while other open requests keep their old timeout. Existing *Station pointers
// remain valid.
func (s *Stations) Configure(cfg Config) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.armed = map[Name]*Station{}
	for _, name := range cfg.Stations {
		st := s.findOrAdd(name)
		st.step(func(time.Time) {
			st.seq.timeout = cfg.Timeout
			st.seq.settle = cfg.Settle
			signal(st.resetTimer)
		})
		s.armed[name] = st
	}
	s.syncTerms()
}

// syncTerms starts or stops serving each station as needed. This node serves a station only while the station is
// configured and the node has its lease. The caller must hold s.mu.
func (s *Stations) syncTerms() {
	for _, st := range s.all {
		record := inspection.LeaseChange{Own: true}
		if s.leaseManager != nil {
			record = s.leaseManager.lastChange(st.name)
		}
		if s.armed[st.name] == nil {
			st.endTerm("the station was removed from arming.stations")
			continue
		}
		if term := st.LeaseTerm(); term != nil && (!record.Own || term.since != record.Since) {
			st.endTerm("another node took the station over")
		}
		if record.Own {
			st.beginTerm(record)
		}
	}
}

// hasLease reports whether this node's lease is valid. While the lease is valid, no other node can have taken over this
// node's stations.
func (s *Stations) hasLease() bool { return s.leaseManager == nil || s.leaseManager.Leases.Valid() }

// findOrAdd returns the named station, creating it if needed. The caller must hold s.mu.
func (s *Stations) findOrAdd(name Name) *Station {
	hasName := func(st *Station) bool { return st.name == name }
	if i := slices.IndexFunc(s.all, hasName); i >= 0 {
		return s.all[i]
	}
	st := &Station{
		name:         name,
		store:        s.store,
		recipes:      s.recipes,
		recorder:     s.recorder,
		check:        s.check,
		hasLease:     s.hasLease,
		log:          s.log.With("line", name.Line, "station", name.Station),
		faults:       s.faults.WithLabelValues(name.Line, name.Station),
		resetTimer:   make(chan struct{}, 1),
		wakeRecorder: make(chan struct{}, 1),
		termBegan:    make(chan struct{}, 1),
		recording:    make(chan struct{}, 1),
		seq:          sequencer{started: time.Now()},
		seen:         map[inspection.FrameKey]*assignment{},
		watchers:     map[chan struct{}]*request{},
		inFlight:     map[*request]int{},
	}
	s.all = append(s.all, st)
	signal(s.added)
	return st
}

// list returns all stations in the order in which they were added. It includes stations that have since been removed
// from the configuration.
func (s *Stations) list() []*Station {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.all)
}

// Station returns the named station, or nil if the station is not configured to take inspection requests. s may be nil.
func (s *Stations) Station(line, station string) *Station {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.armed[Name{line, station}]
}

// Names returns the names of the configured stations, in no particular order. s may be nil.
func (s *Stations) Names() []Name {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.armed))
}

// Run does the stations' background work until ctx is done. It handles timeouts, records requests and faults, and
// watches for changes to parts and leases.
func (s *Stations) Run(ctx context.Context) {
	var work sync.WaitGroup
	defer work.Wait()
	if s.leaseManager != nil {
		work.Go(func() { s.leaseManager.run(ctx) })
	}
	for running := 0; ctx.Err() == nil; {
		for _, st := range s.list()[running:] {
			work.Go(func() { st.timerLoop(ctx) })
			work.Go(func() { st.recordLoop(ctx) })
			work.Go(func() { st.watchTerms(ctx) })
			running++
		}
		select {
		case <-s.added:
		case <-ctx.Done():
		}
	}
}

// Close records the requests that are still waiting for images as UNDETERMINED, and releases this node's station
// leases. Run must have returned.
func (s *Stations) Close(ctx context.Context) (err error) {
	if s.leaseManager != nil {
		s.leaseManager.releaseAll(ctx)
	}
	for _, st := range s.list() {
		st.endTerm(stoppedReason)
		err = errors.Join(err, st.recordPending(ctx))
	}
	return err
}

// PendingRequests implements interlock.PendingSource. It keeps a part that is being reinspected from passing on its old
// verdict: q.Serial is refused as long as a newer request or fault for it is waiting to be stored.
//
// If q.RunID is set, nothing is reported as pending. The caller is then Request.States, which has already waited for
// its request to be stored.
func (s *Stations) PendingRequests(_ context.Context, q interlock.Question) (interlock.Pending, error) {
	for _, st := range s.list() {
		if st.name == (Name{q.Line, q.Station}) && q.Serial != "" && q.RunID == "" {
			return st.pendingFor(q.Serial), nil
		}
	}
	return interlock.NothingPending, nil
}

// Warnings returns each station's latest fault, if it occurred in the last ten minutes.
func (s *Stations) Warnings() (warnings []inspection.Problem) {
	for _, st := range s.list() {
		st.mu.Lock()
		if ago := time.Since(st.warnedAt); ago < 10*time.Minute {
			prefix := fmt.Sprintf("armed station %s, %v ago: ", st.name, ago.Round(time.Second))
			warnings = append(warnings, st.warning.Prefixed(prefix).With("station", st.name).With("at", st.warnedAt))
		}
		st.mu.Unlock()
	}
	return inspection.SortProblems(warnings)
}

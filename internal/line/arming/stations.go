package arming

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/assay-vision/assay/inspection"
)

// MaxTimeout bounds how long one request keeps a station armed.
const MaxTimeout = 24 * time.Hour

// Name identifies a station.
type Name struct{ Line, Station string }

// String returns LINE/STATION.
func (n Name) String() string { return n.Line + "/" + n.Station }

// Config lists the armed stations and their timing.
type Config struct {
	Stations []Name
	Timeout  time.Duration // from arming to the last view, unless the request states its own
	Settle   time.Duration // without images after a fault, before the next request is armed
}

// Store reads parts and results; see package store.
type Store interface {
	NamedRun(ctx context.Context, line, station, runID string) (inspection.Part, error)
	LatestRun(ctx context.Context, line, station, serial string) (inspection.Part, error)
	ListParts(ctx context.Context, q inspection.PartQuery) (inspection.PartPage, error)
	PartsAfter(ctx context.Context, c inspection.PartChanges, q inspection.PartQuery) (inspection.PartPage, error)
	IsLastRequest(ctx context.Context, r inspection.ArmRequest) (bool, error)
	Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error)
	CaptureTime(c inspection.Capture) inspection.CaptureTime
}

// Recorder is where the node commits frames; see pipeline.Store.
type Recorder interface {
	Commit(ctx context.Context, entries []inspection.Entry) error
	Lookup(ctx context.Context, key inspection.FrameKey) (inspection.Result, error)
}

// Stations holds the armed stations of a node. It is safe for concurrent use.
type Stations struct {
	store Store
	all   map[Name]*Station
}

// New returns the stations, none of them armed yet. reg may be nil. Call Run, then Close.
func New(cfg Config, store Store, recorder Recorder, log *slog.Logger, reg prometheus.Registerer) *Stations {
	faults := promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
		Name: "assay_arming_faults_total",
		Help: "Requests whose images were missing or may show another part.",
	}, []string{"line", "station"})
	s := &Stations{store: store, all: map[Name]*Station{}}
	for _, name := range cfg.Stations {
		s.all[name] = &Station{
			name:         name,
			store:        store,
			recorder:     recorder,
			log:          log.With("line", name.Line, "station", name.Station),
			faults:       faults.WithLabelValues(name.Line, name.Station),
			resetTimer:   make(chan struct{}, 1),
			wakeRecorder: make(chan struct{}, 1),
			recording:    make(chan struct{}, 1),
			seq: sequencer{
				timeout: cfg.Timeout,
				settle:  cfg.Settle,
				started: time.Now(),
			},
			seen:     map[inspection.FrameKey]*assignment{},
			watchers: map[chan struct{}]*request{},
			inFlight: map[*request]int{},
		}
	}
	return s
}

// Station returns an armed station, or nil. s may be nil.
func (s *Stations) Station(line, station string) *Station {
	if s == nil {
		return nil
	}
	return s.all[Name{line, station}]
}

// Run times requests out, records them and their faults, and follows changes of parts, until ctx ends.
func (s *Stations) Run(ctx context.Context) {
	var work sync.WaitGroup
	for _, st := range s.all {
		work.Go(func() { st.timerLoop(ctx) })
		work.Go(func() { st.recordLoop(ctx) })
		work.Go(func() { st.watchParts(ctx) })
	}
	work.Wait()
}

// Close records the requests that still lack images as UNDETERMINED.
func (s *Stations) Close(ctx context.Context) (err error) {
	for _, st := range s.all {
		st.step(func(now time.Time) {
			for _, r := range append(slices.Clone(st.seq.waiting), st.seq.open) {
				if r != nil {
					st.seq.cancel(r, "the node stopped before all images had arrived: inspect the part again", now)
				}
			}
		})
		err = errors.Join(err, st.recordPending(ctx))
	}
	return err
}

// LatestRun is Store.LatestRun, but see Station.LatestRun for armed stations.
func (s *Stations) LatestRun(ctx context.Context, line, station, serial string) (inspection.Part, error) {
	if st := s.Station(line, station); st != nil {
		return st.LatestRun(ctx, serial)
	}
	return s.store.LatestRun(ctx, line, station, serial)
}

// Warnings names each station's latest fault of the last ten minutes.
func (s *Stations) Warnings() (warnings []string) {
	for _, st := range s.all {
		st.mu.Lock()
		if ago := time.Since(st.warnedAt); ago < 10*time.Minute {
			warnings = append(
				warnings,
				fmt.Sprintf("armed station %s, %v ago: %s", st.name, ago.Round(time.Second), st.warning),
			)
		}
		st.mu.Unlock()
	}
	slices.Sort(warnings)
	return warnings
}

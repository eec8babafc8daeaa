package monitor

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
)

const (
	// evaluateInterval is how often the rules are evaluated.
	evaluateInterval = 250 * time.Millisecond
	// maxElapsed caps the time counted between two evaluations. A longer gap means that the node hung or was suspended,
	// so it must not count as time observed.
	maxElapsed = 2 * time.Second
)

// Config configures a Monitor.
type Config struct {
	Node       string
	Shared     bool          // other nodes may use the same database
	Rules      alarm.Rules   // if empty, no alarms are raised
	ClearAfter time.Duration // ClearAfter is how long a problem must be over before its alarm is cleared.
}

// Store provides results, and keeps alarms and checkpoints. SQLStore implements it.
type Store interface {
	AlarmState(ctx context.Context, scope, known string) (Checkpoint, []alarm.Alarm, error)
	SaveAlarmState(ctx context.Context, c Checkpoint, events []alarm.Alarm) (string, error)
	RecordAlarms(ctx context.Context, events ...alarm.Alarm) error
	LastRevision(ctx context.Context) (uint64, error)
	ActivityAfter(ctx context.Context, cursor uint64) (store.Activity, error)
	ChangedOutcomes(ctx context.Context, after, upTo uint64) ([]store.RunOutcome, error)
	ChangedUnobserved(ctx context.Context, after int64) ([]store.UnobservedChange, error)
	LotIsComplete(ctx context.Context, o inspection.JobOrder) (bool, error)
	KnownNodes(ctx context.Context) ([]string, error)
	WallClock() time.Time
}

// Sources contains the monitor's inputs other than the store. All fields are required.
type Sources struct {
	Orders func() []inspection.JobOrder // each station's current job order
	// Failing returns the webhooks, brokers and folders to which delivery is failing on any node.
	Failing   func(context.Context) ([]string, error)
	Disk      func(context.Context) (images.DiskForecast, error) // the forecast for this node's disk
	Cameras   func() Cameras
	Recording func() bool // Recording reports whether a frame that arrived now would reach the database.
	// Version returns a token that changes whenever an alarm or checkpoint changes, or "" if changes cannot be tracked.
	Version func() string
}

// Monitor evaluates the alarm rules and tracks the active alarms. Active, Bits and Warnings never block.
type Monitor struct {
	store Store
	src   Sources
	log   *slog.Logger

	mu          sync.Mutex // mu guards the next four fields. Readers use `snapshot` instead of locking.
	cfg         Config
	lines, disk *evaluator
	recorded    []alarm.Alarm // the active alarms as last read from the database

	snapshot atomic.Pointer[snapshot]
}

// snapshot is the outcome of one evaluation of the rules. It is never modified.
type snapshot struct {
	active   []alarm.Alarm
	warnings []inspection.Problem
	failing  bool
}

// New returns a Monitor with the active alarms loaded from the store. A new rule considers only results recorded after
// this call.
func New(
	ctx context.Context,
	cfg Config,
	st Store,
	src Sources,
	log *slog.Logger,
	reg prometheus.Registerer,
) (*Monitor, error) {
	if err := cfg.Rules.Validate(); err != nil {
		return nil, err
	}
	m := &Monitor{cfg: cfg, store: st, src: src, log: log}
	m.lines = &evaluator{
		shared: cfg.Shared,
		check:  m.checkLines,
		saved:  Checkpoint{Scope: "lines"},
	}
	m.disk = &evaluator{
		node:  cfg.Node,
		check: m.checkDisk,
		saved: Checkpoint{Scope: "disk/" + cfg.Node},
	}
	m.setRules(cfg.Rules)
	for _, e := range [...]*evaluator{m.lines, m.disk} {
		e.m = m
		e.wallClock = st.WallClock
		e.state = newState()
		if err := e.sync(ctx); err != nil {
			return nil, err
		}
	}
	m.snapshot.Store(&snapshot{active: m.recorded})
	m.step(ctx, 0)
	return m, reg.Register(collector{m})
}

func (m *Monitor) setRules(rules alarm.Rules) {
	m.cfg.Rules = rules
	for _, e := range [...]*evaluator{m.lines, m.disk} {
		e.rules = slices.DeleteFunc(rules.WithDefaults(), func(r alarm.Rule) bool {
			return (r.Kind == alarm.DiskSpace) != (e == m.disk)
		})
		e.settings = e.rules.Digest()
	}
}

// Configure replaces Config.Rules and Config.ClearAfter. Removing a rule clears its alarms, while the remaining rules
// keep their state. A new rule considers only results that are recorded after this call.
func (m *Monitor) Configure(ctx context.Context, rules alarm.Rules, clearAfter time.Duration) error {
	if err := rules.Validate(); err != nil {
		return err
	}
	m.mu.Lock()
	m.setRules(rules)
	m.cfg.ClearAfter = clearAfter
	m.mu.Unlock()
	m.step(ctx, 0)
	return nil
}

// Refresh rereads the active alarms immediately. Call it after changing alarms directly in the store.
func (m *Monitor) Refresh(ctx context.Context) {
	m.mu.Lock()
	m.lines.version = ""
	m.mu.Unlock()
	m.step(ctx, 0)
}

// Run evaluates the alarm rules periodically until ctx ends. Call it only once.
func (m *Monitor) Run(ctx context.Context) {
	ticker := time.NewTicker(evaluateInterval)
	defer ticker.Stop()
	for last := time.Now(); ; {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			m.finish(ctx)
			return
		}
		now := time.Now()
		m.step(ctx, min(now.Sub(last), maxElapsed))
		last = now
	}
}

// finish evaluates the alarms once more at shutdown if a camera has just disconnected cleanly. Unless that disconnect
// is saved, the camera would be reported as missing after the node restarts.
func (m *Monitor) finish(ctx context.Context) {
	m.mu.Lock()
	unrecorded := m.lines.knowsOfEnd(m.src.Cameras().Ended)
	m.mu.Unlock()
	if unrecorded {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), maxElapsed)
		defer cancel()
		m.step(ctx, 0)
	}
}

func (m *Monitor) step(ctx context.Context, elapsed time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	err := inspection.CatchPanic(func() (err error) {
		if !m.disk.disabled() {
			err = m.disk.step(ctx, elapsed)
		}
		return cmp.Or(err, m.lines.step(ctx, elapsed), m.clearFormerNodes(ctx))
	})
	if ctx.Err() != nil {
		return
	}
	v := &snapshot{active: applyEvents(m.recorded, slices.Concat(m.disk.pending, m.lines.pending))}
	// Warn that alarms are delayed, but only if there are alarm rules or active alarms. The database failure itself is
	// already reported by the store.
	if v.failing = err != nil && len(m.cfg.Rules)+len(m.recorded) > 0; v.failing {
		v.warnings = append(v.warnings, inspection.Problemf("ALARMS_DELAYED",
			"alarms are delayed until this is resolved: %v", err))
		if !m.snapshot.Load().failing {
			m.log.Error("alarms are delayed; retrying", "error", err, "stack", inspection.PanicStack(err))
		}
	}
	m.snapshot.Store(v)
}

// clearFormerNodes clears the disk alarms of nodes that were renamed or removed, because such nodes can no longer clear
// their own alarms.
func (m *Monitor) clearFormerNodes(ctx context.Context) error {
	others := slices.DeleteFunc(slices.Clone(m.recorded),
		func(a alarm.Alarm) bool { return a.Node == "" || a.Node == m.cfg.Node })
	if len(others) == 0 {
		return nil
	}
	known, err := m.store.KnownNodes(ctx)
	if err != nil {
		return err
	}
	tr := tracker{wallClock: m.store.WallClock}
	for _, a := range others {
		if !slices.Contains(known, a.Node) {
			tr.clear(a)
		}
	}
	if len(tr.pending) == 0 {
		return nil
	}
	if err := m.store.RecordAlarms(ctx, tr.pending...); err != nil {
		return err
	}
	m.markRecorded(tr.pending)
	return nil
}

func (m *Monitor) markRecorded(events []alarm.Alarm) {
	m.recorded = applyEvents(m.recorded, events)
	for _, a := range events {
		log := m.log.With("kind", a.Kind, "line", a.Line, "station", a.Station, "subject", a.Subject, "id", a.ID)
		if a.Active() {
			log.Warn("alarm raised", "message", a.Message)
		} else {
			log.Info("alarm cleared")
		}
	}
}

// Active returns the active alarms of all nodes, oldest first. It includes alarms that this node has raised but could
// not record yet.
func (m *Monitor) Active() []alarm.Alarm {
	return slices.Clone(m.snapshot.Load().active)
}

// Bits returns a bit mask of the kinds of alarm that are active for a station. The mask is the value of the PLC's alarm
// register.
func (m *Monitor) Bits(line, station string) (bits uint16) {
	for _, a := range m.snapshot.Load().active {
		if a.Concerns(line, station) {
			bits |= a.Kind.Bit()
		}
	}
	return bits
}

// Warnings says why alarms may be late.
func (m *Monitor) Warnings() []inspection.Problem {
	return slices.Clone(m.snapshot.Load().warnings)
}

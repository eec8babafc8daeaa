package monitor

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/report/alarm"
)

const (
	// saveInterval is how often the evaluator saves its state when no alarm is raised or cleared. In a cluster, these
	// saves also show the other nodes that the evaluator is alive.
	saveInterval = 5 * time.Second
	// takeoverTimeout is how long the evaluating node may go without saving its state before a standby node takes over.
	// The standby measures this on its own clock. A premature takeover is harmless, because saves use compare-and-swap.
	takeoverTimeout = 3 * saveInterval
)

// state is what an evaluator saves in the database, so that any node can continue the evaluation. Its durations are
// sums of elapsed time, so changes to the wall clock do not affect them.
type state struct {
	Started bool `json:"Started"`
	// Start is the store's sequence number at the time when the alarm rules were enabled. Earlier results are ignored.
	Start int64 `json:"Start"`
	// LossStart is like Start, for the rules about lost parts. They may be enabled later than the other rules.
	LossStart int64 `json:"LossStart,omitempty"`
	// Cursor is the sequence number of the last change in the store that has been evaluated.
	Cursor   uint64                 `json:"Cursor"`
	Stations map[string]*station    `json:"Stations"`
	Cameras  map[string]*liveCamera `json:"Cameras"` // by LINE/STATION/CAMERA
	// Failing says how long delivery to each webhook, broker or folder has been failing.
	Failing map[string]time.Duration `json:"Failing"`
	// Resolved tracks alarms that are still active although their cause has gone. It maps the alarm's ID to how long
	// the cause has been gone.
	Resolved map[string]time.Duration `json:"Resolved"`

	Unobserved unobservedState `json:"Unobserved,omitzero"`

	// ImagesPerDay and DatabasePerDay are the growth rates, in bytes per day, that last triggered the disk alarm.
	ImagesPerDay   int64 `json:"ImagesPerDay"`
	DatabasePerDay int64 `json:"DatabasePerDay"`
}

func newState() state {
	return state{
		Stations: map[string]*station{},
		Cameras:  map[string]*liveCamera{},
		Failing:  map[string]time.Duration{},
		Resolved: map[string]time.Duration{},
	}
}

func (s *state) station(line, name string) *station {
	key := line + "\n" + name
	if s.Stations[key] == nil {
		s.Stations[key] = &station{Line: line, Name: name, Cameras: map[string]*camera{}}
	}
	return s.Stations[key]
}

// evaluator evaluates a group of alarm rules, and saves their state together. A Monitor has one evaluator for this
// node's disk, and another for all other rules.
type evaluator struct {
	tracker
	m        *Monitor
	node     string // node is this node's name in the disk evaluator, and "" in the other evaluator.
	settings string // digest of the rules
	shared   bool   // shared is true if other nodes use the same saved state.
	check    func(ctx context.Context, e *evaluator, elapsed time.Duration) error

	saved Checkpoint
	age   time.Duration // how long the saved checkpoint has been unchanged
	state state
	// urgent is true if the state must be saved at once. It is set for changes that could not be recomputed after a
	// crash.
	urgent bool

	// version is what Sources.Version returned just before the database was last read. The next read can be skipped
	// until Sources.Version returns something else.
	version string
	// unobservedVersion is like `version`, for the unobserved periods.
	unobservedVersion string
}

// step evaluates the rules once, and records any alarms that were raised or cleared. The argument `elapsed` is the time
// since the last step. Events that cannot be recorded stay in e.pending for the next step.
func (e *evaluator) step(ctx context.Context, elapsed time.Duration) error {
	readErr := e.syncChanged(ctx)
	if readErr != nil && e.node == "" { // only the disk can be checked without the database
		return readErr
	}
	e.age += elapsed
	if e.disabled() || e.isStandby() {
		return nil
	}
	checkErr := e.check(ctx, e, elapsed)
	if checkErr == nil {
		e.advance(elapsed, e.m.cfg.ClearAfter)
	}
	if readErr != nil {
		return readErr
	}
	if len(e.pending) > 0 || e.urgent || e.age >= saveInterval || e.saved.Settings != e.settings {
		return errors.Join(checkErr, e.save(ctx))
	}
	return checkErr
}

// disabled reports whether the evaluator has nothing to do: there are no alarm rules, and nothing is left over from
// earlier rules.
func (e *evaluator) disabled() bool {
	return e.settings == "" && e.saved.Settings == "" && len(e.pending) == 0
}

// isStandby reports whether another node is currently responsible for evaluating the rules.
func (e *evaluator) isStandby() bool {
	return e.shared && e.saved.Settings != "" && e.saved.Holder != e.m.cfg.Node && e.age < takeoverTimeout &&
		!e.knowsOfEnd(e.m.src.Cameras().Ended)
}

// syncChanged is like sync, but skips the database read if nothing has changed.
func (e *evaluator) syncChanged(ctx context.Context) error {
	version := e.m.src.Version()
	if version != "" && version == e.version {
		e.setActive(e.m.recorded)
		return nil
	}
	err := e.sync(ctx)
	if err == nil {
		e.version = version
	}
	return err
}

// sync reads the active alarms and the saved state from the database. If that state differs from e.saved, the evaluator
// switches to it. This happens:
//   - at startup
//   - after another node has saved its state
//   - after a database restore
//   - after a save that returned an error but was in fact committed
func (e *evaluator) sync(ctx context.Context) error {
	c, active, err := e.m.store.AlarmState(ctx, e.saved.Scope, e.saved.Token)
	if err != nil {
		return err
	}
	if c.Token != e.saved.Token {
		e.saved = c
		e.age = 0
		e.pending = nil
		e.unobservedVersion = ""
		e.state = newState()
		if err := json.Unmarshal([]byte(c.State), &e.state); err != nil && c.State != "" {
			e.m.log.Error("the saved state of the alarms cannot be read: active alarms stay, and counting starts anew",
				"error", err)
			e.state = newState()
		}
	}
	e.setActive(active)
	return nil
}

// setActive sets e.active to the given alarms, as read from the database, with the unsaved events in e.pending applied
// on top.
func (e *evaluator) setActive(active []alarm.Alarm) {
	e.m.recorded = active
	e.resolved = e.state.Resolved
	e.active = slices.DeleteFunc(applyEvents(active, e.pending),
		func(a alarm.Alarm) bool { return a.Node != e.node || a.Kind.HasNoRule() })
}

func (e *evaluator) save(ctx context.Context) error {
	text, err := json.Marshal(e.state)
	if err != nil {
		return err
	}
	c := e.saved
	c.Holder = e.m.cfg.Node
	c.Settings = e.settings
	c.State = string(text)
	if c == e.saved && len(e.pending) == 0 && !e.shared {
		e.age = 0
		e.urgent = false
		return nil
	}
	switch c.Token, err = e.m.store.SaveAlarmState(ctx, c, e.pending); {
	case errors.Is(err, inspection.ErrStale):
		return e.sync(ctx)
	case err != nil:
		return err
	}
	e.m.markRecorded(e.pending)
	e.saved = c
	e.age = 0
	e.urgent = false
	e.pending = nil
	return e.sync(ctx)
}

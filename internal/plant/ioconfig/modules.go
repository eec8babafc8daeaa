// Package ioconfig manages the I/O modules of the stations that have no PLC. It stores each module's settings as
// revisions of the plant's configuration, and runs a driver from package iomodule for each module. See ADR 0130.
package ioconfig

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/control"
	"github.com/assay-vision/assay/internal/line/iomodule"
	"github.com/assay-vision/assay/internal/plant/revisions"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Deps contains the dependencies of Modules.
type Deps struct {
	Plant *revisions.Log
	// Router returns the router for inspection requests. It is a function because the router's stations are created
	// after Modules.
	Router  func() *control.Router
	InSetup func(line, station string) bool
	// Takeover returns a message while a restored node may not connect to any module, and otherwise "". The node delays
	// the feature's background work for that time.
	Takeover func() string
	// Apply refreshes this node's list of armed stations, which inspect a part when a controller asks. It blocks until
	// the list is up to date.
	Apply func(context.Context)
}

// Modules manages the I/O modules of all stations. It is safe for concurrent use.
type Modules struct {
	deps    Deps
	changed syncutil.Broadcast

	mu sync.Mutex
	// drivers contains the running driver of each station. Only Modules.run modifies the map.
	drivers map[arming.Name]runningDriver
}

// runningDriver is the driver for one revision of a module's settings.
type runningDriver struct {
	*iomodule.Driver
	digest string
	stop   func() // stop ends the driver, and waits until it has switched the module's outputs off.
}

// New returns a Modules that is not yet connected to any I/O module. To connect, the node starts the feature returned
// by [Modules.Feature].
func New(deps Deps) *Modules {
	return &Modules{deps: deps, drivers: map[arming.Name]runningDriver{}}
}

// stored is the JSON form in which a station's I/O module settings are saved. Module is nil if the module has been
// removed.
type stored struct {
	Module *iomodule.Config `json:"module"`
}

// configOf returns the settings in a revision, or nil if the station has no module.
func configOf(r inspection.ConfigRevision) *iomodule.Config {
	var body stored
	if len(r.Body) > 0 && json.Unmarshal(r.Body, &body) != nil {
		// Returning nil would mean that the station has no I/O module, and it would inspect without one. An empty
		// Config makes it report "not ready" instead.
		return &iomodule.Config{}
	}
	return body.Module
}

func stationOf(r inspection.ConfigRevision) arming.Name {
	line, station, _ := strings.Cut(r.Name, "/")
	return arming.Name{Line: line, Station: station}
}

func (m *Modules) active(name arming.Name) inspection.ConfigRevision {
	return m.deps.Plant.Active(inspection.RevisionIO, name.String())
}

// Stations returns the stations that have an I/O module. Every node must treat them as armed stations, which inspect a
// part only when requested.
func (m *Modules) Stations() (names []arming.Name) {
	for _, r := range m.deps.Plant.AllActive(inspection.RevisionIO) {
		if configOf(r) != nil {
			names = append(names, stationOf(r))
		}
	}
	return names
}

// Problem describes what is wrong with a station's I/O module, or returns "". Connection problems are reported only on
// the node that has the station's lease. The call does not contact the module.
func (m *Modules) Problem(name arming.Name) string {
	cfg := configOf(m.active(name))
	if cfg == nil {
		return ""
	}
	holder, inCluster := m.deps.Router().Stations.Holder(name.Line, name.Station)
	if problem := m.signals(name).GetProblem(); problem != "" && (!inCluster || holder.Confirmed) {
		return problem
	}
	return cfg.WatchdogProblem()
}

func (m *Modules) warnings(context.Context) (warnings []inspection.Problem) {
	for _, r := range m.deps.Plant.AllActive(inspection.RevisionIO) {
		if cfg := configOf(r); cfg != nil && cfg.WatchdogTestOutput == nil {
			warnings = append(warnings, inspection.Problemf("WATCHDOG_NOT_TESTED",
				"station %s would not notice if its I/O module lost the watchdog in a "+
					"power cut: enter a watchdog test output on the station's page", r.Name).
				With("station", r.Name))
		}
	}
	return warnings
}

func (m *Modules) driver(name arming.Name) runningDriver {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.drivers[name]
}

func (m *Modules) signals(name arming.Name) *assayv1.IoSignals {
	if d := m.driver(name); d.Driver != nil {
		return d.Signals()
	}
	if problem := m.deps.Takeover(); problem != "" {
		return &assayv1.IoSignals{Problem: problem}
	}
	return iomodule.Connecting()
}

// run keeps one driver running for each configured I/O module, until ctx ends. It restarts a driver when its settings
// change.
func (m *Modules) run(ctx context.Context) {
	for {
		changed := m.deps.Plant.Changed()
		for name, d := range m.drivers {
			if ctx.Err() != nil || d.digest != m.active(name).Digest {
				d.stop()
				m.mu.Lock()
				delete(m.drivers, name)
				m.mu.Unlock()
			}
		}
		if ctx.Err() != nil && len(m.drivers) == 0 {
			return
		}
		for _, r := range m.deps.Plant.AllActive(inspection.RevisionIO) {
			if cfg := configOf(r); cfg != nil && m.driver(stationOf(r)).Driver == nil {
				m.start(ctx, r, cfg)
			}
		}
		m.changed.Notify()
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

func (m *Modules) start(ctx context.Context, r inspection.ConfigRevision, cfg *iomodule.Config) {
	router := m.deps.Router()
	deps := iomodule.Deps{Stations: router.Stations, Handshakes: router.Handshakes(), Dial: iomodule.DialTCP}
	driver := iomodule.New(stationOf(r), *cfg, deps)
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { driver.Run(ctx) })
	m.mu.Lock()
	defer m.mu.Unlock()
	m.drivers[stationOf(r)] = runningDriver{Driver: driver, digest: r.Digest, stop: func() {
		cancel()
		running.Wait()
	}}
}

// awaitDriver waits until a station's driver is running with the given revision of its settings, and returns the
// driver.
func (m *Modules) awaitDriver(ctx context.Context, name arming.Name, revision int) (*iomodule.Driver, error) {
	if problem := m.deps.Takeover(); problem != "" {
		return nil, errors.New(problem)
	}
	if err := m.deps.Plant.Sync(ctx); err != nil {
		return nil, err
	}
	for {
		changed := m.changed.Next()
		active := m.active(name)
		if active.Number != revision || configOf(active) == nil {
			return nil, errors.New("the settings of the I/O module have just changed: run the test again")
		}
		if d := m.driver(name); d.digest == active.Digest {
			return d.Driver, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

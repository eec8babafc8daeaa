package ioconfig

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/iomodule"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	noStep       = assayv1.WiringStep_WIRING_STEP_UNSPECIFIED
	watchdogStep = assayv1.WiringStep_WIRING_STEP_WATCHDOG
	testReason   = "wiring test"
)

// Feature returns the API feature that configures, tests and drives the I/O modules.
func (m *Modules) Feature() api.Feature {
	return api.Feature{Run: m.run, Warnings: m.warnings, Mount: func(host *api.Host) {
		assayv1.RegisterIoModuleServiceServer(host.GRPC, handlers{Host: host, Modules: m})
		assayv1.RegisterIoHolderServiceServer(host.GRPC, handlers{Host: host, Modules: m})
	}}
}

type handlers struct {
	assayv1.UnsafeIoModuleServiceServer
	assayv1.UnsafeIoHolderServiceServer
	*api.Host
	*Modules
}

func (s handlers) GetIoModule(ctx context.Context, r *assayv1.GetIoModuleRequest) (*assayv1.StationIo, error) {
	line, station, err := api.NamedStation(ctx, r)
	if err != nil {
		return nil, err
	}
	return s.describe(ctx, arming.Name{Line: line, Station: station}), nil
}

func (s handlers) SetIoModule(ctx context.Context, r *assayv1.SetIoModuleRequest) (*assayv1.StationIo, error) {
	line, station, err := api.NamedStation(ctx, r)
	by := api.AuthorName(ctx, r.GetBy())
	if err := cmp.Or(err, api.ValidateChange(by, r.GetReason())); err != nil {
		return nil, err
	}
	if strings.Contains(line, "/") {
		return nil, fmt.Errorf("%w: the line's name contains a slash: rename the line", inspection.ErrInvalid)
	}
	name := arming.Name{Line: line, Station: station}
	cfg, err := toConfig(r.GetModule())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", inspection.ErrInvalid, err)
	}
	// The measured watchdog time is carried over from the old settings below. Sync first, because another node may have
	// just saved that time.
	if err := s.deps.Plant.Sync(ctx); err != nil {
		return nil, err
	}
	if old := configOf(s.active(name)); cfg != nil && old != nil && cfg.SameWatchdog(old) {
		cfg.Watchdog = old.Watchdog
	}
	change := inspection.ConfigChange{Base: int(r.GetBase()), Author: by, Reason: r.GetReason()}
	if err := s.save(ctx, name, cfg, change, func() error { return s.check(name, cfg) }); err != nil {
		return nil, err
	}
	m := s.describe(ctx, name)
	if warning := s.Behind.Warning(ctx); warning != nil {
		m.Warnings = append(m.Warnings, warning.GetText())
	}
	return m, nil
}

// check returns an error if a station's I/O module may not be changed to cfg. The station must be in setup mode, and no
// other station may use the same module.
func (s handlers) check(name arming.Name, cfg *iomodule.Config) error {
	if !s.deps.InSetup(name.Line, name.Station) {
		return fmt.Errorf("%w: changing the I/O module interrupts the station: switch %s to setup mode first",
			inspection.ErrRefused, name)
	}
	for _, r := range s.deps.Plant.AllActive(inspection.RevisionIO) {
		if other := configOf(r); cfg != nil && other != nil && stationOf(r) != name && cfg.SameModule(other) {
			return fmt.Errorf("%w: station %s uses this module, and its requests would keep the watchdog from "+
				"tripping: give each station its own module", inspection.ErrRefused, r.Name)
		}
	}
	return nil
}

// save stores cfg as a new revision of the station's I/O module settings, and applies it. The caller must set the
// fields Base, Author and Reason of `change`.
func (s handlers) save(
	ctx context.Context,
	name arming.Name,
	cfg *iomodule.Config,
	change inspection.ConfigChange,
	check func() error,
) error {
	change.Kind = inspection.RevisionIO
	change.Name = name.String()
	change.Body = []byte(inspection.AuditJSON(stored{cfg}))
	change.Digest = fmt.Sprintf("%x", sha256.Sum256(change.Body))
	if _, err := s.deps.Plant.SubmitIf(ctx, check, change); err != nil {
		return err
	}
	s.deps.Apply(ctx)
	return nil
}

func (s handlers) TestIoModule(ctx context.Context, r *assayv1.TestIoModuleRequest) (*assayv1.StationIo, error) {
	line, station, err := api.NamedStation(ctx, r)
	by := api.AuthorName(ctx, r.GetBy())
	if err := cmp.Or(err, api.ValidateChange(by, testReason)); err != nil {
		return nil, err
	}
	name := arming.Name{Line: line, Station: station}
	active := s.active(name)
	cfg := configOf(active)
	switch {
	case r.GetStep() <= noStep || r.GetStep() > watchdogStep:
		return nil, fmt.Errorf("%w: the step is missing: give one such as %s", inspection.ErrInvalid, watchdogStep)
	case cfg == nil:
		return nil, fmt.Errorf("I/O module of %s: %w: connect one first", name, inspection.ErrNotFound)
	case !s.deps.InSetup(line, station):
		return nil, fmt.Errorf("%w: %w", inspection.ErrRefused, iomodule.ErrNotInSetup)
	}
	s.Audit.Record(ctx, inspection.AuditEntry{
		Action:  "io.test",
		Subject: name.String(),
		Detail:  r.GetStep().String(),
		Actor:   inspection.Actor{Name: by},
	})
	resp, err := s.askHolder(ctx, active, r.GetStep())
	if err != nil {
		return nil, err
	}
	if resp.GetFailure() != "" {
		return nil, fmt.Errorf("%w: %s", inspection.ErrRefused, resp.GetFailure())
	}
	if r.GetStep() == watchdogStep {
		cfg.Watchdog = proto.ToDuration(resp.GetWatchdog())
		change := inspection.ConfigChange{Base: active.Number, Author: by, Reason: testReason}
		if err := s.save(ctx, name, cfg, change, nil); err != nil {
			return nil, err
		}
		if cfg.Watchdog == 0 {
			return nil, fmt.Errorf("%w: OK was still on after %v of silence: enable or shorten the module's watchdog, "+
				"make off its safe state, and let no other program poll the module",
				inspection.ErrRefused, cfg.PartChange)
		}
	}
	return s.describe(ctx, name), nil
}

// askHolder reads an I/O module's signals, and optionally runs one step of its wiring test. The request goes to the
// node that has the station's lease, which may be this node.
func (s handlers) askHolder(
	ctx context.Context,
	active inspection.ConfigRevision,
	step assayv1.WiringStep,
) (*assayv1.ForwardIoResponse, error) {
	name := stationOf(active)
	req := &assayv1.ForwardIoRequest{Line: name.Line, Station: name.Station, Step: step, Revision: int32(active.Number)}
	router := s.deps.Router()
	if s.deps.InSetup(name.Line, name.Station) {
		// Let this node acquire the station's lease even without a camera, so that the wiring can be tested first.
		router.Stations.NoteController(name.Line, name.Station)
	}
	if holder, _ := router.Stations.Holder(name.Line, name.Station); holder.Node != "" && !holder.Here {
		return router.ForwardIO(ctx, holder.Node, req)
	}
	return s.ForwardIo(ctx, req)
}

func (s handlers) ForwardIo(ctx context.Context, r *assayv1.ForwardIoRequest) (*assayv1.ForwardIoResponse, error) {
	name := arming.Name{Line: r.GetLine(), Station: r.GetStation()}
	resp := &assayv1.ForwardIoResponse{}
	if r.GetStep() != noStep {
		var watchdog time.Duration
		driver, err := s.awaitDriver(ctx, name, int(r.GetRevision()))
		if err == nil {
			watchdog, err = driver.Test(ctx, r.GetStep())
		}
		if err != nil {
			resp.Failure = err.Error()
		}
		resp.Watchdog = proto.FromDuration(watchdog)
	}
	resp.Signals = s.signals(name)
	return resp, nil
}

func (s handlers) describe(ctx context.Context, name arming.Name) *assayv1.StationIo {
	active := s.active(name)
	m := &assayv1.StationIo{Revision: int32(active.Number)}
	cfg := configOf(active)
	if cfg == nil {
		return m
	}
	m.Module = fromConfig(cfg)
	m.Watchdog = proto.FromDuration(cfg.Watchdog)
	resp, err := s.askHolder(ctx, active, noStep)
	m.Signals = resp.GetSignals()
	if err != nil {
		m.Signals = &assayv1.IoSignals{Problem: err.Error()}
	}
	return m
}

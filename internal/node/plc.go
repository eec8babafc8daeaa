package node

import (
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/control"
	"github.com/assay-vision/assay/internal/line/plc"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/plant/ioconfig"
	"github.com/assay-vision/assay/internal/plant/plcports"
	"github.com/assay-vision/assay/internal/plant/settings"
	"github.com/assay-vision/assay/internal/server/api"
)

// armingConfig returns the configuration for armed stations, which inspect a part only on request. A station is armed
// if the settings list it, or if it has a PLC port or an I/O module.
func (n *Node) armingConfig(v *settings.Values) arming.Config {
	return arming.Config{
		Stations: slices.Concat(v.Arming.Names(), n.plcPorts.Stations(), n.ioModules.Stations()),
		Timeout:  v.Arming.Timeout,
		Settle:   v.Arming.Settle,
		Recipes:  n.recipeRevision,
	}
}

// unlistedProblem returns a message if, in a cluster, a station is armed only by a PLC port in this node's own
// configuration file. Otherwise it returns "". The other nodes do not know that such a station is armed, so they accept
// unary calls for it, and the PLC could get an OK that rests on an uploaded file.
func (n *Node) unlistedProblem(name arming.Name) string {
	if n.cfg.Record.URL == "" || !slices.Contains(n.cfg.PLC.Stations(), name) {
		return ""
	}
	knownToAll := slices.Concat(n.settings.Current().Arming.Names(), n.plcPorts.PlantStations(), n.ioModules.Stations())
	if slices.Contains(knownToAll, name) {
		return ""
	}
	return fmt.Sprintf("the PLC of station %s gets no OK, because only this node knows that the station is armed, and "+
		"other nodes would accept single calls for it: add the station to the plant's arming.stations", name)
}

// checkForController is checkInterlock for the questions of a PLC or another line controller. It returns ErrRefused for
// a station that has an unlistedProblem.
func (n *Node) checkForController(ctx context.Context, q interlock.Question) (interlock.Decision, error) {
	if why := n.unlistedProblem(arming.Name{Line: q.Line, Station: q.Station}); why != "" {
		return interlock.Decision{}, fmt.Errorf("%w: %s", inspection.ErrRefused, why)
	}
	return n.checkInterlock(ctx, q)
}

// configureArming updates the list of stations that take inspection requests. Only then does it open the PLC ports, so
// that no PLC connects before its station exists.
func (n *Node) configureArming(_ context.Context, v *settings.Values) error {
	c := n.armingConfig(v)
	if !slices.Equal(c.Stations, n.armed.Stations) || c.Timeout != n.armed.Timeout || c.Settle != n.armed.Settle {
		n.stations.Configure(c)
		n.armed = c
	}
	return n.plcPorts.Open(n.plc) //nolint:contextcheck // ports outlive this call
}

func (n *Node) openArming(context.Context) error {
	c := n.armingConfig(n.settings.Current())
	n.armed = c
	n.stations = arming.New(c, n.armingCluster(), n.store, n.recorder(), n.checkForController, n.log, n.reg)
	n.onClose(n.stations.Close)
	return nil
}

// recipeRevision returns the given revision of a recipe, or nil if it is not found. The active revision is read from
// memory. It implements arming.Recipes.
func (n *Node) recipeRevision(ctx context.Context, name string, revision int) *inspection.Recipe {
	if name == "" || revision == 0 {
		return nil
	}
	if r, _, _ := n.catalog.Resolve(name); r != nil && r.Revision == revision {
		return r
	}
	status, _, _ := n.catalog.Recipe(ctx, name, revision)
	return status.Recipe
}

// plcPlant implements plc.Plant.
type plcPlant struct {
	*jobOrders
	n *Node
}

func (p plcPlant) Status(line, name string) readiness.StationStatus {
	return p.n.stationStatus(station{line, name}, p.n.cameras.ListByStation(line, name))
}

func (p plcPlant) Alarms(line, station string) uint16 { return p.n.alarms.Bits(line, station) }

func (p plcPlant) Recipe(name string) inspection.RecipeStatus {
	return p.n.catalog.StatusForFrames(name)
}

func (p plcPlant) NameOfNumber(number uint16) (string, error) {
	return p.n.catalog.NameOfNumber(number)
}

func (p plcPlant) Submit(ctx context.Context, o inspection.JobOrder) (inspection.JobOrder, error) {
	jobs := api.JobService{JobOrders: p.jobOrders, Catalog: p.n.catalog, Cameras: p.n.cameras}
	return jobs.Submit(ctx, o)
}

func (n *Node) newIOModules() *ioconfig.Modules {
	return ioconfig.New(ioconfig.Deps{
		Plant:    n.plant,
		Router:   func() *control.Router { return new(n.stationRouter()) },
		InSetup:  n.store.InSetup,
		Takeover: n.takeover.Problem,
		Apply:    plantSettings{n.settings, n}.updateFollowers,
	})
}

func (n *Node) newPLCPorts() *plcports.Ports {
	return plcports.New(plcports.Deps{
		Node:       n.cfg.Name(),
		Standalone: n.cfg.Record.URL == "",
		Plant:      n.plant,
		FromFile:   n.cfg.PLC.Endpoints(),
		Nodes:      func() []string { return append([]string{n.cfg.Name()}, modelPeers{n}.Nodes()...) },
		InSetup:    n.store.InSetup,
		Apply:      plantSettings{n.settings, n}.updateFollowers,
	})
}

func (n *Node) openPLC(context.Context) error {
	cfg := plc.Config{Router: new(n.stationRouter()), Plant: plcPlant{n.jobs, n}, Templates: n.cfg.PLC.Text.Templates()}
	n.plc = plc.New(cfg, n.log)
	n.onClose(func(context.Context) error {
		n.plc.Close() //nolint:contextcheck // it opens no port
		return nil
	})
	return n.plcPorts.Open(n.plc) //nolint:contextcheck // ports outlive this call
}

package node

import (
	"context"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/plc"
	"github.com/assay-vision/assay/internal/plant/settings"
	"github.com/assay-vision/assay/internal/server/api"
)

// armingConfig lists the plant's armed stations, and those that have a PLC at this node.
func (n *Node) armingConfig(v *settings.Values) arming.Config {
	return arming.Config{
		Stations: append(v.Arming.Names(), n.cfg.PLC.Stations()...),
		Timeout:  v.Arming.Timeout,
		Settle:   v.Arming.Settle,
		Recipes:  n.recipeRevision,
	}
}

func (n *Node) configureArming(_ context.Context, v *settings.Values) error {
	n.stations.Configure(n.armingConfig(v))
	return nil
}

func (n *Node) openArming(context.Context) error {
	c := n.armingConfig(n.settings.Current())
	n.stations = arming.New(c, n.armingCluster(), n.store, n.recorder(), n.log, n.reg)
	n.onClose(n.stations.Close)
	return nil
}

// armedParts makes the interlock aware of requests and faults that are not in the store yet.
type armedParts struct {
	api.Parts
	stations *arming.Stations
}

func (p armedParts) LatestRun(ctx context.Context, line, station, serial string) (inspection.Part, error) {
	return p.stations.LatestRun(ctx, line, station, serial)
}

// recipeRevision implements arming.Recipes. The active revision costs no I/O.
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

func (p plcPlant) Status(line, name string) inspection.StationStatus {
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

func (n *Node) openPLC(context.Context) (err error) {
	c := n.cfg.PLC
	cfg := plc.Config{
		Router:    new(n.stationRouter()),
		Modbus:    c.Modbus.Listen,
		Units:     map[uint8]plc.Unit{},
		Plant:     plcPlant{n.jobs, n},
		Text:      map[string]*arming.Station{},
		Templates: c.Text.Templates(),
	}
	if cfg.Allow, err = plc.ParseAllow(c.Allow); err != nil {
		return err
	}
	for _, s := range c.Modbus.Stations {
		cfg.Units[uint8(s.Unit)] = plc.Unit{
			Station: n.stations.Station(s.Line, s.Station),
			Format:  plc.StringFormat{LowByteFirst: s.ByteOrder == config.LowByteFirst, S7Header: s.S7Header},
		}
	}
	for _, s := range c.Text.Stations {
		cfg.Text[s.Listen] = n.stations.Station(s.Line, s.Station)
	}
	if n.plc, err = plc.Listen(cfg, n.log); err != nil { //nolint:contextcheck // it runs until its Close
		return err
	}
	n.onClose(func(context.Context) error { return n.plc.Close() })
	return nil
}

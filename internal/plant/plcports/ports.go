// Package plcports manages the ports through which PLCs talk to stations. It stores each station's
// ports as revisions of the plant's configuration, and opens the ports that belong to this node.
package plcports

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/plc"
	"github.com/assay-vision/assay/internal/line/plcdata"
	"github.com/assay-vision/assay/internal/plant/revisions"
)

// Deps holds the dependencies of Ports.
type Deps struct {
	Node       string
	Standalone bool
	Plant      *revisions.Log
	FromFile   []plc.Endpoint

	Nodes   func() []string // returns the running nodes, this node first
	InSetup func(line, station string) bool
	// Apply makes this node use the changed PLC port settings. It returns after configuring the stations and calling
	// Ports.Open.
	Apply func(context.Context)
}

// Ports manages the network ports on which the node serves PLCs. It reads their settings from the local revision log,
// not from the database. It is safe for concurrent use.
type Ports struct {
	deps Deps
	// problems lists, for each station, why its ports could not be opened.
	problems atomic.Pointer[map[arming.Name][]inspection.Problem]
	adapter  atomic.Pointer[adapterPorts]
}

// port is the configuration of one PLC port. Ports are stored as a JSON array in the Body of an
// inspection.ConfigRevision.
type port struct {
	Node         string         `json:"node"`
	Protocol     plc.Protocol   `json:"protocol"`
	Listen       string         `json:"listen"`
	Allow        []netip.Prefix `json:"allow"`
	Unit         uint8          `json:"unit,omitempty"`
	LowByteFirst bool           `json:"low_byte_first,omitempty"`
	S7Header     bool           `json:"s7_header,omitempty"`
	LogixHeader  bool           `json:"logix_header,omitempty"`
}

func (p port) endpoint(station arming.Name) plc.Endpoint {
	return plc.Endpoint{
		Station:  station,
		Protocol: p.Protocol,
		Listen:   p.Listen,
		Allow:    p.Allow,
		Unit:     p.Unit,
		Format:   p.format(),
	}
}

func (p port) format() plcdata.StringFormat {
	return plcdata.StringFormat{LowByteFirst: p.LowByteFirst, S7Header: p.S7Header, LogixHeader: p.LogixHeader}
}

// New returns a Ports. No port is opened until Open is called.
func New(deps Deps) *Ports {
	p := &Ports{deps: deps}
	p.problems.Store(&map[arming.Name][]inspection.Problem{})
	p.adapter.Store(&adapterPorts{})
	return p
}

// noPorts is the revision body for a station without ports.
const noPorts = "[]\n"

func stationOf(r inspection.ConfigRevision) arming.Name {
	line, station, _ := strings.Cut(r.Name, "/")
	return arming.Name{Line: line, Station: station}
}

func portsOf(r inspection.ConfigRevision) (ports []port) {
	// Treat an unreadable body as an empty list of ports. The station then still counts as PLC-controlled.
	_ = json.Unmarshal(r.Body, &ports)
	return ports
}

// Stations returns the stations that have a PLC port. The node must run them as armed stations, which inspect a part
// only on request.
func (p *Ports) Stations() (names []arming.Name) {
	for _, e := range p.deps.FromFile {
		names = append(names, e.Station)
	}
	return append(names, p.PlantStations()...)
}

// PlantStations returns the stations that have a PLC port in the plant's configuration, which all nodes know. It leaves
// out the ports from this node's own configuration file.
func (p *Ports) PlantStations() (names []arming.Name) {
	for _, r := range p.deps.Plant.AllActive(inspection.RevisionPLC) {
		if string(r.Body) != noPorts {
			names = append(names, stationOf(r))
		}
	}
	return names
}

// endpoints returns a node's PLC endpoints from the database, other than those of the station `except`. For the local
// node, it adds the endpoints from the settings file. It cannot see other nodes' files.
func (p *Ports) endpoints(node string, except arming.Name) (all []plc.Endpoint) {
	if node == p.deps.Node {
		all = slices.Clone(p.deps.FromFile)
	}
	for _, r := range p.deps.Plant.AllActive(inspection.RevisionPLC) {
		for _, one := range portsOf(r) {
			if stationOf(r) != except && p.nodeOf(one) == node {
				all = append(all, one.endpoint(stationOf(r)))
			}
		}
	}
	return all
}

// nodeOf returns the name of the node that serves a port. A standalone node serves all ports, so that they keep working
// if the node is renamed, for example after a restore. EtherNet/IP ports also count as local, because the adapter may
// call any node.
func (p *Ports) nodeOf(one port) string {
	if p.deps.Standalone || one.Protocol == plc.EtherNetIP {
		return p.deps.Node
	}
	return one.Node
}

// Open configures server with this node's PLC ports. Call it again to apply changes or to retry.
//
// If a port from the node's settings file fails, Open returns an error. If a port that was set up in the console fails,
// there is only a warning, because the user needs a running node to correct the port.
func (p *Ports) Open(server *plc.Server) error {
	endpoints := p.endpoints(p.deps.Node, arming.Name{})
	errs := server.Configure(endpoints)
	problems := map[arming.Name][]inspection.Problem{}
	adapter := adapterPorts{server: server}
	for i, e := range endpoints {
		if errs[i] != nil {
			problems[e.Station] = append(problems[e.Station],
				inspection.Problemf("PLC_PORT_CLOSED", "%v", errs[i]).With("station", e.Station))
		} else if e.Protocol == plc.EtherNetIP {
			adapter.endpoints = append(adapter.endpoints, e)
		}
	}
	p.adapter.Store(&adapter)
	p.problems.Store(&problems)
	return errors.Join(errs[:len(p.deps.FromFile)]...)
}

func (p *Ports) warnings(context.Context) []inspection.Problem {
	all := slices.Concat(slices.Collect(maps.Values(*p.problems.Load()))...)
	return inspection.SortProblems(all)
}

// check validates a station's new PLC ports. It looks for conflicts with other ports, and tries to open the ports
// assigned to this node. A station may gain its first port or lose its last port only in setup mode.
func (p *Ports) check(ctx context.Context, station arming.Name, ports []port) error {
	before := portsOf(p.deps.Plant.Active(inspection.RevisionPLC, station.String()))
	if (len(before) == 0) != (len(ports) == 0) && !p.deps.InSetup(station.Line, station.Station) {
		return fmt.Errorf("%w: a station with a PLC passes only the parts that the PLC announces: "+
			"switch %s to setup mode first", inspection.ErrRefused, station)
	}
	added := map[string][]plc.Endpoint{}
	for _, one := range ports {
		hadNode := slices.ContainsFunc(before, func(old port) bool { return old.Node == one.Node && old.Node != "" })
		if nodes := p.deps.Nodes(); one.Protocol != plc.EtherNetIP && !hadNode && !slices.Contains(nodes, one.Node) {
			return fmt.Errorf("%w: no running node is named %.80q: name one of %s",
				inspection.ErrInvalid, one.Node, strings.Join(nodes, ", "))
		}
		node := p.nodeOf(one)
		e := one.endpoint(station)
		others := append(p.endpoints(node, station), added[node]...)
		if i := slices.IndexFunc(others, e.Conflicts); i >= 0 {
			return fmt.Errorf(
				"%w: %s conflicts with %s: change its port or unit id",
				inspection.ErrRefused,
				e,
				others[i],
			)
		}
		added[node] = append(added[node], e)
	}
	return p.tryBinding(ctx, added[p.deps.Node])
}

// tryBinding checks that the endpoints can be opened by briefly listening on them. It skips ports that this node
// already uses.
func (p *Ports) tryBinding(ctx context.Context, endpoints []plc.Endpoint) error {
	for _, e := range endpoints {
		usesPort := func(own plc.Endpoint) bool { return own.Listen == e.Listen || own.Conflicts(e) }
		if e.Protocol == plc.EtherNetIP || slices.ContainsFunc(p.endpoints(p.deps.Node, arming.Name{}), usesPort) {
			continue
		}
		listener, err := e.Bind(ctx)
		if err != nil {
			return fmt.Errorf("%w: %w", inspection.ErrRefused, err)
		}
		_ = listener.Close() // The listener was only a test, so an error from Close does not matter.
	}
	return nil
}

// Package plcports keeps the stations' PLC ports as revisions of the plant's configuration, and opens those of its
// node. See ADR 0103.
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
	"github.com/assay-vision/assay/internal/plant/revisions"
)

// Deps holds the dependencies of Ports.
type Deps struct {
	Node       string
	Standalone bool
	Plant      *revisions.Log
	FromFile   []plc.Endpoint

	Nodes   func() []string // the running ones, this one first
	InSetup func(line, station string) bool
	Apply   func(context.Context) // returns when this node has armed the stations and called Open
}

// Ports reads ports without the database. It is safe for concurrent use.
type Ports struct {
	deps     Deps
	problems atomic.Pointer[map[arming.Name][]string] // of the last Open
}

// port is an element of a revision's body.
type port struct {
	Node         string         `json:"node"`
	Protocol     plc.Protocol   `json:"protocol"`
	Listen       string         `json:"listen"`
	Allow        []netip.Prefix `json:"allow"`
	Unit         uint8          `json:"unit,omitempty"`
	LowByteFirst bool           `json:"low_byte_first,omitempty"`
	S7Header     bool           `json:"s7_header,omitempty"`
}

func (p port) endpoint(station arming.Name) plc.Endpoint {
	return plc.Endpoint{
		Station:  station,
		Protocol: p.Protocol,
		Listen:   p.Listen,
		Allow:    p.Allow,
		Unit:     p.Unit,
		Format:   plc.StringFormat{LowByteFirst: p.LowByteFirst, S7Header: p.S7Header},
	}
}

// New returns the ports in a log. It opens none.
func New(deps Deps) *Ports {
	p := &Ports{deps: deps}
	p.problems.Store(&map[arming.Name][]string{})
	return p
}

// noPorts is the body of a station without ports.
const noPorts = "[]\n"

func stationOf(r inspection.Revision) arming.Name {
	line, station, _ := strings.Cut(r.Name, "/")
	return arming.Name{Line: line, Station: station}
}

func portsOf(r inspection.Revision) (ports []port) {
	_ = json.Unmarshal(r.Body, &ports) // a body that cannot be read leaves its station armed, without a port
	return ports
}

// Stations returns those that this node must arm.
func (p *Ports) Stations() (names []arming.Name) {
	for _, e := range p.deps.FromFile {
		names = append(names, e.Station)
	}
	for _, r := range p.deps.Plant.AllActive(inspection.RevisionPLC) {
		if string(r.Body) != noPorts {
			names = append(names, stationOf(r))
		}
	}
	return names
}

// endpoints returns those of a node, as far as this one knows them. It leaves out the revision of one station.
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

// nodeOf lets a single node keep its ports under another name, as after a restore on another machine.
func (p *Ports) nodeOf(one port) string {
	if p.deps.Standalone {
		return p.deps.Node
	}
	return one.Node
}

// Open gives a server this node's ports. Call it again to follow a change, and to retry. The error is that of the ports
// in the node's file. The others become warnings: they are mended on the page, which needs the node.
func (p *Ports) Open(server *plc.Server) error {
	endpoints := p.endpoints(p.deps.Node, arming.Name{})
	errs := server.Configure(endpoints)
	problems := map[arming.Name][]string{}
	for i, e := range endpoints {
		if errs[i] != nil {
			problems[e.Station] = append(problems[e.Station], errs[i].Error())
		}
	}
	p.problems.Store(&problems)
	return errors.Join(errs[:len(p.deps.FromFile)]...)
}

func (p *Ports) warnings(context.Context) []string {
	all := slices.Concat(slices.Collect(maps.Values(*p.problems.Load()))...)
	slices.Sort(all)
	return all
}

// check refuses a station's new ports if they would disturb another station, or stop this one.
func (p *Ports) check(ctx context.Context, station arming.Name, ports []port) error {
	before := portsOf(p.deps.Plant.Active(inspection.RevisionPLC, station.String()))
	if (len(before) == 0) != (len(ports) == 0) && !p.deps.InSetup(station.Line, station.Station) {
		return fmt.Errorf("%w: a station with a PLC passes only the parts that the PLC announces: "+
			"switch %s to setup mode first", inspection.ErrRefused, station)
	}
	added := map[string][]plc.Endpoint{}
	for _, one := range ports {
		hadNode := slices.ContainsFunc(before, func(old port) bool { return old.Node == one.Node })
		if nodes := p.deps.Nodes(); !hadNode && !slices.Contains(nodes, one.Node) {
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

// tryBinding opens and closes the ports that this node does not have yet.
func (p *Ports) tryBinding(ctx context.Context, endpoints []plc.Endpoint) error {
	for _, e := range endpoints {
		usesPort := func(own plc.Endpoint) bool { return own.Listen == e.Listen || own.Conflicts(e) }
		if slices.ContainsFunc(p.endpoints(p.deps.Node, arming.Name{}), usesPort) {
			continue
		}
		listener, err := e.Bind(ctx)
		if err != nil {
			return fmt.Errorf("%w: %w", inspection.ErrRefused, err)
		}
		_ = listener.Close() // it has accepted nothing
	}
	return nil
}

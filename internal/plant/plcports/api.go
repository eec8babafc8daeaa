package plcports

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"math"
	"net/netip"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/plc"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	maxPorts   = 16
	maxAllowed = 64
)

// Feature returns the API feature that manages PLC ports and warns about ports that could not be opened.
func (p *Ports) Feature() api.Feature {
	return api.Feature{Warnings: p.warnings, Mount: func(host *api.Host) {
		assayv1.RegisterPlcPortServiceServer(host.GRPC, handlers{Host: host, Ports: p})
		assayv1.RegisterAdapterServiceServer(host.GRPC, adapterHandlers{Ports: p})
	}}
}

type handlers struct {
	assayv1.UnsafePlcPortServiceServer
	*api.Host
	*Ports
}

func (s handlers) GetPlcPorts(ctx context.Context, r *assayv1.GetPlcPortsRequest) (*assayv1.PlcPorts, error) {
	line, station, err := api.NamedStation(ctx, r)
	if err != nil {
		return nil, err
	}
	return s.describe(arming.Name{Line: line, Station: station}), nil
}

func (s handlers) SetPlcPorts(ctx context.Context, r *assayv1.SetPlcPortsRequest) (*assayv1.PlcPorts, error) {
	line, station, err := api.NamedStation(ctx, r)
	by := api.AuthorName(ctx, r.GetBy())
	if err := cmp.Or(err, api.ValidateChange(by, r.GetReason())); err != nil {
		return nil, err
	}
	if strings.Contains(line, "/") || len(r.GetPorts()) > maxPorts {
		return nil, fmt.Errorf("%w: give a line without a slash, and at most %d ports", inspection.ErrInvalid, maxPorts)
	}
	ports := make([]port, len(r.GetPorts()))
	for i, m := range r.GetPorts() {
		if ports[i], err = toPort(m); err != nil {
			return nil, fmt.Errorf("%w: %w", inspection.ErrInvalid, err)
		}
	}
	name := arming.Name{Line: line, Station: station}
	body := []byte(inspection.AuditJSON(ports))
	_, err = s.deps.Plant.SubmitIf(ctx, func() error { return s.check(ctx, name, ports) }, inspection.ConfigChange{
		Kind:   inspection.RevisionPLC,
		Name:   name.String(),
		Base:   int(r.GetBase()),
		Digest: fmt.Sprintf("%x", sha256.Sum256(body)),
		Body:   body,
		Author: by,
		Reason: r.GetReason(),
	})
	if err != nil {
		return nil, err
	}
	s.deps.Apply(ctx)
	m := s.describe(name)
	if warning := s.Behind.Warning(ctx); warning != nil {
		m.Warnings = append(m.Warnings, warning.GetText())
	}
	return m, nil
}

func toPort(m *assayv1.PlcPort) (p port, _ error) {
	p = port{Node: m.GetNode(), Protocol: plc.Protocol(m.GetProtocol())}
	listen, err := netip.ParseAddrPort(m.GetListen())
	switch {
	case len(m.GetAllow()) == 0 || len(m.GetAllow()) > maxAllowed:
		return p, fmt.Errorf("these protocols have no login: list 1 to %d addresses of PLCs", maxAllowed)
	case p.Protocol == plc.EtherNetIP:
		p = port{Protocol: p.Protocol, Listen: m.GetListen(), Unit: uint8(m.GetUnit())}
		p.Allow, err = plc.ParseAllow(m.GetAllow())
		return p, cmp.Or(err, plc.CheckAdapterPort(p.Listen, int(m.GetUnit())))
	case p.Protocol != plc.Modbus && p.Protocol != plc.Text:
		return p, fmt.Errorf("protocol %.40q: use modbus, text or ethernet-ip", p.Protocol)
	case err != nil || listen.Port() == 0:
		return p, fmt.Errorf("%.80q is not an IP address with a port: write it like 10.0.0.5:502", m.GetListen())
	case m.GetUnit() > math.MaxUint8:
		return p, fmt.Errorf("unit id %d: give 0 to 255", m.GetUnit())
	case p.Protocol == plc.Modbus:
		p.Unit = uint8(m.GetUnit())
		p.LowByteFirst = m.GetLowByteFirst()
		p.S7Header = m.GetS7Header()
		p.LogixHeader = m.GetLogixHeader()
		if err := p.format().Validate(); err != nil {
			return p, err
		}
	}
	p.Listen = listen.String()
	p.Allow, err = plc.ParseAllow(m.GetAllow())
	return p, err
}

func (s handlers) describe(station arming.Name) *assayv1.PlcPorts {
	active := s.deps.Plant.Active(inspection.RevisionPLC, station.String())
	m := &assayv1.PlcPorts{
		Revision: int32(active.Number),
		Nodes:    s.deps.Nodes(),
		Warnings: inspection.ProblemTexts((*s.problems.Load())[station]),
	}
	for _, one := range portsOf(active) {
		m.Ports = append(m.Ports, fromEndpoint(s.nodeOf(one), one.endpoint(station)))
	}
	for _, e := range s.deps.FromFile {
		if e.Station == station {
			m.FromFile = append(m.FromFile, fromEndpoint(s.deps.Node, e))
		}
	}
	return m
}

func fromEndpoint(node string, e plc.Endpoint) *assayv1.PlcPort {
	asTyped := func(p netip.Prefix) string {
		if p.IsSingleIP() {
			return p.Addr().String()
		}
		return p.String()
	}
	return &assayv1.PlcPort{
		Node:         node,
		Protocol:     string(e.Protocol),
		Listen:       e.Listen,
		Allow:        proto.MapSlice(e.Allow, asTyped),
		Unit:         uint32(e.Unit),
		LowByteFirst: e.Format.LowByteFirst,
		S7Header:     e.Format.S7Header,
		LogixHeader:  new(e.Format.LogixHeader),
	}
}

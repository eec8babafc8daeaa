package plc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/eviction"
	"github.com/assay-vision/assay/internal/line/plcdata"
)

// Protocol names the network protocol that a PLC uses on a port.
type Protocol string

// The protocols.
const (
	Modbus Protocol = "modbus"
	Text   Protocol = "text"
	// EtherNetIP is served by the separate program assay-enip, not by the node. For this protocol, Endpoint.Listen is
	// an IPv4 address without a port number.
	EtherNetIP Protocol = "ethernet-ip"
)

// Endpoint is an address and protocol through which PLCs reach one station.
type Endpoint struct {
	Station  arming.Name
	Protocol Protocol
	Listen   string         // host:port
	Allow    []netip.Prefix // allowed client addresses; an empty list allows nobody

	// Unit tells apart the stations that share a port. For Modbus it is the unit ID. For EtherNet/IP it is added to the
	// assembly instance numbers.
	Unit   uint8
	Format plcdata.StringFormat // how strings are laid out in Modbus registers
}

// String returns a text such as "modbus port 10.0.0.5:502 of line-1/top".
func (e Endpoint) String() string {
	return fmt.Sprintf("%s port %s of %s", e.Protocol, e.Listen, e.Station)
}

// Conflicts reports whether the two endpoints cannot both be served by one node.
func (e Endpoint) Conflicts(other Endpoint) bool {
	if e.key() == other.key() {
		return e.Unit == other.Unit
	}
	if e.Protocol == EtherNetIP || other.Protocol == EtherNetIP {
		return false
	}
	host, port, _ := net.SplitHostPort(e.Listen)
	otherHost, otherPort, _ := net.SplitHostPort(other.Listen)
	isAny := func(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }
	return port == otherPort && port != "0" && (host == otherHost || isAny(host) || isAny(otherHost))
}

// Allows reports whether a PLC with the given address may use the endpoint.
func (e Endpoint) Allows(host netip.Addr) bool {
	return slices.ContainsFunc(e.Allow, func(p netip.Prefix) bool { return p.Contains(host) })
}

// portKey identifies a TCP listener. Endpoints with equal keys share the listener.
type portKey struct {
	protocol Protocol
	listen   string
	// station is the station that a text-protocol port serves, and is empty for other protocols. Reassigning the port
	// to another station thus changes the key, which disconnects the port's clients.
	station arming.Name
}

func (e Endpoint) key() portKey {
	if e.Protocol == Text {
		return portKey{e.Protocol, e.Listen, e.Station}
	}
	return portKey{protocol: e.Protocol, listen: e.Listen}
}

// Configure replaces the set of endpoints that the server listens on. It returns one error per endpoint, with nil for
// success. If two endpoints conflict, the first wins. An existing connection stays open if its host is still allowed on
// the port.
func (s *Server) Configure(endpoints []Endpoint) []error {
	s.configuring.Lock()
	defer s.configuring.Unlock()
	errs := make([]error, len(endpoints))
	wanted := map[portKey][]Endpoint{}
	for i, e := range endpoints {
		if first := slices.IndexFunc(endpoints[:i], e.Conflicts); first >= 0 {
			errs[i] = fmt.Errorf("%s conflicts with %s: change its port or unit id", e, endpoints[first])
		} else {
			wanted[e.key()] = append(wanted[e.key()], e)
		}
	}
	for key, p := range s.ports {
		p.setEndpoints(wanted[key])
		if wanted[key] == nil {
			_ = p.listener.Close() // fails only if already closed
			delete(s.ports, key)
		}
	}
	for i, e := range endpoints {
		if errs[i] == nil && e.Protocol != EtherNetIP && s.ports[e.key()] == nil {
			errs[i] = s.open(e, wanted[e.key()])
		}
	}
	return errs
}

// Addr returns the address that an endpoint's port is bound to, or nil.
func (s *Server) Addr(e Endpoint) net.Addr {
	s.configuring.Lock()
	defer s.configuring.Unlock()
	if p := s.ports[e.key()]; p != nil {
		return p.listener.Addr()
	}
	return nil
}

// Bind opens the endpoint's port. The error message tells an admin how to fix the problem.
func (e Endpoint) Bind(ctx context.Context) (net.Listener, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", e.Listen)
	if err != nil {
		return nil, fmt.Errorf("%s cannot be opened (%s): name an address of the node and a free port; "+
			"port 502 needs CAP_NET_BIND_SERVICE", e, err.Error())
	}
	return listener, nil
}

// open starts listening on an endpoint's port. The caller holds s.configuring.
func (s *Server) open(e Endpoint, sharing []Endpoint) error {
	listener, err := e.Bind(s.ctx)
	if err != nil {
		return err
	}
	p := &port{listener: listener, endpoints: sharing, controllers: map[uint8]*connection{}}
	accept := func() {
		for {
			switch conn, err := listener.Accept(); {
			case errors.Is(err, net.ErrClosed):
				return
			case err != nil: // The process is probably out of file descriptors, so wait before retrying.
				syncutil.Sleep(s.ctx, 100*time.Millisecond)
			case !s.serve(e.key(), p, conn):
				_ = conn.Close()
			}
		}
	}
	if !s.spawn(accept) {
		return errors.Join(inspection.ErrClosed, listener.Close())
	}
	s.ports[e.key()] = p
	return nil
}

// serve starts a session for a connection, and returns false if the host is not allowed. The session ends when the
// client disconnects, is evicted or is no longer allowed, or when the server closes.
func (s *Server) serve(key portKey, p *port, conn net.Conn) bool {
	// A parse error gives the zero address, which p.add below refuses.
	from, _ := netip.ParseAddrPort(conn.RemoteAddr().String())
	ctx, cancel := context.WithCancel(s.ctx)
	c := &connection{Conn: conn, port: p, host: from.Addr().Unmap().WithZone(""), cancel: cancel, lastUsed: time.Now()}
	c.number = s.accepted.Add(1)
	allowed, evicted, occupied := p.add(c)
	if !allowed {
		cancel()
		s.warnOfRefusal(c.host)
		return false
	}
	if occupied > 0 {
		s.warn(fmt.Sprintf("%s port %s", key.protocol, p.listener.Addr()), eviction.Warning(evicted, occupied))
	}
	return s.spawn(func() {
		defer p.remove(c)
		context.AfterFunc(ctx, func() { _ = conn.Close() })
		if key.protocol == Modbus {
			s.serveModbus(ctx, c)
		} else {
			(&session{server: s, station: key.station, conn: c}).serve(ctx)
		}
	})
}

func (s *Server) warnOfRefusal(host netip.Addr) {
	s.warn(
		"PLC port",
		inspection.Problemf("PLC_NOT_ALLOWED",
			"%s was refused: if it is a PLC, allow it on its station's page, or in plc.allow", host).
			With("address", host),
	)
}

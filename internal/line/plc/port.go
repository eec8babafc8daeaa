package plc

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/internal/line/eviction"
)

// maxConnections bounds the connections of one port. A PLC that restarts leaves dead ones behind.
const maxConnections = 256

// port has the connections of one listener.
type port struct {
	listener net.Listener

	mu          sync.Mutex
	endpoints   []Endpoint
	open        []*connection
	controllers map[uint8]*connection // by unit id, which is 0 for text
}

// connection is one from an allowed host.
type connection struct {
	net.Conn
	port   *port
	host   netip.Addr
	number uint64             // from 1, in the order in which the node has accepted them
	cancel context.CancelFunc // closes it

	// Guarded by port.mu.
	calls    int // that have no answer yet
	lastUsed time.Time
}

// setEndpoints also closes the connections that none of them allows.
func (p *port) setEndpoints(endpoints []Endpoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endpoints = endpoints
	for _, c := range p.open {
		if !p.allows(c.host) {
			c.cancel()
		}
	}
}

// allows is called under mu.
func (p *port) allows(host netip.Addr) bool {
	return slices.ContainsFunc(p.endpoints, func(e Endpoint) bool { return e.allows(host) })
}

// endpoint returns that of a unit id, or the zero value.
func (p *port) endpoint(unitID uint8) Endpoint {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range p.endpoints {
		if e.Unit == unitID {
			return e
		}
	}
	return Endpoint{}
}

// add admits an allowed connection. At the limit it closes another, and returns that one's caller and how many it held.
func (p *port) add(c *connection) (allowed bool, evicted string, occupied int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.allows(c.host) {
		return false, "", 0
	}
	if len(p.open) == maxConnections {
		evicted, occupied = p.evict()
	}
	p.open = append(p.open, c)
	return true, evicted, occupied
}

// evict is called under mu.
func (p *port) evict() (caller string, occupied int) {
	controllers := slices.Collect(maps.Values(p.controllers))
	candidates := make([]eviction.Candidate[int], len(p.open))
	for i, c := range p.open {
		state := eviction.Idle
		if slices.Contains(controllers, c) {
			state = eviction.Controlling
		} else if c.calls > 0 {
			state = eviction.Busy
		}
		candidates[i] = eviction.Candidate[int]{Session: i, Caller: c.host.String(), State: state, LastUsed: c.lastUsed}
	}
	victim, occupied := eviction.Pick(candidates)
	p.open[victim.Session].cancel()
	p.open = slices.Delete(p.open, victim.Session, victim.Session+1)
	return victim.Caller, occupied
}

func (p *port) remove(c *connection) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c.cancel()
	p.open = slices.DeleteFunc(p.open, func(other *connection) bool { return other == c })
}

// addCalls counts a call that begins (1) or has its answer (-1).
func (c *connection) addCalls(delta int) {
	c.port.mu.Lock()
	defer c.port.mu.Unlock()
	c.calls += delta
	c.lastUsed = time.Now()
}

// markController notes that the connection gave a unit its last command.
func (c *connection) markController(unitID uint8) {
	c.port.mu.Lock()
	defer c.port.mu.Unlock()
	c.port.controllers[unitID] = c
}

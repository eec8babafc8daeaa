package cluster

import (
	"bytes"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

// gossip is what memberlist calls. It calls while it holds its locks, and reuses what it hands in: nothing here waits,
// calls memberlist, or keeps such bytes.
type gossip struct {
	roster *roster
	meta   atomic.Pointer[[]byte] // what this node says of itself; never longer than memberlist takes
	own    atomic.Pointer[[]byte] // this node's last load message; nil before the first
	loads  memberlist.TransmitLimitedQueue
}

var (
	_ memberlist.Delegate      = (*gossip)(nil)
	_ memberlist.EventDelegate = (*gossip)(nil)
)

// ballast is the length in bytes of a broadcast that fits into no packet, and so stays in the queue. A queue of
// memberlist that becomes empty counts its messages anew, and then takes two of one length for the same: one node's
// load was never sent while another's came at the wrong moment of each second
// (github.com/hashicorp/memberlist/pull/263).
const ballast = 1 << 16

func newGossip(r *roster) *gossip {
	g := &gossip{roster: r}
	g.loads = memberlist.TransmitLimitedQueue{
		NumNodes: func() int {
			return r.size() + 1
		},
		RetransmitMult: 4,
	}
	g.loads.QueueBroadcast(&broadcast{msg: make([]byte, ballast)})
	return g
}

// NodeMeta implements memberlist.Delegate.
func (g *gossip) NodeMeta(int) []byte { return *g.meta.Load() }

// NotifyMsg implements memberlist.Delegate. What is news is passed on: a node tells its load to a few others only.
func (g *gossip) NotifyMsg(b []byte) {
	msg, err := decodeLoad(b)
	if err == nil && g.roster.updateLoad(msg, time.Now()) {
		g.enqueue(msg.ID, bytes.Clone(b))
	}
}

// broadcastOwn tells this node's own load.
func (g *gossip) broadcastOwn(id string, msg []byte) {
	g.own.Store(&msg)
	g.enqueue(id, msg)
}

// enqueue hands a load message to the next packets, in place of an earlier one of the same node.
func (g *gossip) enqueue(id string, msg []byte) {
	g.loads.QueueBroadcast(&broadcast{id: id, msg: msg})
}

// GetBroadcasts implements memberlist.Delegate.
func (g *gossip) GetBroadcasts(overhead, limit int) [][]byte {
	return g.loads.GetBroadcasts(overhead, limit)
}

// LocalState implements memberlist.Delegate. A full exchange carries this node's load: it comes over TCP, so who has
// just joined knows it at once, and who gets no packets knows it too.
func (g *gossip) LocalState(bool) []byte {
	if own := g.own.Load(); own != nil {
		return *own
	}
	return nil
}

// MergeRemoteState implements memberlist.Delegate.
func (g *gossip) MergeRemoteState(b []byte, _ bool) { g.NotifyMsg(b) }

// NotifyJoin implements memberlist.EventDelegate.
func (g *gossip) NotifyJoin(n *memberlist.Node) { g.NotifyUpdate(n) }

// NotifyUpdate implements memberlist.EventDelegate.
func (g *gossip) NotifyUpdate(n *memberlist.Node) {
	if m, ok := decodeMember(n.Name, n.Meta); ok {
		g.roster.upsert(m, gossipAddress(n))
	}
}

// gossipAddress returns where a node gossips. It is read here and nowhere else: memberlist changes its nodes under its
// own lock.
func gossipAddress(n *memberlist.Node) netip.AddrPort {
	ip, _ := netip.AddrFromSlice(n.Addr)
	return netip.AddrPortFrom(ip.Unmap(), n.Port)
}

// NotifyLeave implements memberlist.EventDelegate.
func (g *gossip) NotifyLeave(n *memberlist.Node) {
	if m, ok := decodeMember(n.Name, n.Meta); ok {
		g.roster.leave(m.ID)
	}
}

// broadcast is a load message that waits to be sent.
type broadcast struct {
	id  string
	msg []byte
}

var _ memberlist.NamedBroadcast = (*broadcast)(nil)

func (b *broadcast) Name() string    { return b.id }
func (b *broadcast) Message() []byte { return b.msg }
func (b *broadcast) Finished()       {}
func (b *broadcast) Invalidates(o memberlist.Broadcast) bool {
	return false
} // Name does it

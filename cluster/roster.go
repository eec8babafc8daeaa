package cluster

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
)

// roster is the list of live cluster members. Its methods must not block or do I/O, because the memberlist library
// calls them while holding its own locks.
type roster struct {
	self Member // this node's metadata at startup

	list atomic.Pointer[[]Member] // copy-on-write snapshot that Members returns

	mu sync.Mutex
	// alive contains the members, keyed by Member.ID. A restarted node appears twice until gossip declares its old
	// process dead.
	alive map[string]*rosterEntry
	// seqs maps each Member.ID to the sequence number of that member's latest load report.
	seqs    map[string]uint32
	changed syncutil.Broadcast
}

// rosterEntry is a live member and its gossip address.
type rosterEntry struct {
	Member
	gossipAddr   netip.AddrPort
	handshakeErr error // error of the last handshake, if it failed
}

func newRoster(self Member) *roster {
	r := &roster{
		self:  self,
		alive: map[string]*rosterEntry{},
		seqs:  map[string]uint32{},
	}
	r.list.Store(&[]Member{})
	return r
}

// upsert adds a live member or updates its metadata.
func (r *roster) upsert(m Member, at netip.AddrPort) {
	if m.ID == r.self.ID {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if old := r.alive[m.ID]; old != nil {
		m.Load = old.Load
		m.Devices = old.Devices
		m.LoadReceivedAt = old.LoadReceivedAt
		m.Verified = old.Verified && old.endpoint() == m.endpoint()
	}
	r.alive[m.ID] = &rosterEntry{Member: m, gossipAddr: at}
	r.publish(true)
}

// leave forgets a node that left or died.
func (r *roster) leave(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.alive, id)
	delete(r.seqs, id)
	r.publish(true)
}

// updateLoad stores a member's load report. It returns false and does nothing if the report is not new or the member is
// unknown.
func (r *roster) updateLoad(msg loadMessage, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.alive[msg.ID]
	if m == nil || msg.Seq <= r.seqs[msg.ID] {
		return false
	}
	r.seqs[msg.ID] = msg.Seq
	m.Load = msg.Load
	m.Devices = msg.Devices
	m.LoadReceivedAt = now
	r.publish(false)
	return true
}

// publish rebuilds the list that Membership.Members returns. The list leaves out incompatible nodes, and the old
// processes of restarted nodes. The caller must hold r.mu.
func (r *roster) publish(notify bool) {
	latest := map[[2]string]string{{r.self.Name, r.self.Store}: r.self.ID}
	for _, m := range r.alive {
		node := [2]string{m.Name, m.Store}
		latest[node] = max(latest[node], m.ID)
	}
	list := make([]Member, 0, len(r.alive))
	for _, m := range r.alive {
		if m.GRPC != "" && r.self.incompatibility(m.Member).IsZero() && latest[[2]string{m.Name, m.Store}] == m.ID {
			list = append(list, m.Member)
		}
	}
	slices.SortFunc(list, func(a, b Member) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	r.list.Store(&list)
	if notify {
		r.changed.Notify()
	}
}

// nameConflicts returns the other members that use this node's name.
//
// After a restart, the roster may still list this node's previous process, which is not a conflict. It is recognised by
// having the same store ID and IP address. No live process can share those, because the data directory is locked.
func (r *roster) nameConflicts(here netip.Addr) []rosterEntry {
	r.mu.Lock()
	defer r.mu.Unlock()
	var found []rosterEntry
	for _, id := range slices.Sorted(maps.Keys(r.alive)) {
		if m := r.alive[id]; m.Name == r.self.Name && (m.Store != r.self.Store || m.gossipAddr.Addr() != here) {
			found = append(found, *m)
		}
	}
	return found
}

// addresses returns the members' gossip addresses.
func (r *roster) addresses() (all []netip.AddrPort) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range *r.list.Load() {
		all = append(all, r.alive[m.ID].gossipAddr)
	}
	return all
}

func (r *roster) nextChange() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changed.Next()
}

func (r *roster) size() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.alive)
}

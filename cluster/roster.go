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

// roster holds who is alive. It does no I/O and waits for nobody: memberlist calls it while it holds its own locks.
type roster struct {
	self Member // as at its start

	list atomic.Pointer[[]Member] // what Members returns; never changed, but replaced

	mu sync.Mutex
	// by ID, as gossip says: a start that was replaced among them, until it is found dead
	alive   map[string]*rosterEntry
	seqs    map[string]uint32 // number of the last load message, by ID
	changed syncutil.Broadcast
}

// rosterEntry is a node that is alive, and where it gossips.
type rosterEntry struct {
	Member
	at       netip.AddrPort
	rejected error // why its last handshake proved nothing; nil: it did, or there was none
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

// upsert takes what gossip says of a node that is alive.
func (r *roster) upsert(m Member, at netip.AddrPort) {
	if m.ID == r.self.ID {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if old := r.alive[m.ID]; old != nil {
		m.Load = old.Load
		m.Heard = old.Heard
		m.Verified = old.Verified && old.endpoint() == m.endpoint()
	}
	r.alive[m.ID] = &rosterEntry{Member: m, at: at}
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

// updateLoad takes a load message, and says whether it was news.
func (r *roster) updateLoad(msg loadMessage, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.alive[msg.ID]
	if m == nil || msg.Seq <= r.seqs[msg.ID] {
		return false
	}
	r.seqs[msg.ID] = msg.Seq
	m.Load = msg.Load
	m.Heard = now
	r.publish(false)
	return true
}

// publish makes the list that others see. mu is held.
func (r *roster) publish(notify bool) {
	latest := map[[2]string]string{{r.self.Name, r.self.Store}: r.self.ID}
	for _, m := range r.alive {
		node := [2]string{m.Name, m.Store}
		latest[node] = max(latest[node], m.ID)
	}
	list := make([]Member, 0, len(r.alive))
	for _, m := range r.alive {
		if m.GRPC != "" && r.self.mismatch(m.Member) == "" && latest[[2]string{m.Name, m.Store}] == m.ID {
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

// nameConflicts returns who has this node's name and is no earlier start of it. One with the same data on the same
// machine is: the data directory is locked.
func (r *roster) nameConflicts(here netip.Addr) []rosterEntry {
	r.mu.Lock()
	defer r.mu.Unlock()
	var found []rosterEntry
	for _, id := range slices.Sorted(maps.Keys(r.alive)) {
		if m := r.alive[id]; m.Name == r.self.Name && (m.Store != r.self.Store || m.at.Addr() != here) {
			found = append(found, *m)
		}
	}
	return found
}

// addresses returns where the members gossip.
func (r *roster) addresses() (all []netip.AddrPort) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range *r.list.Load() {
		all = append(all, r.alive[m.ID].at)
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

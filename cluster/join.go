package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	// dialTime bounds one attempt to reach an address.
	dialTime = 2 * time.Second
	// farewellTime bounds how long a node that leaves waits until somebody has heard it.
	farewellTime = 2 * time.Second
	// rejoinPaces is how many paces lie between two attempts to join an address. They never end: after a partition
	// nobody else brings the two halves together.
	rejoinPaces = 10
	// namesakePaces is how many paces a node that has this one's name, and may be dead, has time to answer.
	namesakePaces = 8
)

// Join tells the others where this node serves, and looks for them at the addresses of Config.Join from now on. It
// returns when somebody was found or every address was tried once. Where another node has this one's name, it fails and
// says what to set. It is called once.
func (m *Membership) Join(ctx context.Context, grpc, http string) error {
	err := m.describe(func(self *Member) {
		self.GRPC = m.advertisedAddress(grpc)
		self.HTTP = m.advertisedAddress(http)
	})
	if err != nil {
		return err
	}
	m.updateSelf(func(*Member) {})
	work, stop := context.WithCancel(context.WithoutCancel(ctx))
	m.stop = stop
	m.working.Go(func() { m.gossipLoad(work) })
	m.working.Go(func() { m.logChanges(work) })
	if m.cfg.Transport != nil {
		m.working.Go(func() { m.verifyMembers(work) })
	}
	addresses := slices.Compact(slices.Sorted(slices.Values(m.cfg.Join)))
	tried := make(chan struct{}, len(addresses))
	for _, address := range addresses {
		m.working.Go(func() {
			m.keepJoining(work, address, sync.OnceFunc(func() { tried <- struct{}{} }))
		})
	}
	for range addresses {
		select {
		case <-tried:
		case <-ctx.Done():
			return ctx.Err()
		}
		if m.roster.size() > 0 { // who answers tells of all the others
			break
		}
	}
	return m.checkUniqueName(ctx)
}

// advertisedAddress returns the address under which others reach a port on which this node listens.
func (m *Membership) advertisedAddress(listen string) string {
	at, err := netip.ParseAddrPort(listen)
	if err != nil || m.cfg.Advertise == "" && !at.Addr().IsUnspecified() {
		return listen
	}
	return net.JoinHostPort(m.host, fmt.Sprint(at.Port()))
}

// checkUniqueName fails where another node of this name lives. One that was killed a moment ago is still a member, so
// it is asked.
func (m *Membership) checkUniqueName(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, namesakePaces*m.cfg.Pace)
	defer cancel()
	for ctx.Err() == nil {
		others := m.roster.nameConflicts(m.at.Addr())
		if len(others) == 0 {
			return nil
		}
		for _, o := range others {
			if m.ping(o) {
				return fmt.Errorf(
					"%w: another node of this cluster is called %q, and runs at %s: "+
						"give each node its own node.name, and a node.data_dir that is no copy",
					inspection.ErrInvalid,
					o.Name,
					o.GRPC,
				)
			}
		}
		syncutil.Sleep(ctx, m.cfg.Pace/4)
	}
	return nil
}

// ping asks a member by its name whether it lives.
func (m *Membership) ping(o rosterEntry) bool {
	_, err := m.list.Ping(gossipName(o.Name, o.ID), net.UDPAddrFromAddrPort(o.at))
	return err == nil
}

// keepJoining joins one address again and again. tried is called after the first attempt.
func (m *Membership) keepJoining(ctx context.Context, address string, tried func()) {
	defer tried()
	for ctx.Err() == nil {
		at, err := m.joinAddress(ctx, address)
		m.recordJoin(address, at, err)
		tried()
		pause := rejoinPaces * m.cfg.Pace
		syncutil.Sleep(ctx, pause/2+rand.N(pause))
	}
}

// joinAddress exchanges all that is known with the nodes at one address, and returns where that is.
func (m *Membership) joinAddress(ctx context.Context, address string) ([]netip.AddrPort, error) {
	look, cancel := context.WithTimeout(ctx, dialTime)
	defer cancel()
	found, err := resolveAll(look, address)
	if err != nil {
		return nil, err
	}
	var all []string
	for _, at := range found {
		all = append(all, at.String())
	}
	_, err = m.list.Join(all)
	return found, err
}

// joinFailure is why an address could not be joined, and where it is, as far as that is known.
type joinFailure struct {
	why string
	at  []netip.AddrPort
}

// recordJoin keeps why an address cannot be joined, and logs it when that begins and when it ends.
func (m *Membership) recordJoin(address string, at []netip.AddrPort, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	_, before := m.joinFailures[address]
	switch {
	case err != nil:
		m.joinFailures[address] = joinFailure{oneLine(err), at}
		if !before {
			m.log.Warn(
				"a node of cluster.join cannot be joined yet; it is tried again",
				"address",
				address,
				"error",
				oneLine(err),
			)
		}
	case before:
		delete(m.joinFailures, address)
		m.log.Info("a node of cluster.join is joined", "address", address)
	}
}

// oneLine undoes the list that memberlist makes of errors.
func oneLine(err error) string {
	var many interface{ WrappedErrors() []error }
	if errors.As(err, &many) && len(many.WrappedErrors()) > 0 {
		err = errors.Join(many.WrappedErrors()[0])
	}
	return err.Error()
}

// unjoined returns the addresses of Config.Join that cannot be joined, without those of nodes that have come by
// themselves since.
func (m *Membership) unjoined() map[string]joinFailure {
	here := m.roster.addresses()
	m.mu.Lock()
	defer m.mu.Unlock()
	left := maps.Clone(m.joinFailures)
	maps.DeleteFunc(left, func(_ string, a joinFailure) bool {
		return slices.ContainsFunc(a.at, func(at netip.AddrPort) bool {
			return slices.Contains(here, at)
		})
	})
	return left
}

// Warnings says what keeps nodes apart, each with the next step.
func (m *Membership) Warnings() []string {
	all := m.Rejected()
	unjoined := m.unjoined()
	for _, address := range slices.Sorted(maps.Keys(unjoined)) {
		all = append(
			all,
			fmt.Sprintf(
				"cluster.join: no node can be joined at %s: %s: start it, or correct the address; "+
					"cluster.name and the keys must be the same on all nodes",
				address,
				unjoined[address].why,
			),
		)
	}
	for _, o := range m.roster.nameConflicts(m.at.Addr()) {
		all = append(
			all,
			fmt.Sprintf(
				"another node, at %s, has this one's name %q: give each node its own node.name, "+
					"and a node.data_dir that is no copy",
				o.GRPC,
				o.Name,
			),
		)
	}
	return all
}

// gossipLoad gossips this node's load once a pace.
func (m *Membership) gossipLoad(ctx context.Context) {
	tick := time.NewTicker(m.cfg.Pace)
	defer tick.Stop()
	for seq := uint32(1); ; seq++ {
		m.gossip.broadcastOwn(m.cfg.ID, loadMessage{ID: m.cfg.ID, Seq: seq, Load: (*m.load.Load())()}.encode())
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// logChanges logs who comes and goes, and who has this node's name.
func (m *Membership) logChanges(ctx context.Context) {
	known := map[string]Member{}
	rivals := map[string]bool{}
	for {
		changed := m.Changed()
		now := map[string]Member{}
		for _, o := range m.Members() {
			if now[o.ID] = o; known[o.ID].ID == "" {
				m.log.Info("a node is in the cluster", "member", o.Name, "grpc", o.GRPC, "version", o.Version)
			}
		}
		for id, o := range known {
			if now[id].ID == "" {
				m.log.Info("a node is no longer in the cluster", "member", o.Name, "grpc", o.GRPC)
			}
		}
		known = now
		for _, o := range m.roster.nameConflicts(m.at.Addr()) {
			if !rivals[o.ID] && m.ping(o) { // else it died a moment ago
				rivals[o.ID] = true
				m.log.Error(
					"another node has this one's name: give each node its own node.name, "+
						"and a node.data_dir that is no copy",
					"name",
					o.Name,
					"grpc",
					o.GRPC,
				)
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

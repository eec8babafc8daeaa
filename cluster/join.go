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
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	// dialTimeout bounds one attempt to reach an address.
	dialTimeout = 2 * time.Second
	// leaveTimeout bounds the wait for the leave message to be sent.
	leaveTimeout = 2 * time.Second
	// rejoinIntervals is the average pause between attempts to join a seed node, as a multiple of Config.ProbeInterval.
	// The attempts never stop, because they are the only way to heal a network partition.
	rejoinIntervals = 10
	// nameConflictIntervals is the timeout for the start-up check that no other running node has this node's name. It
	// is a multiple of Config.ProbeInterval.
	nameConflictIntervals = 8
	// devicePollInterval is how often this node checks the state of its CPU and GPUs. It is short so that other nodes
	// quickly learn of a failed device.
	devicePollInterval = 50 * time.Millisecond
)

// Join joins the cluster and publishes this node's gRPC and HTTP addresses. It contacts the seed nodes given in
// Config.Join and SetNodes, and returns once a member is found or every seed has been tried. Join fails if a running
// node already has this node's name. Call Join only once.
func (m *Membership) Join(ctx context.Context, grpc, http string) error {
	err := m.updateMeta(func(self *Member) {
		self.GRPC = m.advertisedAddress(grpc)
		self.HTTP = m.advertisedAddress(http)
		if m.cfg.PublicHost != "" {
			self.PeerHost, _, _ = net.SplitHostPort(self.GRPC)
			self.GRPC = withHost(self.GRPC, m.cfg.PublicHost)
			self.HTTP = withHost(self.HTTP, m.cfg.PublicHost)
		}
	})
	if err != nil {
		return err
	}
	m.updateSelf(func(*Member) {})
	loopCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
	m.stop = stop
	m.wg.Go(func() { m.gossipLoad(loopCtx) })
	m.wg.Go(func() { m.logChanges(loopCtx) })
	if m.cfg.Transport != nil {
		m.wg.Go(func() { m.verifyMembers(loopCtx) })
	}
	seeds, tried := m.joinSeeds(loopCtx)
	for range seeds {
		select {
		case <-tried:
		case <-ctx.Done():
			return ctx.Err()
		}
		if m.roster.size() > 0 { // Stop at the first success, because any seed supplies the whole member list.
			break
		}
	}
	return m.checkUniqueName(ctx)
}

// advertisedAddress converts one of this node's listen addresses to the address that other machines should dial.
func (m *Membership) advertisedAddress(listen string) string {
	at, err := netip.ParseAddrPort(listen)
	if err != nil || m.cfg.Advertise == "" && !at.Addr().IsUnspecified() {
		return listen
	}
	return net.JoinHostPort(m.host, fmt.Sprint(at.Port()))
}

func withHost(address, host string) string {
	_, port, _ := net.SplitHostPort(address)
	return net.JoinHostPort(host, port)
}

// checkUniqueName returns an error if another running node has the same name as this node. It pings each member with
// that name, because a node that was just killed is still listed.
func (m *Membership) checkUniqueName(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, nameConflictIntervals*m.cfg.ProbeInterval)
	defer cancel()
	for ctx.Err() == nil {
		others := m.roster.nameConflicts(m.gossipAddr.Addr())
		if len(others) == 0 {
			return nil
		}
		for _, peer := range others {
			if m.ping(peer) {
				return fmt.Errorf(
					"%w: another node of this cluster is called %q, and runs at %s: "+
						"give each node its own node.name, and a node.data_dir that was not copied",
					inspection.ErrInvalid,
					peer.Name,
					peer.GRPC,
				)
			}
		}
		syncutil.Sleep(ctx, m.cfg.ProbeInterval/4)
	}
	return nil
}

// ping reports whether a member answers a gossip ping.
func (m *Membership) ping(peer rosterEntry) bool {
	_, err := m.list.Ping(gossipName(peer.Name, peer.ID), net.UDPAddrFromAddrPort(peer.gossipAddr))
	return err == nil
}

// joinLoop periodically tries to join the seed node at address, until ctx ends. It calls tried() after each attempt,
// and once more on exit.
func (m *Membership) joinLoop(ctx context.Context, address string, tried func()) {
	defer tried()
	for ctx.Err() == nil {
		at, err := m.joinAddress(ctx, address)
		m.recordJoin(address, at, err)
		tried()
		pause := rejoinIntervals * m.cfg.ProbeInterval
		syncutil.Sleep(ctx, pause/2+rand.N(pause))
	}
}

// joinAddress resolves a seed address and exchanges member lists with the nodes found there. It returns the resolved
// addresses.
func (m *Membership) joinAddress(ctx context.Context, address string) ([]netip.AddrPort, error) {
	// Skip seeds that are already members. Every node is a seed of every other, so rejoining would cause quadratic
	// traffic.
	if at, err := netip.ParseAddrPort(address); err == nil && slices.Contains(m.roster.addresses(), at) {
		return []netip.AddrPort{at}, nil
	}
	lookupCtx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	found, err := resolveAll(lookupCtx, address)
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

// joinFailure records why a seed could not be joined, and its resolved addresses, if any.
type joinFailure struct {
	reason string
	addrs  []netip.AddrPort
	node   string // the seed's node name, if known from SetNodes
}

// recordJoin stores the result of an attempt to join a seed node. It logs only when the seed starts or stops failing.
func (m *Membership) recordJoin(address string, at []netip.AddrPort, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	_, before := m.joinFailures[address]
	switch {
	case err != nil:
		m.joinFailures[address] = joinFailure{reason: firstErrorText(err), addrs: at}
		if !before {
			m.log.Warn("a seed node cannot be joined yet; it is tried again",
				"address", address, "error", firstErrorText(err))
		}
	case before:
		delete(m.joinFailures, address)
		m.log.Info("a seed node is joined", "address", address)
	}
}

// firstErrorText returns the text of the first error in memberlist's multi-error.
func firstErrorText(err error) string {
	var many interface{ WrappedErrors() []error }
	if errors.As(err, &many) && len(many.WrappedErrors()) > 0 {
		err = errors.Join(many.WrappedErrors()[0])
	}
	return err.Error()
}

// pendingJoinFailures returns the seed nodes that this node failed to join, by address. It leaves out seeds that have
// become members in the meantime.
func (m *Membership) pendingJoinFailures() map[string]joinFailure {
	here := m.roster.addresses()
	seeds := m.seeds()
	m.mu.Lock()
	defer m.mu.Unlock()
	left := map[string]joinFailure{}
	for _, address := range seeds {
		failure, failed := m.joinFailures[address]
		isHere := func(at netip.AddrPort) bool { return slices.Contains(here, at) }
		if failed && !slices.ContainsFunc(failure.addrs, isHere) {
			failure.node = m.nodes[address]
			left[address] = failure
		}
	}
	return left
}

func (f joinFailure) warning(address string) inspection.Problem {
	const same = "cluster.name and the keys must be the same on all nodes"
	if f.node == "" {
		return inspection.Problemf("JOIN_ADDRESS_SILENT",
			"cluster.join: no node can be joined at %s: %s: start it, or correct the address; %s",
			address, f.reason, same).
			With("address", address)
	}
	return inspection.Problemf("JOIN_NODE_SILENT",
		"node %s cannot be joined at %s: %s: start it, open that port, or if it is gone for good "+
			"run 'assay cluster forget %[1]s'; %[4]s", f.node, address, f.reason, same).
		With("node", f.node).With("address", address)
}

// Warnings lists the problems that keep nodes from working together, each with its remedy.
func (m *Membership) Warnings() []inspection.Problem {
	all := m.RejectionWarnings()
	unjoined := m.pendingJoinFailures()
	for _, address := range slices.Sorted(maps.Keys(unjoined)) {
		all = append(all, unjoined[address].warning(address))
	}
	for _, peer := range m.roster.nameConflicts(m.gossipAddr.Addr()) {
		all = append(
			all,
			inspection.Problemf(
				"NODE_NAME_TAKEN",
				"another node, at %s, has the same name %q: give each node its own node.name, "+
					"and a node.data_dir that was not copied",
				peer.GRPC,
				peer.Name,
			).With("node", peer.Name).With("address", peer.GRPC),
		)
	}
	return all
}

// gossipLoad broadcasts this node's load and the state of its devices once per probe interval. When a device changes
// state, the message is also sent directly to each member, because gossip takes several rounds to spread.
func (m *Membership) gossipLoad(ctx context.Context) {
	tick := time.NewTicker(m.cfg.ProbeInterval)
	defer tick.Stop()
	poll := time.NewTicker(devicePollInterval)
	defer poll.Stop()
	var last loadMessage
	for due := true; ; {
		// Read the devices before the load, so that the reported load is never older than the device list.
		devices := m.ownDevices()
		if changed := devices != last.Devices; changed || due {
			last = loadMessage{
				ID:      m.cfg.ID,
				Seq:     last.Seq + 1,
				Load:    (*m.load.Load())(),
				Devices: devices,
			}
			msg := last.encode()
			m.gossip.broadcastOwn(m.cfg.ID, msg)
			if changed {
				m.sendToMembers(msg)
			}
		}
		select {
		case <-tick.C:
			due = true
		case <-poll.C:
			due = false
		case <-ctx.Done():
			return
		}
	}
}

// sendToMembers sends msg to each member by UDP. Errors are ignored, because the message is also broadcast by gossip.
func (m *Membership) sendToMembers(msg []byte) {
	for _, to := range m.roster.addresses() {
		_ = m.list.SendToAddress(memberlist.Address{Addr: to.String()}, msg)
	}
}

// logChanges logs each node that joins or leaves the cluster, and any node that has the same name as this one.
func (m *Membership) logChanges(ctx context.Context) {
	known := map[string]Member{}
	conflicts := map[string]bool{}
	for {
		changed := m.Changed()
		now := map[string]Member{}
		for _, peer := range m.Members() {
			now[peer.ID] = peer
			if known[peer.ID].ID == "" {
				m.log.Info("a node is in the cluster", "member", peer.Name, "grpc", peer.GRPC, "version", peer.Version)
			}
		}
		for id, peer := range known {
			if now[id].ID == "" {
				m.log.Info("a node is no longer in the cluster", "member", peer.Name, "grpc", peer.GRPC)
			}
		}
		known = now
		for _, peer := range m.roster.nameConflicts(m.gossipAddr.Addr()) {
			// Ping the other node before reporting a conflict. It may have just died and still be listed.
			if !conflicts[peer.ID] && m.ping(peer) {
				conflicts[peer.ID] = true
				m.log.Error(
					"another node has the same name: give each node its own node.name, "+
						"and a node.data_dir that was not copied",
					"name",
					peer.Name,
					"grpc",
					peer.GRPC,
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

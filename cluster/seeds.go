package cluster

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"
)

// SetNodes names the nodes that belong to the cluster, by their gossip addresses as host:port. They are seeds beside
// Config.Join, and replace those of the last call. It may be called before and after Join, and keeps the map.
func (m *Membership) SetNodes(nameByAddress map[string]string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !maps.Equal(m.nodes, nameByAddress) {
		m.nodes = nameByAddress
		m.nodesChanged.Notify()
	}
}

// seeds returns the addresses to join, sorted.
func (m *Membership) seeds() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := slices.DeleteFunc(slices.Collect(maps.Keys(m.nodes)), func(address string) bool {
		return address == m.Addr()
	})
	all = append(all, m.cfg.Join...)
	slices.Sort(all)
	return slices.Compact(all)
}

// joinSeeds keeps one joinLoop running for each seed until ctx ends. It returns the number of the present seeds, and a
// channel that gets a value after the first attempt at each.
func (m *Membership) joinSeeds(ctx context.Context) (int, <-chan struct{}) {
	loops := map[string]context.CancelFunc{}
	start := func(address string, tried func()) {
		ctx, stop := context.WithCancel(ctx)
		loops[address] = stop
		m.wg.Go(func() { m.joinLoop(ctx, address, tried) })
	}
	changed := m.nodesChanged.Next()
	first := m.seeds()
	tried := make(chan struct{}, len(first))
	for _, address := range first {
		start(address, sync.OnceFunc(func() { tried <- struct{}{} }))
	}
	m.wg.Go(func() {
		for {
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
			changed = m.nodesChanged.Next()
			seeds := m.seeds()
			for address, stop := range loops {
				if !slices.Contains(seeds, address) {
					stop()
					delete(loops, address)
				}
			}
			for _, address := range seeds {
				if loops[address] == nil {
					start(address, func() {})
				}
			}
		}
	})
	return len(first), tried
}

// CheckPort connects to a node's gossip port by TCP, and hangs up. label is the cluster's name: without it the node
// would log a stranger.
func CheckPort(ctx context.Context, address, label string) error {
	dialer := net.Dialer{Timeout: 5 * dialTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	return memberlist.AddLabelHeaderToStream(conn, label)
}

package cluster

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

// Membership uses gossip to track the other nodes in the cluster and to tell them about this node. It is safe for
// concurrent use.
type Membership struct {
	cfg        Config
	log        *slog.Logger
	roster     *roster
	gossip     *gossip
	logWriter  *logWriter
	list       *memberlist.Memberlist
	gossipAddr netip.AddrPort // advertised gossip address
	host       string         // the host at which other nodes reach this node
	load       atomic.Pointer[func() inspection.Load]
	devices    atomic.Pointer[func() []inspection.DeviceStatus]

	stop      context.CancelFunc
	wg        sync.WaitGroup // the goroutines that Join starts
	closeOnce sync.Once
	closeErr  error

	// updateMu serialises metadata updates, so that an older update is never published after a newer one.
	updateMu     sync.Mutex
	mu           sync.Mutex
	self         Member                 // this node's metadata, without its load
	joinFailures map[string]joinFailure // seeds whose last join failed
	nodes        map[string]string      // node names by gossip address, as passed to SetNodes
	nodesChanged syncutil.Broadcast
}

// New returns a Membership that listens for gossip. It does not contact other nodes until Join is called. The caller
// must call Close.
func New(ctx context.Context, cfg Config, log *slog.Logger, reg prometheus.Registerer) (*Membership, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if cfg.ProbeInterval == 0 {
		cfg.ProbeInterval = time.Second
	}
	self := Member{
		Name:     cfg.Name,
		ID:       cfg.ID,
		Store:    cfg.Store,
		Version:  cfg.Version,
		Protocol: inspection.Protocol,
		Database: cfg.Database,
	}
	m := &Membership{
		cfg:          cfg,
		log:          log,
		roster:       newRoster(self),
		logWriter:    &logWriter{log: log},
		stop:         func() {},
		self:         self,
		joinFailures: map[string]joinFailure{},
	}
	m.gossip = newGossip(m.roster)
	m.SetLoad(func() inspection.Load { return inspection.Load{} })
	m.SetDevices(func() []inspection.DeviceStatus { return nil })
	if err := m.updateMeta(func(*Member) {}); err != nil {
		return nil, err
	}
	mc, err := m.memberlistConfig(ctx)
	if err != nil {
		return nil, err
	}
	if m.list, err = memberlist.Create(mc); err != nil {
		return nil, fmt.Errorf(
			"listen for the cluster on %s: %w: is the port in use? Give another one in listen.cluster; "+
				"where this machine's address cannot be detected, name it in cluster.advertise",
			cfg.Listen,
			err,
		)
	}
	m.gossipAddr = gossipAddress(m.list.LocalNode())
	if err := checkAdvertised(netip.MustParseAddr(mc.BindAddr), m.gossipAddr.Addr()); err != nil {
		return nil, errors.Join(err, m.list.Shutdown())
	}
	if m.host == "" {
		m.host = m.gossipAddr.Addr().String()
	}
	reg.MustRegister(&collector{m})
	return m, nil
}

// checkAdvertised refuses an address at which other nodes would dial themselves. Debian, for example, resolves a PC's
// own name to 127.0.1.1. A node that listens only on loopback has all its peers on this machine.
func checkAdvertised(listen, advertised netip.Addr) error {
	if advertised.IsUnspecified() || advertised.IsLoopback() && !listen.IsLoopback() {
		return fmt.Errorf("%w: this node would tell the others to reach it at %s, where they would find themselves: "+
			"set cluster.advertise to its IP address in the plant's network", inspection.ErrInvalid, advertised)
	}
	return nil
}

// memberlistConfig builds memberlist's configuration. It also sets m.host if Config.Advertise is given.
func (m *Membership) memberlistConfig(ctx context.Context) (*memberlist.Config, error) {
	bind, err := resolve(ctx, m.cfg.Listen)
	if err != nil {
		return nil, fmt.Errorf("listen.cluster: %w", err)
	}
	c := memberlist.DefaultLANConfig()
	c.Name = gossipName(m.cfg.Name, m.cfg.ID)
	c.Label = m.cfg.Label
	c.BindAddr = bind.Addr().String()
	c.BindPort = int(bind.Port())
	c.AdvertisePort = int(bind.Port())
	if m.cfg.Advertise != "" {
		host, _, err := net.SplitHostPort(m.cfg.Advertise)
		address := m.cfg.Advertise
		if err != nil {
			host = address
			address = net.JoinHostPort(address, strconv.Itoa(int(bind.Port())))
		}
		to, err := resolve(ctx, address)
		if err != nil {
			return nil, fmt.Errorf("cluster.advertise: %w", err)
		}
		m.host = host
		c.AdvertiseAddr = to.Addr().String()
		c.AdvertisePort = int(to.Port())
	}
	if len(m.cfg.Keys) > 0 {
		if c.Keyring, err = memberlist.NewKeyring(m.cfg.Keys[1:], m.cfg.Keys[0]); err != nil {
			return nil, fmt.Errorf("load the cluster's keys: %w", err)
		}
	}
	interval := m.cfg.ProbeInterval
	c.ProbeInterval = interval
	c.ProbeTimeout = interval / 2
	c.GossipInterval = interval / 5
	c.TCPTimeout = dialTimeout
	c.EnableCompression = false
	c.Delegate = m.gossip
	c.Events = m.gossip
	c.Logger = log.New(m.logWriter, "", 0)
	return c, nil
}

// resolve resolves host:port. An empty host means all interfaces.
func resolve(ctx context.Context, address string) (netip.AddrPort, error) {
	all, err := resolveAll(ctx, address)
	if err != nil {
		return netip.AddrPort{}, err
	}
	return all[0], nil
}

func resolveAll(ctx context.Context, address string) ([]netip.AddrPort, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, fmt.Errorf("%w: %q is not host:port", inspection.ErrInvalid, address)
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("%w: %q has no port from 0 to 65535", inspection.ErrInvalid, address)
	}
	if host == "" {
		return []netip.AddrPort{netip.AddrPortFrom(netip.IPv4Unspecified(), uint16(n))}, nil
	}
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, fmt.Errorf("look up %s: %w", address, err)
	}
	all := make([]netip.AddrPort, len(found))
	for i, ip := range found {
		all[i] = netip.AddrPortFrom(ip.Unmap(), uint16(n))
	}
	return all, nil
}

// Addr returns the advertised gossip address as host:port.
func (m *Membership) Addr() string { return m.gossipAddr.String() }

// Members returns the other live nodes, sorted by name. The caller must not modify the slice.
func (m *Membership) Members() []Member { return *m.roster.list.Load() }

// Changed returns a channel that is closed at the next change to the members or their metadata. A change in load does
// not count. To avoid missing a change, call Changed before calling Members.
func (m *Membership) Changed() <-chan struct{} { return m.roster.nextChange() }

// Self returns this node as a Member, with its current load and devices.
func (m *Membership) Self() Member {
	m.mu.Lock()
	self := m.self
	m.mu.Unlock()
	self.Devices = m.ownDevices()
	self.Load = (*m.load.Load())()
	self.LoadReceivedAt = time.Now()
	return self
}

// SetLoad sets the function that reports this node's load. The function is called once per probe interval, and must not
// block.
func (m *Membership) SetLoad(load func() inspection.Load) { m.load.Store(&load) }

// SetDevices sets the function that reports the state of this node's CPU and GPUs. The function is called frequently,
// and must not block.
func (m *Membership) SetDevices(devices func() []inspection.DeviceStatus) {
	m.devices.Store(&devices)
}

func (m *Membership) ownDevices() DeviceSet {
	return NewDeviceSet((*m.devices.Load())())
}

// SetReady announces the recipes and models that are ready on this node.
func (m *Membership) SetReady(ready ReadySet) {
	m.updateSelf(func(self *Member) { self.Ready = ready })
}

// SetDraining announces that this node is about to stop.
func (m *Membership) SetDraining() {
	m.updateSelf(func(self *Member) { self.Draining = true })
}

// updateSelf changes this node's metadata and queues the change for gossip.
func (m *Membership) updateSelf(change func(self *Member)) {
	m.updateMu.Lock()
	defer m.updateMu.Unlock()
	// Only log a failure. updateMeta fails if the metadata is too large, which is unlikely because updates barely
	// change its size.
	if err := m.updateMeta(change); err != nil {
		m.log.Error("the cluster could not be notified of this node's changes", "error", err)
		return
	}
	// The tiny timeout makes UpdateNode queue the broadcast and return at once. Ignore its timeout error.
	_ = m.list.UpdateNode(time.Nanosecond)
}

// updateMeta applies a change to this node's gossip metadata, without broadcasting it. It returns an error if the
// result exceeds memberlist's size limit.
func (m *Membership) updateMeta(change func(self *Member)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	self := m.self
	change(&self)
	meta, err := encodeMeta(self)
	if err != nil {
		return err
	}
	m.self = self
	m.gossip.meta.Store(&meta)
	return nil
}

// Close tells the other nodes that this node is leaving, and stops gossiping. The deadline of ctx limits the wait for
// that message to be sent. Close is idempotent.
func (m *Membership) Close(ctx context.Context) error {
	m.closeOnce.Do(func() {
		m.stop()
		m.wg.Wait()
		timeout := leaveTimeout
		if deadline, ok := ctx.Deadline(); ok {
			timeout = max(min(timeout, time.Until(deadline)), time.Millisecond) // 0 would disable the timeout
		}
		if err := m.list.Leave(timeout); err != nil {
			m.log.Info("no member acknowledged that this node leaves the cluster; they will detect it", "error", err)
		}
		m.logWriter.cancel()
		m.closeErr = m.list.Shutdown()
	})
	return m.closeErr
}

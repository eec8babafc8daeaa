package cluster

import (
	"context"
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
)

// Membership follows the other nodes by gossip, and tells them of this one. It is safe for concurrent use.
type Membership struct {
	cfg       Config
	log       *slog.Logger
	roster    *roster
	gossip    *gossip
	logWriter *logWriter
	list      *memberlist.Memberlist
	at        netip.AddrPort // of this node's gossip, for others
	host      string         // under which others reach this node
	load      atomic.Pointer[func() inspection.Load]

	stop    context.CancelFunc
	working sync.WaitGroup // the goroutines that Join starts
	once    sync.Once
	closed  error

	updating     sync.Mutex // held while memberlist is told what changed, so that the last change is told last
	mu           sync.Mutex
	self         Member                 // as the others will see it, without its load
	joinFailures map[string]joinFailure // addresses of Config.Join at which nobody could be joined the last time
}

// New listens for gossip. It looks for nobody and tells nothing of this node before Join; until then there are no
// members, and afterwards there may be none. Close must be called.
func New(ctx context.Context, cfg Config, log *slog.Logger, reg prometheus.Registerer) (*Membership, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if cfg.Pace == 0 {
		cfg.Pace = time.Second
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
	if err := m.describe(func(*Member) {}); err != nil {
		return nil, err
	}
	mc, err := m.settings(ctx)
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
	m.at = gossipAddress(m.list.LocalNode())
	if m.host == "" {
		m.host = m.at.Addr().String()
	}
	reg.MustRegister(&collector{m})
	return m, nil
}

// settings are memberlist's. They also find out under which host others reach this node, where the configuration says
// it.
func (m *Membership) settings(ctx context.Context) (*memberlist.Config, error) {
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
			return nil, fmt.Errorf("take the cluster's keys: %w", err)
		}
	}
	pace := m.cfg.Pace
	c.ProbeInterval = pace
	c.ProbeTimeout = pace / 2
	c.GossipInterval = pace / 5
	c.TCPTimeout = dialTime
	c.EnableCompression = false
	c.Delegate = m.gossip
	c.Events = m.gossip
	c.Logger = log.New(m.logWriter, "", 0)
	return c, nil
}

// resolve reads host:port, where the host may be a name. No host is every address of this machine.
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

// Addr returns host:port under which others find this node's gossip.
func (m *Membership) Addr() string { return m.at.String() }

// Members returns the other nodes that are alive, by name. The slice is shared: do not change it.
func (m *Membership) Members() []Member { return *m.roster.list.Load() }

// Changed returns a channel that is closed at the next change of who is alive or of what one says of itself, its load
// apart. Take it before Members, so that no change is missed.
func (m *Membership) Changed() <-chan struct{} { return m.roster.nextChange() }

// Self returns this node as the others see it, with its load of now.
func (m *Membership) Self() Member {
	m.mu.Lock()
	self := m.self
	m.mu.Unlock()
	self.Load = (*m.load.Load())()
	self.Heard = time.Now()
	return self
}

// SetLoad names what is asked for this node's load, once a second. It must not wait.
func (m *Membership) SetLoad(load func() inspection.Load) { m.load.Store(&load) }

// SetReady tells the others what this node can judge.
func (m *Membership) SetReady(ready Ready) {
	m.updateSelf(func(self *Member) { self.Ready = ready })
}

// SetDraining tells the others that this node is about to stop.
func (m *Membership) SetDraining() {
	m.updateSelf(func(self *Member) { self.Draining = true })
}

// updateSelf changes what this node says of itself, and leaves it to gossip to spread that.
func (m *Membership) updateSelf(change func(self *Member)) {
	m.updating.Lock()
	defer m.updating.Unlock()
	if err := m.describe(change); err != nil { // none of its callers makes it longer by more than a flag
		m.log.Error("the cluster could not be notified of this node's changes", "error", err)
		return
	}
	_ = m.list.UpdateNode(time.Nanosecond) // it would wait until the news is out, and says here that it did not
}

// describe changes what memberlist is given the next time that it asks, or returns why it does not fit.
func (m *Membership) describe(change func(self *Member)) error {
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

// Close says farewell, until ctx ends, and leaves. It may be called again.
func (m *Membership) Close(ctx context.Context) error {
	m.once.Do(func() {
		m.stop()
		m.working.Wait()
		farewell := farewellTime
		if deadline, ok := ctx.Deadline(); ok {
			farewell = max(min(farewell, time.Until(deadline)), time.Millisecond) // 0 would be for ever
		}
		if err := m.list.Leave(farewell); err != nil {
			m.log.Info("no member acknowledged that this node leaves the cluster; they will detect it", "error", err)
		}
		m.logWriter.end()
		m.closed = m.list.Shutdown()
	})
	return m.closed
}

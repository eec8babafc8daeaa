package plc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/control"
	"github.com/assay-vision/assay/internal/line/eviction"
)

// Plant is what the handshake needs to know of its node. Only the methods with a context may wait.
type Plant interface {
	Status(line, station string) inspection.StationStatus
	// Alarms returns the bits of the active alarms that concern a station.
	Alarms(line, station string) uint16
	// Recipe returns the active revision, or the zero value. Ready means that frames at this node are judged by it.
	Recipe(name string) inspection.RecipeStatus
	// NameOfNumber returns the active recipe with a number, or ErrUnknownRecipe.
	NameOfNumber(number uint16) (string, error)
	// Order returns a station's job order, and OrdersOf those in the database, the latest first.
	Order(line, station string) inspection.JobOrder
	OrdersOf(ctx context.Context, line, station string, limit int) ([]inspection.JobOrder, error)
	// Submit checks and records a job order as the API does, and returns when it is in effect.
	Submit(ctx context.Context, o inspection.JobOrder) (inspection.JobOrder, error)
}

// Config says where PLCs connect. All fields of an interface in use are required.
type Config struct {
	Router *control.Router // always required
	Plant  Plant           // always required
	Allow  []netip.Prefix  // the clients' addresses; empty: nobody

	Modbus string         // host:port; empty: off
	Units  map[uint8]Unit // by unit id

	Text      map[string]*arming.Station // by host:port
	Templates Templates
}

// Unit is a station as a Modbus client sees it.
type Unit struct {
	Station *arming.Station
	Format  StringFormat // of the serial
}

// ParseAllow reads IP addresses, and networks in CIDR notation.
func ParseAllow(list []string) (allow []netip.Prefix, _ error) {
	for _, s := range list {
		prefix, err := netip.ParsePrefix(s)
		if addr, addrErr := netip.ParseAddr(s); addrErr == nil {
			prefix, err = addr.Unmap().Prefix(addr.Unmap().BitLen())
		}
		if err != nil {
			return nil, fmt.Errorf("%q is not an address: write it like 10.0.0.20 or 10.0.0.0/28", s)
		}
		allow = append(allow, prefix)
	}
	return allow, nil
}

// Server serves the PLC interfaces of a node.
type Server struct {
	cfg     Config
	log     *slog.Logger
	started time.Time
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	work    sync.WaitGroup
	closers []func() error

	modbusAddr net.Addr
	textAddrs  map[*arming.Station]net.Addr

	mu       sync.Mutex
	units    map[*arming.Station]*unit
	warnings map[string]warning // the latest of each subject
}

type warning struct {
	text       string
	at, logged time.Time
}

// Listen opens the configured ports and serves them until Close.
func Listen(cfg Config, log *slog.Logger) (*Server, error) {
	s := &Server{
		cfg:       cfg,
		log:       log,
		started:   time.Now(),
		units:     map[*arming.Station]*unit{},
		warnings:  map[string]warning{},
		textAddrs: map[*arming.Station]net.Addr{},
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	err := s.listenModbus()
	for address, station := range cfg.Text {
		err = errors.Join(err, s.listenText(address, station))
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// ModbusAddr returns the bound address of the Modbus interface, or nil if there is none.
func (s *Server) ModbusAddr() net.Addr { return s.modbusAddr }

// TextAddr returns a bound address of the station's text interface, or nil if it has none.
func (s *Server) TextAddr(station *arming.Station) net.Addr {
	return s.textAddrs[station]
}

// Close ends all connections and waits for their work. It may be called again.
func (s *Server) Close() (err error) {
	s.mu.Lock()
	s.cancel()
	closers := s.closers
	s.closers = nil
	s.mu.Unlock()
	for _, stop := range closers {
		err = errors.Join(err, stop())
	}
	s.work.Wait()
	return err
}

// listen calls serve for each connection from an allowed host. The connection and its context end when serve returns,
// when it is evicted, or with Close. It returns the bound address.
func (s *Server) listen(protocol, address string, serve func(context.Context, *connection)) (net.Addr, error) {
	listener, err := new(net.ListenConfig).Listen(s.ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	s.closers = append(s.closers, listener.Close)
	p := &port{controllers: map[uint8]*connection{}}
	start := func(conn net.Conn) bool {
		host, allowed := s.admit(conn.RemoteAddr().String())
		if !allowed {
			return false
		}
		ctx, cancel := context.WithCancel(s.ctx)
		c := &connection{Conn: conn, port: p, host: host, cancel: cancel, lastUsed: time.Now()}
		if evicted, held := p.add(c); held > 0 {
			s.warn(fmt.Sprintf("%s port %s", protocol, listener.Addr()), eviction.Warning(evicted, held))
		}
		return s.spawn(func() {
			defer p.remove(c)
			context.AfterFunc(ctx, func() { _ = conn.Close() })
			serve(ctx, c)
		})
	}
	s.spawn(func() {
		for s.ctx.Err() == nil {
			conn, err := listener.Accept()
			if err != nil { // closed, or out of file descriptors
				syncutil.Sleep(s.ctx, 100*time.Millisecond)
			} else if !start(conn) {
				_ = conn.Close()
			}
		}
	})
	return listener.Addr(), nil
}

// spawn runs f in a goroutine that Close waits for. It returns false after Close.
func (s *Server) spawn(f func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return false
	}
	s.work.Go(func() {
		_ = s.catchPanic(func() error {
			f()
			return nil
		})
	})
	return true
}

// catchPanic is inspection.CatchPanic, and also logs the panic.
func (s *Server) catchPanic(f func() error) error {
	err := inspection.CatchPanic(f)
	if stack := inspection.PanicStack(err); stack != "" {
		s.log.Error("a PLC request caused a panic; please report it", "err", err, "stack", stack)
	}
	return err
}

// admit returns the host of a client's host:port, and whether it is allowed.
func (s *Server) admit(client string) (netip.Addr, bool) {
	from, _ := netip.ParseAddrPort(client) // no prefix contains the zero address
	host := from.Addr().Unmap().WithZone("")
	allowed := slices.ContainsFunc(s.cfg.Allow, func(p netip.Prefix) bool {
		return p.Contains(host)
	})
	if !allowed {
		s.warn("PLC port", fmt.Sprintf("%s was refused: add it to plc.allow if it is a PLC", host))
	}
	return host, allowed
}

// Warn implements control.Handshakes.
func (s *Server) Warn(subject, text string) { s.warn(subject, text) }

// warn keeps a problem for Warnings, and logs at most one per subject and second.
func (s *Server) warn(subject, text string) {
	s.mu.Lock()
	w := warning{text, time.Now(), s.warnings[subject].logged}
	due := time.Since(w.logged) > time.Second
	if due {
		w.logged = w.at
	}
	s.warnings[subject] = w
	s.mu.Unlock()
	if due {
		s.log.Warn("PLC problem", "subject", subject, "problem", text)
	}
}

// Warnings names PLCs whose heartbeat has stopped, and problems of the last ten minutes.
func (s *Server) Warnings() (warnings []string) {
	s.mu.Lock()
	units := slices.Collect(maps.Values(s.units))
	s.mu.Unlock()
	for _, u := range units {
		if u.term == u.station.Term() && u.heartbeatStopped() {
			warnings = append(warnings, u.subject()+": its heartbeat has stopped: check that it runs and is connected")
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for subject, w := range s.warnings {
		if ago := time.Since(w.at); ago < 10*time.Minute {
			warnings = append(warnings, fmt.Sprintf("%s, %v ago: %s", subject, ago.Round(time.Second), w.text))
		}
	}
	slices.Sort(warnings)
	return warnings
}

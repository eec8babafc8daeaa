package plc

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/control"
	"github.com/assay-vision/assay/internal/line/readiness"
)

// Plant gives the PLC handshake access to the node's state. Only methods that take a context may block.
type Plant interface {
	Status(line, station string) readiness.StationStatus
	// Alarms returns a bit mask of the kinds of alarm that are active for a station.
	Alarms(line, station string) uint16
	// Recipe returns the status of a recipe's active revision, or the zero value for an unknown recipe. The status is
	// Ready if this node can judge frames with that revision.
	Recipe(name string) inspection.RecipeStatus
	// NameOfNumber returns the name of the active recipe with the given number, or ErrUnknownRecipe.
	NameOfNumber(number uint16) (string, error)
	// Order returns a station's current job order, which sets its recipe and lot. OrdersOf reads the station's past
	// orders from the database, newest first.
	Order(line, station string) inspection.JobOrder
	OrdersOf(ctx context.Context, line, station string, limit int) ([]inspection.JobOrder, error)
	// Submit validates and stores a job order, with the same checks as the public API. It returns once the order is in
	// effect.
	Submit(ctx context.Context, o inspection.JobOrder) (inspection.JobOrder, error)
}

// Config contains the settings that all ports of a Server share. Templates is needed only for the text protocol.
type Config struct {
	Router    *control.Router
	Plant     Plant
	Templates Templates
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
	ctx     context.Context // ctx is cancelled by Close.
	cancel  context.CancelFunc
	work    sync.WaitGroup
	// accepted numbers the connections in the order in which they were accepted. All ports share the counter, so that a
	// station's connections stay in order even if its port changes.
	accepted atomic.Uint64

	configuring sync.Mutex // guards ports
	ports       map[portKey]*port

	mu       sync.Mutex
	units    map[*arming.Station]*unit
	warnings map[string]warning // the latest warning per subject
}

type warning struct {
	problem    inspection.Problem
	at, logged time.Time
}

// New returns a server that is not listening yet. Call Configure to open its ports, and Close when done.
func New(cfg Config, log *slog.Logger) *Server {
	s := &Server{
		cfg:      cfg,
		log:      log,
		started:  time.Now(),
		ports:    map[portKey]*port{},
		units:    map[*arming.Station]*unit{},
		warnings: map[string]warning{},
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Close closes all ports and connections, and waits for the server's goroutines to finish. It is safe to call more than
// once.
func (s *Server) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.Configure(nil)
	s.work.Wait()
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

// catchPanic calls f. If f panics, it logs the panic and returns it as an error.
func (s *Server) catchPanic(f func() error) error {
	err := inspection.CatchPanic(f)
	if stack := inspection.PanicStack(err); stack != "" {
		s.log.Error("a PLC request caused a panic; please report it", "err", err, "stack", stack)
	}
	return err
}

// Warn implements control.Handshakes.
func (s *Server) Warn(subject string, problem inspection.Problem) { s.warn(subject, problem) }

// warn records a problem for Warnings, and logs it at most once a second per subject.
func (s *Server) warn(subject string, problem inspection.Problem) {
	s.mu.Lock()
	w := warning{problem, time.Now(), s.warnings[subject].logged}
	due := time.Since(w.logged) > time.Second
	if due {
		w.logged = w.at
	}
	s.warnings[subject] = w
	s.mu.Unlock()
	if due {
		s.log.Warn("PLC problem", "subject", subject, "problem", problem.Text)
	}
}

// Warnings lists the PLCs whose heartbeat has stopped, and the problems of the last ten minutes.
func (s *Server) Warnings() (warnings []inspection.Problem) {
	s.mu.Lock()
	units := slices.Collect(maps.Values(s.units))
	s.mu.Unlock()
	for _, u := range units {
		if u.term == u.station.LeaseTerm() && u.heartbeatStopped() {
			warnings = append(warnings, inspection.Problemf("PLC_HEARTBEAT_STOPPED",
				"%s: its heartbeat has stopped: check that it runs and is connected", u.subject()).
				With("station", u.station.Name()))
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for subject, w := range s.warnings {
		if ago := time.Since(w.at); ago < 10*time.Minute {
			prefix := fmt.Sprintf("%s, %v ago: ", subject, ago.Round(time.Second))
			warnings = append(warnings, w.problem.Prefixed(prefix).With("at", w.at))
		}
	}
	return inspection.SortProblems(warnings)
}

// notServed is the warning for a PLC whose request the node could not answer.
func notServed(station arming.Name, err error) inspection.Problem {
	return inspection.Problemf("PLC_NOT_SERVED", "%v", err).With("station", station)
}

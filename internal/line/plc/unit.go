package plc

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/plcdata"
)

const (
	heartbeatInterval = 100 * time.Millisecond
	// silenceTimeout is how long a PLC must be silent before another PLC may take over the station. A heartbeat that
	// does not change for this long counts as stopped.
	silenceTimeout = 5 * time.Second
	// A sequence number counts as older than the latest number if it is 1 to staleWindow behind. A plain comparison
	// would not work, because the numbers wrap around.
	staleWindow = 1024
)

// origin says who sent a command.
type origin struct {
	host       netip.Addr           // the Modbus client's address
	format     plcdata.StringFormat // the Modbus client's string format
	controller string               // controller is the name that a gRPC client gave for itself.
	via        route
}

// route identifies the path by which a command arrived. Commands that take different routes may arrive out of order.
type route struct {
	node string // the node that forwarded the command, if any
	// connection numbers the Modbus TCP connections that one node has accepted. A newer connection has a higher number.
	connection uint64
}

// mayTrail reports whether a command that arrives by route r may be older than the previous command, which arrived by
// `last`. Order is not guaranteed across nodes or connections. For example, if a node stalls and the PLC reconnects,
// the node may later read the new connection before the old one.
func (r route) mayTrail(last route) bool {
	return r.node != last.node || r.connection < last.connection
}

func (o origin) name() string { return cmp.Or(o.controller, o.host.String()) }

// unit keeps one station's PLC handshake state, shared by all protocols and connections. A new unit is created each
// time this node takes over the station.
type unit struct {
	server  *Server
	station *arming.Station
	// term is the period in which this node has the station's lease. It is nil if the node has no lease, and the PLC's
	// writes are then refused.
	term    *arming.LeaseTerm
	id      string
	changed syncutil.Broadcast

	adapters adapterReports

	mu        sync.Mutex
	registers registers
	// requests maps each of the PLC's recent requests to a handle with which its inspection can be cancelled or
	// withdrawn.
	requests map[*partRequest]watchedRequest
	// numberWritten is true if a PLC has written a request number since this node took over the station.
	numberWritten bool
	// writer is the name or IP address of the PLC that currently controls the station.
	writer string
	// via is the connection, and any forwarding node, through which the latest request arrived.
	via                      route
	lastWrite, lastHeartbeat time.Time
	selections               selections
}

// watchedRequest is an inspection request whose progress a goroutine is reporting to the PLC. Calling stop ends that
// goroutine.
type watchedRequest struct {
	*arming.Request
	stop context.CancelFunc
}

// unitOf returns the unit that keeps a station's PLC handshake state. A new unit is created each time this node gains
// or loses the station's lease.
func (s *Server) unitOf(station *arming.Station) *unit {
	s.mu.Lock()
	defer s.mu.Unlock()
	term := station.LeaseTerm()
	u := s.units[station]
	if u == nil || u.term != term {
		u = &unit{
			server:   s,
			station:  station,
			term:     term,
			id:       rand.Text(),
			adapters: adapterReports{byPort: map[string]adapterReport{}},
			requests: map[*partRequest]watchedRequest{},
		}
		s.units[station] = u
	}
	return u
}

func (u *unit) subject() string { return "PLC of " + u.station.Name().String() }

func (u *unit) warn(problem inspection.Problem) {
	u.server.warn(u.subject(), problem.With("station", u.station.Name()))
}

func (u *unit) heartbeat() uint16 { return uint16(time.Since(u.server.started) / heartbeatInterval) }

func (u *unit) heartbeatStopped() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return !u.lastHeartbeat.IsZero() && time.Since(u.lastHeartbeat) > silenceTimeout
}

// stationView is the general station status that PLCs can read in addition to the results.
type stationView struct {
	ready        bool
	reason       string
	setup        bool
	alarms       uint16
	order        inspection.JobOrder
	recipeNumber uint16
}

// view returns the station's status without doing I/O. The caller must hold u.mu, so that a client never sees a
// completed product change together with the old recipe.
func (u *unit) view() stationView {
	name := u.station.Name()
	plant := u.server.cfg.Plant
	status := plant.Status(name.Line, name.Station)
	v := stationView{
		ready:  status.Ready(),
		reason: status.Reason,
		setup:  u.station.InSetup(),
		alarms: plant.Alarms(name.Line, name.Station),
		order:  plant.Order(name.Line, name.Station),
	}
	if r := plant.Recipe(v.order.Recipe).Recipe; r != nil {
		v.recipeNumber = r.Number
	}
	if v.ready && u.selections.changeovers > 0 {
		v.ready = false
		v.reason = "the product is being changed"
	}
	return v
}

// admit checks whether a PLC's command may run, and if so gives that PLC control of the station. It fails if another
// PLC is in control, or if the command's request or selection number shows that a newer command has overtaken it. Pass
// 0 for a number that the command lacks. `selection` must be 0 for gRPC, which numbers its selections separately. The
// caller must hold u.mu.
func (u *unit) admit(from origin, request, selection uint16) error {
	mayBeLate := time.Since(u.lastWrite) < idleTimeout && from.via.mayTrail(u.via)
	if mayBeLate && isBehind(request, numberOf(u.registers.lastNumbered)) {
		return overtaken("request", request, u.registers.lastNumbered.number)
	}
	if err := u.selections.modbus.checkOrder(from.via, selection); err != nil {
		return err
	}
	if from.name() != u.writer {
		if time.Since(u.lastWrite) < silenceTimeout {
			return fmt.Errorf("%s wrote while %s controls the station: give each PLC a station of its own",
				from.name(), u.writer)
		}
		u.registers.forgetWriter()
	}
	u.writer = from.name()
	u.lastWrite = time.Now()
	return nil
}

// isBehind reports whether the sequence number `number` is 1 to staleWindow steps before `last`. That suggests an old
// command, delayed by a stalled or partitioned node.
func isBehind(number, last uint16) bool {
	behind := last - number // The subtraction wraps around, as the 16-bit sequence numbers do.
	return number != 0 && last != 0 && behind > 0 && behind <= staleWindow
}

func overtaken(what string, number, last uint16) error {
	return fmt.Errorf("%s %d came by another node or an older connection after %s %d, and is ignored: "+
		"write 0 when the PLC starts", what, number, what, last)
}

// dropReplaced cancels requests whose result the PLC can no longer read, because their slot was cleared or reused. The
// caller must hold u.mu.
func (u *unit) dropReplaced() {
	for old, request := range u.requests {
		if !u.registers.contains(old) {
			request.stop()
			request.Cancel()
			delete(u.requests, old)
		}
	}
}

// start begins the inspection for p, a request that was just added to the result slots. The argument `previous` is the
// request before p, or nil. The caller must hold u.mu.
func (u *unit) start(from origin, p, previous *partRequest) {
	if previous == nil || p.number != successor(previous.number) {
		// The request numbers are not consecutive, so the PLC may have sent the missing requests to another node.
		u.station.NoteAbsence()
	}
	u.via = from.via
	p.made = time.Now()
	u.arm(p)
	if text := cmp.Or(p.protocolError, p.warning); text != "" {
		u.warn(inspection.Problemf("PLC_REQUEST_FAULTY",
			"request %d: %s", p.number, text).
			With("request", p.number))
	}
	u.changed.Notify()
}

// submit arms the station for request p. It refuses a request that may date from before a restart or failover, because
// a PLC can resend its last request. The caller must hold u.mu.
func (u *unit) submit(p *partRequest) (*arming.Request, error) {
	req := inspection.ArmRequest{Serial: p.serial, Number: p.number}
	// If the serial is invalid, submit the request anyway, with no serial. The camera will still photograph the part,
	// and without a request the image could be assigned to a neighbouring part.
	if inspection.ValidName("serial", req.Serial) != nil {
		req.Serial = ""
	}
	if p.assigned || u.numberWritten {
		return u.station.Arm(req)
	}
	if u.term.Abrupt {
		return nil, errors.New(
			"it may have been made before this node took over, and is not armed: use the next number",
		)
	}
	// If IsRepeat fails, assume that the request is new. At worst, the station then waits for an image that never
	// comes.
	if repeats, err := u.station.IsRepeat(u.server.ctx, req); err == nil && repeats {
		return nil, errors.New(
			"it was made before the node started or took over, and is not armed again: use the next number",
		)
	}
	return u.station.Arm(req)
}

// arm submits a request to the station, and starts a goroutine that copies the request's progress into its result slot.
// The caller must hold u.mu.
func (u *unit) arm(p *partRequest) {
	request, err := u.submit(p)
	undetermined := trace.ArmState{Phase: inspection.ArmDecided, Why: "this node no longer runs the station"}
	if err != nil {
		p.protocolError = err.Error()
		u.registers.update(p, undetermined, false)
		return
	}
	p.state.RunID = request.RunID()
	if p.protocolError != "" {
		request.NoteProtocolError(p.protocolError)
	}
	ctx, stop := u.term.Bind(u.server.ctx)
	u.requests[p] = watchedRequest{request, stop}
	update := func(state trace.ArmState) {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.registers.update(p, state, request.Armed())
		u.changed.Notify()
	}
	u.server.spawn(func() {
		// When the updates stop, show UNDETERMINED, so that the PLC cannot read an outdated OK.
		defer update(undetermined)
		if p.trigger {
			request.Trigger(ctx, u.server.cfg.Router.Trigger)
		}
		for state := range request.States(ctx) {
			update(state)
		}
	})
}

// withdraw cancels request p, which makes the inspected part UNDETERMINED. p may be nil. The caller must hold u.mu.
func (u *unit) withdraw(p *partRequest) {
	if request, found := u.requests[p]; found {
		request.Withdraw()
	}
}

package plc

import (
	"context"
	"fmt"
	"math"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/control"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

var _ control.Handshakes = (*Server)(nil)

// leasedUnit returns the unit that keeps a station's PLC handshake state. It returns ErrNotReady if this node does not
// have the station's lease.
func (s *Server) leasedUnit(station *arming.Station) (*unit, error) {
	if u := s.unitOf(station); u.term != nil && s.ctx.Err() == nil {
		return u, nil
	}
	return nil, notLeased(station)
}

func notLeased(station *arming.Station) error {
	return fmt.Errorf("%w: this node does not run station %s: try again, or see assay status",
		inspection.ErrNotReady, station.Name())
}

// follow calls visit at once, after every change of the handshake state, and every heartbeatInterval. It stops when
// visit returns false or an error, when ctx ends, or when this node loses the station's lease.
func (u *unit) follow(ctx context.Context, visit func() (more bool, _ error)) error {
	duringLease, stop := u.term.Bind(u.server.ctx)
	defer stop()
	beat := time.NewTicker(heartbeatInterval)
	defer beat.Stop()
	for u.station.LeaseTerm() == u.term && duringLease.Err() == nil {
		changed := u.changed.Next()
		if more, err := visit(); !more || err != nil {
			return err
		}
		select {
		case <-changed:
		case <-beat.C:
		case <-duringLease.Done():
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return notLeased(u.station)
}

// Watch implements control.Handshakes.
func (s *Server) Watch(ctx context.Context, station *arming.Station, send control.SendState) error {
	u, err := s.leasedUnit(station)
	if err != nil {
		return err
	}
	return u.follow(ctx, func() (bool, error) { return true, send(u.state()) })
}

func (u *unit) state() *assayv1.HandshakeState {
	u.mu.Lock()
	defer u.mu.Unlock()
	v := u.view()
	table := &u.registers.slotTable
	m := &assayv1.HandshakeState{
		Term:         u.id,
		Heartbeat:    uint32(u.heartbeat()),
		Ready:        v.ready,
		Reason:       v.reason,
		Setup:        v.setup,
		Recipe:       v.order.Recipe,
		RecipeNumber: uint32(v.recipeNumber),
		Lot:          v.order.Lot,
		Parts:        table.parts,
		Ng:           table.ng,
		AlarmBits:    uint32(v.alarms),
		Armed:        uint32(numberOf(table.armed)),
		LastRequest:  uint32(numberOf(table.last)),
		Selection:    u.describe(u.selections.latest),
	}
	for _, kind := range alarm.Kinds() {
		if v.alarms&kind.Bit() != 0 {
			m.Alarms = append(m.Alarms, string(kind))
		}
	}
	for _, p := range table.slots {
		m.Slots = append(m.Slots, fromSlot(p, v.setup))
	}
	return m
}

// fromSlot converts a PLC's request and its result to a protobuf message. A nil request gives an empty message.
func fromSlot(p *partRequest, setup bool) *assayv1.HandshakeSlot {
	if p == nil {
		return &assayv1.HandshakeSlot{}
	}
	s := p.shown(setup)
	m := &assayv1.HandshakeSlot{
		Number:   uint32(p.number),
		RunId:    s.RunID,
		Time:     timestamppb.New(p.made),
		Phase:    assayv1.ArmPhase(s.Phase),
		Armed:    p.armed,
		Ok:       s.OK,
		Verdict:  proto.FromVerdict(s.Verdict),
		Flags:    uint32(flags(s)),
		Detail:   s.Why,
		Defects:  uint32(s.Summary.Defects),
		Findings: proto.FromPartSummary(s),
	}
	// Omit an invalid serial, because a serial from Modbus may contain arbitrary bytes.
	if inspection.ValidName("serial", p.serial) == nil {
		m.Serial = p.serial
	}
	if s.Run != nil {
		m.PartId = string(s.Run.ID)
		m.Recipe = s.Run.Recipe
	}
	return m
}

// toRegister returns ErrInvalid unless every number fits in a 16-bit Modbus register.
func toRegister(numbers ...uint32) error {
	for _, n := range numbers {
		if n > math.MaxUint16 {
			return fmt.Errorf("%w: %d does not fit into a register: give at most 65535", inspection.ErrInvalid, n)
		}
	}
	return nil
}

// Write implements control.Handshakes.
func (s *Server) Write(
	station *arming.Station,
	via string,
	req *assayv1.WriteHandshakeRequest,
) (*assayv1.WriteHandshakeResponse, error) {
	if err := toRegister(req.GetRequest().GetNumber(), req.GetWithdraw()); err != nil {
		return nil, err
	}
	u, err := s.leasedUnit(station)
	if err != nil {
		return nil, err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	from := origin{controller: req.GetController(), via: route{node: via}}
	var p *partRequest
	switch command := req.GetCommand().(type) {
	case *assayv1.WriteHandshakeRequest_Request:
		p, err = u.request(from, command.Request)
	case *assayv1.WriteHandshakeRequest_Withdraw:
		p, err = u.withdrawFound(u.registers.byNumber(uint16(command.Withdraw)))
	case *assayv1.WriteHandshakeRequest_WithdrawSerial:
		p, err = u.withdrawFound(u.registers.bySerial(inspection.CleanName(command.WithdrawSerial)))
	default:
		err = u.reset(from, req.GetResetSlots())
	}
	if err != nil {
		return nil, err
	}
	return &assayv1.WriteHandshakeResponse{Slot: fromSlot(p, station.InSetup()), Term: u.id}, nil
}

// admitCall checks whether a gRPC client may send a command to the station now. It returns ErrOverloaded if another PLC
// controls the station, or if the command arrived out of order.
func (u *unit) admitCall(from origin, request uint16) error {
	if err := u.admit(from, request, 0); err != nil {
		u.warn(notServed(u.station.Name(), err))
		return fmt.Errorf("%w: %w", inspection.ErrOverloaded, err)
	}
	return nil
}

// request starts an inspection that was requested over gRPC. For a retry, it returns the existing request instead. The
// caller must hold u.mu.
func (u *unit) request(from origin, m *assayv1.PartRequest) (*partRequest, error) {
	p := &partRequest{
		number:     uint16(m.GetNumber()),
		serial:     inspection.CleanName(m.GetSerial()),
		controller: from.controller,
		assigned:   m.GetNumber() == 0,
		trigger:    m.GetTrigger(),
	}
	if err := inspection.ValidName("serial", p.serial); err != nil {
		return nil, err
	}
	if err := u.admitCall(from, p.number); err != nil {
		return nil, err
	}
	table := &u.registers.slotTable
	if table.repeats(p) {
		return table.lastNumbered, nil
	}
	if p.assigned {
		p.number = table.nextNumber()
	}
	previous := table.last
	table.add(p)
	u.dropReplaced()
	u.start(from, p, previous)
	u.numberWritten = u.numberWritten || !p.assigned
	return p, nil
}

// withdrawFound withdraws request p, or returns ErrNotFound if p is nil. Any client may withdraw a request, not just
// the controlling PLC, because a withdrawal can never let a part pass. The caller must hold u.mu.
func (u *unit) withdrawFound(p *partRequest) (*partRequest, error) {
	if p == nil {
		return nil, fmt.Errorf("request: %w: no slot has it, so eject the part", inspection.ErrNotFound)
	}
	u.withdraw(p)
	return p, nil
}

// reset handles the gRPC command reset_slots. It clears the result slots, and restarts the sequence numbers of gRPC
// product selections. The caller must hold u.mu.
func (u *unit) reset(from origin, asked bool) error {
	if !asked {
		return fmt.Errorf("%w: the call has no command: give request, withdraw, withdraw_serial or reset_slots",
			inspection.ErrInvalid)
	}
	if err := u.admitCall(from, 0); err != nil {
		return err
	}
	u.registers.reset()
	u.dropReplaced()
	u.numberWritten = true
	u.selections.grpc.reset()
	u.changed.Notify()
	return nil
}

// Select implements control.Handshakes.
func (s *Server) Select(
	ctx context.Context,
	station *arming.Station,
	via string,
	call *assayv1.ForwardSelectRequest,
) (answer *assayv1.ProductSelection, err error) {
	req := call.GetRequest()
	if err := toRegister(req.GetNumber(), req.GetRecipeNumber()); err != nil {
		return nil, err
	}
	u, err := s.leasedUnit(station)
	if err != nil {
		return nil, err
	}
	c := choice{
		number:       uint16(req.GetNumber()),
		recipe:       req.GetRecipe(),
		recipeNumber: uint16(req.GetRecipeNumber()),
		lot:          req.GetLot(),
	}
	who := inspection.Actor{Name: req.GetBy(), Role: call.GetRole(), From: call.GetPeer()}
	chosen, err := u.chooseInOrder(c, who, route{node: via}) //nolint:contextcheck // a selection outlives its call
	if err != nil {
		return nil, err
	}
	err = u.follow(ctx, func() (bool, error) {
		u.mu.Lock()
		defer u.mu.Unlock()
		answer = u.describe(chosen)
		return answer.GetStatus() == selectionBusy && (req.GetWait() || !chosen.finished()), nil
	})
	if err != nil {
		return nil, err
	}
	return answer, nil
}

// chooseInOrder handles a gRPC request to switch the station to another product. It fails if a newer request has
// already arrived. The client need not be the PLC that controls the station; it may be an operator panel or the MES.
func (u *unit) chooseInOrder(c choice, who inspection.Actor, via route) (*selection, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if err := u.selections.grpc.checkOrder(via, c.number); err != nil {
		return nil, fmt.Errorf("%w: %w", inspection.ErrOverloaded, err)
	}
	return u.choose(&u.selections.grpc, c, who, via), nil
}

// Describe implements control.Handshakes.
func (s *Server) Describe(station *arming.Station) *assayv1.Handshake {
	u := s.unitOf(station)
	stopped := u.heartbeatStopped()
	adapters := u.adapters.links()
	u.mu.Lock()
	defer u.mu.Unlock()
	h := &assayv1.Handshake{Selection: u.describe(u.selections.latest), Adapters: adapters}
	if !u.lastWrite.IsZero() {
		h.Modbus = &assayv1.ModbusLink{
			Host:             u.writer,
			SilentFor:        proto.FromDuration(time.Since(u.lastWrite)),
			HeartbeatStopped: stopped,
			Ready:            u.view().ready,
		}
	}
	return h
}

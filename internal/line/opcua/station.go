package opcua

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/line/opcua/ua"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	slotCount = 8
	// rewatchAfter is the pause before the next node is asked for a station's state.
	rewatchAfter = 100 * time.Millisecond
	// maxCommands bounds the written commands of a station that are not sent yet.
	maxCommands = 64
)

var errVoid = fmt.Errorf("no node tells the station's state (%w)", ua.BadNoCommunication)

// Station is an armed station, as its holder reports it.
type Station struct {
	Line, Name string

	gateway  *Gateway
	log      *slog.Logger
	nodes    *nodes        // its calls go to the node that tells its state
	writing  chan struct{} // held while a command is under way, so that they arrive in order
	commands chan func()
	alarmed  chan struct{} // the alarm bits have changed

	mu      sync.Mutex
	state   *assayv1.HandshakeState // nil: void
	changed chan struct{}           // closed when state changes

	// Only the server's goroutine uses these.
	views   []View
	shown   *assayv1.HandshakeState // nil: void
	shownAt time.Time
	known   *assayv1.HandshakeState // the last that was not void
	inputs  map[ua.Session]*inputs

	controller *user // of the last session that used the right to make requests
}

func newStation(g *Gateway, line, name string) *Station {
	return &Station{
		Line:     line,
		Name:     name,
		gateway:  g,
		log:      g.cfg.Log.With("line", line, "station", name),
		nodes:    &nodes{conns: g.cfg.Nodes},
		writing:  make(chan struct{}, 1),
		commands: make(chan func(), maxCommands),
		alarmed:  make(chan struct{}, 1),
		changed:  make(chan struct{}),
		inputs:   map[ua.Session]*inputs{},
	}
}

// ID returns the id of a node of the station. The empty path is the station's object.
func (s *Station) ID(path string) ua.NodeID {
	text := escape.Replace(s.Line) + "/" + escape.Replace(s.Name)
	if path != "" {
		text += "/" + path
	}
	return id(text)
}

// Conn calls a node with the gateway's own credential. The caller checks the rights of its user.
func (s *Station) Conn() grpc.ClientConnInterface { return s.nodes }

// State returns what clients see now, or nil if that is void. It must not be changed.
func (s *Station) State() *assayv1.HandshakeState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

func (s *Station) follow() {
	g := s.gateway
	var trouble troubleLog
	for {
		err := s.watch(func() {
			trouble = ""
			s.log.Info("station is served")
		})
		if g.ctx.Err() != nil {
			return
		}
		g.server.Do(func() { s.show(nil, time.Now()) })
		trouble.report(s.log, "the station's values are bad until a node tells its state", err)
		s.nodes.next()
		syncutil.Sleep(g.ctx, rewatchAfter)
	}
}

// watch shows the states of one stream, until it breaks or is silent.
func (s *Station) watch(onFirst func()) error {
	g := s.gateway
	errSilent := fmt.Errorf("the node was silent for %v (--node-timeout)", g.cfg.NodeTimeout)
	ctx, cancel := context.WithCancelCause(g.ctx)
	defer cancel(nil)
	silence := time.AfterFunc(g.cfg.NodeTimeout, func() { cancel(errSilent) })
	defer silence.Stop()

	last := time.Now()
	stream, err := assayv1.NewHandshakeServiceClient(s.nodes).
		WatchHandshake(ctx, &assayv1.WatchHandshakeRequest{Line: s.Line, Station: s.Name})
	if err != nil {
		return err
	}
	for first := true; ; first = false {
		message, err := stream.Recv()
		// If the gateway itself was frozen, the states that have piled up are old.
		now := time.Now()
		if now.Sub(last) > g.cfg.NodeTimeout || errors.Is(context.Cause(ctx), errSilent) {
			return errSilent
		}
		if err != nil {
			return err
		}
		if n := len(message.GetState().GetSlots()); n != slotCount {
			return fmt.Errorf("the node has %d slots: install the same version of Assay on both", n)
		}
		last = now
		silence.Reset(g.cfg.NodeTimeout)
		g.server.Do(func() { s.show(message.GetState(), now) })
		if first {
			onFirst()
		}
	}
}

// show gives a state to the views, all in one turn of the server.
func (s *Station) show(state *assayv1.HandshakeState, received time.Time) {
	if time.Since(received) > s.gateway.cfg.NodeTimeout {
		state = nil
	}
	if state == nil && s.shown == nil {
		return
	}
	s.shown = state
	s.shownAt = received
	var results []*assayv1.HandshakeSlot
	if state != nil {
		if state.GetAlarmBits() != s.known.GetAlarmBits() {
			select {
			case s.alarmed <- struct{}{}:
			default:
			}
		}
		results = newResults(s.known, state)
		s.known = state
	}
	for _, view := range s.views {
		view(state, results)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state = state
	close(s.changed)
	s.changed = make(chan struct{})
}

func decided(slot *assayv1.HandshakeSlot) bool {
	return slot.GetNumber() != 0 && slot.GetPhase() == assayv1.ArmPhase_ARM_PHASE_DECIDED
}

func sameRequest(a, b *assayv1.HandshakeSlot) bool {
	return a.GetNumber() == b.GetNumber() && a.GetRunId() == b.GetRunId() && proto.Equal(a.GetTime(), b.GetTime())
}

// newResults returns the slots with a new or changed verdict, the oldest request first. The first state has none: its
// verdicts are from before the gateway started.
func newResults(before, now *assayv1.HandshakeState) (results []*assayv1.HandshakeSlot) {
	if before == nil {
		return nil
	}
	for i, slot := range now.GetSlots() {
		old := before.GetSlots()[i]
		same := decided(old) && sameRequest(old, slot) &&
			old.GetOk() == slot.GetOk() && old.GetVerdict() == slot.GetVerdict()
		if decided(slot) && !same {
			results = append(results, slot)
		}
	}
	slices.SortFunc(results, func(a, b *assayv1.HandshakeSlot) int {
		return a.GetTime().AsTime().Compare(b.GetTime().AsTime())
	})
	return results
}

// Bind answers a method for the users who have a right on the station's line. answer runs on a goroutine of its own.
// An argument has its declared type, or is nil. An error of gRPC, or one that wraps a ua.Status, gives the call's status.
func (s *Station) Bind(
	space ua.Space,
	object, method ua.NodeID,
	right access.Right,
	answer func(ctx context.Context, user access.Principal, in []any) ([]any, error),
) error {
	g := s.gateway
	return space.Bind(object, method, func(session ua.Session, in []any, reply func([]any, ua.Status)) {
		fail := func(err error) {
			s.noteError(session, method.String(), err)
			reply(nil, statusOf(err))
		}
		u, err := s.authorize(session, right)
		if err != nil {
			fail(err)
			return
		}
		who := u.Principal
		g.tasks.Go(func() {
			ctx, cancel := context.WithTimeout(u.ctx, methodTimeout)
			defer cancel()
			if out, err := answer(ctx, who, in); err != nil {
				g.server.Do(func() { fail(err) })
			} else {
				reply(out, ua.Good)
			}
		})
	})
}

// Write sends a command to the holder, once. It fills in the station and the controller.
func (s *Station) Write(
	ctx context.Context,
	user access.Principal,
	command *assayv1.WriteHandshakeRequest,
) (*assayv1.WriteHandshakeResponse, error) {
	// A request that waited long would arm the station for a part that has gone.
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	select {
	case s.writing <- struct{}{}:
		defer func() { <-s.writing }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if s.State() == nil {
		return nil, errVoid
	}
	command.Line = s.Line
	command.Station = s.Name
	command.Controller = "opcua:" + user.Name
	return assayv1.NewHandshakeServiceClient(s.nodes).WriteHandshake(ctx, command)
}

// Request announces a part, and returns its slot once the station is armed for it. After an error
// the request may or may not have been made.
func (s *Station) Request(
	ctx context.Context,
	user access.Principal,
	serial string,
	trigger bool,
) (*assayv1.HandshakeSlot, error) {
	made, err := s.Write(ctx, user, requestCommand(0, serial, trigger))
	if err != nil {
		return nil, err
	}
	for {
		s.mu.Lock()
		state := s.state
		changed := s.changed
		s.mu.Unlock()
		if state == nil || state.GetTerm() != made.GetTerm() {
			return nil, errVoid
		}
		slot := state.GetSlots()[made.GetSlot().GetNumber()%slotCount]
		switch {
		case !sameRequest(slot, made.GetSlot()):
		case slot.GetArmed():
			return slot, nil
		case decided(slot): // a trigger now would give a stray image
			return nil, fmt.Errorf("the station was not armed: %s (%w)", slot.GetDetail(), ua.BadInvalidState)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, fmt.Errorf("the station was not armed in time (%w)", ua.BadTimeout)
		}
	}
}

func requestCommand(number uint16, serial string, trigger bool) *assayv1.WriteHandshakeRequest {
	request := &assayv1.PartRequest{Number: uint32(number), Serial: serial, Trigger: trigger}
	return &assayv1.WriteHandshakeRequest{Command: &assayv1.WriteHandshakeRequest_Request{Request: request}}
}

// Select selects a product. It fills in the station and the user.
func (s *Station) Select(
	ctx context.Context,
	user access.Principal,
	choice *assayv1.SelectProductRequest,
) (*assayv1.ProductSelection, error) {
	if s.State() == nil {
		return nil, errVoid
	}
	choice.Line = s.Line
	choice.Station = s.Name
	choice.By = user.Name
	selected, err := assayv1.NewHandshakeServiceClient(s.nodes).SelectProduct(ctx, choice)
	return selected.GetSelection(), err
}

// checkInterlock asks a node whether a part may pass.
func (s *Station) checkInterlock(
	ctx context.Context,
	serial string,
	findings bool,
) (*assayv1.CheckInterlockResponse, error) {
	return assayv1.NewPartServiceClient(s.nodes).CheckInterlock(ctx, &assayv1.CheckInterlockRequest{
		Serial:   serial,
		Line:     s.Line,
		Station:  s.Name,
		Findings: findings,
	})
}

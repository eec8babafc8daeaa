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
	// rewatchAfter is the pause after a station's state stream fails, before the next Assay node is tried.
	rewatchAfter = 100 * time.Millisecond
	// maxCommands is the capacity of a station's queue of unsent commands.
	maxCommands = 64
)

var errVoid = fmt.Errorf("no node reports the station's state (%w)", ua.BadNoCommunication)

// Station represents one inspection station in the gateway. It mirrors the state reported by the Assay node that serves
// the station.
type Station struct {
	Line, Name string

	gateway *Gateway
	log     *slog.Logger
	// nodes manages this station's connection to an Assay node. Each station fails over on its own, so that it always
	// reads its state from, and sends commands to, the same node.
	nodes *nodes
	// writing is a semaphore that lets only one command be sent at a time, to keep commands in order.
	writing  chan struct{}
	commands chan func()
	alarmed  chan struct{} // alarmed is signalled when the station's active alarms change.

	mu      sync.Mutex
	state   *assayv1.HandshakeState // nil if no valid state is available
	changed chan struct{}           // closed when state changes

	// Only the OPC UA server's goroutine uses the following fields.
	views []View
	// shown is the state that OPC UA clients currently see. It is nil while no valid state is available.
	shown   *assayv1.HandshakeState
	shownAt time.Time
	// known is the last valid handshake state. Unlike shown, it survives an outage, so that the states before and after
	// can be compared.
	known  *assayv1.HandshakeState
	inputs map[ua.Session]*inputs

	// controller is the user who last sent a command about a part, and so is probably the PLC.
	controller *user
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

// ID returns the OPC UA node ID for a path below the station. The empty path refers to the station's own object.
func (s *Station) ID(path string) ua.NodeID {
	text := escape.Replace(s.Line) + "/" + escape.Replace(s.Name)
	if path != "" {
		text += "/" + path
	}
	return id(text)
}

// Conn returns a connection to an Assay node. It uses the gateway's credential, so the caller must check the user's
// rights.
func (s *Station) Conn() grpc.ClientConnInterface { return s.nodes }

// State returns the state that clients currently see, or nil if there is no valid state. The caller must not modify it.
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
		trouble.report(s.log, "the station's values are bad until a node reports its state", err)
		s.nodes.next()
		syncutil.Sleep(g.ctx, rewatchAfter)
	}
}

// watch streams the station's state from a node and publishes it, until the stream fails or times out.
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
		// If this process was suspended, Recv may return a stale message before ctx is cancelled with errSilent. So
		// check the elapsed time too.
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

// show publishes a new state to OPC UA clients. All variables change within one iteration of the server's event loop,
// so that clients see a consistent update.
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

// newResults returns the slots whose verdict has appeared or changed between two states of a station, oldest first.
// Just after the gateway starts, `before` is nil and there are no new results.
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

// Bind registers the function `answer` as the handler of an OPC UA method. Only users with the given right on the
// station's line may call the method.
// The handler runs in its own goroutine. Each of its inputs is either nil or of the declared type. To choose the call's
// status, the handler can return a gRPC error or wrap a ua.Status.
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

// Write sends a command for this station to an Assay node, without retrying. It fills in the command's Line, Station
// and Controller fields.
func (s *Station) Write(
	ctx context.Context,
	user access.Principal,
	command *assayv1.WriteHandshakeRequest,
) (*assayv1.WriteHandshakeResponse, error) {
	// Give up after callTimeout. An inspection request that arrived any later could be for a part that has already left
	// the station.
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

// Request asks the station to inspect a part, and waits until the station is ready for the part's images. It returns
// the request's state. After an error, the request may or may not have been made.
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
		// The request ended before the station was ready for images. Return an error, so that the client does not
		// trigger the camera.
		case decided(slot):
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

// Select changes the product that the station inspects. It fills in the Line, Station and By fields of choice.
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
	summary bool,
) (*assayv1.CheckInterlockResponse, error) {
	return assayv1.NewPartServiceClient(s.nodes).CheckInterlock(ctx, &assayv1.CheckInterlockRequest{
		Serial:   serial,
		Line:     s.Line,
		Station:  s.Name,
		Findings: summary,
	})
}

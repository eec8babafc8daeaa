package control

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// callTimeout is the timeout for a unary call that is forwarded to another node. It is longer than that node's own
// database timeout.
const callTimeout = 5 * time.Second

// forward invokes call with a connection to `holder`, the node that has the station's lease. It cancels call's context
// if that node loses the lease.
func (r *Router) forward(
	ctx context.Context,
	holder, line, station string,
	call func(context.Context, grpc.ClientConnInterface) error,
) error {
	conn, err := r.Connect(holder)
	if err != nil {
		return fmt.Errorf("%w: node %s runs station %s/%s, but is unreachable: %s",
			inspection.ErrNotReady, holder, line, station, err.Error())
	}
	duringLease, cancel := context.WithCancel(ctx)
	watched := make(chan struct{})
	defer func() { <-watched }()
	defer cancel()
	go func() {
		defer close(watched)
		defer cancel()
		r.awaitOtherHolder(duringLease, holder, line, station)
	}()
	err = call(duringLease, conn)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	answer, isStatus := status.FromError(err)
	if err == nil || !isStatus {
		return err
	}
	switch answer.Code() {
	case codes.InvalidArgument:
		return holderError{inspection.ErrInvalid, answer.Message()}
	case codes.NotFound:
		return holderError{inspection.ErrNotFound, answer.Message()}
	case codes.ResourceExhausted:
		return holderError{inspection.ErrOverloaded, answer.Message()}
	default:
		return fmt.Errorf("%w: node %s, which runs station %s/%s, is unavailable (%s): try again, or see assay status",
			inspection.ErrNotReady, holder, line, station, answer.Code())
	}
}

// holderError is an error returned by the lease holder, with its original message.
type holderError struct {
	kind    error
	message string
}

func (e holderError) Error() string { return e.message }
func (e holderError) Unwrap() error { return e.kind }

func (r *Router) awaitOtherHolder(ctx context.Context, holder, line, station string) {
	for {
		changed := r.Stations.HoldersChanged()
		if h, _ := r.Stations.Holder(line, station); h.Node != holder {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

func (r *Router) forwardArm(ctx context.Context, holder string, call *assayv1.ForwardArmRequest, send Send) error {
	relay := func(ctx context.Context, conn grpc.ClientConnInterface) error {
		stream, err := assayv1.NewHolderServiceClient(conn).ForwardArm(ctx, call)
		for err == nil {
			var state *assayv1.ForwardArmResponse
			if state, err = stream.Recv(); err == nil {
				err = send(state)
			}
		}
		return err
	}
	return r.forward(ctx, holder, call.GetRequest().GetLine(), call.GetRequest().GetStation(), relay)
}

func (r *Router) forwardAsk(
	ctx context.Context,
	holder string,
	req *assayv1.CheckInterlockRequest,
) (answer *assayv1.CheckInterlockResponse, err error) {
	ask := func(ctx context.Context, conn grpc.ClientConnInterface) error {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		resp, err := assayv1.NewPartServiceClient(conn).CheckInterlock(ctx, req)
		answer = resp
		return err
	}
	err = r.forward(ctx, holder, req.GetLine(), req.GetStation(), ask)
	return answer, err
}

// ForwardModbus sends a Modbus request to the lease holder and returns the response PDU. After an error, the request
// may or may not have been executed.
func (r *Router) ForwardModbus(
	ctx context.Context,
	holder string,
	req *assayv1.ForwardModbusRequest,
) (pdu []byte, err error) {
	execute := func(ctx context.Context, conn grpc.ClientConnInterface) error {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		resp, err := assayv1.NewHolderServiceClient(conn).ForwardModbus(ctx, req)
		pdu = resp.GetPdu()
		return err
	}
	err = r.forward(ctx, holder, req.GetLine(), req.GetStation(), execute)
	return pdu, err
}

// ForwardAssemblies forwards a PLC's EtherNet/IP data to the node that has the station's lease, and returns the reply.
// After an error, the data may or may not have been applied.
func (r *Router) ForwardAssemblies(
	ctx context.Context,
	holder string,
	req *assayv1.ExchangeAssembliesRequest,
) (resp *assayv1.ExchangeAssembliesResponse, err error) {
	exchange := func(ctx context.Context, conn grpc.ClientConnInterface) error {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		call := &assayv1.ForwardAssembliesRequest{Request: req}
		m, err := assayv1.NewAdapterServiceClient(conn).ForwardAssemblies(ctx, call)
		resp = m.GetResponse()
		return err
	}
	err = r.forward(ctx, holder, req.GetLine(), req.GetStation(), exchange)
	return resp, err
}

package control

import (
	"context"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// SendState is a callback that receives each new state of a handshake. If it returns an error, the call ends with that
// error.
type SendState func(*assayv1.HandshakeState) error

// Handshakes manages the state that this node's stations share with their PLCs: request numbers, recent results and the
// selected product. The methods correspond to assayv1.HandshakeService, and return ErrNotReady unless this node has the
// station's lease.
// The argument `via` names the node that forwarded the call, if any.
type Handshakes interface {
	Watch(ctx context.Context, station *arming.Station, send SendState) error
	Write(
		station *arming.Station,
		via string,
		req *assayv1.WriteHandshakeRequest,
	) (*assayv1.WriteHandshakeResponse, error)
	Select(
		ctx context.Context,
		station *arming.Station,
		via string,
		call *assayv1.ForwardSelectRequest,
	) (*assayv1.ProductSelection, error)
	// Describe returns information about the station's PLC and its last product selection. It leaves the Requests field
	// empty.
	Describe(station *arming.Station) *assayv1.Handshake
	// Warn shows a problem in the node's status for ten minutes, replacing any earlier warning about the same subject.
	Warn(subject string, problem inspection.Problem)
}

// Watch streams the state of a station's PLC handshake until ctx is done or the lease holder changes.
func (r *Router) Watch(ctx context.Context, req *assayv1.WatchHandshakeRequest, send SendState) error {
	noted := func(state *assayv1.HandshakeState) error {
		// Record that the PLC is still connected here, so that this node keeps competing for the station's lease.
		r.Stations.NoteController(req.GetLine(), req.GetStation())
		return send(state)
	}
	holder := r.Remote(req.GetLine(), req.GetStation())
	if holder == "" {
		return r.WatchHere(ctx, req, noted)
	}
	relay := func(ctx context.Context, conn grpc.ClientConnInterface) error {
		call := &assayv1.ForwardWatchRequest{Request: req}
		stream, err := assayv1.NewHandshakeHolderServiceClient(conn).ForwardWatch(ctx, call)
		for err == nil {
			var m *assayv1.ForwardWatchResponse
			if m, err = stream.Recv(); err == nil {
				err = noted(m.GetState())
			}
		}
		return err
	}
	return r.forward(ctx, holder, req.GetLine(), req.GetStation(), relay)
}

// WatchHere is like Watch, but always runs locally.
func (r *Router) WatchHere(ctx context.Context, req *assayv1.WatchHandshakeRequest, send SendState) error {
	station, err := r.station(req.GetLine(), req.GetStation())
	if err != nil {
		return err
	}
	return r.Handshakes().Watch(ctx, station, send)
}

// Write executes a PLC's command on the node that has the station's lease. If Write returns ErrNotReady, the command
// may or may not have been executed.
func (r *Router) Write(
	ctx context.Context,
	req *assayv1.WriteHandshakeRequest,
) (resp *assayv1.WriteHandshakeResponse, err error) {
	holder := r.Remote(req.GetLine(), req.GetStation())
	if holder == "" {
		return r.WriteHere(ctx, "", req)
	}
	write := func(ctx context.Context, conn grpc.ClientConnInterface) error {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		call := &assayv1.ForwardWriteRequest{Request: req}
		m, err := assayv1.NewHandshakeHolderServiceClient(conn).ForwardWrite(ctx, call)
		resp = m.GetResponse()
		return err
	}
	err = r.forward(ctx, holder, req.GetLine(), req.GetStation(), write)
	return resp, err
}

// WriteHere is like Write, but always runs locally. The argument `via` names the node that forwarded the call, if any.
func (r *Router) WriteHere(
	ctx context.Context,
	via string,
	req *assayv1.WriteHandshakeRequest,
) (*assayv1.WriteHandshakeResponse, error) {
	station, err := r.station(req.GetLine(), req.GetStation())
	if err != nil {
		return nil, err
	}
	// Do not execute a command that was cancelled or has timed out, because the part has left the camera by now.
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return r.Handshakes().Write(station, via, req)
}

// Select changes the product that a station inspects. The change is made on the node that has the station's lease.
func (r *Router) Select(
	ctx context.Context,
	call *assayv1.ForwardSelectRequest,
) (selection *assayv1.ProductSelection, err error) {
	req := call.GetRequest()
	holder := r.Remote(req.GetLine(), req.GetStation())
	if holder == "" {
		return r.SelectHere(ctx, "", call)
	}
	choose := func(ctx context.Context, conn grpc.ClientConnInterface) error {
		m, err := assayv1.NewHandshakeHolderServiceClient(conn).ForwardSelect(ctx, call)
		selection = m.GetSelection()
		return err
	}
	err = r.forward(ctx, holder, req.GetLine(), req.GetStation(), choose)
	return selection, err
}

// SelectHere is like Select, but always runs locally. The argument `via` names the node that forwarded the call, if
// any.
func (r *Router) SelectHere(
	ctx context.Context,
	via string,
	call *assayv1.ForwardSelectRequest,
) (*assayv1.ProductSelection, error) {
	station, err := r.station(call.GetRequest().GetLine(), call.GetRequest().GetStation())
	if err != nil {
		return nil, err
	}
	// Do not execute a cancelled call, because it could override a newer product selection.
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return r.Handshakes().Select(ctx, station, via, call)
}

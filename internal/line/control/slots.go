package control

import (
	"context"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/internal/line/arming"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// SendState takes the next state of a handshake. An error ends the call, which returns it.
type SendState func(*assayv1.HandshakeState) error

// Handshakes keeps the request numbers, slots and selections of this node's stations. assayv1.HandshakeService
// describes the calls. via is the node that has forwarded one, or empty. They return ErrNotReady outside a term.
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
	// Describe returns the station's controller and its last selection, without the requests.
	Describe(station *arming.Station) *assayv1.Handshake
	// Warn shows a problem in the node's status for ten minutes. It replaces the subject's last one.
	Warn(subject, text string)
}

// Watch sends the states of a station's handshake until ctx or the holder's term ends.
func (r *Router) Watch(ctx context.Context, req *assayv1.WatchHandshakeRequest, send SendState) error {
	noted := func(state *assayv1.HandshakeState) error {
		r.Stations.NoteController(req.GetLine(), req.GetStation()) // as each scan of a Modbus client does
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

// WatchHere is Watch for a call that another node has forwarded.
func (r *Router) WatchHere(ctx context.Context, req *assayv1.WatchHandshakeRequest, send SendState) error {
	station, err := r.station(req.GetLine(), req.GetStation())
	if err != nil {
		return err
	}
	return r.Handshakes().Watch(ctx, station, send)
}

// Write carries out a command at the station's holder. After ErrNotReady it is unknown whether it was carried out.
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

// WriteHere is Write for a call that the node via has forwarded.
func (r *Router) WriteHere(
	ctx context.Context,
	via string,
	req *assayv1.WriteHandshakeRequest,
) (*assayv1.WriteHandshakeResponse, error) {
	station, err := r.station(req.GetLine(), req.GetStation())
	if err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil { // the controller has given up, and the part has gone
		return nil, err
	}
	return r.Handshakes().Write(station, via, req)
}

// Select selects a product at the station's holder.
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

// SelectHere is Select for a call that the node via has forwarded.
func (r *Router) SelectHere(
	ctx context.Context,
	via string,
	call *assayv1.ForwardSelectRequest,
) (*assayv1.ProductSelection, error) {
	station, err := r.station(call.GetRequest().GetLine(), call.GetRequest().GetStation())
	if err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil { // the controller may have selected another product since
		return nil, err
	}
	return r.Handshakes().Select(ctx, station, via, call)
}

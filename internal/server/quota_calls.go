package server

import (
	"context"
	"io"
	"net/http"
	"slices"

	"google.golang.org/grpc"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/internal/access"
)

// serveWithQuota charges an HTTP request before its body is read.
func (s *Server) serveWithQuota(w http.ResponseWriter, r *http.Request, pattern string, next http.Handler) {
	ctx, end, err := s.openCall(r.Context(), pattern)
	if err != nil {
		s.refuseUnread(w, r, err)
		return
	}
	defer end()
	largest := int64(maxBodyMemory)
	if s.rights[pattern].right == access.RunModels {
		largest = int64(s.cfg.MaxFrameBytes)
	}
	release, err := s.chargeBytes(quotaOf(ctx), bodySize(r, largest))
	if err != nil {
		s.refuseUnread(w, r, err)
		return
	}
	defer release()
	next.ServeHTTP(w, r.WithContext(ctx))
}

// maxBodyMemory is the most that a handler holds of a body that is no tensor request.
const maxBodyMemory = max(maxBody, productFormMemory)

// bodySize returns the stated size of a body, or largest if it is unknown or greater.
func bodySize(r *http.Request, largest int64) int64 {
	if r.ContentLength < 0 {
		return largest
	}
	return min(r.ContentLength, largest)
}

// refuseUnread answers a request whose body was not read. A client that is still sending would see a reset instead of
// the error, so the body is discarded first. The read time-out ends that.
func (s *Server) refuseUnread(w http.ResponseWriter, r *http.Request, err error) {
	_, _ = io.Copy(io.Discard, r.Body)
	s.failHTTP(w, r, err)
}

// quotaServer is a gRPC server that charges each call to its caller's quota. A unary interceptor cannot do that: it
// runs after the request was read.
type quotaServer struct {
	*grpc.Server
	srv *Server
}

// RegisterService implements grpc.ServiceRegistrar.
func (g quotaServer) RegisterService(service *grpc.ServiceDesc, impl any) {
	charged := *service
	charged.Methods = slices.Clone(service.Methods)
	charged.Streams = slices.Clone(service.Streams)
	for i, m := range service.Methods {
		charged.Methods[i].Handler = g.srv.chargeUnary("/"+service.ServiceName+"/"+m.MethodName, m.Handler)
	}
	for i, m := range service.Streams {
		charged.Streams[i].Handler = g.srv.chargeStream("/"+service.ServiceName+"/"+m.StreamName, m)
	}
	g.Server.RegisterService(&charged, impl)
}

func (s *Server) chargeUnary(call string, handle grpc.MethodHandler) grpc.MethodHandler {
	return func(impl any, ctx context.Context, receive func(any) error, next grpc.UnaryServerInterceptor) (any, error) {
		ctx, end, err := s.openCall(ctx, call)
		if err != nil {
			return nil, s.fail(ctx, call, err)
		}
		defer end()
		request := &chargedRequest{srv: s, call: call}
		defer request.release()
		return handle(impl, ctx, func(m any) error {
			return request.receive(ctx, m, receive)
		}, next)
	}
}

func (s *Server) chargeStream(call string, method grpc.StreamDesc) grpc.StreamHandler {
	return func(impl any, stream grpc.ServerStream) error {
		ctx, end, err := s.openCall(stream.Context(), call)
		if err != nil {
			return s.fail(ctx, call, err)
		}
		defer end()
		stream = endingStream{stream, ctx}
		if method.ClientStreams { // it may wait for its next message for hours; for cameras see byteBudget
			return method.Handler(impl, stream)
		}
		request := &chargedRequest{srv: s, call: call}
		defer request.release()
		return method.Handler(impl, chargedStream{stream, request})
	}
}

// chargedRequest is the one request of a gRPC call.
type chargedRequest struct {
	srv      *Server
	call     string
	uncharge func() // nil: nothing is charged
}

// receive reads the request into m when it is the call's turn, and charges its size.
func (r *chargedRequest) receive(ctx context.Context, m any, read func(any) error) (err error) {
	q := quotaOf(ctx)
	message, ok := m.(pb.Message)
	if q == nil || !ok {
		return read(m)
	}
	select {
	case q.receiving <- struct{}{}:
		defer func() { <-q.receiving }()
	case <-ctx.Done():
		return r.srv.fail(ctx, r.call, context.Cause(ctx))
	}
	if err := read(m); err != nil {
		return err
	}
	if r.uncharge, err = r.srv.chargeBytes(q, int64(pb.Size(message))); err != nil {
		return r.srv.fail(ctx, r.call, err)
	}
	return nil
}

func (r *chargedRequest) release() {
	if r.uncharge != nil {
		r.uncharge()
	}
}

type chargedStream struct {
	grpc.ServerStream
	request *chargedRequest
}

func (s chargedStream) RecvMsg(m any) error {
	return s.request.receive(s.Context(), m, s.ServerStream.RecvMsg)
}

package server

import (
	"context"
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/quota"
	"github.com/assay-vision/assay/internal/server/transport"
)

// limiter enforces the per-credential quotas on concurrent calls and request bytes.
type limiter struct {
	quotas         *quota.Registry
	rules          map[string]rule // keyed by gRPC method or HTTP pattern
	maxTensorBytes int64           // maximum size of an Open Inference Protocol request
	errs           *apierror.Reporter
}

func newLimiter(cfg Config, errs *apierror.Reporter, reg prometheus.Registerer) *limiter {
	limits := quota.Config{
		MaxCalls:     cfg.CredentialStreams,
		MaxBytes:     cfg.CredentialBytes,
		ClaimsMaxAge: min(api.WatchInterval, cfg.PollInterval),
	}
	return &limiter{
		quotas:         quota.NewRegistry(limits, reg),
		rules:          rules(),
		maxTensorBytes: int64(cfg.MaxFrameBytes),
		errs:           errs,
	}
}

// beginCall counts a call against the caller's quota until the returned function is called. It returns ErrOverloaded if
// the quota is used up. Calls from other nodes have no quota. Calls that need no credential are limited by
// anonymousBudget instead.
func (l *limiter) beginCall(ctx context.Context, call string) (_ context.Context, end func(), _ error) {
	who := access.Caller(ctx)
	right := l.rules[call].right
	if right == access.Public || who.Role == access.Node {
		return ctx, func() {}, nil
	}
	return l.quotas.BeginCall(ctx, quota.Key{
		Role:  who.Role,
		Name:  who.Name,
		Lines: strings.Join(who.Lines, "\n"),
		LineCritical: right == access.Inspect || right == access.Assign || right == access.Dispatch ||
			l.rules[call].lineCritical,
	})
}

// wrapHTTP charges each request to the caller's quota before the body is read.
func (l *limiter) wrapHTTP(pattern string, next http.Handler) http.Handler {
	largest := int64(api.MaxBodyMemory)
	if l.rules[pattern].right == access.RunModels {
		largest = l.maxTensorBytes
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, end, err := l.beginCall(r.Context(), pattern)
		if err != nil {
			l.errs.RejectUnread(w, r, err)
			return
		}
		defer end()

		release, err := quota.FromContext(ctx).ChargeBytes(transport.BodySize(r, largest))
		if err != nil {
			l.errs.RejectUnread(w, r, err)
			return
		}
		defer release()
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// chargeUnary wraps a unary handler so that each call counts against the caller's quota. An interceptor would not work
// here, because the quota must be checked before the request is read.
func (l *limiter) chargeUnary(call string, handle grpc.MethodHandler) grpc.MethodHandler {
	return func(impl any, ctx context.Context, receive func(any) error, next grpc.UnaryServerInterceptor) (any, error) {
		ctx, end, err := l.beginCall(ctx, call)
		if err != nil {
			return nil, l.errs.Status(ctx, call, err)
		}
		defer end()
		request := &chargedRequest{errs: l.errs, call: call}
		defer request.release()
		return handle(impl, ctx, func(m any) error {
			return request.receive(ctx, m, receive)
		}, next)
	}
}

func (l *limiter) chargeStream(call string, method grpc.StreamDesc) grpc.StreamHandler {
	return func(impl any, stream grpc.ServerStream) error {
		ctx, end, err := l.beginCall(stream.Context(), call)
		if err != nil {
			return l.errs.Status(ctx, call, err)
		}
		defer end()
		stream = contextStream{stream, ctx}
		// The messages of a client stream do not count against the quota, because such a stream may be idle for hours.
		// Camera streams have their own limit, ingest.Budget.
		if method.ClientStreams {
			return method.Handler(impl, stream)
		}
		request := &chargedRequest{errs: l.errs, call: call}
		defer request.release()
		return method.Handler(impl, chargedStream{stream, request})
	}
}

// chargedRequest tracks the quota used by a gRPC call's single request message.
type chargedRequest struct {
	errs     *apierror.Reporter
	call     string
	uncharge func() // uncharge gives the request's bytes back to the quota. It is nil if no bytes were counted.
}

// receive waits until the quota allows another read, reads the request into m, and charges its size to the quota.
func (r *chargedRequest) receive(ctx context.Context, m any, read func(any) error) (err error) {
	q := quota.FromContext(ctx)
	message, ok := m.(pb.Message)
	if q == nil || !ok {
		return readAnonymous(ctx, m, read)
	}
	done, err := q.AwaitReceive(ctx)
	if err != nil {
		return r.errs.Status(ctx, r.call, err)
	}
	defer done()

	if err := read(m); err != nil {
		return err
	}
	if r.uncharge, err = q.ChargeBytes(int64(pb.Size(message))); err != nil {
		return r.errs.Status(ctx, r.call, err)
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

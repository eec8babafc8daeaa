package server

import (
	"cmp"
	"context"
	"net/http"
	"path"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/tap"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
	inferencepb "github.com/assay-vision/assay/proto/inference"
)

// authorizer checks each call against its access rule.
type authorizer struct {
	authn *authenticator
	rules map[string]rule // keyed by gRPC method or HTTP pattern
	// awaitsTakeover is Deps.AwaitsTakeover.
	awaitsTakeover func() bool
	// admitInfer can refuse a ModelInfer call (Open Inference Protocol) before its request is read. It is nil if that
	// API is disabled.
	admitInfer func(context.Context) error
	errs       *apierror.Reporter
	refused    prometheus.Counter
}

func newAuthorizer(
	authn *authenticator,
	awaitsTakeover func() bool,
	errs *apierror.Reporter,
	reg prometheus.Registerer,
) *authorizer {
	with := promauto.With(reg)
	return &authorizer{
		authn:          authn,
		rules:          rules(),
		awaitsTakeover: awaitsTakeover,
		errs:           errs,
		refused: with.NewCounter(prometheus.CounterOpts{
			Name: "assay_server_refused_calls_total",
			Help: "Calls refused for a missing or insufficient credential.",
		}),
	}
}

// admit authorises a gRPC call as soon as its headers arrive. An interceptor would run too late: gRPC would already
// have buffered the unary request, even for an unauthenticated caller.
func (a *authorizer) admit(ctx context.Context, call *tap.Info) (context.Context, error) {
	rule, ok := a.rules[call.FullMethodName]
	if !ok {
		return ctx, nil // gRPC reports the unknown method
	}
	var source connIdentity
	var from string
	if p, ok := peer.FromContext(ctx); ok {
		from = origin(p)
		source, _ = p.AuthInfo.(connIdentity)
	}
	var authorization string
	if values := call.Header["authorization"]; len(values) > 0 {
		authorization = values[0]
	}
	who, valid, err := a.authn.identify(source, authorization)
	if err == nil {
		source.conn.promote(valid)
	}
	admitted, err := authorize(ctx, rule, who, actorOf(who, from, authorization != "", source.valid != nil), err)
	if err == nil {
		err = a.checkTakeover(call.FullMethodName, who, valid != nil)
	}
	if source.Role == access.Local || source.Name == cameraSocketName {
		err = cmp.Or(checkNotProxied(call.Header), err)
	}
	err = cmp.Or(a.authn.proxy.checkGRPC(call.Header), err)
	if valid != nil {
		admitted = context.WithValue(admitted, validityKey{}, valid)
	}
	if err != nil {
		a.refused.Inc()
		return ctx, a.errs.Status(admitted, path.Base(call.FullMethodName), err)
	}
	if a.admitInfer != nil && call.FullMethodName == inferencepb.GRPCInferenceService_ModelInfer_FullMethodName {
		if err := a.admitInfer(ctx); err != nil {
			return ctx, apierror.From(err).Status()
		}
	}
	if source.conn.isAnonymous() {
		context.AfterFunc(ctx, source.conn.beginCall())
	}
	return admitted, nil
}

// wrapHTTP returns a handler that checks the route's access rule before it calls next.
func (a *authorizer) wrapHTTP(pattern string, next http.Handler) http.Handler {
	rule := a.rules[pattern] // The rule always exists, because New checks that every route has a rule.
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		who, valid, err := a.authn.identifyRequest(r)
		_, noSession := r.Cookie(sessionCookie(r))
		hasKey := r.Header.Get("Authorization") != ""
		actor := actorOf(who, stripPort(r.RemoteAddr), hasKey, valid != nil && noSession != nil)
		ctx, err := authorize(r.Context(), rule, who, actor, err)
		if err == nil {
			err = a.checkTakeover(pattern, who, valid != nil)
		}
		if err != nil {
			a.refused.Inc()
			a.errs.WriteHTTP(w, r.WithContext(ctx), err)
			return
		}
		ctx = transport.WithPeerAddress(ctx, r.RemoteAddr)
		if valid != nil {
			ctx = cancelWith(ctx, valid)
		}
		ctx, cancel := a.authn.beginSSOCall(ctx, pattern)
		defer cancel()
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// authorize checks whether the rule r allows the caller `who`. The argument err is the error from authenticating the
// caller, if any. On success, the returned context carries the caller's identity and rights. If access is denied, the
// context carries only what the audit log needs.
func authorize(
	ctx context.Context,
	r rule,
	who access.Principal,
	actor inspection.Actor,
	err error,
) (context.Context, error) {
	ctx = inspection.WithActor(ctx, actor)
	if r.right != access.Public { // public calls ignore an invalid key
		if err == nil {
			err = r.check(who)
		}
		if err != nil {
			return ctx, err
		}
	}
	return access.WithCaller(ctx, who), nil
}

// actorOf returns a caller as the audit log names it. If a call has both a key and a certificate, the key counts.
func actorOf(who access.Principal, from string, hasKey, hasCertificate bool) inspection.Actor {
	actor := inspection.Actor{Name: who.Name, Role: cmp.Or(string(who.Role), inspection.RoleAnonymous), From: from}
	switch _, isNamed := who.Identity(); {
	case !isNamed, who.IsSSO():
	case hasKey:
		actor.Name = inspection.ActorKey + who.Name
	case hasCertificate:
		actor.Name = inspection.ActorCertificate + who.Name
	}
	return actor
}

// origin returns where a gRPC call comes from: the caller's IP address, or the name of the node's socket.
func origin(p *peer.Peer) string {
	if p.LocalAddr != nil && p.LocalAddr.Network() == "unix" {
		return path.Base(p.LocalAddr.String())
	}
	return stripPort(p.Addr.String())
}

// cancelWith returns a child of ctx that is also cancelled when the context `valid` ends. The cause of the cancellation
// is passed on to the child.
func cancelWith(ctx, valid context.Context) context.Context {
	ctx, end := context.WithCancelCause(ctx)
	stop := context.AfterFunc(valid, func() { end(context.Cause(valid)) })
	context.AfterFunc(ctx, func() { stop() })
	return ctx
}

// cancelWithCredential is an interceptor that ends a stream when the caller's credential expires or is revoked. It
// cancels only a child context. If it cancelled the stream's own context, gRPC would report CANCELLED instead of the
// real reason.
func cancelWithCredential(
	srv any,
	stream grpc.ServerStream,
	_ *grpc.StreamServerInfo,
	handle grpc.StreamHandler,
) error {
	valid, ok := stream.Context().Value(validityKey{}).(context.Context)
	if !ok {
		return handle(srv, stream)
	}
	ctx := cancelWith(stream.Context(), valid)
	err := handle(srv, contextStream{stream, ctx})
	if cause := transport.CredentialError(ctx); err != nil && cause != nil {
		return apierror.From(cause).Status()
	}
	return err
}

type contextStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s contextStream) Context() context.Context { return s.ctx }

type validityKey struct{}

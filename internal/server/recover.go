package server

import (
	"context"
	"errors"
	"net/http"

	"google.golang.org/grpc"
	"google.golang.org/grpc/tap"

	"github.com/assay-vision/assay/inspection"
)

// guard runs a part of a gRPC call. A panic in it is logged, counted, and returned as the status INTERNAL.
func (s *Server) guard(ctx context.Context, call string, f func() error) error {
	err := inspection.Guard(f)
	if inspection.PanicStack(err) != "" {
		return s.fail(ctx, call, err)
	}
	return err
}

func (s *Server) guardUnary(
	ctx context.Context,
	req any,
	info *grpc.UnaryServerInfo,
	handle grpc.UnaryHandler,
) (resp any, err error) {
	err = s.guard(ctx, info.FullMethod, func() (err error) {
		resp, err = handle(ctx, req)
		return err
	})
	return resp, err
}

func (s *Server) guardStream(
	srv any,
	stream grpc.ServerStream,
	info *grpc.StreamServerInfo,
	handle grpc.StreamHandler,
) error {
	return s.guard(stream.Context(), info.FullMethod, func() error {
		return handle(srv, stream)
	})
}

// guardAdmit covers admit, which runs in the connection's goroutine, before any interceptor.
func (s *Server) guardAdmit(ctx context.Context, call *tap.Info) (context.Context, error) {
	admitted := ctx
	err := s.guard(ctx, call.FullMethodName, func() (err error) {
		admitted, err = s.admit(ctx, call)
		return err
	})
	return admitted, err
}

// guardHTTP answers a panic with 500. A response that has begun is aborted, so that half of it never looks complete.
func (s *Server) guardHTTP(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		tracked := &trackedResponse{ResponseWriter: w}
		err := inspection.Guard(func() error {
			next.ServeHTTP(tracked, r)
			return nil
		})
		switch p, panicked := errors.AsType[*inspection.PanicError](err); {
		case !panicked:
		case p.Value == http.ErrAbortHandler: //nolint:errorlint // a handler's way to abort; it is never wrapped
			panic(p.Value)
		case tracked.begun:
			s.logFault(r.Context(), toClientError(err), r.Method+" "+r.URL.Path, err)
			panic(http.ErrAbortHandler)
		default:
			w.Header().Set("Cache-Control", "no-store")
			s.failHTTP(w, r, err)
		}
	})
}

type trackedResponse struct {
	http.ResponseWriter
	begun bool
}

func (w *trackedResponse) WriteHeader(status int) {
	w.begun = true
	w.ResponseWriter.WriteHeader(status)
}

func (w *trackedResponse) Write(p []byte) (int, error) {
	w.begun = true
	return w.ResponseWriter.Write(p)
}

// Unwrap serves http.ResponseController.
func (w *trackedResponse) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// guard runs f for a camera's stream. A panic ends the stream, and the camera sends its unanswered frames again.
func (st *stream) guard(f func()) {
	if err := st.srv.guard(st.ctx, "Inspect", func() error {
		f()
		return nil
	}); err != nil {
		select {
		case st.panicked <- err:
		default: // an earlier panic ends it
		}
	}
}

package server

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
)

// clientError is the client-facing form of an error.
type clientError struct {
	code codes.Code
	http int
	text string // replaces the error's message; empty: that message is meant for clients
}

// errImageDiscarded: reports an image that the retention policy removed.
var errImageDiscarded = errors.New("the image was discarded by the retention policy")

// clientErrors is searched in order, so specific errors precede general ones.
var clientErrors = [...]struct {
	err error
	clientError
}{
	{inspection.ErrFrameConflict, clientError{codes.AlreadyExists, http.StatusConflict, ""}},
	{inspection.ErrExists, clientError{codes.AlreadyExists, http.StatusConflict, ""}},
	{inspection.ErrRefused, clientError{codes.FailedPrecondition, http.StatusConflict, ""}},
	{inspection.ErrStale, clientError{codes.Aborted, http.StatusPreconditionFailed, ""}},
	{inspection.ErrUnauthenticated, clientError{codes.Unauthenticated, http.StatusUnauthorized, ""}},
	{inspection.ErrForbidden, clientError{codes.PermissionDenied, http.StatusForbidden, ""}},
	{inspection.ErrGolden, clientError{codes.FailedPrecondition, http.StatusConflict, ""}},
	{inspection.ErrImage, clientError{codes.InvalidArgument, http.StatusUnprocessableEntity, ""}},
	{inspection.ErrInvalid, clientError{codes.InvalidArgument, http.StatusBadRequest, ""}},
	{inspection.ErrUnknownRecipe, clientError{codes.NotFound, http.StatusNotFound, ""}},
	{inspection.ErrUnknownModel, clientError{codes.NotFound, http.StatusNotFound, ""}},
	{errBodyTooLarge, clientError{codes.ResourceExhausted, http.StatusRequestEntityTooLarge, ""}},
	{errImageDiscarded, clientError{codes.NotFound, http.StatusGone, ""}},
	{inspection.ErrNotFound, clientError{codes.NotFound, http.StatusNotFound, ""}},
	{inspection.ErrNotReady, clientError{codes.Unavailable, http.StatusServiceUnavailable, ""}},
	{inspection.ErrOverloaded, clientError{codes.ResourceExhausted, http.StatusServiceUnavailable, ""}},
	{inspection.ErrDeadline, clientError{codes.DeadlineExceeded, http.StatusGatewayTimeout, ""}},
	{
		inspection.ErrModelOutput,
		clientError{
			codes.Internal,
			http.StatusInternalServerError,
			"the model's output cannot be used: see the node's log",
		},
	},
	{
		inspection.ErrDiskFull,
		clientError{
			codes.ResourceExhausted,
			http.StatusInsufficientStorage,
			"the node's disk is full: nothing is recorded until space is back",
		},
	},
	{
		inspection.ErrUnavailable,
		clientError{
			codes.Unimplemented,
			http.StatusNotImplemented,
			"this node was built or installed without what that needs: see its log",
		},
	},
	{
		inspection.ErrClosed,
		clientError{codes.Unavailable, http.StatusServiceUnavailable, "the node is shutting down: use another one"},
	},
	{context.Canceled, clientError{codes.Canceled, 499, "the request was cancelled"}},
	{
		context.DeadlineExceeded,
		clientError{codes.DeadlineExceeded, http.StatusGatewayTimeout, "the request ran out of time"},
	},
}

// toClientError is the one place that maps sentinel errors to gRPC and HTTP codes. It hides paths, addresses and the
// messages of foreign errors.
func toClientError(err error) clientError {
	for _, o := range clientErrors {
		if !errors.Is(err, o.err) {
			continue
		}
		out := o.clientError
		if out.text == "" {
			if out.text = err.Error(); isSystemError(err) {
				out.text = o.err.Error()
			}
		}
		return out
	}
	return clientError{codes.Internal, http.StatusInternalServerError, "internal error in the node: see its log"}
}

// isSystemError reports whether an error of the operating system, which names paths or addresses, is in the chain.
func isSystemError(err error) bool {
	var (
		path    *fs.PathError
		link    *os.LinkError
		syscall *os.SyscallError
		network *net.OpError
	)
	return errors.As(err, &path) || errors.As(err, &link) || errors.As(err, &syscall) || errors.As(err, &network)
}

// fail converts an error to a gRPC status. Server errors are logged, because the client gets no details.
func (s *Server) fail(ctx context.Context, what string, err error) error {
	o := toClientError(err)
	if o.http >= http.StatusInternalServerError {
		s.logFault(ctx, o, what, err)
	}
	return status.Error(o.code, o.text)
}

// logFault logs internal faults as errors and transient ones as warnings.
func (s *Server) logFault(ctx context.Context, o clientError, what string, err error) {
	if stack := inspection.PanicStack(err); stack != "" {
		s.metrics.panics.Inc()
		s.log.ErrorContext(ctx, "a call panicked; please report it", "request", what, "err", err, "stack", stack)
		return
	}
	level := slog.LevelWarn
	if o.code == codes.Internal {
		level = slog.LevelError
	}
	s.log.LogAttrs(ctx, level, "request failed", slog.String("request", what), slog.Any("err", err))
}

package apierror

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"os"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/scratch"
	"github.com/assay-vision/assay/internal/server/transport"
)

// statusClientClosedRequest is nginx's HTTP status for a request that the client cancelled.
const statusClientClosedRequest = 499

// Errors that are specific to the API.
var (
	// ErrImageDiscarded reports an image that the retention policy removed.
	ErrImageDiscarded = errors.New("the image was discarded by the retention policy")
	// ErrNeedsReason marks a change that was refused because it has no reason. The page then asks for one.
	ErrNeedsReason = errors.New("give a reason")
	// ErrBodyTooLarge means that an Open Inference Protocol request exceeds the size limit.
	ErrBodyTooLarge = errors.New(
		"the request is larger than limits.frame_bytes: send a smaller batch, or binary tensors",
	)
	// ErrFrameTooLarge means that a call to inspect one image exceeds the size limit.
	ErrFrameTooLarge = errors.New("the image is too large")
	// ErrUnsupportedMedia means that a call to inspect one image has sent something else, such as text or two images.
	ErrUnsupportedMedia = errors.New("the body is not one image file")
)

// Response is the client-facing form of an error.
type Response struct {
	Code       codes.Code
	HTTPStatus int
	Message    string
}

var shuttingDown = Response{
	codes.Unavailable,
	http.StatusServiceUnavailable,
	"the node is shutting down: use another one",
}

// mappings maps errors to responses. It is searched in order, so specific errors come first. If Message is empty, the
// client gets the error's own text.
var mappings = [...]struct {
	err error
	Response
}{
	{inspection.ErrFrameConflict, Response{codes.AlreadyExists, http.StatusConflict, ""}},
	{inspection.ErrExists, Response{codes.AlreadyExists, http.StatusConflict, ""}},
	{inspection.ErrRefused, Response{codes.FailedPrecondition, http.StatusConflict, ""}},
	{inspection.ErrStale, Response{codes.Aborted, http.StatusPreconditionFailed, ""}},
	{inspection.ErrUnauthenticated, Response{codes.Unauthenticated, http.StatusUnauthorized, ""}},
	{inspection.ErrForbidden, Response{codes.PermissionDenied, http.StatusForbidden, ""}},
	{inspection.ErrGolden, Response{codes.FailedPrecondition, http.StatusConflict, ""}},
	{ErrUnsupportedMedia, Response{codes.InvalidArgument, http.StatusUnsupportedMediaType, ""}},
	{inspection.ErrImage, Response{codes.InvalidArgument, http.StatusUnprocessableEntity, ""}},
	{inspection.ErrInvalid, Response{codes.InvalidArgument, http.StatusBadRequest, ""}},
	{inspection.ErrUnknownRecipe, Response{codes.NotFound, http.StatusNotFound, ""}},
	{inspection.ErrUnknownModel, Response{codes.NotFound, http.StatusNotFound, ""}},
	{ErrBodyTooLarge, Response{codes.ResourceExhausted, http.StatusRequestEntityTooLarge, ""}},
	{ErrFrameTooLarge, Response{codes.ResourceExhausted, http.StatusRequestEntityTooLarge, ""}},
	{ErrImageDiscarded, Response{codes.NotFound, http.StatusGone, ""}},
	{inspection.ErrNotFound, Response{codes.NotFound, http.StatusNotFound, ""}},
	{inspection.ErrNotReady, Response{codes.Unavailable, http.StatusServiceUnavailable, ""}},
	{inspection.ErrOverloaded, Response{codes.ResourceExhausted, http.StatusServiceUnavailable, ""}},
	{inspection.ErrDeadline, Response{codes.DeadlineExceeded, http.StatusGatewayTimeout, ""}},
	{
		inspection.ErrModelOutput,
		Response{
			codes.Internal,
			http.StatusInternalServerError,
			"the model's output cannot be used: see the node's log",
		},
	},
	{scratch.ErrNoRoom, Response{codes.ResourceExhausted, http.StatusInsufficientStorage, ""}},
	{
		inspection.ErrDiskFull,
		Response{
			codes.ResourceExhausted,
			http.StatusInsufficientStorage,
			"the node's disk is full: nothing is recorded until space is back",
		},
	},
	{
		inspection.ErrUnavailable,
		Response{
			codes.Unimplemented,
			http.StatusNotImplemented,
			"this node was built or installed without a required component: see its log",
		},
	},
	{inspection.ErrClosed, shuttingDown},
	{transport.ErrDraining, shuttingDown},
	{context.Canceled, Response{codes.Canceled, statusClientClosedRequest, "the request was cancelled"}},
	{
		context.DeadlineExceeded,
		Response{codes.DeadlineExceeded, http.StatusGatewayTimeout, "the request ran out of time"},
	},
}

// isSystemError reports whether err wraps an operating system error, whose text may reveal paths or addresses.
func isSystemError(err error) bool {
	var (
		path    *fs.PathError
		link    *os.LinkError
		syscall *os.SyscallError
		network *net.OpError
	)
	return errors.As(err, &path) || errors.As(err, &link) || errors.As(err, &syscall) || errors.As(err, &network)
}

// From converts an error to the response that a client sees. It is the only place that maps sentinel errors to gRPC and
// HTTP codes. The response never contains the text of an unknown error, or of a system error that could reveal paths or
// addresses.
func From(err error) Response {
	for _, m := range mappings {
		if !errors.Is(err, m.err) {
			continue
		}
		resp := m.Response
		switch {
		case resp.Message != "":
		case isSystemError(err):
			resp.Message = m.err.Error()
		default:
			resp.Message = err.Error()
		}
		return resp
	}
	return Response{codes.Internal, http.StatusInternalServerError, "internal error in the node: see its log"}
}

// Status returns the response as a gRPC status error.
func (resp Response) Status() error { return status.Error(resp.Code, resp.Message) }

// WriteHTTP writes the response as a JSON google.rpc.Status. Paths under /v2 use the Open Inference Protocol's error
// format instead.
func (resp Response) WriteHTTP(w http.ResponseWriter, r *http.Request) { resp.write(w, r, nil) }

// write sends resp as JSON. If cause is a draft.GateError, the body also describes the blocked draft, so that the
// console can show the user how to proceed.
func (resp Response) write(w http.ResponseWriter, r *http.Request, cause error) {
	body := map[string]any{"code": int(resp.Code), "message": resp.Message}
	if refused, ok := errors.AsType[*draft.GateError](cause); ok {
		body["held"] = map[string]any{"draft": refused.Draft, "byRule": refused.ByRule, "lost": refused.Lost}
	}
	if known, ok := errors.AsType[*inspection.ProblemError](cause); ok {
		params := map[string]string{} // The API never sends null for a map.
		maps.Copy(params, known.Problem.Params)
		body["problem"] = map[string]any{
			"code":    known.Problem.Code,
			"subject": "",
			"params":  params,
			"text":    known.Problem.Text,
		}
	}
	if errors.Is(cause, ErrNeedsReason) {
		body["needsReason"] = true
	}
	if strings.HasPrefix(r.URL.Path, "/v2") {
		body = map[string]any{"error": resp.Message}
	}
	if resp.HTTPStatus == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(resp.HTTPStatus)
	_ = json.NewEncoder(w).Encode(body) // Ignore a write error, which means that the client has disconnected.
}

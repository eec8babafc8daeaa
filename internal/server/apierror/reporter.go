package apierror

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
)

// Reporter answers failed calls. It logs server errors, because the client gets no details of them.
type Reporter struct {
	log    *slog.Logger
	panics prometheus.Counter
	denied DenialFunc
}

// DenialFunc is told of each call that is refused for its caller's identity or rights. It must not wait.
type DenialFunc func(who inspection.Actor, call string, err error)

// NewReporter returns a reporter that counts panics in reg. denied may be nil.
func NewReporter(log *slog.Logger, reg prometheus.Registerer, denied DenialFunc) *Reporter {
	return &Reporter{
		log:    log,
		denied: denied,
		panics: promauto.With(reg).NewCounter(prometheus.CounterOpts{
			Name: "assay_server_panics_total",
			Help: "Calls that ended in a panic. The log has the stack.",
		}),
	}
}

// NoteDenial passes err on if it is a denial. Status and WriteHTTP call it. call must not be text of the caller's.
func (rep *Reporter) NoteDenial(who inspection.Actor, call string, err error) {
	forbidden := errors.Is(err, inspection.ErrForbidden) || errors.Is(err, inspection.ErrOtherLine)
	if rep.denied != nil && (errors.Is(err, inspection.ErrUnauthenticated) || forbidden) {
		rep.denied(who, call, err)
	}
}

// Status converts the error of a call to a gRPC status. nil and a status stay as they are.
func (rep *Reporter) Status(ctx context.Context, call string, err error) error {
	if _, ok := err.(interface{ GRPCStatus() *status.Status }); ok || err == nil {
		return err
	}
	rep.NoteDenial(inspection.ActorOf(ctx), call, err)
	resp := From(err)
	if resp.HTTPStatus >= http.StatusInternalServerError {
		rep.Log(ctx, call, err)
	}
	return resp.Status()
}

// WriteHTTP answers a request with an error.
func (rep *Reporter) WriteHTTP(w http.ResponseWriter, r *http.Request, err error) {
	who := inspection.ActorOf(r.Context())
	if who.From == "" { // it was refused before it reached a route
		host, _, _ := net.SplitHostPort(r.RemoteAddr)
		who.From = cmp.Or(host, r.RemoteAddr) // the client of a proxy has no port
	}
	rep.NoteDenial(who, cmp.Or(r.Pattern, "HTTP request"), err)
	resp := From(err)
	if resp.HTTPStatus >= http.StatusInternalServerError {
		rep.Log(r.Context(), r.Method+" "+r.URL.Path, err)
	}
	resp.write(w, r, err)
}

// RejectUnread is WriteHTTP for a request whose body was not read. A client that is still sending would see a reset
// instead of the error, so the body is discarded first. The server's read timeout bounds that.
func (rep *Reporter) RejectUnread(w http.ResponseWriter, r *http.Request, err error) {
	_, _ = io.Copy(io.Discard, r.Body)
	rep.WriteHTTP(w, r, err)
}

// Log logs panics and internal faults as errors, and transient faults as warnings.
func (rep *Reporter) Log(ctx context.Context, call string, err error) {
	if stack := inspection.PanicStack(err); stack != "" {
		rep.panics.Inc()
		rep.log.ErrorContext(ctx, "a call panicked; please report it", "request", call, "err", err, "stack", stack)
		return
	}
	level := slog.LevelWarn
	if From(err).Code == codes.Internal {
		level = slog.LevelError
	}
	rep.log.LogAttrs(ctx, level, "request failed", slog.String("request", call), slog.Any("err", err))
}

// Recover runs a part of a gRPC call. A panic in it is logged, counted, and returned as the status INTERNAL.
func (rep *Reporter) Recover(ctx context.Context, call string, f func() error) error {
	err := inspection.CatchPanic(f)
	if inspection.PanicStack(err) != "" {
		return rep.Status(ctx, call, err)
	}
	return err
}

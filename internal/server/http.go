package server

import (
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// newHTTPServer wraps the routes in the middleware that applies to every request, whether or not a route matches.
func newHTTPServer(cfg Config, deps Deps, routes *router, recovery recovery) *http.Server {
	// Protect against CSRF, so that another site's page cannot call the node or use a user's session.
	errs := routes.authz.errs
	csrf := http.NewCrossOriginProtection()
	csrf.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		errs.WriteHTTP(w, r,
			fmt.Errorf("%w: a cross-origin request: another site's page sent it", inspection.ErrForbidden))
	}))
	handler := withHostCheck(cfg.Hosts, errs, csrf.Handler(routes.mux))
	if !cfg.RequiresAuth(cfg.HTTPAddress) {
		handler = routes.authz.refuseProxied(handler)
	}
	handler = routes.authz.authn.meterHTTP(handler)
	handler = routes.authz.acceptProxy(handler)
	handler = recovery.wrapHTTP(handler)
	handler = withSecurityHeaders(handler)

	server := &http.Server{
		Handler:           handler,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       10 * time.Second,
		WriteTimeout:      2 * time.Minute, // long enough to send the largest image over a slow link
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    64 << 10,
		ErrorLog:          log.New(&sampledLog{log: deps.Log}, "", 0),
		ConnContext:       withConn,
		// Keep HTTP/2 frames small, because a frame's buffer is allocated before its bytes arrive.
		HTTP2: &http.HTTP2Config{MaxReadFrameSize: 16 << 10},
	}
	if cfg.RequiresAuth(cfg.HTTPAddress) {
		server.TLSConfig = withHandshakeDenials(deps.Certificates.ServerTLSConfig(), errs)
	}
	return server
}

func withSecurityHeaders(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		// Disable content sniffing, so that a browser never executes data that came from a camera.
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'; sandbox")
		h.Set("Cache-Control", "no-store")
		next.ServeHTTP(w, r)
	})
}

// pagePolicy is the Content-Security-Policy of the web console. It allows only same-origin resources and no inline
// code, so that text from cameras and operators is never executed.
const pagePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

func withPagePolicy(page http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", pagePolicy)
		page.ServeHTTP(w, r)
	})
}

// router implements transport.Router. It checks each request against the route's access rule, and counts the request
// against the caller's quota.
type router struct {
	authz    *authorizer
	limits   *limiter
	mux      *http.ServeMux
	patterns []string
}

func (r *router) HandleFunc(pattern string, handler http.HandlerFunc) {
	r.Handle(pattern, handler)
}

func (r *router) Handle(pattern string, handler http.Handler) {
	r.patterns = append(r.patterns, pattern)
	r.mux.Handle(pattern, r.authz.wrapHTTP(pattern, r.limits.wrapHTTP(pattern, handler)))
}

// sampledLog limits net/http's error log to one line per second, because anyone could flood the log with failed
// handshakes.
type sampledLog struct {
	log     *slog.Logger
	last    time.Time
	skipped int
}

// Write logs the line, unless another line was logged within the last second. No lock is needed, because log.Logger
// serialises its calls to Write.
func (l *sampledLog) Write(line []byte) (int, error) {
	if time.Since(l.last) < time.Second {
		l.skipped++
		return len(line), nil
	}
	l.log.Warn("an HTTP connection failed", "err", strings.TrimSpace(string(line)), "skipped_before", l.skipped)
	l.last = time.Now()
	l.skipped = 0
	return len(line), nil
}

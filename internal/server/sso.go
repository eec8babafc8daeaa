package server

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

// ProxyConfig says from which reverse proxies the server takes a user and groups, and in which headers (ADR 0079).
type ProxyConfig struct {
	Networks []netip.Prefix     // of the proxies; empty: there is none
	Secrets  *access.SecretFile // a proxy sends one of them; required with Networks

	UserHeader, GroupsHeader string
	GroupSeparator           string
	LogoutURL                string // where the page ends a sign-on; empty: it offers no logout
	// WatchLimit is how long an event stream of a proxy's user lasts. A proxy checks its user only when a request
	// begins. It must be positive.
	WatchLimit time.Duration
}

// proxySecretHeader has the name that Frigate uses.
const proxySecretHeader = "X-Proxy-Secret"

// trusts reports whether an address, with or without a port, is that of a proxy.
func (c ProxyConfig) trusts(address string) bool {
	ip, _ := netip.ParseAddr(stripPort(address)) // no network contains the zero value
	return slices.ContainsFunc(c.Networks, func(p netip.Prefix) bool {
		return p.Contains(ip.Unmap().WithZone(""))
	})
}

// headers returns the headers that only a proxy may send.
func (c ProxyConfig) headers() [3]string {
	return [...]string{c.UserHeader, c.GroupsHeader, proxySecretHeader}
}

// findHeader returns one of headers that is among HTTP headers or gRPC metadata, or "".
func (c ProxyConfig) findHeader(header map[string][]string) string {
	for name := range header {
		for _, own := range c.headers() {
			if strings.EqualFold(name, own) {
				return own
			}
		}
	}
	return ""
}

// checkGRPC refuses a proxy's headers in a gRPC call. People use HTTP.
func (c ProxyConfig) checkGRPC(header map[string][]string) error {
	if name := c.findHeader(header); name != "" {
		return fmt.Errorf("%w: the header %s is not accepted over gRPC: leave it out, and give a key",
			inspection.ErrForbidden, name)
	}
	return nil
}

// clientAddress returns the address from which the outermost trusted proxy was called. Earlier entries of
// X-Forwarded-For are the client's own claims.
func (c ProxyConfig) clientAddress(r *http.Request) string {
	address := r.RemoteAddr
	for _, hop := range slices.Backward(strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")) {
		ip, err := netip.ParseAddr(stripPort(strings.TrimSpace(hop)))
		if err != nil || !c.trusts(address) {
			break
		}
		address = ip.Unmap().WithZone("").String()
	}
	return address
}

// signOn is what a trusted proxy says of a request's user. err is why that user has no access.
type signOn struct {
	who access.Principal
	err error
}

type signOnKey struct{}

// acceptProxy takes the client's address and the user from a trusted proxy. From anybody else it refuses those
// headers, on public routes too: ignoring them would hide an attack, or a proxy that is set up wrongly.
func (a *authorizer) acceptProxy(next http.Handler) http.Handler {
	proxy := a.authn.proxy
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		header := proxy.findHeader(r.Header)
		if header == "" {
			next.ServeHTTP(w, r)
			return
		}
		if err := a.authn.verifyProxy(r, header); err != nil {
			a.refused.Inc()
			a.errs.WriteHTTP(w, r, err)
			return
		}

		ctx := r.Context()
		if user := r.Header.Values(proxy.UserHeader); len(user) > 0 {
			memberOf := strings.Split(r.Header.Get(proxy.GroupsHeader), proxy.GroupSeparator)
			for i := range memberOf {
				memberOf[i] = strings.TrimSpace(memberOf[i])
			}
			memberOf = slices.DeleteFunc(memberOf, func(group string) bool { return group == "" })
			who, err := access.SignOn(user[0], memberOf, a.authn.groups())
			ctx = context.WithValue(ctx, signOnKey{}, signOn{who, err})
		}
		r = r.WithContext(ctx)
		r.RemoteAddr = proxy.clientAddress(r)
		next.ServeHTTP(w, r)
	})
}

// verifyProxy returns ErrForbidden unless a request comes from a trusted proxy. header is why it has to.
func (a *authenticator) verifyProxy(r *http.Request, header string) error {
	if !a.proxy.trusts(r.RemoteAddr) {
		return fmt.Errorf(
			"%w: the header %s is accepted only from a trusted proxy, and %s is none: "+
				"leave the header out, or list the proxy in listen.proxies (docs/how-to/single-sign-on.md)",
			inspection.ErrForbidden, header, stripPort(r.RemoteAddr))
	}
	known, err := a.proxy.Secrets.Contains(r.Header.Get(proxySecretHeader))
	if err != nil {
		a.log.ErrorContext(r.Context(), "access.proxy.secret_file is unusable, so the proxy is refused", "error", err)
	}
	if !known {
		return fmt.Errorf("%w: the header %s is missing or wrong: the proxy must send a line of %s in it",
			inspection.ErrForbidden, proxySecretHeader, "access.proxy.secret_file")
	}
	for _, name := range a.proxy.headers() {
		if len(r.Header.Values(name)) > 1 {
			return fmt.Errorf("%w: the header %s came twice: the proxy must replace the client's, not add to it",
				inspection.ErrForbidden, name)
		}
	}
	return nil
}

// beginSSOCall records the login of a proxy's user, and bounds the call if it is an event stream. The page then
// reconnects at its cursor, through the proxy's check.
func (a *authenticator) beginSSOCall(ctx context.Context, pattern string) (context.Context, context.CancelFunc) {
	who := access.Caller(ctx)
	if !who.IsSSO() || who.Role == "" {
		return ctx, func() {}
	}
	if a.visits.begins(inspection.ActorOf(ctx).From + " " + rightsOf(who)) {
		lines := "all lines"
		if len(who.Lines) > 0 {
			lines = "lines " + strings.Join(who.Lines, ", ")
		}
		a.audit.Record(ctx, inspection.AuditEntry{
			Action:  "session.login",
			Subject: who.Name,
			Detail:  "single sign-on, " + lines,
		})
	}
	if strings.HasSuffix(pattern, "/watch") {
		return context.WithTimeout(ctx, a.proxy.WatchLimit)
	}
	return ctx, func() {}
}

// rightsOf returns a text that changes with the user, and with what the user may see.
func rightsOf(who access.Principal) string {
	return fmt.Sprintf("%q %s %q", who.Name, who.Role, who.Lines)
}

// visitTimeout is the pause after which a request counts as a new login. A session of an account ends after as long.
const visitTimeout = 30 * time.Minute

// visits finds the logins among the requests of a proxy's users, who have no session at the node.
type visits struct {
	mu   sync.Mutex
	last map[string]time.Time
}

// begins notes a request, and reports whether it is the first of its key for visitTimeout.
func (v *visits) begins(key string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	first := time.Since(v.last[key]) > visitTimeout
	if first {
		maps.DeleteFunc(v.last, func(_ string, at time.Time) bool { return time.Since(at) > visitTimeout })
	}
	if v.last == nil {
		v.last = map[string]time.Time{}
	}
	v.last[key] = time.Now()
	return first
}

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

// ProxyConfig configures single sign-on: which reverse proxies are trusted, and which headers carry the user and groups
// (ADR 0066).
type ProxyConfig struct {
	Networks []netip.Prefix // addresses of the trusted proxies; empty disables single sign-on
	// Secrets contains the shared secrets that authenticate a proxy. It is required if Networks is set.
	Secrets *access.SecretFile

	UserHeader, GroupsHeader string
	GroupSeparator           string
	LogoutURL                string // target of the console's logout link; empty hides the link
	// WatchLimit is how long a single sign-on user's event stream may stay open. It must be positive. The proxy
	// authenticates a user only when a request starts, so the browser is made to reconnect, and be checked again.
	WatchLimit time.Duration
}

// proxySecretHeader carries the proxy's shared secret. The name is borrowed from the Frigate video recorder.
const proxySecretHeader = "X-Proxy-Secret"

// trusts reports whether an address belongs to a trusted proxy. The address may include a port.
func (c ProxyConfig) trusts(address string) bool {
	ip, _ := netip.ParseAddr(stripPort(address)) // an unparsable address matches no network
	return slices.ContainsFunc(c.Networks, func(p netip.Prefix) bool {
		return p.Contains(ip.Unmap().WithZone(""))
	})
}

// headers returns the headers that only a proxy may send.
func (c ProxyConfig) headers() [3]string {
	return [...]string{c.UserHeader, c.GroupsHeader, proxySecretHeader}
}

// findHeader searches HTTP headers or gRPC metadata for a header that only a proxy may send. It returns the header's
// name, or "" if there is none.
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

// checkGRPC rejects proxy headers in a gRPC call, because single sign-on is supported only over HTTP.
func (c ProxyConfig) checkGRPC(header map[string][]string) error {
	if name := c.findHeader(header); name != "" {
		return fmt.Errorf("%w: the header %s is not accepted over gRPC: leave it out, and give a key",
			inspection.ErrForbidden, name)
	}
	return nil
}

// clientAddress returns the real client address of a proxied request. It reads X-Forwarded-For from right to left, and
// stops at the first address that is not a trusted proxy. Entries further left are ignored, because the client could
// have forged them.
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

// signOn is the user whom a trusted proxy has authenticated. If the user has no access, err gives the reason.
type signOn struct {
	who access.Principal
	err error
}

type signOnKey struct{}

// acceptProxy is middleware that reads the user and the client's address from a trusted proxy's headers. If anyone else
// sends those headers, the request is rejected, even on a public route. Silently ignoring the headers would hide an
// attack or a misconfigured proxy.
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

// verifyProxy returns ErrForbidden unless a request comes from a trusted proxy. The argument header names the proxy
// header that was found in the request. It is used only in the error message.
func (a *authenticator) verifyProxy(r *http.Request, header string) error {
	if !a.proxy.trusts(r.RemoteAddr) {
		return fmt.Errorf(
			"%w: the header %s is accepted only from a trusted proxy, and %s is not one: "+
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

// beginSSOCall prepares a request from a single sign-on user, and does nothing for other callers. It audits the user's
// first request as a login. For an event stream it adds a timeout, so that the browser has to reconnect and be
// authenticated by the proxy again.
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

// rightsOf returns a string that identifies the user together with their role and lines.
func rightsOf(who access.Principal) string {
	return fmt.Sprintf("%q %s %q", who.Name, who.Role, who.Lines)
}

// visitTimeout defines a login for single sign-on users: a request after this much idle time is audited as a new login.
// It equals the idle timeout of password sessions.
const visitTimeout = 30 * time.Minute

// visits tracks when each single sign-on user was last seen. These users have no session, so their logins must be
// inferred.
type visits struct {
	mu   sync.Mutex
	last map[string]time.Time
}

// begins notes a request from the user with the given key. It reports whether a new visit begins, that is, whether the
// user has been away for longer than visitTimeout.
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

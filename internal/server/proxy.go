package server

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// proxyRemedy ends the error for a request that a reverse proxy brought to a port where every caller counts as local.
const proxyRemedy = "this port trusts every caller as local: set access.require to always " +
	"(docs/how-to/security.md#behind-a-reverse-proxy)"

// checkNotProxied returns ErrForbidden if HTTP headers or gRPC metadata show that a proxy forwarded the call.
func checkNotProxied(header map[string][]string) error {
	for name := range header {
		name = strings.ToLower(name)
		if name == "forwarded" || name == "via" || name == "x-real-ip" || strings.HasPrefix(name, "x-forwarded-") {
			return fmt.Errorf("%w: the header %s shows a proxy, and %s", inspection.ErrForbidden, name, proxyRemedy)
		}
	}
	return nil
}

// refuseProxied refuses what a reverse proxy forwards to a plain loopback port, as far as that can be recognised.
func (a *authorizer) refuseProxied(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := checkNotProxied(r.Header)
		// A bare proxy_pass of nginx adds no header, but speaks HTTP/1.0. An old local client can still send a key: it
		// then has the rights of that key, not those of a local caller.
		if err == nil && !r.ProtoAtLeast(1, 1) && r.Header.Get("Authorization") == "" && r.URL.Path != "/healthz" {
			err = fmt.Errorf("%w: HTTP/1.0 suggests a proxy, and %s; without a proxy, use HTTP/1.1 or send a key",
				inspection.ErrForbidden, proxyRemedy)
		}
		if err != nil {
			a.refused.Inc()
			a.errs.WriteHTTP(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

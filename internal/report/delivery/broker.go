package delivery

import (
	"context"
	"crypto/tls"
	"net"

	"github.com/assay-vision/assay/internal/report/delivery/destination"
)

// dial ignores the proxy environment variables: such a proxy is for the internet, and the broker is in the plant.
func dial(ctx context.Context, e destination.Endpoint) (conn net.Conn, err error) {
	dialer := &net.Dialer{Timeout: requestTimeout}
	if e.TLS == nil {
		conn, err = dialer.DialContext(ctx, "tcp", e.URL.Host)
	} else {
		conn, err = (&tls.Dialer{NetDialer: dialer, Config: e.TLS}).DialContext(ctx, "tcp", e.URL.Host)
	}
	if err != nil {
		return nil, transportError(err)
	}
	return conn, nil
}

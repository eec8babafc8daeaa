package delivery

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
)

// Broker is the address and login of a message broker.
type Broker struct {
	URL            string // scheme://host[:port]
	User, Password string
	RootCAs        *x509.CertPool // trusted for TLS; nil means the system's
	// AllowPlaintextPassword permits a password without TLS to another machine.
	AllowPlaintextPassword bool
}

// endpoint is a validated broker address.
type endpoint struct {
	url *url.URL    // with a port
	tls *tls.Config // nil: plain TCP
}

// endpoint validates b for a protocol whose scheme has an "s" appended for TLS.
func (b Broker) endpoint(scheme, port, tlsPort string) (e endpoint, err error) {
	u, err := url.Parse(b.URL)
	badAddress := err != nil || u.Hostname() == "" || strings.TrimSuffix(u.Scheme, "s") != scheme
	if badAddress || len(u.Path) > 1 || u.RawQuery+u.Fragment != "" {
		return e, fmt.Errorf("its url is not valid: write %[1]ss://HOST:PORT, or %[1]s://HOST:PORT without TLS", scheme)
	}
	switch {
	case u.User != nil:
		return e, errors.New("its url contains a user name or password: use user and password_file")
	case b.Password != "" && b.User == "":
		return e, errors.New("it has a password but no user: set user")
	case u.Scheme != scheme:
		port = tlsPort
		e.tls = &tls.Config{RootCAs: b.RootCAs, ServerName: u.Hostname()}
	case b.RootCAs != nil:
		return e, fmt.Errorf("it has a ca_file, but its url is not encrypted: write %ss://", scheme)
	case b.Password != "" && !b.AllowPlaintextPassword && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback():
		return e, fmt.Errorf(
			"its password would cross the network unencrypted: write %ss://, or set allow_plaintext_password", scheme,
		)
	}
	e.url = &url.URL{Scheme: u.Scheme, Host: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port))}
	return e, nil
}

// dial ignores the proxy environment variables: such a proxy is for the internet, and the broker is in the plant.
func (e endpoint) dial(ctx context.Context) (conn net.Conn, err error) {
	dialer := &net.Dialer{Timeout: requestTimeout}
	if e.tls == nil {
		conn, err = dialer.DialContext(ctx, "tcp", e.url.Host)
	} else {
		conn, err = (&tls.Dialer{NetDialer: dialer, Config: e.tls}).DialContext(ctx, "tcp", e.url.Host)
	}
	if err != nil {
		return nil, transportError(err)
	}
	return conn, nil
}

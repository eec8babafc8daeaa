package certs

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"

	"github.com/assay-vision/assay/inspection"
)

// serial formats a serial number as openssl does, but in lower case.
func serial(cert *x509.Certificate) string {
	return fmt.Sprintf("%x", cert.SerialNumber.Bytes())
}

// verifyClient returns ErrUnauthenticated unless a client's certificate chain is currently valid.
func (k *Manager) verifyClient(chain []*x509.Certificate) error {
	f := k.state.Load()
	if err := f.verify(
		chain,
		x509.VerifyOptions{Roots: f.clientCAs, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}},
	); err != nil {
		return err
	}
	for _, c := range k.Issued() {
		if c.Serial == serial(chain[0]) && !c.Revoked.IsZero() {
			return fmt.Errorf("%w: the certificate of %s was revoked", inspection.ErrUnauthenticated, c.Name)
		}
	}
	return nil
}

// caller tracks one client certificate across all connections that use it.
type caller struct {
	chain  []*x509.Certificate
	valid  context.Context
	cancel context.CancelCauseFunc
}

// Valid returns a context that is cancelled with a cause when the client's certificate expires, is revoked, or its CA
// is no longer trusted. Run must be running.
func (k *Manager) Valid(state tls.ConnectionState) context.Context {
	if len(state.PeerCertificates) == 0 {
		return context.Background()
	}
	id := fmt.Sprintf("%x", sha256.Sum256(state.PeerCertificates[0].Raw))
	k.mu.Lock()
	c := k.calls[id]
	if c == nil {
		c = &caller{chain: state.PeerCertificates}
		c.valid, c.cancel = context.WithCancelCause(context.Background())
		k.calls[id] = c
	}
	k.mu.Unlock()
	if err := k.verifyClient(c.chain); err != nil { // revoked since the handshake
		c.cancel(err)
	}
	return c.valid
}

// sweep cancels the calls whose certificate is no longer valid.
func (k *Manager) sweep() {
	k.mu.Lock()
	calls := maps.Clone(k.calls)
	k.mu.Unlock()
	for id, c := range calls {
		if err := k.verifyClient(c.chain); err != nil {
			c.cancel(err)
			k.mu.Lock()
			delete(k.calls, id)
			k.mu.Unlock()
		}
	}
}

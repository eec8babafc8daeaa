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

// serial writes a serial number as openssl does, but for capitals.
func serial(cert *x509.Certificate) string { return fmt.Sprintf("%x", cert.SerialNumber.Bytes()) }

// admit returns ErrUnauthenticated where what a caller showed does not count now.
func (k *Keeper) admit(shown []*x509.Certificate) error {
	f := k.force.Load()
	if err := f.verify(shown, x509.VerifyOptions{Roots: f.callers, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}); err != nil {
		return err
	}
	for _, c := range k.Issued() {
		if c.Serial == serial(shown[0]) && !c.Revoked.IsZero() {
			return fmt.Errorf("%w: the certificate of %s was revoked", inspection.ErrUnauthenticated, c.Name)
		}
	}
	return nil
}

// caller is somebody who showed a certificate, on all his connections.
type caller struct {
	shown []*x509.Certificate
	valid context.Context
	end   context.CancelCauseFunc
}

// Valid returns a context that ends, with the reason as its cause, when the certificate does by which a caller came:
// when it expires, when it is revoked, or when its CA is trusted no more. Run must be running.
func (k *Keeper) Valid(state tls.ConnectionState) context.Context {
	if len(state.PeerCertificates) == 0 {
		return context.Background()
	}
	id := fmt.Sprintf("%x", sha256.Sum256(state.PeerCertificates[0].Raw))
	k.mu.Lock()
	c := k.calls[id]
	if c == nil {
		c = &caller{shown: state.PeerCertificates}
		c.valid, c.end = context.WithCancelCause(context.Background())
		k.calls[id] = c
	}
	k.mu.Unlock()
	if err := k.admit(c.shown); err != nil { // revoked since the handshake
		c.end(err)
	}
	return c.valid
}

// sweep ends the calls whose certificate does not count any more.
func (k *Keeper) sweep() {
	k.mu.Lock()
	calls := maps.Clone(k.calls)
	k.mu.Unlock()
	for id, c := range calls {
		if err := k.admit(c.shown); err != nil {
			c.end(err)
			k.mu.Lock()
			delete(k.calls, id)
			k.mu.Unlock()
		}
	}
}

package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// protocols are the ALPN names for gRPC and HTTP. Each configuration from GetConfigForClient must repeat them.
var protocols = []string{"h2", "http/1.1"}

// tlsState is an immutable snapshot of the active certificates.
type tlsState struct {
	cert      *tls.Certificate // presented to clients and to other nodes
	trust     []byte           // trust anchors for cert, as PEM
	clientCAs *x509.CertPool   // trusted for clients and other nodes
	revoked   map[string]bool  // by issuer and serial number, from the plant's CRLs
	expiring  map[string]*x509.Certificate
	warnings  []string // non-fatal problems in the plant's files
	server    *tls.Config
}

// newTLSState builds a snapshot from the generated certificates and the plant's files.
func (k *Manager) newTLSState(own pemFiles) (*tlsState, error) {
	cas, revoked, err := own.clientCAs()
	if err != nil {
		return nil, err
	}
	f := &tlsState{
		clientCAs: x509.NewCertPool(),
		revoked:   revoked,
		expiring:  map[string]*x509.Certificate{},
	}
	for _, ca := range cas {
		f.expiring["the CA "+ca.Subject.String()+" in tls.client_ca"] = ca
	}
	for _, ca := range append(append(cas, k.ca.cert), k.ca.crossCerts...) {
		f.clientCAs.AddCert(ca)
	}
	if own.cert == "" {
		f.trust = encode(k.ca.cert)
		f.cert = &tls.Certificate{
			Certificate: [][]byte{k.cert.Raw},
			PrivateKey:  k.key,
			Leaf:        k.cert,
		}
		for _, c := range k.ca.chain() {
			f.cert.Certificate = append(f.cert.Certificate, c.Raw)
		}
		f.expiring["the node's certificate"] = k.cert
	} else if err := f.useExternalCert(own, cas); err != nil {
		return nil, err
	}
	f.server = &tls.Config{
		MinVersion:   k.cfg.minVersion(),
		CipherSuites: tls12Suites,
		NextProtos:   protocols,
		Certificates: []tls.Certificate{*f.cert},
		ClientAuth:   tls.VerifyClientCertIfGiven,
		ClientCAs:    f.clientCAs,
		// A resumed session would skip verification against the current state.
		SessionTicketsDisabled: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			if len(state.PeerCertificates) == 0 {
				return nil
			}
			return k.verifyClient(state.PeerCertificates)
		},
	}
	return f, nil
}

// useExternalCert makes the plant's certificate the one that the node presents.
func (f *tlsState) useExternalCert(own pemFiles, cas []*x509.Certificate) error {
	chain, err := own.chain()
	if err != nil {
		return err
	}
	if f.cert, err = own.pair(); err != nil {
		return err
	}
	anchors, complete := roots(chain, cas)
	if !complete {
		f.warnings = append(
			f.warnings,
			"tls.cert does not lead to the certificate of a CA: callers must be given a new credential whenever it "+
				"is renewed: append the CA's certificate to it, or name it in tls.client_ca",
		)
	}
	if len(names(chain[0])) == 0 {
		f.warnings = append(
			f.warnings,
			"tls.cert names no host (subjectAltName): callers refuse it: "+
				"have one made for the names and addresses of this node",
		)
	}
	f.trust = encode(anchors...)
	f.expiring["tls.cert"] = chain[0]
	return nil
}

// verify returns ErrUnauthenticated unless the chain has an unrevoked path to a trusted CA.
func (f *tlsState) verify(chain []*x509.Certificate, o x509.VerifyOptions) error {
	if len(chain) == 0 {
		return fmt.Errorf("%w: no certificate was presented", inspection.ErrUnauthenticated)
	}
	o.Intermediates = x509.NewCertPool()
	for _, c := range chain[1:] {
		o.Intermediates.AddCert(c)
	}
	paths, err := chain[0].Verify(o)
	if err != nil {
		return fmt.Errorf("%w: %w", inspection.ErrUnauthenticated, err)
	}
	for _, path := range paths {
		if !f.anyRevoked(path) {
			return nil
		}
	}
	return fmt.Errorf(
		"%w: the certificate of %s was revoked by its CA",
		inspection.ErrUnauthenticated,
		chain[0].Subject.CommonName,
	)
}

func (f *tlsState) anyRevoked(path []*x509.Certificate) bool {
	for _, c := range path {
		if f.revoked[string(c.RawIssuer)+c.SerialNumber.String()] {
			return true
		}
	}
	return false
}

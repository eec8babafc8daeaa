package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// alpnProtocols are the ALPN names for gRPC and HTTP. They must also be set in each tls.Config that GetConfigForClient
// returns.
var alpnProtocols = []string{"h2", "http/1.1"}

// tlsState is an immutable snapshot of the active certificates.
type tlsState struct {
	cert *tls.Certificate // cert is the certificate that this node presents to clients and to other nodes.
	// trust contains the root certificates that a client needs to verify this node, as PEM.
	trust     []byte
	clientCAs *x509.CertPool  // clientCAs are the CAs against which clients and other nodes are verified.
	revoked   map[string]bool // certificates listed in the CRLs, keyed by issuer and serial number
	expiring  map[string]*x509.Certificate
	warnings  []inspection.Problem // warnings describes non-fatal problems in the user-supplied TLS files.
	server    *tls.Config
}

// newTLSState builds a tlsState from the generated certificates and the user-supplied TLS files.
func (m *Manager) newTLSState(external pemFiles) (*tlsState, error) {
	cas, revoked, err := external.clientCAs()
	if err != nil {
		return nil, err
	}
	active := &tlsState{
		clientCAs: x509.NewCertPool(),
		revoked:   revoked,
		expiring:  map[string]*x509.Certificate{},
	}
	for _, ca := range cas {
		active.expiring["the CA "+ca.Subject.String()+" in tls.client_ca"] = ca
	}
	for _, ca := range append(append(cas, m.ca.cert), m.ca.crossCerts...) {
		active.clientCAs.AddCert(ca)
	}
	if external.cert == "" {
		active.trust = encodeCertificates(m.ca.cert)
		active.cert = &tls.Certificate{
			Certificate: [][]byte{m.cert.Raw},
			PrivateKey:  m.key,
			Leaf:        m.cert,
		}
		for _, c := range m.ca.chain() {
			active.cert.Certificate = append(active.cert.Certificate, c.Raw)
		}
		active.expiring["the node's certificate"] = m.cert
	} else if err := active.useExternalCert(external, cas); err != nil {
		return nil, err
	}
	active.server = &tls.Config{
		MinVersion:   m.cfg.minVersion(),
		CipherSuites: tls12Suites,
		NextProtos:   alpnProtocols,
		Certificates: []tls.Certificate{*active.cert},
		ClientAuth:   tls.VerifyClientCertIfGiven,
		ClientCAs:    active.clientCAs,
		// Disable session resumption, because a resumed session would not be verified against the current CAs.
		SessionTicketsDisabled: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			if len(state.PeerCertificates) == 0 {
				return nil
			}
			return m.verifyClient(state.PeerCertificates)
		},
	}
	return active, nil
}

// useExternalCert makes the node present the user-supplied certificate instead of a generated certificate.
func (active *tlsState) useExternalCert(external pemFiles, cas []*x509.Certificate) error {
	chain, err := external.chain()
	if err != nil {
		return err
	}
	if active.cert, err = external.keyPair(); err != nil {
		return err
	}
	anchors, complete := findTrustAnchors(chain, cas)
	if !complete {
		active.warnings = append(
			active.warnings,
			inspection.Problemf(
				"CERTIFICATE_WITHOUT_CA",
				"tls.cert does not lead to the certificate of a CA: callers must be given a new credential whenever it "+
					"is renewed: append the CA's certificate to it, or name it in tls.client_ca",
			),
		)
	}
	if len(subjectAltNames(chain[0])) == 0 {
		active.warnings = append(
			active.warnings,
			inspection.Problemf("CERTIFICATE_WITHOUT_HOST",
				"tls.cert names no host (subjectAltName): callers refuse it: "+
					"have one made for the names and addresses of this node"),
		)
	}
	active.trust = encodeCertificates(anchors...)
	active.expiring["tls.cert"] = chain[0]
	return nil
}

// verify checks that the chain leads to a trusted CA without passing through a revoked certificate. If not, it returns
// ErrUnauthenticated.
func (active *tlsState) verify(chain []*x509.Certificate, o x509.VerifyOptions) error {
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
		if !active.anyRevoked(path) {
			return nil
		}
	}
	return fmt.Errorf("%w: the certificate of %s was revoked by its CA",
		inspection.ErrUnauthenticated, chain[0].Subject.CommonName)
}

func (active *tlsState) anyRevoked(path []*x509.Certificate) bool {
	for _, c := range path {
		if active.revoked[string(c.RawIssuer)+c.SerialNumber.String()] {
			return true
		}
	}
	return false
}

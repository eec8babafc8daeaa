package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// protocols are those of gRPC and HTTP. A server whose configuration is chosen by connection must name them in each.
var protocols = []string{"h2", "http/1.1"}

// force is what counts at one time. It does not change.
type force struct {
	shown   *tls.Certificate // to callers, and to nodes that are called
	trust   []byte           // by which callers know it, as PEM
	callers *x509.CertPool   // whose certificates callers and other nodes may show
	revoked map[string]bool  // by issuer and serial number, as the plant's CAs say
	lasting map[string]*x509.Certificate
	flaws   []string // of the plant's files, which are in force nevertheless
	server  *tls.Config
}

// newForce builds it from what was made here and from the plant's own files.
func (k *Keeper) newForce(own texts) (*force, error) {
	cas, revoked, err := own.callers()
	if err != nil {
		return nil, err
	}
	f := &force{callers: x509.NewCertPool(), revoked: revoked, lasting: map[string]*x509.Certificate{}}
	for _, ca := range cas {
		f.lasting["the CA "+ca.Subject.String()+" in tls.client_ca"] = ca
	}
	for _, ca := range append(append(cas, k.ca.cert), k.ca.bridges...) {
		f.callers.AddCert(ca)
	}
	if own.cert == "" {
		f.trust = encode(k.ca.cert)
		f.shown = &tls.Certificate{Certificate: [][]byte{k.cert.Raw}, PrivateKey: k.key, Leaf: k.cert}
		for _, c := range k.ca.chain() {
			f.shown.Certificate = append(f.shown.Certificate, c.Raw)
		}
		f.lasting["the node's certificate"] = k.cert
	} else if err := f.show(own, cas); err != nil {
		return nil, err
	}
	f.server = &tls.Config{
		MinVersion:   k.cfg.minVersion(),
		CipherSuites: tls12Suites,
		NextProtos:   protocols,
		Certificates: []tls.Certificate{*f.shown},
		ClientAuth:   tls.VerifyClientCertIfGiven,
		ClientCAs:    f.callers,
		// A resumed session would go by what counted when it began.
		SessionTicketsDisabled: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			if len(state.PeerCertificates) == 0 {
				return nil
			}
			return k.admit(state.PeerCertificates)
		},
	}
	return f, nil
}

// show takes the plant's own certificate.
func (f *force) show(own texts, cas []*x509.Certificate) error {
	chain, err := own.chain()
	if err != nil {
		return err
	}
	if f.shown, err = own.pair(); err != nil {
		return err
	}
	anchors, complete := roots(chain, cas)
	if !complete {
		f.flaws = append(f.flaws, "tls.cert does not lead to the certificate of a CA: callers must be given a new credential whenever it is renewed: append the CA's certificate to it, or name it in tls.client_ca")
	}
	if len(names(chain[0])) == 0 {
		f.flaws = append(f.flaws, "tls.cert names no host (subjectAltName): callers refuse it: have one made for the names and addresses of this node")
	}
	f.trust = encode(anchors...)
	f.lasting["tls.cert"] = chain[0]
	return nil
}

// verify returns ErrUnauthenticated where no path leads from what the other side showed to a CA, or only such that are
// revoked.
func (f *force) verify(shown []*x509.Certificate, o x509.VerifyOptions) error {
	if len(shown) == 0 {
		return fmt.Errorf("%w: no certificate was shown", inspection.ErrUnauthenticated)
	}
	o.Intermediates = x509.NewCertPool()
	for _, c := range shown[1:] {
		o.Intermediates.AddCert(c)
	}
	paths, err := shown[0].Verify(o)
	if err != nil {
		return fmt.Errorf("%w: %w", inspection.ErrUnauthenticated, err)
	}
	for _, path := range paths {
		if !f.anyRevoked(path) {
			return nil
		}
	}
	return fmt.Errorf("%w: the certificate of %s was revoked by its CA", inspection.ErrUnauthenticated, shown[0].Subject.CommonName)
}

func (f *force) anyRevoked(path []*x509.Certificate) bool {
	for _, c := range path {
		if f.revoked[string(c.RawIssuer)+c.SerialNumber.String()] {
			return true
		}
	}
	return false
}

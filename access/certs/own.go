package certs

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// texts are the plant's own files as they are on disk. Those that were not named are empty.
type texts struct{ cert, key, clientCA string }

// read reads the plant's own files through all links, as Kubernetes swaps them.
func (c Config) read() (t texts, err error) {
	for _, f := range []struct {
		setting, path string
		text          *string
	}{{"tls.cert", c.Cert, &t.cert}, {"tls.key", c.Key, &t.key}, {"tls.client_ca", c.ClientCA, &t.clientCA}} {
		if f.path == "" {
			continue
		}
		text, err := os.ReadFile(f.path)
		if err != nil {
			return texts{}, fmt.Errorf("%s: %w: let it name a PEM file that the node's user may read", f.setting, err)
		}
		*f.text = string(inspection.PlainText(text))
	}
	return t, nil
}

// pair returns the node's certificate with its key. An error where they are not of each other, as between two writes.
func (t texts) pair() (*tls.Certificate, error) {
	if strings.Contains(t.key, "ENCRYPTED") {
		return nil, fmt.Errorf("%w: tls.key has a password, which nobody could give when the node starts: write it without one, with 'openssl pkey -in KEY -out NEW'", inspection.ErrInvalid)
	}
	pair, err := tls.X509KeyPair([]byte(t.cert), []byte(t.key))
	if err != nil {
		return nil, fmt.Errorf("%w: tls.cert and tls.key: %w: the first certificate must be the node's, and the key that certificate's", inspection.ErrInvalid, err)
	}
	return &pair, nil
}

// chain returns the certificates of tls.cert.
func (t texts) chain() ([]*x509.Certificate, error) {
	chain, err := decode([]byte(t.cert))
	if err != nil {
		return nil, fmt.Errorf("%w: tls.cert: %w", inspection.ErrInvalid, err)
	}
	return chain, nil
}

// callers returns the CAs of tls.client_ca, and what its revocation lists name.
func (t texts) callers() (cas []*x509.Certificate, revoked map[string]bool, err error) {
	if t.clientCA == "" {
		return nil, nil, nil
	}
	if cas, err = decode([]byte(t.clientCA)); err == nil && len(cas) == 0 {
		err = errors.New("there is no certificate in it")
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%w: tls.client_ca: %w: let it hold certificates of CAs as PEM", inspection.ErrInvalid, err)
	}
	revoked = map[string]bool{}
	for rest := []byte(t.clientCA); ; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return cas, revoked, nil
		}
		if block.Type != "X509 CRL" {
			continue
		}
		list, err := x509.ParseRevocationList(block.Bytes)
		if err == nil && !slices.ContainsFunc(cas, func(ca *x509.Certificate) bool { return list.CheckSignatureFrom(ca) == nil }) {
			err = fmt.Errorf("none of its CAs signed the revocation list of %s", list.Issuer)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("%w: tls.client_ca: %w: get a new list from the CA", inspection.ErrInvalid, err)
		}
		for _, entry := range list.RevokedCertificateEntries {
			revoked[string(list.RawIssuer)+entry.SerialNumber.String()] = true
		}
	}
}

// roots returns what a caller must trust to know a chain: its roots among more and what this machine trusts. false
// where there are none: then it is the last certificate that is there.
func roots(chain, more []*x509.Certificate) (found []*x509.Certificate, complete bool) {
	anchors, between := x509.NewCertPool(), x509.NewCertPool()
	for _, c := range slices.Concat(chain, more) {
		if selfSigned(c) {
			anchors.AddCert(c)
		} else {
			between.AddCert(c)
		}
	}
	for _, pool := range []*x509.CertPool{anchors, nil} { // nil: this machine's
		paths, err := chain[0].Verify(x509.VerifyOptions{Roots: pool, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
		if err != nil {
			continue
		}
		for _, path := range paths {
			if root := path[len(path)-1]; !slices.ContainsFunc(found, root.Equal) {
				found = append(found, root)
			}
		}
		return found, true
	}
	return chain[len(chain)-1:], false
}

func selfSigned(c *x509.Certificate) bool {
	return string(c.RawIssuer) == string(c.RawSubject) && c.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil
}

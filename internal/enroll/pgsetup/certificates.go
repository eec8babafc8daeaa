package pgsetup

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

// writeCertificates issues a new server certificate and returns the CA certificate as PEM. The new certificate covers
// the given hosts and all hosts in the previous certificate. An existing CA is reused, so that running nodes continue
// to trust the server.
func (s server) writeCertificates(hosts []string) (string, error) {
	if !s.has(caFile) {
		cert, key, err := issue(&x509.Certificate{
			Subject:  pkix.Name{CommonName: "Assay database CA " + rand.Text()[:8]},
			IsCA:     true,
			KeyUsage: x509.KeyUsageCertSign,
		}, nil)
		if err == nil {
			err = s.write(caKeyFile, key, 0o600)
		}
		if err == nil {
			err = s.write(caFile, cert, 0o644)
		}
		if err != nil {
			return "", err
		}
	}
	ca, err := s.readPair(caFile, caKeyFile)
	if err != nil {
		return "", fmt.Errorf("read the database's CA: %w: restore it from a backup of %s", err, s.path(""))
	}
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: "Assay database"},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	if old, err := s.readPair(serverFile, serverFile); err == nil {
		template.DNSNames = old.Leaf.DNSNames
		template.IPAddresses = old.Leaf.IPAddresses
	}
	for _, host := range hosts {
		switch ip := net.ParseIP(host); {
		case ip == nil && !slices.Contains(template.DNSNames, host):
			template.DNSNames = append(template.DNSNames, host)
		case ip != nil && !slices.ContainsFunc(template.IPAddresses, ip.Equal):
			template.IPAddresses = append(template.IPAddresses, ip)
		}
	}
	cert, key, err := issue(template, &ca)
	if err != nil {
		return "", err
	}
	return string(encodeCertificate(ca.Leaf.Raw)), s.write(serverFile, append(cert, key...), 0o600)
}

func (s server) readPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, errCert := s.read(certFile)
	key, errKey := s.read(keyFile)
	if err := errors.Join(errCert, errKey); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// issue returns a new key and its certificate as PEM. If ca is nil, the certificate is self-signed. The certificate is
// valid from 1970 and never expires, because an unattended installation could not renew it (ADR 0066).
func issue(template *x509.Certificate, ca *tls.Certificate) (certPEM, keyPEM []byte, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	if ca == nil {
		ca = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	template.BasicConstraintsValid = true
	template.NotBefore = time.Unix(0, 0)
	template.NotAfter = time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC)
	cert, err := x509.CreateCertificate(rand.Reader, template, ca.Leaf, &key.PublicKey, ca.PrivateKey)
	if err != nil {
		return nil, nil, fmt.Errorf("make a certificate: %w", err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return encodeCertificate(cert), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}

func encodeCertificate(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

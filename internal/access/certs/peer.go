package certs

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

// Client returns the configuration for calling the node of that name at host, a name or an address without a port.
// This node presents its own certificate. The handshake fails with ErrUnauthenticated unless the other side's is valid
// for host, names assay://node/NAME, and would also be accepted from a caller.
func (k *Manager) Client(node, host string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		ServerName: host,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return k.state.Load().cert, nil
		},
		// The built-in verification has a fixed list of CAs. VerifyConnection uses the current ones.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			return k.verifyNode(state.PeerCertificates, node, cmp.Or(host, state.ServerName))
		},
	}
}

func (k *Manager) verifyNode(chain []*x509.Certificate, node, host string) error {
	if host == "" {
		return errors.New("call another node by its name or address: its certificate is checked for it")
	}
	f := k.state.Load()
	if err := f.verify(chain, x509.VerifyOptions{Roots: f.clientCAs, DNSName: host}); err != nil {
		return err
	}
	// A plant's CA also signs for printers and web servers. Only this name makes a node.
	who, _, err := identify(chain[0])
	if err != nil {
		return err
	}
	if who.Role != access.Node || who.Name != node {
		return fmt.Errorf(
			"%w: its certificate has the URI names %v, not assay://node/%s",
			inspection.ErrUnauthenticated,
			chain[0].URIs,
			node,
		)
	}
	return k.verifyClient(chain)
}

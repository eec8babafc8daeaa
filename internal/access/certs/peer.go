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

// ClientTLSConfig returns the configuration for calling the node of that name at host, a name or an address without a
// port. This node presents its own certificate. The handshake fails with ErrUnauthenticated unless the other side's is
// valid for host, names assay://node/NAME, and would also be accepted from a caller.
func (m *Manager) ClientTLSConfig(node, host string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		ServerName: host,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return m.state.Load().cert, nil
		},
		// The built-in verification has a fixed list of CAs. VerifyConnection uses the current ones.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			return m.verifyNode(state.PeerCertificates, node, cmp.Or(host, state.ServerName))
		},
	}
}

func (m *Manager) verifyNode(chain []*x509.Certificate, node, host string) error {
	if host == "" {
		return errors.New("call another node by its name or address: its certificate is checked for it")
	}
	active := m.state.Load()
	if err := active.verify(chain, x509.VerifyOptions{Roots: active.clientCAs, DNSName: host}); err != nil {
		return err
	}
	// A plant's CA also signs for printers and web servers. Only this name makes a node.
	who, _, err := identify(chain[0])
	if err != nil {
		return err
	}
	if who.Role != access.Node || who.Name != node {
		return fmt.Errorf("%w: its certificate has the URI names %v, not assay://node/%s",
			inspection.ErrUnauthenticated, chain[0].URIs, node)
	}
	return m.verifyClient(chain)
}

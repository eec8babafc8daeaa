package certs

import (
	"context"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

// Config says where the certificates are.
type Config struct {
	Dir   string   // folder for generated certificates, created with mode 0700
	Node  string   // the node's name
	Hosts []string // names and addresses beside localhost, the machine's name and its addresses

	// Cert, Key and ClientCA are the plant's PEM files, reloaded when they change. Cert has the node's certificate
	// first, then its chain. Without Cert and Key the node presents a generated certificate. ClientCA holds additional
	// CAs for client certificates, and optionally their revocation lists.
	Cert, Key, ClientCA string

	// SharedCA is a CA file that the nodes of one user on one machine use together. The first of them creates it.
	// Empty: the CA is ca.pem in Dir.
	SharedCA string
	// AllowTLS12 accepts callers that have no TLS 1.3. Nodes always use TLS 1.3 among themselves.
	AllowTLS12 bool
}

const (
	// nodeLifetime is the validity of a generated node certificate. It is renewed halfway.
	nodeLifetime = 2 * 365 * 24 * time.Hour
	// pollEvery is how often the files are read. A change is applied after two identical reads.
	pollEvery = 2 * time.Second
)

// Manager loads, issues and renews the certificates of a node. It is safe for concurrent use.
type Manager struct {
	cfg   Config
	log   *slog.Logger
	hosts []string // by which the node is called

	changing sync.Mutex // serialises changes until they are durable and active
	ca       *authority
	key      *ecdsa.PrivateKey // the node's generated key
	cert     *x509.Certificate // of key; nil where the plant brings its own
	seen     pemFiles          // the plant's files at the last poll
	active   pemFiles          // the plant's files in use

	state atomic.Pointer[tlsState]

	mu           sync.Mutex
	issued       []entry
	calls        map[string]*caller // open connections, by client certificate
	reloadErr    error              // why changed files were not applied
	oldTLSLogged time.Time          // when a caller without TLS 1.3 was last logged
}

// Open reads the certificates, and makes what is missing.
func Open(cfg Config, log *slog.Logger) (*Manager, error) {
	k := &Manager{cfg: cfg, log: log, calls: map[string]*caller{}}
	if (cfg.Cert == "") != (cfg.Key == "") {
		return nil, fmt.Errorf("%w: tls.cert and tls.key belong together: set both, or neither", inspection.ErrInvalid)
	}
	if err := cfg.mkdir(); err != nil {
		return nil, err
	}
	var err error
	if k.hosts, err = hosts(cfg.Hosts); err != nil {
		return nil, err
	}
	if k.ca, err = cfg.openAuthority(); err != nil {
		return nil, err
	}
	if k.issued, err = readIssued(cfg.issuedFile()); err != nil {
		return nil, err
	}
	if k.seen, err = cfg.read(); err != nil {
		return nil, err
	}
	if cfg.Cert == "" {
		if err := k.openNode(); err != nil {
			return nil, err
		}
	}
	return k, k.activate(k.seen)
}

// Run reloads the plant's files, renews the generated certificate, and cancels calls with invalid certificates, until
// ctx ends.
func (k *Manager) Run(ctx context.Context) {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			k.poll()
		}
	}
}

func (k *Manager) poll() {
	err := k.refresh()
	k.mu.Lock()
	before := k.reloadErr
	k.reloadErr = err
	k.mu.Unlock()
	if err != nil && (before == nil || before.Error() != err.Error()) {
		k.log.Error("certificates cannot be renewed: the previous ones stay active", "err", err)
	}
	k.sweep()
}

// refresh applies changed files and due renewals.
func (k *Manager) refresh() error {
	k.changing.Lock()
	defer k.changing.Unlock()
	found, err := k.cfg.read()
	if err != nil {
		return err
	}
	if found != k.seen { // somebody may still be writing
		k.seen = found
		return nil
	}
	changed := found != k.active
	if current := k.ca.validCrossCerts(); len(current) < len(k.ca.crossCerts) {
		k.ca.crossCerts = current
		changed = true
	}
	if k.cert != nil && k.needsRenewal() {
		if err := k.renewNode(); err != nil {
			return err
		}
		changed = true
	}
	if !changed {
		return nil
	}
	return k.activate(found)
}

// activate builds and publishes a new tlsState.
func (k *Manager) activate(own pemFiles) error {
	f, err := k.newTLSState(own)
	if err != nil {
		return err
	}
	k.state.Store(f)
	k.active = own
	k.log.Info(
		"certificate loaded",
		"names",
		names(f.cert.Leaf),
		"ends",
		f.cert.Leaf.NotAfter,
		"issuer",
		f.cert.Leaf.Issuer.CommonName,
	)
	return nil
}

// openNode reads the node's certificate. One that is damaged, old or for other names is replaced.
func (k *Manager) openNode() error {
	key, certs, err := readPair(k.cfg.nodeFile())
	if err == nil {
		if k.key, k.cert = key, certs[0]; !k.needsRenewal() {
			return nil
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		k.log.Warn("the node's certificate cannot be read: a new one is made", "file", k.cfg.nodeFile(), "err", err)
	}
	return k.renewNode()
}

func (k *Manager) renewNode() error {
	key, cert, err := k.ca.issue(k.principal(), k.hosts, now().Add(nodeLifetime))
	if err != nil {
		return err
	}
	if err := writePair(k.cfg.nodeFile(), key, []*x509.Certificate{cert}); err != nil {
		return err
	}
	k.key = key
	k.cert = cert
	return nil
}

// needsRenewal reports whether the node needs another certificate.
func (k *Manager) needsRenewal() bool {
	return now().After(k.cert.NotAfter.Add(-nodeLifetime/2)) || k.cert.CheckSignatureFrom(k.ca.cert) != nil ||
		!slices.Equal(
			names(k.cert),
			k.hosts,
		) || len(k.cert.URIs) != 1 || k.cert.URIs[0].String() != uris(k.principal())[0].String()
}

func (k *Manager) principal() access.Principal {
	return access.Principal{Name: k.cfg.Node, Role: access.Node}
}

// names returns a certificate's host names and addresses, sorted like the result of hosts.
func names(cert *x509.Certificate) []string {
	all := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		all = append(all, ip.String())
	}
	slices.Sort(all)
	return all
}

// ReplaceCA rotates the CA and reissues the node's certificate. During overlap, certificates of the old CA are accepted
// and clients that know only the old CA still trust the node. Every client needs a new credential before it ends. An
// overlap of 0 refuses them immediately.
func (k *Manager) ReplaceCA(overlap time.Duration) error {
	k.changing.Lock()
	defer k.changing.Unlock()
	next, err := k.ca.successor(k.cfg.Node, overlap)
	if err != nil {
		return err
	}
	if err := next.save(k.cfg.caFile()); err != nil {
		return err
	}
	k.ca = next
	if err := k.capExpiry(now().Add(max(0, overlap))); err != nil {
		return err
	}
	if k.cert != nil {
		if err := k.renewNode(); err != nil {
			return err
		}
	}
	defer k.sweep()
	return k.activate(k.active)
}

// Server returns a server configuration that always uses the current certificates. A client certificate is optional,
// but an invalid or revoked one fails the handshake.
func (k *Manager) Server() *tls.Config {
	return &tls.Config{
		MinVersion: k.cfg.minVersion(),
		NextProtos: protocols,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return k.state.Load().cert, nil
		},
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			k.explainOldTLS(hello)
			return k.state.Load().server, nil
		},
	}
}

// Trust returns the trust anchors with which a client verifies this node, as PEM.
func (k *Manager) Trust() []byte { return k.state.Load().trust }

// Shown returns the certificate that this node presents, as PEM.
func (k *Manager) Shown() []byte { return encode(k.state.Load().cert.Leaf) }

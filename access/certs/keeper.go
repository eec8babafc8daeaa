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

	"github.com/assay-vision/assay/access"
	"github.com/assay-vision/assay/inspection"
)

// Config says where the certificates are.
type Config struct {
	Dir   string   // the folder of those that are made here; it is made for its owner alone
	Node  string   // the node's name
	Hosts []string // names and addresses beside localhost, the machine's name and its addresses

	// Cert, Key and ClientCA are the plant's own PEM files; they are read again when they change. Cert has the node's
	// certificate first, then those that lead to its root. Without Cert and Key the node shows a certificate that is
	// made here. ClientCA names CAs whose certificates callers may show, beside the CA that is made here; it may hold
	// their revocation lists too.
	Cert, Key, ClientCA string

	// SharedCA is a CA file that the nodes of one user on one machine use together. The first of them creates it.
	// Empty: the CA is ca.pem in Dir.
	SharedCA string
	// AllowTLS12 accepts callers that have no TLS 1.3. Nodes always use TLS 1.3 among themselves.
	AllowTLS12 bool
}

const (
	// nodeLife is how long a certificate of the node holds. Another one is made at half of it.
	nodeLife = 2 * 365 * 24 * time.Hour
	// lookEvery is how often files are looked at. A changed one is in force when it was found twice the same.
	lookEvery = 2 * time.Second
)

// Keeper keeps the certificates of a node. It is safe for concurrent use.
type Keeper struct {
	cfg   Config
	log   *slog.Logger
	hosts []string // by which the node is called

	changing sync.Mutex // one change after another, until it is on disk and in force
	ca       *authority
	key      *ecdsa.PrivateKey // the node's, as made here
	cert     *x509.Certificate // of key; nil where the plant brings its own
	seen     texts             // own files as they were last found
	taken    texts             // own files as they are in force

	force atomic.Pointer[force]

	mu           sync.Mutex
	issued       []entry
	calls        map[string]*caller // open connections, by the certificate that was shown
	trouble      error              // why files that changed are not in force
	oldTLSLogged time.Time          // when a caller without TLS 1.3 was last logged
}

// Open reads the certificates, and makes what is missing.
func Open(cfg Config, log *slog.Logger) (*Keeper, error) {
	k := &Keeper{cfg: cfg, log: log, calls: map[string]*caller{}}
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
	if k.issued, err = readRegister(cfg.issuedFile()); err != nil {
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
	return k, k.enforce(k.seen)
}

// Run keeps the certificates as they must be until ctx ends: it takes the plant's files when they changed, renews what
// was made here, and ends calls whose certificate ended.
func (k *Keeper) Run(ctx context.Context) {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			k.look()
		}
	}
}

func (k *Keeper) look() {
	err := k.refresh()
	k.mu.Lock()
	before := k.trouble
	k.trouble = err
	k.mu.Unlock()
	if err != nil && (before == nil || before.Error() != err.Error()) {
		k.log.Error("certificates cannot be renewed: those before them stay in force", "err", err)
	}
	k.sweep()
}

// refresh puts in force what changed.
func (k *Keeper) refresh() error {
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
	changed := found != k.taken
	if current := k.ca.current(); len(current) < len(k.ca.bridges) {
		k.ca.bridges, changed = current, true
	}
	if k.cert != nil && k.due() {
		if err := k.renewNode(); err != nil {
			return err
		}
		changed = true
	}
	if !changed {
		return nil
	}
	return k.enforce(found)
}

// enforce lets the certificates that there are count from now on.
func (k *Keeper) enforce(own texts) error {
	f, err := k.newForce(own)
	if err != nil {
		return err
	}
	k.force.Store(f)
	k.taken = own
	k.log.Info("a certificate is in force", "names", names(f.shown.Leaf), "ends", f.shown.Leaf.NotAfter, "issuer", f.shown.Leaf.Issuer.CommonName)
	return nil
}

// openNode reads the node's certificate. One that is damaged, old or for other names is replaced.
func (k *Keeper) openNode() error {
	key, certs, err := readPair(k.cfg.nodeFile())
	if err == nil {
		if k.key, k.cert = key, certs[0]; !k.due() {
			return nil
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		k.log.Warn("the node's certificate cannot be read: a new one is made", "file", k.cfg.nodeFile(), "err", err)
	}
	return k.renewNode()
}

func (k *Keeper) renewNode() error {
	key, cert, err := k.ca.issue(k.principal(), k.hosts, now().Add(nodeLife))
	if err != nil {
		return err
	}
	if err := writePair(k.cfg.nodeFile(), key, []*x509.Certificate{cert}); err != nil {
		return err
	}
	k.key, k.cert = key, cert
	return nil
}

// due reports whether the node needs another certificate.
func (k *Keeper) due() bool {
	return now().After(k.cert.NotAfter.Add(-nodeLife/2)) || k.cert.CheckSignatureFrom(k.ca.cert) != nil ||
		!slices.Equal(names(k.cert), k.hosts) || len(k.cert.URIs) != 1 || k.cert.URIs[0].String() != uris(k.principal())[0].String()
}

func (k *Keeper) principal() access.Principal {
	return access.Principal{Name: k.cfg.Node, Role: access.Node}
}

// names returns the hosts that a certificate is for, as hosts has them.
func names(cert *x509.Certificate) []string {
	all := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		all = append(all, ip.String())
	}
	slices.Sort(all)
	return all
}

// ReplaceCA makes a new CA, and a certificate of the node by it. For the time of overlap, certificates of the old CA
// are taken, and callers who know only the old one still trust the node: until then, each needs a new credential. After
// that, and at once where overlap is 0, they are refused.
func (k *Keeper) ReplaceCA(overlap time.Duration) error {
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
	if err := k.endIssued(now().Add(max(0, overlap))); err != nil {
		return err
	}
	if k.cert != nil {
		if err := k.renewNode(); err != nil {
			return err
		}
	}
	defer k.sweep()
	return k.enforce(k.taken)
}

// Server returns how to take calls: always by the certificates that are in force. A caller may show a certificate and
// need not; one that does not hold, or was revoked, ends the handshake.
func (k *Keeper) Server() *tls.Config {
	return &tls.Config{
		MinVersion:     k.cfg.minVersion(),
		NextProtos:     protocols,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return k.force.Load().shown, nil },
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			k.explainOldTLS(hello)
			return k.force.Load().server, nil
		},
	}
}

// Trust returns what a caller must trust to know this node, as PEM.
func (k *Keeper) Trust() []byte { return k.force.Load().trust }

// Shown returns the certificate that this node shows, as PEM.
func (k *Keeper) Shown() []byte { return encode(k.force.Load().shown.Leaf) }

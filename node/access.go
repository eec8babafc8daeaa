package node

import (
	"context"
	"net"
	"path/filepath"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/assay-vision/assay/access"
	"github.com/assay-vision/assay/access/certs"
)

// closed reports whether this machine too has to prove who calls.
func (c AccessConfig) closed() bool { return c.Require == "always" }

// asks reports whether who calls at an address needs TLS and a credential. server.Config.Asks decides the same of the
// node's own ports.
func (c Config) asks(address string) bool { return c.Access.closed() || !onLoopback(address) }

// openAccess reads who may call, and makes the node's certificate where other machines can.
func (n *Node) openAccess(ctx context.Context) error {
	var err error
	if n.access, err = access.Open(ctx, n.store, n.log); err != nil {
		return err
	}
	n.onClose(func(context.Context) error { return n.access.Close() })
	promauto.With(n.reg).NewGaugeFunc(prometheus.GaugeOpts{
		Name: "assay_access_warnings", Help: "Keys and certificates that end within 60 days or did, and own certificate files that cannot be used.",
	}, func() float64 { return float64(len(n.accessWarnings())) })
	if !n.cfg.asks(n.cfg.Listen.GRPC) && !n.cfg.asks(n.cfg.Listen.HTTP) {
		return nil
	}
	t := n.cfg.TLS
	n.certs, err = certs.Open(certs.Config{
		Dir: filepath.Join(n.cfg.Node.DataDir, "certs"), Node: n.cfg.Name(), Hosts: n.cfg.certified(),
		Cert: t.Cert, Key: t.Key, ClientCA: t.ClientCA, AllowTLS12: t.MinVersion == "1.2",
	}, n.log)
	return err
}

// certified returns the names and addresses by which others call this node, beside those that the machine itself knows.
func (c Config) certified() []string {
	hosts := c.Listen.hosts()
	for _, address := range []string{c.Listen.GRPC, c.Listen.HTTP, c.Cluster.Advertise} {
		host, _, err := net.SplitHostPort(address)
		if err != nil {
			host = address // cluster.advertise may have no port
		}
		if ip := net.ParseIP(host); host != "" && (ip == nil || !ip.IsUnspecified()) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// followAccess looks after certificates and the admin's key file until ctx ends.
func (n *Node) followAccess(ctx context.Context, work *sync.WaitGroup) {
	if n.certs != nil {
		work.Go(func() { n.certs.Run(ctx) })
	}
	if n.localCerts != nil {
		work.Go(func() { n.localCerts.Run(ctx) })
	}
	if file := n.cfg.Access.AdminKeyFile; file != "" {
		work.Go(func() { n.access.FollowKeyFile(ctx, file) })
	}
}

func (n *Node) accessWarnings() []string {
	if n.certs == nil {
		return n.access.Warnings()
	}
	return append(n.access.Warnings(), n.certs.Warnings()...)
}

// maxSocketPath is the longest path of a Unix socket on Linux, in bytes.
const maxSocketPath = 107

// controlSocket returns the path of the socket by which the node's own user is an admin. Empty: there can be none.
func (n *Node) controlSocket() string {
	path := filepath.Join(n.cfg.Node.DataDir, "control.sock")
	if len(path) > maxSocketPath {
		n.log.Warn("there is no control.sock, because its path is too long for a socket: nobody is an admin without access.admin_key_file; choose a shorter node.data_dir",
			"path", path, "bytes", len(path), "most", maxSocketPath)
		return ""
	}
	return path
}

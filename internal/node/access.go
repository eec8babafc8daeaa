package node

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/access/certs"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/server"
)

// openAccess loads the credentials, and creates the node's certificate if a port needs TLS.
func (n *Node) openAccess(ctx context.Context) error {
	var err error
	if n.access, err = access.Open(ctx, n.store, n.store, n.log); err != nil {
		return err
	}
	n.onClose(func(context.Context) error { return n.access.Close() })
	promauto.With(n.reg).NewGaugeFunc(prometheus.GaugeOpts{
		Name: "assay_access_warnings",
		Help: "Keys and certificates that have expired or will within 60 days, " +
			"and own certificate files that cannot be used.",
	}, func() float64 { return float64(len(n.accessWarnings())) })
	if !n.cfg.RequiresAuth(n.cfg.Listen.GRPC) && !n.cfg.RequiresAuth(n.cfg.Listen.HTTP) {
		return nil
	}
	t := n.cfg.TLS
	n.certs, err = certs.Open(certs.Config{
		Dir:        filepath.Join(n.cfg.Node.DataDir, "certs"),
		Node:       n.cfg.Name(),
		Hosts:      n.cfg.CertificateHosts(),
		Cert:       t.Cert,
		Key:        t.Key,
		ClientCA:   t.ClientCA,
		CAKeyFile:  t.CAKeyFile,
		AllowTLS12: t.MinVersion == "1.2",
	}, n.log)
	return err
}

// configureProxy sets the reverse proxies that the server trusts, and reads their secret.
func configureProxy(to *server.ProxyConfig, c config.Config) (err error) {
	proxy := c.Access.Proxy
	to.UserHeader = proxy.UserHeader
	to.GroupsHeader = proxy.GroupsHeader
	to.GroupSeparator = proxy.GroupSeparator
	to.LogoutURL = proxy.LogoutURL
	if to.Networks, err = c.Listen.ProxyNetworks(); err != nil || len(to.Networks) == 0 {
		return err
	}
	if to.Secrets, err = access.OpenSecretFile(proxy.SecretFile); err != nil {
		return fmt.Errorf("access.proxy.secret_file: %w", err)
	}
	return nil
}

// ssoGroups returns the roles granted to single sign-on groups. It returns nil if the current SSO settings cannot be
// read. Falling back to older settings could restore rights that have been revoked.
func (n *Node) ssoGroups() []access.Group {
	v := n.settings.Current()
	if v.Unreadable[config.SectionSSO] != nil {
		return nil
	}
	return v.SSO.Grants()
}

// syncSessionsEvery is how often login sessions are synchronised with the database. A logout on another node takes
// up to this long to take effect here.
const syncSessionsEvery = 2 * time.Second

// startAccessTasks starts the goroutines that synchronise login sessions, maintain certificates and watch the admin key
// file. They run until ctx ends.
func (n *Node) startAccessTasks(ctx context.Context, work *sync.WaitGroup) {
	const failure = "sessions are not synchronised with the database: the known sessions stay valid"
	work.Go(func() { syncutil.Repeat(ctx, syncSessionsEvery, n.log, failure, n.access.SyncSessions) })
	if n.certs != nil {
		work.Go(func() { n.certs.Run(ctx) })
	}
	if n.localCerts != nil {
		work.Go(func() { n.localCerts.Run(ctx) })
	}
	if file := n.cfg.Access.AdminKeyFile; file != "" {
		work.Go(func() { n.access.WatchKeyFile(ctx, file) })
	}
}

func (n *Node) accessWarnings() []inspection.Problem {
	if n.certs == nil {
		return n.access.Warnings()
	}
	return append(n.access.Warnings(), n.certs.Warnings()...)
}

// maxSocketPath is the longest path of a Unix socket on Linux, in bytes.
const maxSocketPath = 107

// controlSocket returns the path of the admin socket, or "" if the path would be too long.
func (n *Node) controlSocket() string {
	path := filepath.Join(n.cfg.Node.DataDir, "control.sock")
	if len(path) > maxSocketPath {
		n.log.Warn(
			"there is no control.sock, because its path is too long for a socket: "+
				"nobody is an admin without access.admin_key_file; choose a shorter node.data_dir",
			"path",
			path,
			"bytes",
			len(path),
			"most",
			maxSocketPath,
		)
		return ""
	}
	return path
}

package node

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access/audit"
	"github.com/assay-vision/assay/internal/store"
)

// auditDir, in the data directory, holds what the audit log keeps outside the database.
const auditDir = "audit"

func (n *Node) openAudit(ctx context.Context) error {
	state, err := n.store.ConfigState(ctx)
	if err != nil {
		return err
	}
	n.audit, err = audit.Open(audit.Config{
		Node:  n.cfg.Name(),
		Plant: state.Plant,
		Dir:   filepath.Join(n.cfg.Node.DataDir, auditDir),
		Now:   n.store.WallClock,
	}, n.store, n.log)
	if err != nil {
		return err
	}
	n.onClose(n.audit.Close)
	// The node's own settings change only with a start. These say who needs a credential, and who may vouch for one.
	n.audit.Record(ctx, inspection.AuditEntry{
		Action:  "node.start",
		Subject: n.cfg.Name(),
		Detail:  "version " + n.version,
		After: fmt.Sprintf("listen.grpc: %s\nlisten.http: %s\naccess.require: %s\naccess.admin_key_file: %s\n",
			n.cfg.Listen.GRPC, n.cfg.Listen.HTTP, n.cfg.Access.Require, n.cfg.Access.AdminKeyFile) +
			fmt.Sprintf("listen.proxies: %q\naccess.proxy.secret_file: %s\n",
				n.cfg.Listen.Proxies, n.cfg.Access.Proxy.SecretFile),
	})
	return nil
}

// startAuditTasks writes denials and spooled entries, and keeps the node's copy of the log, until ctx ends.
func (n *Node) startAuditTasks(ctx context.Context, work *sync.WaitGroup) {
	work.Go(func() { n.runEverySecond(ctx, "audit entries wait on this node's disk", n.audit.Flush) })
	follow := n.whenChanged(store.TopicAudit, n.audit.Follow)
	work.Go(func() { n.runEverySecond(ctx, "this node's copy of the audit log is not up to date", follow) })
}

package node

import (
	"context"
	"path/filepath"

	"github.com/assay-vision/assay/internal/audit"
)

// auditDir, in the data directory, holds what the audit log keeps outside the database.
const auditDir = "audit"

func (n *Node) openAudit(context.Context) (err error) {
	cfg := audit.Config{Node: n.cfg.Name(), Dir: filepath.Join(n.cfg.Node.DataDir, auditDir), Now: n.store.WallClock}
	n.audit, err = audit.Open(cfg, n.store, n.log)
	return err
}

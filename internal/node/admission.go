package node

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/server/api"
)

// OtherNodes implements server.Cluster.
func (o clusterView) OtherNodes(ctx context.Context) ([]inspection.NodeAddresses, error) {
	nodes, err := o.n.readDirectory(ctx)
	return slices.DeleteFunc(nodes, func(a inspection.NodeAddresses) bool {
		return a.Name == o.n.cfg.Name()
	}), err
}

// Admission implements server.Cluster.
func (o clusterView) Admission(ctx context.Context) (a api.JoinSecrets, err error) {
	n := o.n
	if n.members == nil || n.localCerts != nil || n.cfg.Cluster.KeyFile == "" {
		return a, fmt.Errorf("%w: this node is in no cluster on a network: start one with 'assayd init'",
			inspection.ErrRefused)
	}
	a.Cluster = n.cfg.Cluster.Name
	a.Gossip = n.members.Addr()
	a.NodeCertificate = n.certs.CertificateDER()
	if a.CA, err = n.certs.ExportCA(); err != nil {
		return a, err
	}
	if a.Keys, err = os.ReadFile(n.cfg.Cluster.KeyFile); err != nil {
		return a, fmt.Errorf("read cluster.key_file: %w", err)
	}
	if file := n.cfg.Record.PasswordFile; file != "" {
		if a.RecordPassword, err = os.ReadFile(file); err != nil {
			return a, fmt.Errorf("read record.password_file: %w", err)
		}
	}
	if a.RecordURL, a.RecordCA, err = postgres.SplitCA(n.cfg.Record.URL); err != nil {
		return a, err
	}
	a.RecordID, err = n.store.DatabaseID(ctx)
	return a, err
}

package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Joined are the settings of a node that has joined.
type Joined struct {
	config.Cluster
	Record config.Record // zero where the node's configuration names the database already
}

// Join redeems an invitation, stores the cluster's secrets in the data directory, and returns the settings to add to
// the configuration. The node must not have its own CA yet.
func Join(ctx context.Context, cfg config.Config, invitation string) (Joined, error) {
	dir := cfg.Node.DataDir
	ca := filepath.Join(dir, "certs", "ca.pem")
	keys := filepath.Join(dir, "cluster.key")
	// checked first, because an invitation can be used once
	if _, err := os.Stat(ca); !errors.Is(err, fs.ErrNotExist) {
		return Joined{}, fmt.Errorf(
			"%w: %s exists: this node has joined already, or has issued credentials with its own CA: "+
				"start it, or remove the folder certs to discard them, and join with a new invitation",
			inspection.ErrRefused,
			ca,
		)
	}
	c, err := proto.ReadCredential(invitation)
	if err != nil {
		return Joined{}, err
	}
	options, err := c.DialOptions()
	if err != nil {
		return Joined{}, err
	}
	var resp *assayv1.JoinClusterResponse
	for _, address := range c.Addresses {
		conn, connectErr := proto.Connect(address, options...)
		if connectErr != nil {
			return Joined{}, connectErr
		}
		resp, err = assayv1.NewAccessServiceClient(conn).JoinCluster(ctx, &assayv1.JoinClusterRequest{})
		_ = conn.Close()
		if err == nil {
			break
		}
		err = fmt.Errorf("join the cluster by %s: %w", address, err)
	}
	if err != nil {
		return Joined{}, err
	}
	if err := os.MkdirAll(filepath.Dir(ca), 0o700); err != nil {
		return Joined{}, fmt.Errorf("make the data directory: %w", err)
	}
	joined := Joined{Cluster: config.Cluster{Name: resp.GetCluster(), Join: resp.GetJoin()}}
	if joined.Record, err = joinRecord(cfg, resp); err != nil {
		return Joined{}, err
	}
	if len(bytes.TrimSpace(resp.GetKeys())) > 0 {
		if joined.KeyFile, err = filepath.Abs(keys); err != nil {
			return Joined{}, err
		}
		if err := os.WriteFile(keys, resp.GetKeys(), 0o600); err != nil {
			return Joined{}, fmt.Errorf("save the cluster's key: %w", err)
		}
	}
	if err := os.WriteFile(ca, resp.GetCa(), 0o600); err != nil {
		return Joined{}, fmt.Errorf("save the cluster's CA: %w", err)
	}
	return joined, nil
}

func joinRecord(cfg config.Config, resp *assayv1.JoinClusterResponse) (r config.Record, err error) {
	if cfg.Record.URL != "" {
		return r, nil
	}
	if r.URL = resp.GetRecordUrl(); len(resp.GetRecordPassword()) == 0 {
		return r, nil
	}
	if r.PasswordFile, err = filepath.Abs(filepath.Join(cfg.Node.DataDir, "record.password")); err != nil {
		return r, err
	}
	if err := os.WriteFile(r.PasswordFile, resp.GetRecordPassword(), 0o600); err != nil {
		return r, fmt.Errorf("save the database's password: %w", err)
	}
	return r, nil
}

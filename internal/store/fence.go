package store

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/postgres"
)

func openFence(dir string, log *slog.Logger) (*postgres.Fence, error) {
	if omitted("fence") {
		return nil, nil
	}
	const query = "SELECT f.file_id, s.accepted FROM database_file f, server s WHERE f.one = 1 AND s.one = 1"
	return postgres.OpenFence(filepath.Join(dir, datadir.FencingTokensFile), query, log)
}

// Fence returns the fence that keeps this node from using a former PostgreSQL primary, or nil on SQLite.
func (s *Store) Fence() *postgres.Fence { return s.cfg.Shared.Fence }

// Accept declares the configured PostgreSQL server to be the valid copy of the database. All nodes then use that server
// and refuse any other copy. Accept returns the server's address; see postgres.Accept for the errors.
// Set `restored` if the database comes from a backup, so that Store.RestoreMarks reports the restore. Accept does not
// modify cfg.Dir, so a node may be running there.
func Accept(ctx context.Context, cfg Config, restored bool) (host string, err error) {
	if !cfg.shared() {
		return "", fmt.Errorf("%w: record.url is empty: name the node's configuration with --config",
			inspection.ErrInvalid)
	}
	if cfg.Shared.Fence, err = openFence(cfg.Dir, slog.New(slog.DiscardHandler)); err != nil {
		return "", err
	}
	sinceRestore := "accepted_since_restore + ($1 - accepted)"
	if restored {
		sinceRestore = "0"
	}
	return postgres.Accept(ctx, cfg.Shared, "UPDATE server SET accepted = $1, accepted_since_restore = "+sinceRestore)
}

// serverPosition identifies the database and the PostgreSQL timeline that the transaction is connected to.
func (t *Tx) serverPosition() (at postgres.Position) {
	_ = t.pipeline().do(func(c *postgres.Conn) error {
		at = c.Position()
		return nil
	}) // Ignore the error. It means that the connection is closed, so the commit will fail anyway.
	return at
}

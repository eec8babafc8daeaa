package store

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/assay-vision/assay/internal/datadir"
)

// roundTripTimeout is how long to wait for an answer from PostgreSQL. It is longer than the database's lock timeout.
const roundTripTimeout = 30 * time.Second

func (c Config) shared() bool { return c.Shared.URL != "" }

// imageNode returns the value of the image_node column for images stored on this node. It is empty with SQLite, where
// there is only one node.
func (c Config) imageNode() string {
	if c.shared() {
		return c.Node
	}
	return ""
}

// openShared connects to the shared database and migrates it.
func (s *Store) openShared(ctx context.Context) (err error) {
	if s.cfg.Shared.Fence, err = openFence(s.cfg.Dir, s.log); err != nil {
		return fmt.Errorf("store: %w", err)
	}
	cfg := s.cfg
	files, err := sharedMigrations()
	if err == nil {
		err = upgradeShared(ctx, cfg.Shared, files, s.log)
	}
	if err != nil {
		return fmt.Errorf("store: %w", err)
	}
	if s.names, err = datadir.MarkShared(cfg.Dir, cfg.Node); err != nil {
		return fmt.Errorf("store: mark the data directory as shared: %w", classify(err))
	}
	if _, err := os.Stat(filepath.Join(cfg.Dir, datadir.DatabaseFile)); err == nil {
		s.log.Warn(
			"record.url is set: results, keys and users in the node's SQLite file count only after 'assayd record import'",
			"dir",
			cfg.Dir,
		)
	}
	s.leases = s.sessions.Open(cfg.Shared, 2, shortTimeout)
	// Keep one session for the leases alone, so that they are renewed even if the server accepts no more connections.
	s.leases.SetMaxIdleConns(1)
	s.w = newWriter(s.sessions.Open(cfg.Shared, 1, roundTripTimeout), cfg)
	s.queryPool, err = s.newReader(ctx, s.sessions.Open(cfg.Shared, cfg.Readers, cfg.QueryTime+roundTripTimeout))
	if err != nil {
		return err
	}
	if s.nodePool, err = s.newReader(ctx, s.sessions.Open(cfg.Shared, nodeReaders, roundTripTimeout)); err != nil {
		return err
	}
	background, cancel := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan struct{})
	s.stopPolling = func() {
		cancel()
		<-done
	}
	go func() {
		defer close(done)
		s.poll(background)
	}()
	return nil
}

// refuseShared fails if the data directory was used with a shared PostgreSQL database. Otherwise a node started without
// record.url would let parts pass on the basis of an outdated SQLite file.
func refuseShared(dir string) error {
	if datadir.IsShared(dir) {
		return fmt.Errorf("store: the results of data directory %s are in a shared database, and record.url is empty: "+
			"set it again, or name an empty directory in node.data_dir", dir)
	}
	return nil
}

// DatabaseID identifies the shared database, however its URL is spelled. Replicas and backups have the same ID.
func (s *Store) DatabaseID(ctx context.Context) (id string, err error) {
	id, err = ReadFirst(ctx, s.nodePool, SelectValues[string]("SELECT file_id FROM database_file"))
	if err != nil {
		return "", fmt.Errorf("store: read the database's ID: %w", err)
	}
	return id, nil
}

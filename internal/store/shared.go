package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/pressly/goose/v3"

	"github.com/assay-vision/assay/inspection/atomicfile"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/store/postgres"
)

const (
	// sharedFile marks a data directory whose results are in a shared database. It lists the node's names so far.
	sharedFile = "SHARED"
	// pollEvery is how soon watchers learn of other nodes' commits. Unlike NOTIFY, polling adds nothing to a commit
	// and misses nothing over a reconnect.
	pollEvery = 50 * time.Millisecond
	// roundTripTimeout ends the wait for a server that does not answer. It is longer than the lock timeout.
	roundTripTimeout = 30 * time.Second
)

func (c Config) shared() bool { return c.Shared.URL != "" }

// holder is the image_node of this node's images. It is empty in SQLite, where all images are the node's own.
func (c Config) holder() string {
	if c.shared() {
		return c.Node
	}
	return ""
}

// openShared connects to the shared database and migrates it.
func (s *Store) openShared(ctx context.Context) (err error) {
	cfg := s.cfg
	if err := postgres.Migrate(
		ctx,
		cfg.Shared,
		func(db *sql.DB) error { return s.migrateShared(ctx, db) },
	); err != nil {
		return fmt.Errorf("store: %w", err)
	}
	if s.names, err = markShared(cfg.Dir, cfg.Node); err != nil {
		return fmt.Errorf("store: mark the data directory as shared: %w", classify(err))
	}
	if _, err := os.Stat(filepath.Join(cfg.Dir, databaseFile)); err == nil {
		s.log.Warn(
			"record.url is set: results, keys and users in the node's SQLite file count only after 'assayd record import'",
			"dir",
			cfg.Dir,
		)
	}
	s.leases = postgres.Open(cfg.Shared, 2, shortTimeout)
	s.w = newWriter(postgres.Open(cfg.Shared, 1, roundTripTimeout), cfg)
	if s.queryPool, err = newReader(
		ctx,
		postgres.Open(cfg.Shared, cfg.Readers, cfg.QueryTime+roundTripTimeout),
	); err != nil {
		return err
	}
	if s.nodePool, err = newReader(ctx, postgres.Open(cfg.Shared, nodeReaders, roundTripTimeout)); err != nil {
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

func (s *Store) migrateShared(ctx context.Context, db *sql.DB) error {
	dir, err := fs.Sub(embedded, "migrations/postgres")
	if err != nil {
		return err
	}
	p, err := goose.NewProvider(goose.DialectPostgres, db, dir, goose.WithDisableGlobalRegistry(true))
	if err != nil {
		return fmt.Errorf("prepare migrations: %w", err)
	}
	have, newest, err := p.GetVersions(ctx)
	if err == nil && have < newest {
		if _, err = p.Up(ctx); err == nil {
			s.log.Info("schema migrated", "from", have, "to", newest)
		}
	}
	switch {
	case err != nil:
		return fmt.Errorf("migrate the shared database: %w: give assayd a database of its own, owned by its user", err)
	case have > newest:
		return fmt.Errorf(
			"the shared database has schema version %d and this program %d: upgrade this node",
			have,
			newest,
		)
	}
	return nil
}

// markShared adds a name to the directory's sharedFile and returns all names in it.
func markShared(dir, node string) ([]string, error) {
	path := filepath.Join(dir, sharedFile)
	b, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	names := strings.FieldsFunc(string(b), func(r rune) bool { return r == '\n' })
	if slices.Contains(names, node) {
		return names, nil
	}
	names = append(names, node)
	return names, atomicfile.Write(path, []byte(strings.Join(names, "\n")+"\n"), 0o640)
}

// refuseShared keeps a node that lost its record.url from answering the interlock out of an outdated SQLite file.
func refuseShared(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, sharedFile)); err == nil {
		return fmt.Errorf("store: the results of data directory %s are in a shared database, and record.url is empty: "+
			"set it again, or name an empty directory in node.data_dir", dir)
	}
	return nil
}

// poll wakes watchers when any node has committed.
func (s *Store) poll(ctx context.Context) {
	var last uint64
	for failing, wait := false, pollEvery; ; {
		if !syncutil.Sleep(ctx, wait) {
			return
		}
		revision, err := readRevision(ctx, s.nodePool.db)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil && !failing:
			s.log.Error("the shared database does not answer", "error", err)
			failing, wait = true, 10*pollEvery
		case err == nil && failing:
			s.log.Info("the shared database answers again")
			failing, wait = false, pollEvery
		}
		if err == nil && revision != last {
			last = revision
			s.changes.Notify()
		}
	}
}

// DatabaseID identifies the shared database, however its URL is spelled. Replicas and backups have the same ID.
func (s *Store) DatabaseID(ctx context.Context) (id string, err error) {
	err = s.snapshot(ctx, s.nodePool, func(q querier) error {
		rows, err := q.QueryContext(ctx, "SELECT file_id FROM database_file")
		if err != nil {
			return err
		}
		return one(rows, &id)
	})
	if err != nil {
		return "", fmt.Errorf("store: read the database's ID: %w", err)
	}
	return id, nil
}

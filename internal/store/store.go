package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/postgres"
)

// Store keeps results in the node's own SQLite file, or in a PostgreSQL database that other Stores write to as well.
// It is safe for concurrent use.
type Store struct {
	cfg  Config
	log  *slog.Logger
	m    *metrics
	lock io.Closer

	w         *writer
	queryPool *ReadPool // queryPool serves clients' queries, which may be slow and numerous.
	nodePool  *ReadPool // nodePool serves the node's own queries, so that they never wait behind clients' queries.

	// sessions has the idle PostgreSQL sessions that the readers and the writers share.
	sessions postgres.IdleSessions
	// leases is a PostgreSQL pool reserved for lease and clock queries, so that they never wait behind other queries.
	leases  *sql.DB
	syncing sync.Mutex // syncing serialises the calls to syncClock.

	// screenSQL is the result of newScreenSQL. It is built once, because every list needs it.
	screenSQL [4]string

	seqs     *seqCache
	answers  answerTimes
	measured measurementCache

	// The following fields are used only with a shared PostgreSQL database.
	names       []string // all names that the node has used with this data directory
	stopPolling func()
	// lastPoll is the result of the latest database poll, or nil if that poll failed.
	lastPoll atomic.Pointer[changePoll]
	contact  atomic.Pointer[inspection.DatabaseContact]
	polled   syncutil.Broadcast

	clock   clockWatch
	closing chan struct{}
	once    sync.Once
	err     error              // the result of the first Close
	changes syncutil.Broadcast // changes wakes waiting readers after a transaction has committed.

	openedRestored bool // openedRestored is true if Open found that the data directory was restored from a backup.
}

var _ inspection.Evidence = (*Store)(nil)

// Open locks the data directory, and creates or migrates the database. It fails if the directory is in use by another
// node or was written by an incompatible version. Call Close to release the lock.
func Open(ctx context.Context, cfg Config, log *slog.Logger, reg prometheus.Registerer) (_ *Store, err error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	ownClock := cfg.Now != nil || !cfg.shared()
	cfg = cfg.withDefaults()
	if cfg.Dir, err = filepath.Abs(cfg.Dir); err != nil {
		return nil, fmt.Errorf("store: data directory: %w", err)
	}
	lock, err := datadir.Lock(cfg.Dir)
	if err != nil {
		return nil, fmt.Errorf("store: %w", classify(err))
	}
	if name := datadir.NetworkFileSystem(cfg.Dir); name != "" {
		log.Warn(
			"the data directory is on a network file system: SQLite's locks are unreliable there and results can be "+
				"lost; move node.data_dir to a local disk",
			"dir",
			cfg.Dir,
			"file_system",
			name,
		)
	}
	s := &Store{
		cfg:     cfg,
		log:     log,
		lock:    lock,
		closing: make(chan struct{}),
		seqs:    newSeqCache(maxCachedSessions),

		screenSQL: newScreenSQL(cfg.dialect(), cfg.shared()),
	}
	defer func() {
		if err != nil {
			_ = s.Close()
		}
	}()
	if !ownClock {
		s.cfg.Now = s.sharedWall
	}
	open := s.openSQLite
	if cfg.shared() {
		open = s.openShared
	}
	if err := open(ctx); err != nil {
		return nil, err
	}
	if err := s.resumeClock(ctx); err != nil {
		return nil, err
	}
	if err := s.recordStart(ctx); err != nil {
		return nil, fmt.Errorf("store: record the start: %w", err)
	}
	if err := s.RefreshChallenges(ctx); err != nil {
		return nil, err
	}
	if err := s.refreshModes(ctx, staleStamp); err != nil {
		return nil, err
	}
	s.m = newMetrics(reg)
	s.w.metrics = newLineMetrics(reg)
	return s, nil
}

func (s *Store) openSQLite(ctx context.Context) error {
	cfg := s.cfg
	if err := refuseShared(cfg.Dir); err != nil {
		return err
	}
	path := filepath.Join(cfg.Dir, datadir.DatabaseFile)
	if err := datadir.RestrictToOwner(path); err != nil {
		return fmt.Errorf("store: restrict access to the database: %w", classify(err))
	}
	if err := datadir.MarkVacuumCopy(cfg.Dir); err != nil {
		return fmt.Errorf("store: check whether the database is a backup: %w", classify(err))
	}
	s.makeSpaceToOpen()
	db, err := openPool(path, cfg, 1, false)
	if err != nil {
		return err
	}
	s.w = newWriter(db, cfg)
	sources, err := sqliteMigrations()
	if err != nil {
		return fmt.Errorf("store: read the embedded migrations: %w", err)
	}
	if err := migrateSQLite(ctx, db, sources, s.log); err != nil {
		return fmt.Errorf("store: open database %s: %w", path, err)
	}
	// Keep no idle writer connections, so that a connection that was dropped after an error is never reused.
	db.SetMaxIdleConns(-1)
	if s.queryPool, err = s.openReader(ctx, path, cfg, cfg.Readers); err != nil {
		return err
	}
	if s.nodePool, err = s.openReader(ctx, path, cfg, nodeReaders); err != nil {
		return err
	}
	return nil
}

// Close waits for the running transaction, ends all Watch calls and unlocks the data directory. Other methods then fail
// with inspection.ErrClosed. Calling Close again returns the result of the first call.
func (s *Store) Close() error {
	s.once.Do(func() {
		close(s.closing)
		if s.stopPolling != nil {
			s.stopPolling()
		}
		var errs []error
		for _, r := range []*ReadPool{s.queryPool, s.nodePool} {
			if r != nil {
				errs = append(errs, r.exists.Close(), r.db.Close())
			}
		}
		if s.leases != nil {
			errs = append(errs, s.leases.Close())
		}
		if s.w != nil {
			errs = append(errs, s.w.close())
		}
		errs = append(errs, s.lock.Close())
		s.err = errors.Join(errs...)
	})
	return s.err
}

// mapClosed maps any error after Close to ErrClosed.
func (s *Store) mapClosed(err error) error {
	select {
	case <-s.closing:
		if err != nil {
			return fmt.Errorf("store: %w", inspection.ErrClosed)
		}
	default:
	}
	return err
}

// ID returns the store's unique id. A copy of the data directory has the same id.
func (s *Store) ID() (string, error) { return datadir.ID(s.cfg.Dir) }

// DiskFree returns the free bytes on the disk of the data directory.
func (s *Store) DiskFree() (int64, error) { return datadir.FreeBytes(s.cfg.Dir) }

// makeSpaceToOpen lets the node start on a full disk, by deleting the file that reserves emergency space. SQLite needs
// some space just to open a database. Once running, the node can delete old images and raise an alarm.
func (s *Store) makeSpaceToOpen() {
	const needed = 1 << 20
	free, err := datadir.FreeBytes(s.cfg.Dir)
	if err == nil && free < needed && os.Remove(filepath.Join(s.cfg.Dir, datadir.ReserveFile)) == nil {
		s.log.Warn(
			"the data disk is full: the reserve file was removed so that the database can be opened; free disk space",
		)
	}
}

package store

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/pressly/goose/v3"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/postgres"
)

//go:embed migrations/sqlite/*.sql migrations/postgres/*.sql
var embedded embed.FS

const (
	// sharedSchemaVersion is the last version in migrations/postgres.
	sharedSchemaVersion = 8
	// oldestRelease is the oldest version of Assay whose data this program opens, and oldestSchemaVersion is the
	// version of its schema.
	oldestRelease       = "0.5.0"
	oldestSchemaVersion = 5
	// leaseGrace is how long a node still counts as running after its lease has expired. A busy node renews late.
	leaseGrace = 5 * time.Second
	// migrationRetry is the pause before a migration that had to wait is tried again.
	migrationRetry = 2 * time.Second
	// versionTable lists the migrations that a database has run.
	versionTable = "schema_versions"
)

// errOldNodes means that a migration must wait, because the nodes that use the present schema would fail with the next.
var errOldNodes = errors.New("nodes of an older version are still running")

// sqliteMigrations returns one file for each version of the SQLite schema.
func sqliteMigrations() (fs.FS, error) { return fs.Sub(embedded, "migrations/sqlite") }

// sharedMigrations returns one file for each version of the PostgreSQL schema.
func sharedMigrations() (fs.FS, error) {
	if dir := migrationsDir(); dir != "" {
		return os.DirFS(dir), nil
	}
	return fs.Sub(embedded, "migrations/postgres")
}

// checkCompatible returns ErrRefused if this program is too old for the database. The argument `own` is the program's
// schema version, and `oldest` is the minimum that the database requires.
func checkCompatible(oldest, own int64) error {
	if own < oldest {
		return fmt.Errorf("%w: the shared database needs a program with schema version %d or later, "+
			"and this one has %d: upgrade this node", inspection.ErrRefused, oldest, own)
	}
	return nil
}

// checkUpgradable returns ErrRefused if a version before oldestRelease has used the database, whose schema has the
// version `have`. A database without any configuration is accepted, because only its creation was interrupted.
func checkUpgradable(ctx context.Context, db *sql.DB, have int64) error {
	if have == 0 || have >= oldestSchemaVersion {
		return nil
	}
	var revisions int64
	if err := db.QueryRowContext(ctx, "SELECT count(*) FROM config_revisions").Scan(&revisions); err != nil {
		return fmt.Errorf("read the configuration before the migration: %w", err)
	}
	if revisions == 0 {
		return nil
	}
	return fmt.Errorf("%w: a version before %[2]s wrote the database, and this program cannot upgrade it: "+
		"start Assay %[2]s on it once, and then this version", inspection.ErrRefused, oldestRelease)
}

// checkNodesStopped returns errOldNodes, with the nodes' names, if any node holds a lease in the shared database. A
// lease that begins in the future does not count, because then the server's clock has been set back.
func checkNodesStopped(ctx context.Context, db *sql.DB) error {
	const query = "SELECT coalesce(string_agg(node, ', ' ORDER BY node), '') FROM journals, server WHERE " +
		ServerMicros + " + clock_offset BETWEEN renewed - $1 AND expires + $1"
	var running string
	if err := db.QueryRowContext(ctx, query, leaseGrace.Microseconds()).Scan(&running); err != nil {
		return fmt.Errorf("look for running nodes before the migration: %w", err)
	}
	if running != "" {
		return fmt.Errorf("%w: %s", errOldNodes, running)
	}
	return nil
}

func newMigrator(dialect goose.Dialect, db *sql.DB, files fs.FS) (*goose.Provider, error) {
	p, err := goose.NewProvider(dialect, db, files, goose.WithTableName(versionTable),
		goose.WithDisableGlobalRegistry(true))
	if err != nil {
		return nil, fmt.Errorf("prepare migrations: %w", err)
	}
	return p, nil
}

// migrateSQLite upgrades the schema to the latest version in files. It returns an error, and changes nothing, if the
// database has a newer schema or one from before oldestRelease.
func migrateSQLite(ctx context.Context, db *sql.DB, files fs.FS, log *slog.Logger) error {
	p, err := newMigrator(goose.DialectSQLite3, db, files)
	if err != nil {
		return err
	}
	have, newest, err := p.GetVersions(ctx)
	switch {
	case err != nil:
		return fmt.Errorf("read the schema's version: %w: %s", classify(err), damagedRemedy)
	case have > newest:
		return fmt.Errorf(
			"another version of assayd wrote the database: its schema has version %d and this program's is %d: "+
				"start the assayd that wrote it, or restore the backup made before the upgrade, "+
				"or move the data directory away and begin with an empty one",
			have,
			newest,
		)
	case have == newest:
		return nil
	}

	if err := checkUpgradable(ctx, db, have); err != nil {
		return err
	}
	if _, err := p.Up(ctx); err != nil {
		return fmt.Errorf("bring the schema from version %d to %d: %w: %s", have, newest, classify(err), damagedRemedy)
	}
	log.Info("schema migrated", "from", have, "to", newest)
	return nil
}

// upgradeShared migrates the shared database, and retries for as long as an older node runs or a table is locked. It
// holds no lock between attempts, so the older nodes can work and start as usual.
func upgradeShared(ctx context.Context, cfg postgres.Config, files fs.FS, log *slog.Logger) error {
	var logged string
	for try := 0; ; try++ {
		err := postgres.Migrate(ctx, cfg, func(db *sql.DB) error {
			return migrateShared(ctx, db, files, log)
		})
		var warning string
		switch {
		case errors.Is(err, errOldNodes):
			warning = "this node refuses to migrate the database while an older node runs, and takes no frames " +
				"until then: stop or upgrade the other nodes"
		case errors.Is(err, postgres.ErrLocked):
			warning = "the migration waits for a table, and this node takes no frames until then: " +
				"let the backup or the query end"
		default:
			return err
		}
		if try%30 == 0 || warning != logged {
			log.Warn(warning, "error", err)
			logged = warning
		}
		if !syncutil.Sleep(ctx, migrationRetry) {
			return fmt.Errorf("migrate the shared database: %w", err)
		}
	}
}

// migrateShared upgrades the PostgreSQL schema to the latest version in files. It must be called within
// postgres.Migrate, which holds the migration lock.
func migrateShared(ctx context.Context, db *sql.DB, files fs.FS, log *slog.Logger) error {
	failed := func(err error) error {
		return fmt.Errorf("migrate the shared database: %w: give assayd a database of its own, owned by its user", err)
	}

	p, err := newMigrator(goose.DialectPostgres, db, files)
	if err != nil {
		return err
	}
	have, newest, err := p.GetVersions(ctx)
	switch {
	case err != nil:
		return failed(err)
	case have > newest:
		return checkCompatible(have, newest)
	case have == newest:
		return nil
	}

	if err := checkUpgradable(ctx, db, have); err != nil {
		return err
	}
	if have > 0 {
		if err := checkNodesStopped(ctx, db); err != nil {
			return err
		}
	}
	if _, err := p.Up(ctx); err != nil {
		return failed(err)
	}
	log.Info("schema migrated", "from", have, "to", newest)
	return nil
}

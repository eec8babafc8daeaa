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
	sharedSchemaVersion = 4
	// migrationRetry is the pause before retrying a migration that could not lock a table. Waiting for the lock can
	// block other nodes' queries, so the pause gives them time to run.
	migrationRetry = 2 * time.Second
	// versionTable lists the migrations that a database has run.
	versionTable = "schema_versions"
	// developmentVersionTable is the table in which builds before 0.1.0 tracked their migrations. Their schema version
	// numbers are not compatible with today's.
	developmentVersionTable = "goose_db_version"
)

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

func newMigrator(dialect goose.Dialect, db *sql.DB, files fs.FS) (*goose.Provider, error) {
	p, err := goose.NewProvider(dialect, db, files, goose.WithTableName(versionTable),
		goose.WithDisableGlobalRegistry(true))
	if err != nil {
		return nil, fmt.Errorf("prepare migrations: %w", err)
	}
	return p, nil
}

// migrateSQLite upgrades the schema to the latest version in files. It returns an error, and changes nothing, if the
// database has a newer schema or was written by a development build.
func migrateSQLite(ctx context.Context, db *sql.DB, files fs.FS, log *slog.Logger) error {
	var isDevelopment bool
	const hasTable = "SELECT count(*) FROM sqlite_schema WHERE name = $1"
	if err := db.QueryRowContext(ctx, hasTable, developmentVersionTable).Scan(&isDevelopment); err != nil {
		return fmt.Errorf("read the schema: %w: %s", classify(err), damagedRemedy)
	}
	if isDevelopment {
		return errors.New("a development build from before 0.1.0 wrote the database, and it cannot be upgraded: " +
			"move the data directory away and begin with an empty one")
	}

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

	if _, err := p.Up(ctx); err != nil {
		return fmt.Errorf("bring the schema from version %d to %d: %w: %s", have, newest, classify(err), damagedRemedy)
	}
	log.Info("schema migrated", "from", have, "to", newest)
	return nil
}

// upgradeShared migrates the shared database, and retries for as long as a table is locked. It holds no lock between
// attempts, so other nodes can work and start as usual.
func upgradeShared(ctx context.Context, cfg postgres.Config, files fs.FS, log *slog.Logger) error {
	for try := 0; ; try++ {
		err := postgres.Migrate(ctx, cfg, func(db *sql.DB) error {
			return migrateShared(ctx, db, files, log)
		})
		if !errors.Is(err, postgres.ErrLocked) {
			return err
		}
		if try%30 == 0 {
			log.Warn("the migration waits for a table, and this node takes no frames until then: "+
				"let the backup or the query end", "error", err)
		}
		if !syncutil.Sleep(ctx, migrationRetry) {
			return fmt.Errorf("migrate the shared database: %w", err)
		}
	}
}

// migrateShared upgrades the PostgreSQL schema to the latest version in files. Unlike migrateSQLite, it accepts a newer
// schema that is still compatible. It must be called within postgres.Migrate, which holds the migration lock.
func migrateShared(ctx context.Context, db *sql.DB, files fs.FS, log *slog.Logger) error {
	failed := func(err error) error {
		return fmt.Errorf("migrate the shared database: %w: give assayd a database of its own, owned by its user", err)
	}

	var isDevelopment bool
	const hasTable = "SELECT to_regclass($1) IS NOT NULL"
	if err := db.QueryRowContext(ctx, hasTable, developmentVersionTable).Scan(&isDevelopment); err != nil {
		return failed(err)
	}
	if isDevelopment {
		return errors.New("a development build from before 0.1.0, or another program, wrote the shared database: " +
			"name an empty database in record.url")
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
		var oldest int64
		if err := db.QueryRowContext(ctx, "SELECT oldest_version FROM server").Scan(&oldest); err != nil {
			return failed(err)
		}
		if err := checkCompatible(oldest, newest); err != nil {
			return err
		}
		log.Info("the shared database has a newer schema, which this program can use", "schema", have, "own", newest)
		return nil
	case have == newest:
		return nil
	}

	if _, err := p.Up(ctx); err != nil {
		return failed(err)
	}
	log.Info("schema migrated", "from", have, "to", newest)
	return nil
}

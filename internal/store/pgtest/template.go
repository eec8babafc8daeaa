package pgtest

import (
	"context"
	"database/sql"
	"os"
	"path/filepath"
	"sync"

	"github.com/pressly/goose/v3"

	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/testutil/testenv"
)

const (
	// migratedTemplate is the database on the shared server that has the store's schema and no data.
	migratedTemplate = "migrated"
	// newIdentity gives a copy of the template the random IDs that the migration gives to a new database.
	newIdentity = `UPDATE config_state SET plant = left(md5(random()::text), 12);
		UPDATE database_file SET file_id = left(md5(random()::text), 12)`
)

// createTemplate runs the store's migrations once. It cannot call the store for that, because the store's own tests
// import this package.
var createTemplate = sync.OnceValue(func() error {
	ctx := context.Background()
	s, err := shared()
	if err != nil {
		return err
	}
	if err := s.Exec(ctx, "postgres", "CREATE DATABASE "+migratedTemplate); err != nil {
		return err
	}
	files := os.DirFS(filepath.Join(testenv.Root(), "internal", "store", "migrations", "postgres"))
	return postgres.Migrate(ctx, configOf(s, migratedTemplate), func(db *sql.DB) error {
		migrator, err := goose.NewProvider(goose.DialectPostgres, db, files, goose.WithTableName("schema_versions"))
		if err == nil {
			_, err = migrator.Up(ctx)
		}
		return err
	})
})

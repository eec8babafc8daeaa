package store

import (
	"database/sql"
	"path/filepath"
	"testing"
)

func TestANewReaderDoesNotNeedTheWriteLock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "assay.db")
	open := func(readOnly bool) *sql.DB {
		db, err := sql.Open("sqlite", dsn(path, Config{}, readOnly)) // Without a busy timeout, a wait is an error.
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { db.Close() })
		return db
	}
	writer := open(false)
	if _, err := writer.ExecContext(t.Context(), "CREATE TABLE parts (serial TEXT)"); err != nil {
		t.Fatal(err)
	}
	lock, err := writer.BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = lock.Rollback() }()

	var parts int
	if err := open(true).QueryRowContext(t.Context(), "SELECT count(*) FROM parts").Scan(&parts); err != nil {
		t.Errorf("reading beside a write: %v", err)
	}
}

package store

import (
	"bytes"
	"database/sql"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
)

// laterMigrations simulates a future version of Assay. It returns the current migrations followed by those in `more`,
// and the resulting schema version.
func laterMigrations(t *testing.T, more ...string) (dir fs.FS, newest int) {
	t.Helper()
	ours, err := sqliteMigrations()
	if err != nil {
		t.Fatal(err)
	}
	files, err := fs.Glob(ours, "*.sql")
	if err != nil {
		t.Fatal(err)
	}
	all := fstest.MapFS{}
	for _, name := range files {
		if _, err := fmt.Sscanf(name, "%d_", &newest); err != nil {
			t.Fatal(err)
		}
		data, err := fs.ReadFile(ours, name)
		if err != nil {
			t.Fatal(err)
		}
		all[name] = &fstest.MapFile{Data: data}
	}
	for _, statements := range more {
		newest++
		name := fmt.Sprintf("%05d_made_up.sql", newest)
		all[name] = &fstest.MapFile{
			Data: []byte("-- +goose Up\n" + statements + "\n-- +goose Down\nSELECT 'no way back';\n"),
		}
	}
	return all, newest
}

// addColumns returns n migrations that each add a column to the results table.
func addColumns(n int) (more []string) {
	for i := range n {
		more = append(more, fmt.Sprintf("ALTER TABLE results ADD COLUMN later%d TEXT NOT NULL DEFAULT 'later';", i+1))
	}
	return more
}

func openDirectory(t *testing.T, dir string) (*Store, error) {
	t.Helper()
	return Open(t.Context(), Config{Dir: dir}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
}

// directoryWithResult makes a data directory with one result in it.
func directoryWithResult(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	s, err := openDirectory(t, dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Commit(t.Context(), []inspection.Entry{passEntry(sessionKey(1, 1))}); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return dir
}

// withWriter opens the SQLite database in dir directly, and passes it to fn. No store may have dir open.
func withWriter(t *testing.T, dir string, fn func(db *sql.DB)) {
	t.Helper()
	db, err := openPool(filepath.Join(dir, datadir.DatabaseFile), Config{}.withDefaults(), 1, false)
	if err != nil {
		t.Fatal(err)
	}
	fn(db)
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
}

// A future version's migration runs once, applies to existing results, and is logged.
func TestMigrateBringsTheSchemaForward(t *testing.T) {
	dir := directoryWithResult(t)
	next, newest := laterMigrations(t, addColumns(1)...)
	withWriter(t, dir, func(db *sql.DB) {
		var log bytes.Buffer
		for _, want := range []string{fmt.Sprintf("from=%d to=%d\n", newest-1, newest), ""} {
			log.Reset()
			if err := migrateSQLite(t.Context(), db, next, slog.New(slog.NewTextHandler(&log, nil))); err != nil {
				t.Fatal(err)
			}
			if got := log.String(); !strings.HasSuffix(got, want) || want == "" && got != "" {
				t.Errorf("the log says %q, want %q at its end and nothing where nothing was done", got, want)
			}
		}
		var id, later string
		if err := db.QueryRow("SELECT id, later1 FROM results").
			Scan(&id, &later); err != nil || id != string(sessionKey(1, 1).ID()) ||
			later != "later" {
			t.Errorf("got result %q with %q, %v; want the one that was recorded, with the new column", id, later, err)
		}
	})
}

// A failed migration leaves no changes behind, so the current version can still use the database.
func TestMigrationIsAtomic(t *testing.T) {
	dir := directoryWithResult(t)
	next, newest := laterMigrations(t, addColumns(1)[0]+"\nINSERT INTO nowhere VALUES (1);")
	withWriter(t, dir, func(db *sql.DB) {
		err := migrateSQLite(t.Context(), db, next, slog.New(slog.DiscardHandler))
		for _, want := range []string{fmt.Sprintf("from version %d to %d", newest-1, newest), "nowhere", damagedRemedy} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want it to say %q", err, want)
			}
		}
		var columns int
		if err := db.QueryRow("SELECT count(*) FROM pragma_table_info('results') WHERE name = 'later1'").
			Scan(&columns); err != nil ||
			columns != 0 {
			t.Errorf("%d columns of the failed migration are there, %v; want none", columns, err)
		}
	})
	s, err := openDirectory(t, dir)
	if err != nil {
		t.Fatalf("open after the failed migration: %v", err)
	}
	defer func() { _ = s.Close() }()
	if _, err := s.Lookup(t.Context(), sessionKey(1, 1)); err != nil {
		t.Errorf("look the result up after the failed migration: %v", err)
	}
}

// database returns the bytes of the SQLite file in dir, which must be closed. It zeroes the two change counters in the
// header, because merely connecting can increment them.
func database(t *testing.T, dir string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, datadir.DatabaseFile))
	if err != nil {
		t.Fatal(err)
	}
	clear(data[24:28])
	clear(data[92:96])
	return data
}

// Open must refuse a database that a later version of Assay has migrated, and must leave it unchanged. The error must
// say what the user can do.
func TestOpenRefusesANewerSchema(t *testing.T) {
	_, newest := laterMigrations(t)
	refuse := func(version int, theirs fs.FS, dir string) {
		withWriter(t, dir, func(db *sql.DB) {
			if err := migrateSQLite(t.Context(), db, theirs, slog.New(slog.DiscardHandler)); err != nil {
				t.Fatal(err)
			}
		})
		before := database(t, dir)
		s, err := openDirectory(t, dir)
		if err == nil {
			_ = s.Close()
			t.Errorf("version %d: opened, want it refused", version)
			return
		}
		for _, want := range []string{
			"another version of assayd", fmt.Sprintf("version %d and this program's is %d:", version, newest),
			"start the assayd that wrote it", "backup", "move the data directory away",
		} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("version %d: got %q, want it to say %q", version, err, want)
			}
		}
		if strings.Contains(err.Error(), "damaged") {
			t.Errorf("version %d: got %q, which blames the file", version, err)
		}
		if !bytes.Equal(before, database(t, dir)) {
			t.Errorf("version %d: the refused database was changed", version)
		}
	}
	for ahead := 1; ahead <= 3; ahead++ {
		later, version := laterMigrations(t, addColumns(ahead)...)
		refuse(version, later, directoryWithResult(t))
	}
}

func TestOpenRefusesAVersionBeforeThePreviousOne(t *testing.T) {
	dir := t.TempDir()
	s, err := openDirectory(t, dir)
	noError(t, err)
	change := inspection.ConfigChange{Kind: inspection.RevisionSettings, Name: "stats", Author: "Li", Reason: "first"}
	change.Body = []byte("stats: {}")
	change.Digest = "digest"
	_, err = s.AddRevisions(t.Context(), change)
	noError(t, err)
	noError(t, s.Close())
	withWriter(t, dir, func(db *sql.DB) {
		_, err := db.Exec("DELETE FROM schema_versions WHERE version_id >= $1", oldestSchemaVersion)
		noError(t, err)
	})
	before := database(t, dir)

	_, err = openDirectory(t, dir)
	if got := fmt.Sprint(err); !strings.Contains(got, "start Assay "+oldestRelease) {
		t.Errorf("got %q, want it to name the version that can upgrade the database", got)
	}
	if !bytes.Equal(before, database(t, dir)) {
		t.Error("the refused database was changed")
	}
}

func TestOpenCompletesAnInterruptedCreation(t *testing.T) {
	dir := directoryWithResult(t)
	noError(t, os.Remove(filepath.Join(dir, datadir.DatabaseFile)))
	all, _ := laterMigrations(t)
	const first = "00001_schema.sql"
	withWriter(t, dir, func(db *sql.DB) {
		files := fstest.MapFS{first: all.(fstest.MapFS)[first]}
		noError(t, migrateSQLite(t.Context(), db, files, slog.New(slog.DiscardHandler)))
	})
	s, err := openDirectory(t, dir)
	noError(t, err)
	noError(t, s.Close())
}

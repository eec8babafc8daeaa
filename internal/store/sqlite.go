package store

import (
	"database/sql"
	"errors"
	"fmt"
	"net/url"

	"modernc.org/sqlite"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
)

// damagedRemedy is the advice appended to errors about a database that cannot be read or written.
const damagedRemedy = "if the file is damaged, put the last backup of node.data_dir in its place, " +
	"or name an empty directory"

// journalLimit is the size in bytes to which the write-ahead log shrinks after a checkpoint.
const journalLimit = 64 << 20

// pageSize is the page size of a new SQLite database, in bytes. Existing databases are not changed. Pages are small
// because recording a frame changes a few bytes in each of about 30 pages, and SQLite always writes whole pages. See
// ADR 0065.
const pageSize = 2048

// checkpointPages is the length of the write-ahead log, in pages, that triggers a checkpoint. It equals SQLite's
// default of 4 MB. The commit that reaches this length waits for the checkpoint.
const checkpointPages = 4_096_000 / pageSize

// dsn builds the SQLite connection string. Set all pragmas here, because a pragma set with Exec affects only one
// connection of the pool. The setting synchronous=FULL makes every commit durable.
func dsn(path string, cfg Config, readOnly bool) string {
	q := url.Values{}
	q.Set("_busy_timeout", fmt.Sprint(cfg.BusyTimeout.Milliseconds()))
	q.Set("_journal_mode", "WAL")
	q.Set("_synchronous", "FULL")
	q.Set("_foreign_keys", "on")
	q.Set("_dqs", "0")
	q.Set("_error_rc", "1")
	q.Add("_pragma", fmt.Sprintf("journal_size_limit(%d)", journalLimit))
	q.Add("_pragma", "temp_store(MEMORY)") // sorting must work on a full disk
	if readOnly {
		q.Set("_query_only", "on")
	} else {
		// page_size must come before auto_vacuum, which writes the first page, after which the size cannot change. The
		// driver would run separate pragmas in the wrong order, so pass both as one value. A reader must not set
		// auto_vacuum, because it would then wait for the write lock each time that it opens a connection.
		q.Add("_pragma", fmt.Sprintf("page_size(%d); PRAGMA auto_vacuum(INCREMENTAL)", pageSize))
		q.Set("_txlock", "immediate")
		q.Add("_pragma", fmt.Sprintf("wal_autocheckpoint(%d)", checkpointPages))
		// Use a 32 MiB cache, because each commit touches a page of every index.
		q.Add("_pragma", "cache_size(-32768)")
	}
	return (&url.URL{
		Scheme:   "file",
		Opaque:   (&url.URL{Path: path}).EscapedPath(),
		RawQuery: q.Encode(),
	}).String()
}

// openPool opens a pool of connections. The driver connects when it is first used.
func openPool(path string, cfg Config, conns int, readOnly bool) (*sql.DB, error) {
	connector, err := sqlite.NewConnector(dsn(path, cfg, readOnly))
	if err != nil {
		return nil, fmt.Errorf("open database %s: %w", path, err)
	}
	if readOnly { // the writer has its own statement cache
		connector = cachingConnector{connector}
	}
	db := sql.OpenDB(connector)
	db.SetMaxOpenConns(conns)
	db.SetMaxIdleConns(conns)
	return db, nil
}

// SQLite's primary result codes for a failed write to disk.
const (
	codeReadOnly = 8
	codeIOErr    = 10
	codeFull     = 13
)

// classify wraps disk write errors in inspection.ErrDiskFull and returns others unchanged.
func classify(err error) error {
	if err == nil || errors.Is(err, inspection.ErrDiskFull) {
		return err
	}
	var se *sqlite.Error
	if errors.As(err, &se) {
		switch se.Code() & 0xff {
		case codeReadOnly, codeIOErr, codeFull:
			return fmt.Errorf("%w: %w", inspection.ErrDiskFull, err)
		}
		return err
	}
	return datadir.Classify(err)
}

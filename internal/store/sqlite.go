package store

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"modernc.org/sqlite"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/datadir"
)

// damagedRemedy ends the error of a database that cannot be read or written.
const damagedRemedy = "where the file is damaged, put the last backup of node.data_dir in its place, " +
	"or name an empty directory"

// journalLimit is the size in bytes to which the write-ahead log shrinks after a checkpoint.
const journalLimit = 64 << 20

// dsn builds the connection string. All pragmas go here, because one set by Exec reaches only one pooled connection.
// auto_vacuum must precede the first table. synchronous=FULL makes every commit durable.
func dsn(path string, cfg Config, readOnly bool) string {
	q := url.Values{}
	q.Set("_busy_timeout", fmt.Sprint(cfg.BusyTimeout.Milliseconds()))
	q.Set("_auto_vacuum", "INCREMENTAL")
	q.Set("_journal_mode", "WAL")
	q.Set("_synchronous", "FULL")
	q.Set("_foreign_keys", "on")
	q.Set("_dqs", "0")
	q.Set("_error_rc", "1")
	q.Add("_pragma", fmt.Sprintf("journal_size_limit(%d)", journalLimit))
	q.Add("_pragma", "temp_store(MEMORY)") // a sort must not need the disk that may be full
	if readOnly {
		q.Set("_query_only", "on")
	} else {
		q.Set("_txlock", "immediate")
		q.Add("_pragma", "cache_size(-32768)") // 32 MiB: a commit touches one page of every index
	}
	return (&url.URL{
		Scheme:   "file",
		Opaque:   (&url.URL{Path: path}).EscapedPath(),
		RawQuery: q.Encode(),
	}).String()
}

// openPool opens a pool of connections. The driver connects when it is first used.
func openPool(path string, cfg Config, conns int, readOnly bool) (*sql.DB, error) {
	db, err := sql.Open("sqlite", dsn(path, cfg, readOnly))
	if err != nil {
		return nil, fmt.Errorf("open database %s: %w", path, err)
	}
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

// writer is the only connection that writes, with its prepared statements.
type writer struct {
	lock   chan struct{} // a mutex whose wait can be cancelled: take the token to write
	turn   chan struct{} // see transact
	db     *sql.DB
	noRead []string // what stands for a serial that could not be read
	shared bool     // the database is PostgreSQL
	holder string   // see Config.holder

	maxRuns     int // this and the next two: see Config
	retests     inspection.RetestPolicy
	carriers    []string
	wall        func() time.Time
	timeline    *timeline
	journal     atomic.Pointer[Journal] // takes the receipts of this writer; nil: there is none
	unreachable atomic.Bool             // the last heartbeat did not reach the shared database
	diskFull    atomic.Bool             // the disk refused a write of the database or the journal; see noteRefusal

	// Guarded by lock.
	metrics  *lineMetrics
	newEpoch bool // the timeline's epoch is not recorded yet
	conn     *sql.Conn
	stmts    map[string]*sql.Stmt   // statements that return rows
	execs    map[string]driver.Stmt // statements that do not
	args     []driver.NamedValue    // scratch of one execution
	done     bool
	revision uint64 // last one recorded, 0 when it has to be read
}

func newWriter(db *sql.DB, cfg Config) *writer {
	w := &writer{
		lock:  make(chan struct{}, 1),
		db:    db,
		stmts: map[string]*sql.Stmt{},
		execs: map[string]driver.Stmt{},
	}
	w.noRead = cfg.NoRead
	w.shared = cfg.shared()
	w.holder = cfg.holder()
	w.maxRuns = cfg.MaxRuns
	w.wall = cfg.Now
	w.timeline = &timeline{}
	w.turn = make(chan struct{}, 1)
	w.retests = cfg.Retests
	w.carriers = cfg.Carriers
	w.lock <- struct{}{}
	return w
}

// unavailable fails while the shared database is unreachable, so that nobody waits for a timeout.
func (w *writer) unavailable() error {
	if w.unreachable.Load() {
		return fmt.Errorf(
			"%w: this node does not reach the shared database: 'assay status' says why",
			inspection.ErrNotReady,
		)
	}
	return nil
}

// transact runs fn in one transaction, which is durable when it returns nil. ctx cancels only the wait for the lock, so
// a context error always means that nothing was recorded. After a disk error during the commit, the outcome is known
// only at the next start.
//
// Its callers queue among themselves before they wait for the lock. So frames, which use transactAfter, wait for one
// of them at most, however many there are.
func (w *writer) transact(ctx context.Context, fn func(t *tx) error) error {
	if err := w.unavailable(); err != nil {
		return err
	}
	done, err := inspection.ThrottleOf(ctx).AwaitWrite(ctx)
	if err != nil {
		return err
	}
	defer done()
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return w.transactAfter(ctx, nil, fn)
}

// transactAfter is transact for what a line waits for: it goes ahead of the queue. On PostgreSQL, what prefetch asks
// for is read in the round trip that takes the write lock.
func (w *writer) transactAfter(ctx context.Context, prefetch func(t *tx), fn func(t *tx) error) (err error) {
	if err := w.unavailable(); err != nil {
		return err
	}
	select {
	case <-w.lock:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { w.lock <- struct{}{} }()
	if w.done {
		return fmt.Errorf("store: %w", inspection.ErrClosed)
	}
	t := &tx{
		w:        w,
		ctx:      context.WithoutCancel(ctx),
		revision: w.revision,
		tallies:  map[tallyKey]tallySum{},
	}
	defer func() { w.metrics.transacted(t.statements) }()
	if err := w.connect(context.WithoutCancel(ctx)); err != nil {
		return fmt.Errorf("connect to the database: %w", classify(err))
	}
	if w.shared {
		return t.runShared(prefetch, fn)
	}
	defer func() { w.noteRefusal(err) }()
	if _, err := t.exec("BEGIN IMMEDIATE"); err != nil {
		w.disconnect()
		return fmt.Errorf("begin: %w", classify(err))
	}
	committed := false
	defer func() {
		if w.revision = t.revision; !committed {
			w.revision = 0 // reread it: the outcome of a failed commit is unknown
			w.rollback(t.ctx)
		}
	}()
	if err := fn(t); err != nil {
		return classify(err)
	}
	if err := t.flushCounters(); err != nil {
		return classify(err)
	}
	if _, err := t.exec("COMMIT"); err != nil {
		return fmt.Errorf("commit: %w", classify(err))
	}
	committed = true
	w.newEpoch = w.newEpoch && !t.changes
	w.metrics.committed(&t.sums)
	return nil
}

// noteRefusal remembers that the disk refused a write. Only a frame's commit or checkRecording ends that: a smaller
// write may still fit.
func (w *writer) noteRefusal(err error) {
	if errors.Is(err, inspection.ErrDiskFull) {
		w.diskFull.Store(true)
	}
}

// connect opens the connection if needed, as after a disk error.
func (w *writer) connect(ctx context.Context) error {
	if w.conn != nil {
		return nil
	}
	conn, err := w.db.Conn(ctx)
	if err != nil {
		return err
	}
	w.conn = conn
	return nil
}

// rollback ends a failed transaction. After a disk error SQLite has already done so. On any other error the connection
// is discarded.
func (w *writer) rollback(ctx context.Context) {
	if _, err := w.conn.ExecContext(
		ctx,
		"ROLLBACK",
	); err != nil &&
		!strings.Contains(err.Error(), "no transaction is active") {
		w.disconnect()
	}
}

func (w *writer) disconnect() {
	for q, s := range w.stmts {
		_ = s.Close()
		delete(w.stmts, q)
	}
	if w.conn != nil {
		_ = w.conn.Raw(func(any) error {
			for _, s := range w.execs {
				_ = s.Close()
			}
			return nil
		})
		clear(w.execs)
		_ = w.conn.Close()
		w.conn = nil
	}
}

func (w *writer) close() error {
	<-w.lock
	w.disconnect()
	w.done = true
	w.lock <- struct{}{}
	return w.db.Close()
}

// tx is a transaction that is being written.
type tx struct {
	w        *writer
	ctx      context.Context // never cancelled
	revision uint64          // last one assigned; 0: not read yet
	changes  bool            // a revision was assigned
	tallies  map[tallyKey]tallySum
	sums     sumTracker
	bounds   bounds     // only with a shared database
	group    groupReads // only with a shared database

	statements   int                 // executed so far
	gaps         []*inspection.Entry // see readGaps
	dispositions map[int64]int       // by part, see dispositionsOfPart

	// On a shared database.
	server  serverRow
	stopped []string              // serials, see receipt
	orders  []inspection.JobOrder // that were written
}

func (t *tx) stmt(query string) (*sql.Stmt, error) {
	if s, ok := t.w.stmts[query]; ok {
		return s, nil
	}
	s, err := t.w.conn.PrepareContext(t.ctx, query)
	if err != nil {
		return nil, fmt.Errorf("prepare %.40q: %w", query, err)
	}
	t.w.stmts[query] = s
	return s, nil
}

// exec runs a statement that returns no rows. It calls the driver directly, because the argument lists of database/sql
// were a sixth of a frame's allocations. On PostgreSQL it only queues the statement: a later call reports its error,
// and only changed can count its rows.
func (t *tx) exec(query string, args ...any) (res sql.Result, err error) {
	t.statements++
	if t.w.shared {
		return driver.ResultNoRows, pipeline{t.w.conn}.queue(query, args...)
	}
	err = t.w.conn.Raw(func(conn any) error {
		s, err := t.w.prepare(t.ctx, conn, query)
		if err != nil {
			return err
		}
		named := t.w.args[:0]
		for i, a := range args {
			v, err := driver.DefaultParameterConverter.ConvertValue(a)
			if err != nil {
				return fmt.Errorf("argument %d of %.40q: %w", i+1, query, err)
			}
			named = append(named, driver.NamedValue{Ordinal: i + 1, Value: v})
		}
		t.w.args = named
		defer clear(named) // let the garbage collector free the arguments
		res, err = s.ExecContext(t.ctx, named)
		return err
	})
	return res, err
}

// prepare returns a statement of the writer's connection, kept for the next time.
func (w *writer) prepare(ctx context.Context, conn any, query string) (driver.StmtExecContext, error) {
	s := w.execs[query]
	if s == nil {
		c, ok := conn.(driver.ConnPrepareContext)
		if !ok {
			return nil, fmt.Errorf("%w: SQLite's driver %T prepares no statements", inspection.ErrUnavailable, conn)
		}
		var err error
		if s, err = c.PrepareContext(ctx, query); err != nil {
			return nil, fmt.Errorf("prepare %.40q: %w", query, err)
		}
		w.execs[query] = s
	}
	e, ok := s.(driver.StmtExecContext)
	if !ok {
		return nil, fmt.Errorf("%w: SQLite's driver runs no %T", inspection.ErrUnavailable, s)
	}
	return e, nil
}

// changed runs a statement and returns how many rows it touched.
func (t *tx) changed(query string, args ...any) (_ int64, err error) {
	var r sql.Result
	if t.w.shared {
		t.statements++
		r, err = t.w.conn.ExecContext(t.ctx, query, args...)
	} else {
		r, err = t.exec(query, args...)
	}
	if err != nil {
		return 0, err
	}
	return r.RowsAffected()
}

// QueryContext lets the readers of this package read what the transaction sees.
func (t *tx) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	t.statements++
	s, err := t.stmt(query) //nolint:sqlclosecheck // kept for the next time, the writer closes it
	if err != nil {
		return nil, err
	}
	return s.QueryContext(ctx, args...)
}

// nextRevision assigns the next revision.
func (t *tx) nextRevision() (uint64, error) {
	if t.revision == 0 {
		rows, err := t.QueryContext(t.ctx, "SELECT revision FROM revision_counter WHERE one = 1")
		if err != nil {
			return 0, err
		}
		if err := one(rows, &t.revision); err != nil {
			return 0, fmt.Errorf("read the last revision: %w", err)
		}
	}
	t.revision++
	t.changes = true
	return t.revision, t.ensurePartition()
}

// flushCounters writes the revision, the tallies and the statistics that the transaction accumulated.
func (t *tx) flushCounters() error {
	if err := t.flushSums(); err != nil {
		return fmt.Errorf("update statistics: %w", err)
	}
	if t.changes {
		if err := t.writeEpoch(); err != nil {
			return fmt.Errorf("write the epoch: %w", err)
		}
		if _, err := t.exec(
			"UPDATE revision_counter SET revision = ?1, instant = ?2, wall = ?3 WHERE one = 1",
			t.revision,
			int64(t.w.timeline.now()),
			t.w.wall().UnixMicro(),
		); err != nil {
			return fmt.Errorf("write the last revision: %w", err)
		}
	}
	for k, d := range t.tallies {
		if d == (tallySum{}) {
			continue
		}
		if _, err := t.exec(
			`INSERT INTO result_counts (simulated, verdict, image_state, results, bytes, image_node) VALUES (?1, ?2, ?3, ?4, ?5, ?6)
			ON CONFLICT (image_node, simulated, verdict, image_state) DO UPDATE SET results = result_counts.results + ?4, bytes = result_counts.bytes + ?5`,
			int64(k.origin),
			k.verdict,
			k.state,
			d.results,
			d.bytes,
			k.holder,
		); err != nil {
			return fmt.Errorf("write tallies: %w", err)
		}
	}
	return nil
}

// one scans a single row and closes rows; sql.ErrNoRows when there is none.
func one(rows *sql.Rows, dest ...any) (err error) {
	defer func() {
		if cerr := rows.Close(); err == nil {
			err = cerr
		}
	}()
	if !rows.Next() {
		if err := rows.Err(); err != nil {
			return err
		}
		return sql.ErrNoRows
	}
	return rows.Scan(dest...)
}

// micros is how a time is kept: microseconds since 1970 UTC, NULL for the zero time.
func micros(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.UnixMicro()
}

func fromMicros(v sql.NullInt64) time.Time {
	if !v.Valid {
		return time.Time{}
	}
	return time.UnixMicro(v.Int64).UTC()
}

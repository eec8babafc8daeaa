package store

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
)

// writer runs write transactions one at a time on a single connection, and caches their prepared statements.
type writer struct {
	lock    chan struct{} // lock acts as a cancellable mutex. Receive from the channel to lock, and send to unlock.
	turn    chan struct{} // turn lets only one non-urgent transaction at a time compete with frames for the lock.
	db      *sql.DB
	shared  bool // shared is true if the database is PostgreSQL.
	dialect Dialect
	node    string // node is this node's value in the image_node column. It is empty with SQLite.
	name    string // the node's name

	imagesDir string // the folder with this node's image files

	// runsOfSerial is the SQL that selects a serial's runs. It is built once, because every frame needs it.
	runsOfSerial string

	onDecisions  func(*Tx, []inspection.ResultID) error
	rules        latestRules
	challenges   *challengeCache
	modes        *modeCache
	vetoes       *vetoCache
	duplicates   *frameCache[struct{}]
	wall         func() time.Time
	monotonic    *monotonicClock
	deadlines    *deadlineFloor
	lockQueue    *lockQueue
	seenRevision *highWaterMark
	// journal is the node's local journal, or nil. It gets a copy of the changes that have to survive a database
	// restore, such as those that stop a part from passing.
	journal     atomic.Pointer[Journal]
	unreachable atomic.Bool // unreachable is true if the last heartbeat failed to reach the shared database.
	// diskFull is set when the disk refuses a write to the database or the journal.
	diskFull atomic.Bool

	// The following fields are guarded by w.lock.
	metrics *lineMetrics
	// hasUnsavedBreak is true while the current clock break has yet to be written to the database.
	hasUnsavedBreak bool
	conn            *sql.Conn
	stmts           map[string]*sql.Stmt   // stmts caches the prepared statements that return rows.
	execs           map[string]driver.Stmt // execs caches the prepared statements that return no rows.
	inserts         map[insertKind]*insertStatement
	args            []driver.NamedValue // a reusable argument buffer
	done            bool
	// revision caches the database's last revision number. Zero means that the number must be read again.
	revision uint64
}

func newWriter(db *sql.DB, cfg Config) *writer {
	w := &writer{
		lock:         make(chan struct{}, 1),
		turn:         make(chan struct{}, 1),
		db:           db,
		shared:       cfg.shared(),
		dialect:      cfg.dialect(),
		node:         cfg.imageNode(),
		name:         cfg.Node,
		imagesDir:    filepath.Join(cfg.Dir, datadir.ImagesDir),
		wall:         cfg.Now,
		seenRevision: &highWaterMark{},
		monotonic:    &monotonicClock{},
		challenges:   newChallengeCache(),
		modes:        newModeCache(),
		vetoes:       &vetoCache{},
		duplicates:   &frameCache[struct{}]{},
		deadlines:    &deadlineFloor{},
		lockQueue:    newLockQueue(),
		stmts:        map[string]*sql.Stmt{},
		execs:        map[string]driver.Stmt{},
		inserts:      map[insertKind]*insertStatement{},
	}
	w.runsOfSerial = runsOfSerialSQL(w.dialect, "$1")
	w.onDecisions = cfg.OnDecisions
	w.rules.parse = cfg.ParsePartRules
	w.rules.Store(&cfg.Parts)
	w.lock <- struct{}{}
	return w
}

// checkReachable fails while the shared database is unreachable, so that nobody waits for a timeout.
func (w *writer) checkReachable() error {
	if w.unreachable.Load() {
		return fmt.Errorf("%w: this node does not reach the shared database: 'assay status' says why",
			inspection.ErrNotReady)
	}
	return nil
}

// transact runs fn in a write transaction. If it returns nil, the changes are durable. Cancelling ctx has an effect
// only while transact waits for the write lock, so a context error means that nothing was written. If the commit fails
// with a disk error, the outcome is unknown until the node restarts.
//
// Callers queue on w.turn before they take the write lock. Frames skip that queue by using transactFirst, so a frame
// waits for at most one call of transact.
func (w *writer) transact(ctx context.Context, fn func(t *Tx) error) error {
	arrived := arrival{time.Now(), w.monotonic.Load()}
	if err := w.checkReachable(); err != nil {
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
	defer w.releaseShared()
	return w.transactFirst(ctx, nil, func(t *Tx) error {
		t.arrival = arrived
		return fn(t)
	})
}

// releaseShared returns the writer's PostgreSQL connection to the pool, so that an idle connection is eventually
// closed.
func (w *writer) releaseShared() {
	if !w.shared {
		return
	}
	select {
	case <-w.lock:
		w.disconnect()
		w.lock <- struct{}{}
	default: // another transaction is already using the connection
	}
}

// transactFirst is like transact, but goes ahead of the queued callers. Use it for writes that the production line is
// waiting for. On PostgreSQL, the optional prefetch function can queue queries, which are sent together with the
// request for the write lock.
func (w *writer) transactFirst(ctx context.Context, prefetch func(t *Tx), fn func(t *Tx) error) (err error) {
	if err := w.checkReachable(); err != nil {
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
	t := &Tx{
		w:            w,
		ctx:          context.WithoutCancel(ctx),
		imageNode:    w.node,
		revision:     w.revision,
		rules:        w.rules.Load(),
		challenges:   w.challenges.Load().challengeRules,
		resultCounts: map[countKey]countDelta{},
	}
	defer func() { w.metrics.observeStatements(t.statements) }()
	if err := w.connect(context.WithoutCancel(ctx)); err != nil {
		return fmt.Errorf("connect to the database: %w", classify(err))
	}
	if w.shared {
		defer close(w.lockQueue.join())
		return t.runShared(prefetch, fn)
	}
	defer func() { w.trackDiskFull(err) }()
	if _, err := t.Exec("BEGIN IMMEDIATE"); err != nil {
		w.disconnect()
		return fmt.Errorf("begin: %w", classify(err))
	}
	committed := false
	defer func() {
		if w.revision = t.revision; !committed {
			// Make the next transaction reread the revision, because a failed commit may still have taken effect.
			w.revision = 0
			w.rollback(t.ctx)
		}
	}()
	if err := fn(t); err != nil {
		return classify(err)
	}
	if err := t.flushCounters(); err != nil {
		return classify(err)
	}
	var challenges *challengeView
	if t.challengeTracker.changed {
		if challenges, err = w.challenges.Load().reread(context.WithoutCancel(ctx), t); err != nil {
			return classify(err)
		}
	}
	if _, err := t.Exec("COMMIT"); err != nil {
		return fmt.Errorf("commit: %w", classify(err))
	}
	committed = true
	if challenges != nil {
		w.challenges.adopt(challenges)
	}
	if len(t.modes) > 0 { // update the cache before the next frame is recorded
		w.modes.add("", t.modes...)
	}
	w.hasUnsavedBreak = w.hasUnsavedBreak && !t.hasChanges
	w.metrics.observeCommit(&t.stats)
	return nil
}

// trackDiskFull sets w.diskFull if err is ErrDiskFull. It never clears the flag, because a small write can succeed even
// on a full disk. Only committing a frame, or checkRecording, clears it.
func (w *writer) trackDiskFull(err error) {
	if errors.Is(err, inspection.ErrDiskFull) {
		w.diskFull.Store(true)
	}
}

// connect opens the writer's connection if there is none, for example after a disk error closed it.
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

// prepare returns a prepared statement for query on the writer's connection. Statements are cached.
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

// rollback rolls back a failed transaction, and discards the connection if the rollback fails. The error "no
// transaction is active" is ignored, because SQLite rolls back by itself after a disk error.
func (w *writer) rollback(ctx context.Context) {
	_, err := w.conn.ExecContext(ctx, "ROLLBACK")
	if err != nil && !strings.Contains(err.Error(), "no transaction is active") {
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

package store

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// Tx is a write transaction.
type Tx struct {
	w   *writer
	ctx context.Context // ctx is the context for the transaction's statements. It is never cancelled.
	// imageNode is the name of the node that stores the images of this transaction's frames. It is the local node,
	// unless the transaction is written on another node's behalf.
	imageNode string
	// revision is the last revision number that was assigned, or 0 if the counter has not been read yet.
	revision     uint64
	hasChanges   bool // hasChanges is true once the transaction has assigned a revision number.
	resultCounts map[countKey]countDelta
	stats        statsTracker
	rules        *PartRules
	// challenges is a cached copy of the recipes' challenge rules, which may be out of date.
	challenges       *challengeRules
	challengeTracker challengeTracker
	// modes lists the switches between setup mode and production that this transaction has made.
	modes []inspection.ModeChange
	// bounds is the range that the table partitions cover. It is used only with PostgreSQL.
	bounds bounds
	// group contains the lookups that were prefetched for this transaction's frames. It is used only with PostgreSQL.
	group groupReads

	statements int // statements counts the SQL statements executed so far.
	// gaps caches the recorded ranges of lost frames that overlap the frames being written.
	gaps []*inspection.Entry
	// dispositions caches the number of dispositions on each part, keyed by the part's row number.
	dispositions map[int64]int

	// decided lists the results that got a disposition in this transaction. It is passed to Config.OnDecisions.
	decided []inspection.ResultID

	// firstDeadline is the earliest time at which an incomplete part or open request from this transaction will time
	// out. It is 0 if there are none.
	firstDeadline inspection.Instant

	// The fields from here on are used only with PostgreSQL.
	//
	// arrival is when writer.transact was called, before it waited for any lock. It is unset in other transactions.
	arrival arrival
	server  serverRow
	// corrections contains judgements that this transaction adds because a node had judged a frame with outdated
	// information. For example, the node had missed a new job order, a mode switch or a halt.
	//
	// Corrections are written to the journal too. They cannot always be recomputed after a restore, because the frame
	// may be shipped before the event that the node missed.
	corrections []inspection.Entry

	// stopped lists the serials of parts that got a verdict other than PASS in this transaction. The list is copied to
	// the journal, so that these parts are still refused if the database loses the commit.
	stopped []string
	orders  []inspection.JobOrder // job orders written by this transaction
}

// Dialect implements Querier.
func (t *Tx) Dialect() Dialect { return t.w.dialect }

func (t *Tx) stmt(query string) (*sql.Stmt, error) {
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

// Exec runs a statement that returns no rows. On PostgreSQL it only queues the statement, so any error is reported by a
// later call. Use ExecCounting to get the number of affected rows.
// Exec calls the driver directly, because the argument handling of database/sql caused a sixth of the allocations per
// frame.
func (t *Tx) Exec(query string, args ...any) (res sql.Result, err error) {
	t.statements++
	if t.w.shared {
		return driver.ResultNoRows, t.pipeline().queue(query, args...)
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

// ExecCounting runs a statement and returns how many rows it touched.
func (t *Tx) ExecCounting(query string, args ...any) (_ int64, err error) {
	var r sql.Result
	if t.w.shared {
		t.statements++
		r, err = t.w.conn.ExecContext(t.ctx, query, args...)
	} else {
		r, err = t.Exec(query, args...)
	}
	if err != nil {
		return 0, err
	}
	return r.RowsAffected()
}

// QueryContext runs a query within the transaction.
func (t *Tx) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	t.statements++
	s, err := t.stmt(query) //nolint:sqlclosecheck // kept for the next time, the writer closes it
	if err != nil {
		return nil, err
	}
	return s.QueryContext(ctx, args...)
}

// nextRevision assigns the next revision.
func (t *Tx) nextRevision() (uint64, error) {
	if t.revision == 0 {
		last, err := ReadRevision(t.ctx, t)
		if err != nil {
			return 0, fmt.Errorf("read the last revision: %w", err)
		}
		t.revision = last
	}
	t.revision++
	t.hasChanges = true
	return t.revision, t.ensurePartition()
}

// flushCounters writes the updates that the transaction has collected in memory, such as statistics and the revision
// counter. It runs just before the commit.
func (t *Tx) flushCounters() error {
	if err := t.flushChallenges(); err != nil {
		return fmt.Errorf("update the challenges: %w", err)
	}
	if err := t.reportDecisions(); err != nil {
		return fmt.Errorf("update the test sets: %w", err)
	}
	if err := t.flushStats(); err != nil {
		return fmt.Errorf("update statistics: %w", err)
	}
	if t.hasChanges {
		if err := t.writeClockBreak(); err != nil {
			return fmt.Errorf("write the epoch: %w", err)
		}
		err := t.updateHot("revision_counter", []Column{
			{"revision", t.revision},
			{"instant", int64(t.w.monotonic.now())},
			{"wall", t.w.wall().UnixMicro()},
		}, Column{"one", 1})
		if err != nil {
			return fmt.Errorf("write the last revision: %w", err)
		}
	}
	for k, d := range t.resultCounts {
		if d == (countDelta{}) {
			continue
		}
		key := []Column{
			{"image_node", k.holder},
			{"simulated", int64(k.origin)},
			{"verdict", k.verdict},
			{"image_state", k.state},
		}
		if err := t.Increment("result_counts", key, []Column{{"results", d.results}, {"bytes", d.bytes}}); err != nil {
			return fmt.Errorf("write result counts: %w", err)
		}
	}
	return nil
}

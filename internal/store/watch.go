package store

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// watchPage is how many changes a watcher reads at a time, which bounds the memory used by a slow watcher.
const watchPage = 200

// Watch streams changes to the results that match q, in revision order, starting after cursor. For each changed result,
// it calls send with the result's current state and a cursor for resuming. No result is missed, but several changes to
// one result may be sent as one. A change that affects only the image's state is not sent.
//
// An empty cursor starts from now, and "0" starts from the beginning. If the cursor is not valid for this database, for
// example after a restore, Watch returns ErrInvalid with a message that gives a replacement cursor.
//
// q.Limit, q.Cursor and q.Ascending must not be set. Watch runs until ctx ends or send fails, and returns that error.
// It returns ErrClosed if the store is closed.
func (s *Store) Watch(
	ctx context.Context,
	cursor string,
	q inspection.Query,
	send func(r inspection.Result, cursor string) error,
) error {
	return s.watch(ctx, cursor, func(cursor string) (string, bool, error) { return s.Changes(ctx, cursor, q, send) })
}

// watch calls `changes`, which works like Store.Changes, after each commit.
func (s *Store) watch(ctx context.Context, cursor string, changes func(cursor string) (string, bool, error)) error {
	for {
		changed := s.changes.Next() // Subscribe before reading, so that a commit during the read is not missed.
		next, more, err := changes(cursor)
		if err != nil {
			return err
		}
		if cursor = next; more {
			continue
		}
		select {
		case <-changed:
			inspection.ThrottleOf(ctx).AwaitRead(ctx)
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-s.closing:
			return fmt.Errorf("store: watch: %w", inspection.ErrClosed)
		}
	}
}

// Changed returns a channel that is closed after the next commit.
func (s *Store) Changed() <-chan struct{} { return s.changes.Next() }

// Changes is like Watch, but sends only one batch of changes and does not wait for new ones. It returns the cursor for
// the next call, and whether more changes may be ready.
func (s *Store) Changes(
	ctx context.Context,
	cursor string,
	q inspection.Query,
	send func(r inspection.Result, cursor string) error,
) (next string, more bool, err error) {
	if q.Limit != 0 || q.Cursor != "" || q.Ascending {
		return "", false, fmt.Errorf(
			"%w: limit, cursor and ascending of the query are for lists: a watch has a cursor of its own",
			inspection.ErrInvalid,
		)
	}
	sel, err := newResultFilter(s.dialect(), q)
	if err != nil {
		return "", false, err
	}
	after, err := s.watchStart(ctx, cursor)
	if err != nil {
		return "", false, err
	}
	rs, line, err := s.changedAfter(ctx, sel, after)
	if err != nil {
		return "", false, fmt.Errorf("store: watch: %w", err)
	}
	for _, r := range rs {
		next = line.cursor(r.Revision).String()
		if err := send(r.Result, next); err != nil {
			return "", false, err
		}
	}
	if len(rs) == watchPage {
		return next, true, nil
	}
	return line.cursor(line.last).String(), false, nil
}

// watchStart parses a watch cursor. An empty cursor means now. A cursor that a database restore has invalidated is
// accepted here, and is detected when it is used.
func (s *Store) watchStart(ctx context.Context, cursor string) (changeCursor, error) {
	if cursor == "" {
		return s.cursorOf(ctx, math.MaxInt64)
	}
	number, history, _ := strings.Cut(cursor, ".")
	revision, err := strconv.ParseUint(number, 10, 63)
	if err != nil {
		return changeCursor{}, fmt.Errorf(
			"%w: watch cursor %.40q is malformed: begin with an empty one for now, or \"0\" for the beginning",
			inspection.ErrInvalid, cursor,
		)
	}
	return changeCursor{revision, history}, nil
}

func lastRevisionSQL(d Dialect) string {
	return "SELECT revision FROM revision_counter WHERE " + d.LiveRow("revision_counter", "one = 1")
}

// ReadRevision returns the last revision that was assigned.
func ReadRevision(ctx context.Context, q Querier) (uint64, error) {
	return SelectValues[uint64](lastRevisionSQL(q.Dialect())).One(ctx, q)
}

// changedAfter returns up to watchPage results that have changed since a cursor. The caller uses the returned lineage
// to build cursors for those results.
func (s *Store) changedAfter(
	ctx context.Context,
	sel *filterSQL,
	after changeCursor,
) (rs []*resultRow, line lineage, err error) {
	changed := sel.changesQuery(after.revision)
	err = s.queryPool.Snapshot(ctx, func(q Querier) error {
		if line, err = lineageAfter(ctx, q, after); err != nil {
			return err
		}
		rs, err = readWithEvidence(ctx, q, changed)
		return err
	})
	if err != nil {
		return nil, lineage{}, err
	}
	return rs, line, nil
}

// changesQuery builds a query for the results that were inserted or updated since revision `after`. Inserts are found
// by row number, and updates through the results_changed index.
func (s *filterSQL) changesQuery(after uint64) Query[*resultRow] {
	s = s.clone()
	since := s.addArg(after)
	terms := append(append(s.terms, s.visible), s.rangeTerms(nil, true)...)
	if len(s.scans) > 0 {
		terms = append(terms, "("+strings.Join(s.scans, " OR ")+")")
	}
	join := ""
	if s.byClass {
		join = s.dialect.LookupJoin("called_defects", "c", "c.result = r.n AND c.received = r.received AND "+terms[0])
		terms = terms[1:]
	}

	scan := func(revision, table, which string) string {
		columns := selectListWith(new(resultRow).columns(), "r.revision", revision+" AS revision")
		return "SELECT " + columns + " FROM " + table + join +
			" WHERE " + revision + " > " + since + " AND " + which + " AND " + rowByRow(terms...)
	}
	scans := []string{
		scan("r.n", s.dialect.Unindexed("results r"), "r.revision = r.n"),
		scan("r.revision", s.dialect.Indexed("results r", "results_changed"), "r.revision <> r.n"),
	}
	return NewQuery(scanResult, s.dialect.MergeScans(scans, "revision", strconv.Itoa(watchPage)), s.args...)
}

// ChangeCursor converts a revision number into a cursor for RunsAfter. The cursor selects the changes after that
// revision.
func (s *Store) ChangeCursor(ctx context.Context, revision uint64) (string, error) {
	c, err := s.cursorOf(ctx, revision)
	if err != nil {
		return "", fmt.Errorf("store: cursor of revision %d: %w", revision, err)
	}
	return c.String(), nil
}

package store

import (
	"context"
	"database/sql"
)

// rowSource is a transaction or a pool of connections.
type rowSource interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
}

// querier is a read or write transaction.
type querier interface {
	rowSource
	dialect() dialect
}

// statement is SQL with its arguments.
type statement struct {
	text string
	args []any
}

// query is a statement with the function that scans each of its rows. It can be run, put into a readBatch, or
// prefetched.
type query[T any] struct {
	statement
	scan func(*sql.Rows) (T, error)
}

func newQuery[T any](scan func(*sql.Rows) (T, error), text string, args ...any) query[T] {
	return query[T]{statement{text, args}, scan}
}

// selectValues is a query for one column.
func selectValues[T any](text string, args ...any) query[T] {
	return newQuery(func(rows *sql.Rows) (v T, err error) {
		err = rows.Scan(&v)
		return v, err
	}, text, args...)
}

// selectRows is a query for the columns of a T. from is all that follows FROM.
func selectRows[T any](columns func(*T) []column, from string, args ...any) query[T] {
	return newQuery(scanner(columns), "SELECT "+selectList(columns(new(T)))+" FROM "+from, args...)
}

// scanner returns a function that scans the columns of a T.
func scanner[T any](columns func(*T) []column) func(*sql.Rows) (T, error) {
	return func(rows *sql.Rows) (v T, err error) {
		err = scanColumns(rows, columns(&v))
		return v, err
	}
}

// cancellable is for a query that may be slow; see dialect.cancellable.
func (q query[T]) cancellable(d dialect) query[T] {
	q.text = d.cancellable(q.text)
	return q
}

// all returns all rows or, with an error, none. A scan fails whenever the context ends, and half a list must not reach
// anybody.
func (q query[T]) all(ctx context.Context, from rowSource) ([]T, error) {
	var all []T
	err := forEachRow(ctx, from, q.statement, func(rows *sql.Rows) error {
		v, err := q.scan(rows)
		all = append(all, v)
		return err
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// first returns the first row, or the zero value if there is none.
func (q query[T]) first(ctx context.Context, from rowSource) (T, error) {
	all, err := q.all(ctx, from)
	return firstOrZero(all), err
}

// one returns the first row, or sql.ErrNoRows.
func (q query[T]) one(ctx context.Context, from rowSource) (T, error) {
	all, err := q.all(ctx, from)
	if err == nil && len(all) == 0 {
		err = sql.ErrNoRows
	}
	return firstOrZero(all), err
}

func firstOrZero[T any](values []T) (first T) {
	if len(values) > 0 {
		return values[0]
	}
	return first
}

// readRow reads one row into columns, or returns sql.ErrNoRows. from is all that follows FROM.
func readRow(ctx context.Context, source rowSource, columns []column, from string, args ...any) error {
	_, err := selectRows(func(*struct{}) []column {
		return columns
	}, from, args...).one(ctx, source)
	return err
}

// forEachRow runs a statement and calls fn for each of its rows.
func forEachRow(ctx context.Context, from rowSource, s statement, fn func(*sql.Rows) error) error {
	rows, err := from.QueryContext(ctx, s.text, s.args...)
	if err != nil {
		return err
	}
	defer rows.Close()

	for rows.Next() {
		if err := fn(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}

// readAll runs a query in a read transaction of its own.
func readAll[T any](ctx context.Context, s *Store, pool *readPool, q query[T]) (all []T, err error) {
	err = s.snapshot(ctx, pool, func(from querier) error {
		all, err = q.all(ctx, from)
		return err
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// readFirst is readAll for the first row. It returns the zero value if there is none.
func readFirst[T any](ctx context.Context, s *Store, pool *readPool, q query[T]) (T, error) {
	all, err := readAll(ctx, s, pool, q)
	return firstOrZero(all), err
}

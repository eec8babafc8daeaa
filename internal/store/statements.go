package store

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/internal/postgres"
)

// onConflict says what an INSERT does if a row with its key exists.
type onConflict int

const (
	conflictFails    onConflict = iota
	conflictSkips               // conflictSkips keeps the existing row and drops the new one.
	conflictReplaces            // conflictReplaces overwrites the existing row's non-key columns.
	conflictAdds                // conflictAdds adds the new values to the existing row's non-key columns.
)

// insertKind describes an INSERT apart from its columns. It is the key of the statement cache.
type insertKind struct {
	table    string
	conflict onConflict
	// keys is the number of leading columns that form the key. It is used only with conflictReplaces and conflictAdds.
	keys int
}

// insertStatement is the SQL of an INSERT of one row.
type insertStatement struct {
	names []string
	text  string
	// mergeable lets several of these inserts be sent to PostgreSQL as one statement. It is nil for upserts.
	mergeable *postgres.Insert
}

func newInsertStatement(d Dialect, kind insertKind, names []string) *insertStatement {
	placeholders := make([]string, len(names))
	for i := range names {
		placeholders[i] = d.Placeholder(i + 1)
	}
	columns := strings.Join(names, ", ")
	values := strings.Join(placeholders, ", ")
	key := strings.Join(names[:kind.keys], ", ")
	// The tables in hotTables have an extra key column, "band". Supply the existing row's band, or the upsert would
	// insert a second row. The write lock keeps the band from changing meanwhile.
	if kind.keys > 0 && hasBands(d, kind.table) {
		sameKey := "(" + key + ") = (" + strings.Join(placeholders[:kind.keys], ", ") + ")"
		columns += ", band"
		values += ", coalesce(" + lastBand(kind.table, sameKey) + ", 0)"
		key += ", band"
	}
	s := &insertStatement{names: names}
	s.text = fmt.Sprintf("INSERT INTO %s (%s) VALUES (%s)", kind.table, columns, values)

	switch kind.conflict {
	case conflictFails:
		s.mergeable = postgres.NewInsert(kind.table, names, false)
	case conflictSkips:
		s.mergeable = postgres.NewInsert(kind.table, names, true)
		s.text += " ON CONFLICT DO NOTHING"
	case conflictReplaces, conflictAdds:
		var assignments []string
		for _, name := range names[kind.keys:] {
			value := "excluded." + name
			if kind.conflict == conflictAdds {
				value = kind.table + "." + name + " + " + value
			}
			assignments = append(assignments, name+" = "+value)
		}
		s.text += " ON CONFLICT (" + key + ") DO UPDATE SET " + strings.Join(assignments, ", ")
	}
	return s
}

// insertStatement returns the INSERT statement for the given columns. Statements are cached, because every frame needs
// several inserts.
func (w *writer) insertStatement(kind insertKind, columns []Column) *insertStatement {
	sameName := func(name string, c Column) bool { return name == c.Name }
	if s := w.inserts[kind]; s != nil && slices.EqualFunc(s.names, columns, sameName) {
		return s
	}
	w.inserts[kind] = newInsertStatement(w.dialect, kind, columnNames(columns))
	return w.inserts[kind]
}

func (t *Tx) execInsert(kind insertKind, columns []Column) error {
	s := t.w.insertStatement(kind, columns)
	if t.w.shared && s.mergeable != nil {
		t.statements++
		return t.pipeline().queueInsert(s.mergeable, columnValues(columns))
	}
	_, err := t.Exec(s.text, columnValues(columns)...)
	return err
}

// Insert adds a row. On PostgreSQL it only queues the statement, as Exec does.
func (t *Tx) Insert(table string, columns []Column) error {
	return t.execInsert(insertKind{table: table}, columns)
}

// InsertIfNew adds a row unless its key exists.
func (t *Tx) InsertIfNew(table string, columns []Column) error {
	return t.execInsert(insertKind{table: table, conflict: conflictSkips}, columns)
}

// tryInsert is like InsertIfNew, but reports whether the row was added. This costs a round trip on PostgreSQL.
func (t *Tx) tryInsert(table string, columns []Column) (inserted bool, err error) {
	s := t.w.insertStatement(insertKind{table: table, conflict: conflictSkips}, columns)
	n, err := t.ExecCounting(s.text, columnValues(columns)...)
	return n > 0, err
}

// Upsert adds a row, or replaces the values of the row with that key.
func (t *Tx) Upsert(table string, key, values []Column) error {
	return t.execInsert(insertKind{table, conflictReplaces, len(key)}, slices.Concat(key, values))
}

// Increment adds to the counter columns of the row with the given key. It creates the row if needed.
func (t *Tx) Increment(table string, key, counters []Column) error {
	return t.execInsert(insertKind{table, conflictAdds, len(key)}, slices.Concat(key, counters))
}

// insertDirectly adds a row to the shared database, outside any transaction.
func insertDirectly(ctx context.Context, db *sql.DB, table string, columns []Column) error {
	s := newInsertStatement(postgresDialect{}, insertKind{table: table}, columnNames(columns))
	_, err := db.ExecContext(ctx, s.text, columnValues(columns)...)
	return err
}

// Expression is an SQL expression that computes a column's new value in an UPDATE. Each %s in format stands for one
// argument.
type Expression struct {
	format string
	args   []any
}

// Compute returns an expression for the value of a Column.
func Compute(format string, args ...any) Expression { return Expression{format, args} }

// updateStatement builds an UPDATE of the rows that match all columns in where.
func updateStatement(d Dialect, table string, set []Column, where ...Column) Statement {
	args := make([]any, 0, len(set)+len(where))
	bind := func(value any) string {
		args = append(args, value)
		return d.Placeholder(len(args))
	}
	equations := func(columns []Column, separator string) string {
		list := make([]string, len(columns))
		for i, c := range columns {
			e, isExpression := c.Value.(Expression)
			if !isExpression {
				list[i] = c.Name + " = " + bind(c.Value)
				continue
			}
			placeholders := make([]any, len(e.args))
			for k, arg := range e.args {
				placeholders[k] = bind(arg)
			}
			list[i] = c.Name + " = " + fmt.Sprintf(e.format, placeholders...)
		}
		return strings.Join(list, separator)
	}

	text := "UPDATE " + table + " SET " + equations(set, ", ")
	text += " WHERE " + equations(where, " AND ")
	return Statement{text, args}
}

// Update sets columns in the rows that match all columns in where. On PostgreSQL it only queues the statement, as Exec
// does.
func (t *Tx) Update(table string, set []Column, where ...Column) error {
	s := updateStatement(t.Dialect(), table, set, where...)
	_, err := t.Exec(s.Text, s.Args...)
	return err
}

// TryUpdate is like Update, but reports whether any row matched. This costs a round trip on PostgreSQL.
func (t *Tx) TryUpdate(table string, set []Column, where ...Column) (found bool, err error) {
	s := updateStatement(t.Dialect(), table, set, where...)
	n, err := t.ExecCounting(s.Text, s.Args...)
	return n > 0, err
}

// updateExistingRow updates row n, which must exist. On PostgreSQL, later inserts may be moved ahead of this update, so
// that they can be batched. For that to be safe, `set` must not contain key columns or SQL expressions.
func (t *Tx) updateExistingRow(table string, set []Column, n int64) error {
	if !t.w.shared {
		return t.Update(table, set, Column{"n", n})
	}
	t.statements++
	return t.pipeline().do(func(c *postgres.Conn) error {
		return c.QueueUpdate(postgres.NewUpdate(table, columnNames(set), "n"), n, columnValues(set)...)
	})
}

// execIndependentUpdate is like Exec, for an UPDATE that meets the conditions of postgres.Conn.QueueIndependentUpdate.
func (t *Tx) execIndependentUpdate(table, query string, args ...any) error {
	if !t.w.shared {
		_, err := t.Exec(query, args...)
		return err
	}
	t.statements++
	return t.pipeline().do(func(c *postgres.Conn) error { return c.QueueIndependentUpdate(table, query, args...) })
}

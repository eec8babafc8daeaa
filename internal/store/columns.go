package store

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
)

// column is a column with the value that is written to it, or with the destination that it is read into.
type column struct {
	name  string
	value any
}

func columnNames(columns []column) []string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = c.name
	}
	return names
}

func columnValues(columns []column) []any {
	values := make([]any, len(columns))
	for i, c := range columns {
		values[i] = c.value
	}
	return values
}

// selectList returns the names of columns for a SELECT.
func selectList(columns []column) string {
	return strings.Join(columnNames(columns), ", ")
}

// selectListWith is selectList with an expression in place of one column.
func selectListWith(columns []column, name, expression string) string {
	names := columnNames(columns)
	names[slices.Index(names, name)] = expression
	return strings.Join(names, ", ")
}

// scanColumns scans the current row into the destinations of columns.
func scanColumns(rows *sql.Rows, columns []column) error {
	return rows.Scan(columnValues(columns)...)
}

// textColumn scans an enum of package inspection from its name.
type textColumn struct {
	into interface{ UnmarshalText([]byte) error }
}

func (c textColumn) Scan(v any) error {
	switch v := v.(type) {
	case string:
		return c.into.UnmarshalText([]byte(v))
	case []byte:
		return c.into.UnmarshalText(v)
	}
	return fmt.Errorf("an enum is stored as %T", v)
}

// jsonColumn scans JSON; NULL leaves the value as it is.
type jsonColumn struct{ into any }

func (c jsonColumn) Scan(v any) error {
	switch v := v.(type) {
	case nil:
		return nil
	case string:
		return json.Unmarshal([]byte(v), c.into)
	case []byte:
		return json.Unmarshal(v, c.into)
	}
	return fmt.Errorf("JSON is stored as %T", v)
}

// timeColumn scans microseconds; NULL is the zero time.
type timeColumn struct{ into *time.Time }

func (c timeColumn) Scan(v any) error {
	var n sql.NullInt64
	if err := n.Scan(v); err != nil {
		return err
	}
	*c.into = fromMicros(n)
	return nil
}

// unsignedColumn scans an integer that was stored as int64(u), and so may be negative.
type unsignedColumn struct{ into *uint64 }

func (c unsignedColumn) Scan(v any) error {
	n, ok := v.(int64)
	if !ok {
		return fmt.Errorf("an integer is stored as %T", v)
	}
	*c.into = uint64(n)
	return nil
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

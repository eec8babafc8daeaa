package store

import (
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/segmentio/encoding/json"
)

// Column pairs a column name with a value to write or a destination to scan into.
type Column struct {
	Name  string
	Value any
}

func columnNames(columns []Column) []string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = c.Name
	}
	return names
}

func columnValues(columns []Column) []any {
	values := make([]any, len(columns))
	for i, c := range columns {
		values[i] = c.Value
	}
	return values
}

// selectList returns the names of columns for a SELECT.
func selectList(columns []Column) string {
	return strings.Join(columnNames(columns), ", ")
}

// selectListWith is like selectList, but replaces the named column with an SQL expression.
func selectListWith(columns []Column, name, expression string) string {
	names := columnNames(columns)
	names[slices.Index(names, name)] = expression
	return strings.Join(names, ", ")
}

// ScanColumns scans the current row into the destinations of columns.
func ScanColumns(rows *sql.Rows, columns []Column) error {
	return rows.Scan(columnValues(columns)...)
}

// TextColumn scans a column that stores an enum value by name, such as "PASS".
type TextColumn struct {
	Into interface{ UnmarshalText([]byte) error }
}

// Scan implements sql.Scanner.
func (c TextColumn) Scan(v any) error {
	switch v := v.(type) {
	case string:
		return c.Into.UnmarshalText([]byte(v))
	case []byte:
		return c.Into.UnmarshalText(v)
	}
	return fmt.Errorf("an enum is stored as %T", v)
}

// JSONColumn decodes a JSON column into the value that Into points to. A NULL column leaves that value unchanged.
// Decoding takes most of the time of a long read, so it uses a decoder that is several times as fast as the standard one.
type JSONColumn struct{ Into any }

// Scan implements sql.Scanner.
func (c JSONColumn) Scan(v any) error {
	switch v := v.(type) {
	case nil:
		return nil
	case string:
		return json.Unmarshal([]byte(v), c.Into)
	case []byte:
		return json.Unmarshal(v, c.Into)
	}
	return fmt.Errorf("JSON is stored as %T", v)
}

// TimeColumn scans a column of Unix microseconds into a time.Time. NULL becomes the zero time.
type TimeColumn struct{ Into *time.Time }

// Scan implements sql.Scanner.
func (c TimeColumn) Scan(v any) error {
	var n sql.NullInt64
	if err := n.Scan(v); err != nil {
		return err
	}
	*c.Into = fromMicros(n)
	return nil
}

// unsignedColumn scans a uint64 that was cast to int64 for storage. Large values are therefore negative in the
// database.
type unsignedColumn struct{ into *uint64 }

func (c unsignedColumn) Scan(v any) error {
	n, ok := v.(int64)
	if !ok {
		return fmt.Errorf("an integer is stored as %T", v)
	}
	*c.into = uint64(n)
	return nil
}

// Micros converts a time to its stored form: microseconds since 1970 UTC, or NULL for the zero time.
func Micros(t time.Time) any {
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

// billionths converts a fraction between 0 and 1 to the integer that is stored, because the schemas use no
// floating-point type.
func billionths(share float64) int64 { return int64(share*1e9 + 0.5) }

// ShareColumn scans a fraction between 0 and 1 that is stored as an integer number of billionths.
type ShareColumn struct{ Share *float64 }

// Scan implements sql.Scanner.
func (c ShareColumn) Scan(src any) error {
	n, ok := src.(int64)
	if !ok {
		return fmt.Errorf("a share is stored as %T, not as an integer", src)
	}
	*c.Share = float64(n) / 1e9
	return nil
}

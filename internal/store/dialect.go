package store

import (
	"encoding/json"
	"strconv"
	"strings"
)

// Dialect writes the fragments of SQL that differ between SQLite and PostgreSQL. All other SQL of this package is
// common to both, with the placeholders $1, $2 and so on.
type Dialect interface {
	// Placeholder returns the SQL placeholder for the n-th argument. The statement must use each argument exactly once,
	// in order.
	Placeholder(n int) string

	// Indexed returns a table reference that forces the use of an index. The table name may be followed by an alias.
	Indexed(table, index string) string
	// Unindexed makes a query search a table by its primary key.
	Unindexed(table string) string
	// LookupJoin returns a JOIN clause that forces a nested-loop join, with the given table in the inner loop.
	LookupJoin(table, alias, on string) string
	// MergeScans combines several SELECT statements into one that is sorted by `order` and returns at most `limit`
	// rows. Each SELECT must have an index that yields its rows in that order.
	MergeScans(scans []string, order, limit string) string
	// Cancellable wraps a query so that cancelling its context interrupts it at any point.
	Cancellable(query string) string

	// LiveRow turns the WHERE condition `key`, such as "id = $1", into a faster equivalent for a frequently updated
	// table. See hotTables.
	LiveRow(table, key string) string
	// LiveRows returns a table expression that reads all rows of a frequently updated table quickly (see hotTables).
	// The argument keys names the table's key columns.
	LiveRows(table string, keys ...string) string

	// InIntegers and InStrings return the condition that a column's value is in a list. The argument list is a
	// placeholder such as "$1", whose value must come from JSONList.
	InIntegers(column, list string) string
	InStrings(column, list string) string
	// IntegerTable and StringTable turn a list into a table with one column, named "value". The argument list is a
	// placeholder such as "$1", whose value must come from JSONList.
	IntegerTable(list, alias string) string
	StringTable(list, alias string) string
	// JSONInteger returns an expression that extracts the integer at key from a JSON column.
	JSONInteger(column, key string) string
	// JSONAggregate returns an expression that applies an aggregate, such as min, to the integer at key in each object
	// of the array `list` in a JSON column. The result is NULL if there is no such object.
	JSONAggregate(aggregate, column, list, key string) string
}

func (c Config) dialect() Dialect {
	if c.shared() {
		return postgresDialect{}
	}
	return sqliteDialect{}
}

func (s *Store) dialect() Dialect { return s.cfg.dialect() }

type sqliteDialect struct{}

// Placeholder returns "?", because the driver resolves numbered placeholders by name, which is slow.
func (sqliteDialect) Placeholder(int) string { return "?" }

func (sqliteDialect) Indexed(table, index string) string {
	return table + " INDEXED BY " + index
}

func (sqliteDialect) Unindexed(table string) string { return table + " NOT INDEXED" }

// LookupJoin relies on SQLite never reordering a CROSS JOIN.
func (sqliteDialect) LookupJoin(table, alias, on string) string {
	return " CROSS JOIN " + table + " " + alias + " ON " + on
}

func (sqliteDialect) MergeScans(scans []string, order, limit string) string {
	return strings.Join(scans, " UNION ALL ") + " ORDER BY " + order + " LIMIT " + limit
}

// Cancellable makes SQLite compute all rows before returning the first one. The driver ignores cancellation after the
// first row, so a slow search for a later row could not be interrupted.
func (sqliteDialect) Cancellable(query string) string {
	return "WITH found AS MATERIALIZED (" + query + ") SELECT * FROM found"
}

func (sqliteDialect) LiveRow(_, key string) string { return key }

func (sqliteDialect) LiveRows(table string, _ ...string) string { return table }

func (sqliteDialect) InIntegers(column, list string) string {
	return column + " IN (SELECT value FROM json_each(" + list + "))"
}

func (sqliteDialect) InStrings(column, list string) string {
	return column + " IN (SELECT CAST(value AS TEXT) FROM json_each(" + list + "))"
}

func (sqliteDialect) IntegerTable(list, alias string) string {
	return "json_each(" + list + ") " + alias
}

func (sqliteDialect) StringTable(list, alias string) string {
	return "json_each(" + list + ") " + alias
}

func (sqliteDialect) JSONInteger(column, key string) string {
	return "(" + column + " ->> '" + key + "')"
}

func (sqliteDialect) JSONAggregate(aggregate, column, list, key string) string {
	return "(SELECT " + aggregate + "(e.value ->> '" + key + "') FROM json_each(" + column + ", '$." + list + "') e)"
}

// postgresDialect is the Dialect for PostgreSQL, which does not support index hints. Instead, session settings and the
// helper rowByRow steer the planner to the indexes that SQLite uses.
type postgresDialect struct{}

func (postgresDialect) Placeholder(n int) string { return "$" + strconv.Itoa(n) }

func (postgresDialect) Indexed(table, _ string) string { return table }

func (postgresDialect) Unindexed(table string) string { return table }

// LookupJoin uses OFFSET 0, which keeps the planner from flattening the subquery and reordering the join.
func (postgresDialect) LookupJoin(table, alias, on string) string {
	return " CROSS JOIN LATERAL (SELECT * FROM " + table + " " + alias + " WHERE " + on + " OFFSET 0) " + alias
}

// MergeScans applies the limit to each SELECT as well as to their union. Otherwise PostgreSQL would sort all rows of
// every SELECT.
func (postgresDialect) MergeScans(scans []string, order, limit string) string {
	tail := " ORDER BY " + order + " LIMIT " + limit
	if len(scans) == 1 {
		return scans[0] + tail
	}
	limited := make([]string, len(scans))
	for i, scan := range scans {
		limited[i] = "(" + scan + tail + ")"
	}
	return strings.Join(limited, " UNION ALL ") + tail
}

// Cancellable returns the query unchanged, because the PostgreSQL driver reads all rows at once.
func (postgresDialect) Cancellable(query string) string { return query }

// LiveRow returns an SQL condition that finds a frequently updated row quickly, by skipping most of its dead versions.
// The row's "band" column grows as the row is updated (see hotTables), so the live version has the highest band. The
// condition uses >= in case a concurrent UPDATE has just incremented the band.
func (postgresDialect) LiveRow(table, key string) string {
	return key + " AND band >= " + lastBand(table, key)
}

// LiveRows returns a subquery that reads a frequently updated table without scanning all its dead row versions. It does
// one index lookup per key, for the row with the highest "band". See hotTables for how that column works.
func (postgresDialect) LiveRows(table string, keys ...string) string {
	last := " ORDER BY " + strings.Join(keys, " DESC, ") + " DESC, band DESC LIMIT 1"
	below := "(" + strings.Join(keys, ", ") + ") < (live." + strings.Join(keys, ", live.") + ")"
	return "(WITH RECURSIVE live AS ((SELECT * FROM " + table + last + ") UNION ALL " +
		"SELECT earlier.* FROM live, LATERAL (SELECT * FROM " + table + " WHERE " + below + last + ") earlier) " +
		"SELECT * FROM live) " + table
}

func (postgresDialect) InIntegers(column, list string) string {
	return column + " = ANY (ARRAY(SELECT " + jsonElements(list) + "::bigint))"
}

func (postgresDialect) InStrings(column, list string) string {
	return column + " = ANY (ARRAY(SELECT " + jsonElements(list) + "))"
}

func (postgresDialect) IntegerTable(list, alias string) string {
	return "(SELECT " + jsonElements(list) + "::bigint AS value) " + alias
}

func (postgresDialect) StringTable(list, alias string) string {
	return jsonElements(list) + " " + alias
}

func (postgresDialect) JSONInteger(column, key string) string {
	return "(" + column + "::json ->> '" + key + "')::bigint"
}

func (postgresDialect) JSONAggregate(aggregate, column, list, key string) string {
	return "(SELECT " + aggregate + "((e.value ->> '" + key + "')::bigint) FROM json_array_elements(" +
		column + "::json -> '" + list + "') e)"
}

func jsonElements(list string) string {
	return "json_array_elements_text(" + list + "::text::json)"
}

// JSONList encodes a list as a JSON array, so that the list can be passed as a single SQL argument.
func JSONList[T ~string | ~int64](values []T) string {
	list, _ := json.Marshal(values) // Marshalling strings or integers cannot fail.
	return string(list)
}

// ServerMicros is the expression for the clock of PostgreSQL, in microseconds since 1970.
const ServerMicros = "CAST(extract(epoch FROM clock_timestamp()) * 1000000 AS BIGINT)"

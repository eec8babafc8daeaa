package store

import (
	"encoding/json"
	"strconv"
	"strings"
)

// dialect writes the fragments of SQL that differ between SQLite and PostgreSQL. All other SQL of this package is
// common to both, with the placeholders $1, $2 and so on.
type dialect interface {
	// placeholder returns the placeholder of the n-th argument, for a statement that uses each one once and in order.
	placeholder(n int) string

	// indexed makes a query search a table, which may have an alias, by an index.
	indexed(table, index string) string
	// unindexed makes a query search a table by its primary key.
	unindexed(table string) string
	// lookupJoin joins a table as the inner loop: it is searched once for each row of what precedes it.
	lookupJoin(table, alias, on string) string
	// mergeScans returns the first rows of the union of queries. An index gives each of them in that order.
	mergeScans(scans []string, order, limit string) string
	// cancellable makes a query end with its context, also between two rows.
	cancellable(query string) string

	// liveRow is the condition for one row of a hot table, given the terms for its key. See hotTables.
	liveRow(table, key string) string
	// liveRows stands for a hot table of which all rows are read. keys are the columns of its key.
	liveRows(table string, keys ...string) string

	// inIntegers and inStrings test whether a column is in list, which is the placeholder of a jsonList.
	inIntegers(column, list string) string
	inStrings(column, list string) string
	// integerTable and stringTable turn the placeholder of a jsonList into a table with the column value.
	integerTable(list, alias string) string
	stringTable(list, alias string) string
	// jsonInteger is the integer under a key of the JSON object in a column.
	jsonInteger(column, key string) string
}

func (c Config) dialect() dialect {
	if c.shared() {
		return postgresDialect{}
	}
	return sqliteDialect{}
}

func (s *Store) dialect() dialect { return s.cfg.dialect() }

type sqliteDialect struct{}

// placeholder is unnumbered, because the driver looks numbered ones up by name for each argument of each row.
func (sqliteDialect) placeholder(int) string { return "?" }

func (sqliteDialect) indexed(table, index string) string {
	return table + " INDEXED BY " + index
}

func (sqliteDialect) unindexed(table string) string { return table + " NOT INDEXED" }

// lookupJoin relies on SQLite never reordering a CROSS JOIN.
func (sqliteDialect) lookupJoin(table, alias, on string) string {
	return " CROSS JOIN " + table + " " + alias + " ON " + on
}

func (sqliteDialect) mergeScans(scans []string, order, limit string) string {
	return strings.Join(scans, " UNION ALL ") + " ORDER BY " + order + " LIMIT " + limit
}

// cancellable computes all rows before it returns the first. The driver honours cancellation only until then, so a
// slow scan for a later row would block its connection.
func (sqliteDialect) cancellable(query string) string {
	return "WITH found AS MATERIALIZED (" + query + ") SELECT * FROM found"
}

func (sqliteDialect) liveRow(_, key string) string { return key }

func (sqliteDialect) liveRows(table string, _ ...string) string { return table }

func (sqliteDialect) inIntegers(column, list string) string {
	return column + " IN (SELECT value FROM json_each(" + list + "))"
}

func (sqliteDialect) inStrings(column, list string) string {
	return column + " IN (SELECT CAST(value AS TEXT) FROM json_each(" + list + "))"
}

func (sqliteDialect) integerTable(list, alias string) string {
	return "json_each(" + list + ") " + alias
}

func (sqliteDialect) stringTable(list, alias string) string {
	return "json_each(" + list + ") " + alias
}

func (sqliteDialect) jsonInteger(column, key string) string {
	return "(" + column + " ->> '" + key + "')"
}

// postgresDialect gives no index hints, because PostgreSQL has none. The session's planner settings and rowByRow lead
// it to the same indexes.
type postgresDialect struct{}

func (postgresDialect) placeholder(n int) string { return "$" + strconv.Itoa(n) }

func (postgresDialect) indexed(table, _ string) string { return table }

func (postgresDialect) unindexed(table string) string { return table }

// lookupJoin uses OFFSET 0, which keeps the planner from flattening the subquery and reordering the join.
func (postgresDialect) lookupJoin(table, alias, on string) string {
	return " CROSS JOIN LATERAL (SELECT * FROM " + table + " " + alias + " WHERE " + on + " OFFSET 0) " + alias
}

// mergeScans limits each scan too. Otherwise PostgreSQL sorts all rows of all scans.
func (postgresDialect) mergeScans(scans []string, order, limit string) string {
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

// cancellable has nothing to do: the driver reads all rows at once.
func (postgresDialect) cancellable(query string) string { return query }

// liveRow compares with >=, so that an UPDATE that had to wait for another one follows the row into its next band.
func (postgresDialect) liveRow(table, key string) string {
	return key + " AND band >= " + lastBand(table, key)
}

// liveRows is a loose index scan: it jumps from the last band of one key to that of the next.
func (postgresDialect) liveRows(table string, keys ...string) string {
	last := " ORDER BY " + strings.Join(keys, " DESC, ") + " DESC, band DESC LIMIT 1"
	below := "(" + strings.Join(keys, ", ") + ") < (live." + strings.Join(keys, ", live.") + ")"
	return "(WITH RECURSIVE live AS ((SELECT * FROM " + table + last + ") UNION ALL " +
		"SELECT earlier.* FROM live, LATERAL (SELECT * FROM " + table + " WHERE " + below + last + ") earlier) " +
		"SELECT * FROM live) " + table
}

func (postgresDialect) inIntegers(column, list string) string {
	return column + " = ANY (ARRAY(SELECT " + jsonElements(list) + "::bigint))"
}

func (postgresDialect) inStrings(column, list string) string {
	return column + " = ANY (ARRAY(SELECT " + jsonElements(list) + "))"
}

func (postgresDialect) integerTable(list, alias string) string {
	return "(SELECT " + jsonElements(list) + "::bigint AS value) " + alias
}

func (postgresDialect) stringTable(list, alias string) string {
	return jsonElements(list) + " " + alias
}

func (postgresDialect) jsonInteger(column, key string) string {
	return "(" + column + "::json ->> '" + key + "')::bigint"
}

func jsonElements(list string) string {
	return "json_array_elements_text(" + list + "::text::json)"
}

// jsonList encodes a list as one argument of a statement.
func jsonList[T ~string | ~int64](values []T) string {
	list, _ := json.Marshal(values) // strings and integers never fail
	return string(list)
}

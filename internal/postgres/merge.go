package postgres

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Insert is a reusable INSERT statement. Rows that are queued with the same Insert can be sent as a single statement.
type Insert struct {
	head, tail string // the SQL before and after the VALUES clause
	oneRow     string
}

// NewInsert builds an INSERT statement for the given columns. With skipDuplicates, a row whose key already exists is
// silently skipped.
func NewInsert(table string, columns []string, skipDuplicates bool) *Insert {
	insert := &Insert{head: "INSERT INTO " + table + " (" + strings.Join(columns, ", ") + ")"}
	if skipDuplicates {
		insert.tail = " ON CONFLICT DO NOTHING"
	}

	placeholders := make([]string, len(columns))
	for i := range columns {
		placeholders[i] = "$" + strconv.Itoa(i+1)
	}
	insert.oneRow = insert.head + " VALUES (" + strings.Join(placeholders, ", ") + ")" + insert.tail
	return insert
}

// Update is a reusable UPDATE statement, which sets some columns of the row with a given integer key. Rows that are
// queued with the same Update can be sent as a single statement.
type Update struct {
	table, key string
	columns    []string
	oneRow     string
}

// NewUpdate builds an UPDATE statement. None of the columns may be part of a unique index.
func NewUpdate(table string, columns []string, key string) *Update {
	set := make([]string, len(columns))
	for i, name := range columns {
		set[i] = name + " = $" + strconv.Itoa(i+1)
	}
	oneRow := fmt.Sprintf("UPDATE %s SET %s WHERE %s = $%d", table, strings.Join(set, ", "), key, len(columns)+1)
	return &Update{table: table, key: key, columns: columns, oneRow: oneRow}
}

// mergeWrites combines consecutive writes into one multi-row INSERT and one multi-row UPDATE per table. This is faster,
// because the server sets up constraints and indexes once per statement. The inserts into a table keep their order, and
// so do its updates. No write overtakes a statement from Queue or Prefetch.
func mergeWrites(queue []*request) (merged []*request) {
	var inserts, updates [][]*request // The requests of each group have the same SQL text.
	endRun := func() {
		for _, same := range inserts {
			merged = append(merged, mergeInserts(same)...)
		}
		for _, same := range updates {
			merged = append(merged, mergeUpdates(same)...)
		}
		inserts = nil
		updates = nil
	}
	for _, r := range queue {
		sameQuery := func(same []*request) bool { return same[0].query == r.query }
		if r.updatedTable != "" {
			updates = groupUpdate(updates, r)
		} else if r.insert == nil {
			endRun()
			merged = append(merged, r)
		} else if i := slices.IndexFunc(inserts, sameQuery); i >= 0 {
			inserts[i] = append(inserts[i], r)
		} else {
			inserts = append(inserts, []*request{r})
		}
	}
	endRun()
	return merged
}

// groupUpdate adds r to the last group of its table if their SQL text is the same, and otherwise starts a new group.
func groupUpdate(groups [][]*request, r *request) [][]*request {
	for i, same := range slices.Backward(groups) {
		if same[0].query == r.query {
			groups[i] = append(groups[i], r)
			return groups
		} else if same[0].updatedTable == r.updatedTable {
			break
		}
	}
	return append(groups, []*request{r})
}

// mergeInserts combines single-row INSERTs into one statement, if unnestColumns can.
func mergeInserts(rows []*request) []*request {
	columns, args := unnestColumns(rows)
	if columns == nil {
		return rows
	}
	insert := rows[0].insert
	return []*request{{query: insert.head + " SELECT " + strings.Join(columns, ", ") + insert.tail, args: args}}
}

// mergeUpdates combines single-row UPDATEs into one statement, if unnestColumns can.
func mergeUpdates(rows []*request) []*request {
	u := rows[0].update
	if u == nil {
		return rows
	}
	// Keep only the last update of each row, because UPDATE ... FROM would apply an arbitrary one.
	keyAt := len(u.columns)
	last := make(map[any]*request, len(rows))
	for _, r := range rows {
		last[r.args[keyAt]] = r
	}
	rows = slices.DeleteFunc(rows, func(r *request) bool { return last[r.args[keyAt]] != r })
	columns, args := unnestColumns(rows)
	if columns == nil {
		return rows
	}
	set := make([]string, len(u.columns))
	for i, name := range u.columns {
		if set[i] = name + " = NULL"; columns[i] != "NULL" { // A NULL from the subquery would have the type text.
			set[i] = name + " = v." + name
		}
	}
	// The condition with ANY is redundant. Without it, a plan that was made while the table was nearly empty could read
	// the whole table, and the session would keep that plan as the table grows.
	const format = "UPDATE %[1]s t SET %[2]s FROM (SELECT %[3]s) v (%[4]s, %[5]s) " +
		"WHERE t.%[5]s = v.%[5]s AND t.%[5]s = ANY ($%[6]d::bigint[])"
	query := fmt.Sprintf(format,
		u.table, strings.Join(set, ", "), strings.Join(columns, ", "), strings.Join(u.columns, ", "), u.key, len(args))
	return []*request{{query: query, args: args}}
}

// unnestColumns turns the arguments of several rows into one array for each column. It returns a select list that
// yields the rows, and the arrays. The SQL does not depend on the number of rows, so it is prepared only once. The
// select list is nil if there is only one row, or if a column has an unsupported type.
func unnestColumns(rows []*request) (columns []string, args []any) {
	if len(rows) == 1 {
		return nil, nil
	}
	var scratch []byte
	unnest := func(elementType string) string {
		return "unnest($" + strconv.Itoa(len(args)+1) + "::" + elementType + "[])"
	}
	columns = make([]string, len(rows[0].args))
	for c := range columns {
		i := slices.IndexFunc(rows, func(r *request) bool { return r.args[c] != nil })
		if i < 0 {
			columns[c] = "NULL"
			continue
		}
		switch rows[i].args[c].(type) {
		case int64:
			columns[c] = unnest("bigint")
		case string:
			columns[c] = unnest("text")
		case []byte:
			values := make([][]byte, len(rows))
			for i, r := range rows {
				values[i], _ = r.args[c].([]byte)
			}
			columns[c] = unnest("bytea")
			args = append(args, values)
			continue
		default:
			return nil, nil
		}
		scratch = appendArray(scratch[:0], rows, c)
		args = append(args, string(scratch))
	}
	return columns, args
}

// appendArray appends a column's values as a PostgreSQL array literal. It must be fast, because it runs under the
// cluster-wide write lock. It therefore avoids pgx's encoder, which allocates for each element.
func appendArray(b []byte, rows []*request, column int) []byte {
	b = append(b, '{')
	for _, r := range rows {
		switch v := r.args[column].(type) {
		case int64:
			b = strconv.AppendInt(b, v, 10)
		case string:
			b = append(b, '"')
			for _, c := range []byte(v) {
				if c == '"' || c == '\\' {
					b = append(b, '\\')
				}
				b = append(b, c)
			}
			b = append(b, '"')
		default:
			b = append(b, "NULL"...)
		}
		b = append(b, ',')
	}
	b[len(b)-1] = '}'
	return b
}

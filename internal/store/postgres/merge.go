package postgres

import (
	"slices"
	"strconv"
	"strings"
)

// OfExistingRow ends an UPDATE that later INSERTs may overtake: it reads and writes one row that is there, and no key.
const OfExistingRow = " /* of an existing row */"

// mergeInserts turns each run of plain INSERTs into one statement for each table, because the server sets up
// constraints and indexes once per statement. Rows of one statement keep their order, and none passes a statement of
// another kind, except one with OfExistingRow.
func mergeInserts(queue []*request) (merged []*request) {
	var run [][]*request // grouped by statement
	var updates []*request
	endRun := func() {
		for _, same := range run {
			merged = append(merged, byColumns(same)...)
		}
		merged = append(merged, updates...)
		run = nil
		updates = nil
	}
	for _, r := range queue {
		if strings.HasSuffix(r.query, OfExistingRow) {
			updates = append(updates, r)
		} else if !r.mergeable {
			endRun()
			merged = append(merged, r)
		} else if i := slices.IndexFunc(run, func(same []*request) bool {
			return same[0].query == r.query
		}); i >= 0 {
			run[i] = append(run[i], r)
		} else {
			run = append(run, []*request{r})
		}
	}
	endRun()
	return merged
}

// byColumns merges INSERTs of one row into one that takes an array for each column. Its text does not depend on the
// number of rows, so it is prepared once. Rows with a type that has no array here stay as they are.
func byColumns(rows []*request) []*request {
	if len(rows) == 1 {
		return rows
	}
	var merged request
	var scratch []byte
	columns := make([]string, len(rows[0].args))
	for c := range columns {
		i := slices.IndexFunc(rows, func(r *request) bool { return r.args[c] != nil })
		if i < 0 {
			columns[c] = "NULL"
			continue
		}
		switch rows[i].args[c].(type) {
		case int64:
			columns[c] = "unnest(?::bigint[])"
		case string:
			columns[c] = "unnest(?::text[])"
		case []byte:
			values := make([][]byte, len(rows))
			for i, r := range rows {
				values[i], _ = r.args[c].([]byte)
			}
			columns[c] = "unnest(?::bytea[])"
			merged.args = append(merged.args, values)
			continue
		default:
			return rows
		}
		scratch = appendArray(scratch[:0], rows, c)
		merged.args = append(merged.args, string(scratch))
	}
	head, _, _ := strings.Cut(rows[0].query, " VALUES ")
	if merged.query = head + " SELECT " + strings.Join(columns, ", "); strings.HasSuffix(rows[0].query, doNothing) {
		merged.query += doNothing
	}
	return []*request{&merged}
}

// appendArray writes a column as the text of an array. pgx would allocate for each element, while all nodes wait.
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

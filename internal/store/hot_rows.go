package store

import "slices"

// hotTables lists the tables whose rows may be updated by every commit.
//
// During a long read such as pg_dump, PostgreSQL keeps every old version of these rows, which slows down lookups by
// key. So each key ends in an extra column, "band", which a trigger increments on every 64th update. A lookup of the
// highest band then visits at most 64 versions. See ADR 0065.
//
// Frequent queries should use Dialect.LiveRow. A query that ignores the band is slower, but still correct.
var hotTables = []string{
	"journals",
	"last_requests",
	"result_counts",
	"revision_counter",
	"stats_classes",
	"stats_defects",
	"stats_locations",
	"stats_losses",
	"stats_parts",
}

func hasBands(d Dialect, table string) bool {
	return d == postgresDialect{} && slices.Contains(hotTables, table)
}

// lastBand returns an SQL subquery for the current "band" of the row that matches the condition `key`, or NULL if no
// row matches. See hotTables for how bands speed up lookups.
func lastBand(table, key string) string {
	return "(SELECT band FROM " + table + " WHERE " + key + " ORDER BY band DESC LIMIT 1)"
}

// updateHot is a faster Update for the frequently updated tables in hotTables. The row must be identified by a single
// key column.
func (t *Tx) updateHot(table string, set []Column, key Column) error {
	s := updateStatement(t.Dialect(), table, set, key)
	if hasBands(t.Dialect(), table) {
		s.Text += " AND band >= " + lastBand(table, key.Name+" = "+t.Dialect().Placeholder(len(s.Args)))
	}
	_, err := t.Exec(s.Text, s.Args...)
	return err
}

package store

import "slices"

// hotTables have rows that each commit may update. While a reader such as pg_dump is open, PostgreSQL keeps all their
// versions, and a search by key visits each. So on PostgreSQL their keys end in the column band, which a trigger raises
// with every 64th update. A search that begins at the last band visits at most 64 versions. See ADR 0065.
//
// Each key has one row, as in SQLite, so a plain query is right too. One that runs often uses dialect.liveRow.
var hotTables = []string{
	"journals",
	"last_requests",
	"result_counts",
	"revision_counter",
	"stats_defects",
	"stats_locations",
	"stats_parts",
}

func hasBands(d Dialect, table string) bool {
	return d == postgresDialect{} && slices.Contains(hotTables, table)
}

// lastBand is SQL for the band of the row that key selects. It is NULL if there is none.
func lastBand(table, key string) string {
	return "(SELECT band FROM " + table + " WHERE " + key + " ORDER BY band DESC LIMIT 1)"
}

// updateHot is update for the row of a hot table with a key of one column.
func (t *Tx) updateHot(table string, set []Column, key Column) error {
	s := updateStatement(t.Dialect(), table, set, key)
	if hasBands(t.Dialect(), table) {
		s.Text += " AND band >= " + lastBand(table, key.Name+" = "+t.Dialect().Placeholder(len(s.Args)))
	}
	_, err := t.Exec(s.Text, s.Args...)
	return err
}

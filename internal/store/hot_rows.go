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

func hasBands(d dialect, table string) bool {
	return d == postgresDialect{} && slices.Contains(hotTables, table)
}

// lastBand is SQL for the band of the row that key selects. It is NULL if there is none.
func lastBand(table, key string) string {
	return "(SELECT band FROM " + table + " WHERE " + key + " ORDER BY band DESC LIMIT 1)"
}

// updateHot is update for the row of a hot table with a key of one column.
func (t *tx) updateHot(table string, set []column, key column) error {
	s := updateStatement(t.dialect(), table, set, key)
	if hasBands(t.dialect(), table) {
		s.text += " AND band >= " + lastBand(table, key.name+" = "+t.dialect().placeholder(len(s.args)))
	}
	_, err := t.exec(s.text, s.args...)
	return err
}

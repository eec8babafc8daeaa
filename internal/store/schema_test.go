package store

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

// openOn opens a store on the PostgreSQL database db. If db is the zero value, it uses SQLite.
func openOn(t *testing.T, db postgres.Config) *Store {
	t.Helper()
	cfg := Config{Dir: t.TempDir(), Node: "a", Shared: db}
	s, err := Open(t.Context(), cfg, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// queryStrings runs a query that selects a single column, and returns the values as strings.
func queryStrings(t *testing.T, q RowSource, query string) (values []string) {
	t.Helper()
	values, err := SelectValues[string](query).All(t.Context(), q)
	if err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return values
}

func TestIntegrationSchemasMatch(t *testing.T) {
	// onlyShared lists the tables that exist only in PostgreSQL.
	const onlyShared = "'frame_keys', 'server', 'journals', 'registrations', 'receipts', 'holds', 'partitions', " +
		"'change_stamps', 'commands', 'expired_images', 'station_terms'"
	// Ignore the SQLite column results.changed, which exists only for the sake of a CHECK constraint.
	lite := queryStrings(t, openOn(t, postgres.Config{}).queryPool.db, `SELECT m.name || '.' || c.name || ' ' ||
			replace(c.type, 'BIGINT', 'INTEGER')
		FROM sqlite_schema m, pragma_table_xinfo(m.name) c
		WHERE m.type = 'table' AND m.name NOT IN ('schema_versions', 'sqlite_sequence')
			AND (m.name, c.name) <> ('results', 'changed')
		UNION ALL SELECT 'index ' || name FROM sqlite_schema WHERE type = 'index' AND sql IS NOT NULL`)
	shared := queryStrings(
		t,
		openOn(t, pgtest.Database(t)).queryPool.db,
		`SELECT table_name || '.' || column_name || ' ' ||
			CASE concat(data_type, collation_name) WHEN 'bigint' THEN 'INTEGER' WHEN 'textC' THEN 'TEXT'
				WHEN 'bytea' THEN 'BLOB' WHEN 'double precision' THEN 'REAL' ELSE data_type END
		FROM information_schema.columns
		WHERE table_schema = current_schema AND table_name !~ '_1$' AND table_name NOT IN ('schema_versions', `+onlyShared+`)
			AND column_name NOT IN ('updates', 'band')
		UNION ALL SELECT 'index ' || indexname FROM pg_indexes
		WHERE schemaname = current_schema AND indexname !~ '_p?key$|^called_defects_result$|^parts_armed$'
			AND tablename !~ '_1$' AND tablename NOT IN (`+onlyShared+`)`,
	)
	slices.Sort(lite)
	slices.Sort(shared)
	if diff := cmp.Diff(lite, shared); diff != "" || len(lite) == 0 {
		t.Errorf("the schemas differ (-SQLite +PostgreSQL; use BIGINT, TEXT COLLATE \"C\" and BYTEA there):\n%s", diff)
	}
}

package store

import (
	"database/sql"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestPartsOfAFormerClusterNodeAreHeld(t *testing.T) {
	all, _ := nextSchemas(t)
	old, _ := all.(fstest.MapFS)
	maps.DeleteFunc(old, func(name string, _ *fstest.MapFile) bool { return name > "00023" })
	for trace, held := range map[string]bool{
		"SELECT 1": false,
		"INSERT INTO stores (node, id) VALUES ('b', 'x')":                   true,
		"UPDATE results SET keeper = 'b'; UPDATE tallies SET simulated = 2": true,
	} {
		dir := t.TempDir()
		measure := func(dir, serial string, seq uint64) *Store {
			s, err := openHere(t, dir)
			succeed(t, err)
			e := seenEntry(seenKey(1, seq))
			e.Frame.Serial = serial
			e.Frame.Capture.Received = time.Now()
			succeed(t, s.Commit(t.Context(), []inspection.Entry{e}))
			return s
		}
		source := t.TempDir()
		succeed(t, measure(source, "before", 1).Close())
		succeed(t, os.Rename(filepath.Join(source, "FORMAT"), filepath.Join(dir, "FORMAT")))
		withWriter(t, dir, func(db *sql.DB) {
			succeed(t, migrate(t.Context(), db, old, slog.New(slog.DiscardHandler)))
			script := fmt.Sprintf("ATTACH '%s' AS source; DELETE FROM changes;", filepath.Join(source, databaseFile))
			for _, table := range []string{"changes", "results", "parts", "tallies"} {
				var columns string
				succeed(t, db.QueryRowContext(
					t.Context(),
					"SELECT group_concat(name) FROM pragma_table_info(?) WHERE name NOT IN ('keeper', 'tried')",
					table,
				).Scan(&columns))
				script += fmt.Sprintf("INSERT INTO %[1]s (%[2]s) SELECT %[2]s FROM source.%[1]s;", table, columns)
			}
			_, err := db.ExecContext(t.Context(), script+trace)
			succeed(t, err)
		})
		s := measure(dir, "after", 2)
		key := seenKey(1, 1)
		for serial, want := range map[string]bool{"before": held, "after": false} {
			if p, err := s.LatestRun(t.Context(), key.Line, key.Station, serial); err != nil || p.Restored != want {
				t.Errorf("%s: part %s: held %v, %v; want %v", trace, serial, p.Restored, err, want)
			}
		}
		if held && !strings.Contains(fmt.Sprint(s.RestoreWarnings(t.Context())), "was in a cluster") {
			t.Errorf("%s: the status does not say why parts are held", trace)
		}
		succeed(t, s.Close())
	}
}

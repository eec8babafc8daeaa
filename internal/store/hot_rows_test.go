package store

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

// updateOften is SQL that updates each row of a table 5,000 times. The old row versions fill at least 40 PostgreSQL
// pages.
const updateOften = `DO $$ DECLARE at tid; BEGIN
	FOREACH at IN ARRAY ARRAY(SELECT ctid FROM %[1]s) LOOP
		FOR i IN 1..5000 LOOP
			UPDATE %[1]s SET updates = updates WHERE ctid = at RETURNING ctid INTO at;
		END LOOP;
	END LOOP;
END $$`

// Looking up a frequently updated row must stay fast while the row's old versions pile up. In production, a
// long-running reader keeps PostgreSQL from removing those versions. The test gets the same effect from an open
// transaction.
func TestIntegrationHotRowsAreFoundWithoutTheirOldVersions(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	ctx := t.Context()
	banded := queryStrings(t, s.queryPool.db, `SELECT table_name::text FROM information_schema.columns
		WHERE table_schema = current_schema AND column_name = 'band' ORDER BY 1`)
	if !slices.Equal(banded, hotTables) {
		t.Fatalf("the schema gives bands to %v, and hotTables lists %v", banded, hotTables)
	}
	scope := statsScope{line: "l", station: "s"}
	var deltas statsDeltas
	deltas.add(statsKey{table: partStats, statsScope: scope}, 1, statsDelta{1})
	deltas.add(statsKey{defectStats, scope, [4]any{"class", ""}}, 1, statsDelta{1})
	deltas.add(statsKey{locationStats, scope, [4]any{"class", "", "", 0}}, 1, statsDelta{1})
	deltas.add(statsKey{lossStats, scope, [4]any{"late"}}, 1, statsDelta{1})
	deltas.add(statsKey{classStats, scope, [4]any{"kind", "", "red"}}, 1, statsDelta{1})
	numbered := inspection.OpenRequest{ArmRequest: inspection.ArmRequest{Number: 1}}
	request := &preparedEntry{Entry: &inspection.Entry{Request: &numbered}}

	noError(t, s.w.transact(ctx, func(tx *Tx) error {
		noError(t, tx.Insert("journals", []Column{{"id", "j"}, {"node", "a"}}))
		access := func() {
			_, err := tx.nextRevision()
			noError(t, err)
			tx.stats.deltas = deltas
			clear(tx.resultCounts)
			tx.addToCounts(countScope{}, inspection.Pass, stateNone, 1, 0)
			noError(t, tx.flushCounters())
			noError(t, tx.openRequest(request, time.Now()))
			noError(t, tx.updateHot("journals", []Column{{"position", 1}}, Column{"id", "j"}))
			reads := []Statement{
				lockRevision.Statement, changePollQuery("j").Statement, selectJournal("j").Statement,
				knownJournals.Statement,
				{Text: "SELECT * FROM " + countRows(tx.Dialect())},
			}
			for _, read := range reads {
				n, err := tx.ExecCounting(read.Text, read.Args...)
				if noError(t, err); n != 1 {
					t.Errorf("%s: got %d rows, want 1", read.Text, n)
				}
			}
		}
		pagesRead := func(table string) int {
			n, err := SelectValues[int]("SELECT pg_stat_get_xact_blocks_fetched('"+table+"'::regclass)").One(ctx, tx)
			noError(t, err)
			return n
		}
		access()
		before := map[string]int{}
		for _, table := range hotTables {
			_, err := tx.Exec(fmt.Sprintf(updateOften, table))
			noError(t, err)
			before[table] = pagesRead(table)
		}
		access()
		for _, table := range hotTables {
			if got := pagesRead(table) - before[table]; got == 0 || got > 30 {
				t.Errorf("%s: a commit read %d pages, want 1 to 30", table, got)
			}
		}
		tx.stats.deltas = nil
		return nil
	}))
	if got := queryStrings(t, s.queryPool.db, "SELECT pass::text FROM stats_parts"); !slices.Equal(got, []string{"2"}) {
		t.Errorf("got the counters %v, want one row with 2", got)
	}
}

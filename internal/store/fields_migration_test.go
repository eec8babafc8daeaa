package store

import (
	"regexp"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestRecordsWithoutFieldsOpen(t *testing.T) {
	reviewOnSQLite(t, func(f *reviewFixture) { testRecordsWithoutFieldsOpen(f, "sqlite") })
}

func TestIntegrationRecordsWithoutFieldsOpen(t *testing.T) {
	reviewOnPostgres(t, func(f *reviewFixture) { testRecordsWithoutFieldsOpen(f, "postgres") })
}

// testRecordsWithoutFieldsOpen runs the migration's statements on tables that lack the columns, as those of schema 6 do.
func testRecordsWithoutFieldsOpen(f *reviewFixture, database string) {
	ctx := f.t.Context()
	old := passEntry(sessionKey(1, 1))
	f.must(f.Commit(ctx, []inspection.Entry{old}))
	_, err := f.AddJobOrder(ctx, inspection.JobOrder{Line: "L", Station: "S", Lot: "7", By: "mes"})
	f.must(err)
	migration, err := embedded.ReadFile("migrations/" + database + "/00007_version_0_7.sql")
	f.must(err)
	var statements []string
	for _, table := range []string{"results", "parts", "job_orders"} {
		statements = append(statements, "ALTER TABLE "+table+" DROP COLUMN fields")
	}
	additions := regexp.MustCompile(`ALTER TABLE \w+ ADD COLUMN fields[^;]*`).FindAllString(string(migration), -1)
	for _, statement := range append(statements, additions...) {
		f.must(f.w.transact(ctx, func(t *Tx) error {
			_, err := t.Exec(statement)
			return err
		}))
	}

	result, err := f.Get(ctx, old.Key.ID())
	f.must(err)
	run, err := f.GetRun(ctx, old.Key.ID())
	f.must(err)
	orders, err := ReadAll(ctx, f.queryPool, selectJobOrders(""))
	f.must(err)
	if result.Frame.Fields != "" || run.Fields != "" || len(orders) != 1 || orders[0].Fields != "" {
		f.t.Errorf("got %+v, %+v and %+v, want each without fields", result.Frame, run, orders)
	}
}

package store_test

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// comesBack is the word with which RESTORE.md marks a table that the nodes refill after a database restore.
const comesBack = "shipped"

// survival parses RESTORE.md. It returns a map from each database table to the documented effect of a restore, such as
// "shipped" or "lost".
func survival(t *testing.T) map[string]string {
	t.Helper()
	guide, err := os.ReadFile("RESTORE.md")
	noError(t, err)
	ways := map[string]string{}
	row := regexp.MustCompile("(?m)^\\| (shipped|written back|parts refused|renewed|lost) \\|[^|]+\\| (`[^|]+) \\|$")
	for _, m := range row.FindAllSubmatch(guide, -1) {
		for _, table := range regexp.MustCompile(`\w+`).FindAll(m[2], -1) {
			if ways[string(table)] != "" {
				t.Errorf("the guide names table %s twice", table)
			}
			ways[string(table)] = string(m[1])
		}
	}
	return ways
}

func TestEveryTableSaysHowItSurvivesARestore(t *testing.T) {
	files, err := filepath.Glob("migrations/*/*.sql")
	noError(t, err)
	var tables []string
	for _, file := range files {
		schema, err := os.ReadFile(file)
		noError(t, err)
		for _, m := range regexp.MustCompile(`(?m)^CREATE (?:UNLOGGED )?TABLE (\w+)`).FindAllSubmatch(schema, -1) {
			tables = append(tables, string(m[1]))
		}
		for _, m := range regexp.MustCompile(`(?m)^DROP TABLE (\w+)`).FindAllSubmatch(schema, -1) {
			tables = slices.DeleteFunc(tables, func(table string) bool { return table == string(m[1]) })
		}
	}
	slices.Sort(tables)
	documented := slices.Sorted(maps.Keys(survival(t)))
	if diff := cmp.Diff(slices.Compact(tables), documented); diff != "" || len(tables) == 0 {
		t.Errorf("RESTORE.md must say for each table what a restore does to it (-schema +guide):\n%s", diff)
	}
}

// This test checks the tables that RESTORE.md lists as "shipped". It adds rows to each table after a backup, restores
// the backup, and expects the nodes to write the rows again.
func TestIntegrationShippedTablesComeBack(t *testing.T) {
	t.Parallel()
	server, db := pgtest.Server(t)
	a := startNode(t, db, "a")
	a.connect("A")
	plant, err := revisions.Open(t.Context(), a.store, t.TempDir(), slog.New(slog.DiscardHandler))
	noError(t, err)
	count := func() map[string]int64 {
		rows := map[string]int64{}
		for table, way := range survival(t) {
			if way == comesBack {
				a.eventually("count "+table, func() (err error) {
					rows[table], err = a.store.NumberForTest(t.Context(), "SELECT count(*) FROM "+table)
					return err
				})
			}
		}
		return rows
	}
	restore := backUp(t, server)
	before := count()

	failed := entryAt("A", "BAD", bad)
	showing("OTHER")(&failed)
	sent := inspection.Announcement{Verdict: bad, Source: inspection.SourceCamera, Reason: inspection.ReasonDeadline}
	gap := inspection.Gap{Key: cameraOf("A"), First: 1 << 40, Last: 1<<40 + 5, Reason: "NO_IMAGE"}
	a.commit(failed, inspection.Entry{Key: failed.Key, Announcement: &sent}, inspection.Entry{Gap: &gap})
	a.commit(requestAt("A", "NEXT", "1"))
	a.commit(
		inspection.Entry{
			Key:        failed.Key,
			Unobserved: &inspection.UnobservedPeriod{Key: failed.Key, Reason: "BAD_IMAGE"},
		},
	)
	classified := entryAt("A", "CLASSIFIED", good)
	classified.Judgement.Regions = crate(0, "banana").Judgement.Regions
	a.commit(classified)
	a.eventually("a job order", func() error {
		_, err := a.store.AddJobOrder(t.Context(), inspection.JobOrder{Line: "L1", Station: "B", Lot: "LOT"})
		return err
	})
	a.eventually("a new station", func() error {
		c := inspection.ModeChange{Line: "L1", Station: "C", Mode: inspection.ModeSetup, Reason: "a test"}
		return a.store.ChangeMode(t.Context(), c)
	})
	a.eventually("a setup frame", func() error {
		entries := sortedBy(a.store, entryAt("C", "TRIED", bad))
		if !entries[0].Simulated {
			return errors.New("it was taken at the switch")
		}
		return a.journal.Commit(t.Context(), entries)
	})
	template := []byte("an image")
	_, err = plant.Submit(t.Context(), inspection.ConfigChange{
		Kind:        inspection.RevisionRecipe,
		Name:        "other",
		Digest:      "1",
		Body:        []byte("model: net"),
		Attachments: []inspection.Attachment{{Key: "top", Digest: storetest.SHA256(template), Data: template}},
		Author:      "anna",
		Reason:      "a test",
	})
	noError(t, err)
	a.measure("A", "LAST", good)
	a.answers("A", "LAST", yes)
	want := count()
	for table, rows := range want {
		if rows <= before[table] {
			t.Errorf("table %s got no row after the backup: write one in this test", table)
		}
	}

	restore()
	a.eventually("the rows are back", func() error {
		if err := plant.Sync(t.Context()); err != nil {
			return err
		}
		if diff := cmp.Diff(want, count()); diff != "" {
			return fmt.Errorf("rows by table (-before +after):\n%s", diff)
		}
		return nil
	})
}

// After a restore, a new recipe revision must not reuse the number of a lost revision. A node that is currently off may
// still have the lost revision.
func TestIntegrationRestoreReusesNoRevisionNumber(t *testing.T) {
	t.Parallel()
	server, db := pgtest.Server(t)
	a, b := twoNodes(t, db)
	const recipe = inspection.RevisionRecipe
	revise(t, a.store, recipe, "r", "first", 0)
	restore := backUp(t, server)
	a.passesWhenMeasured("A", "SN")
	b.passesWhenMeasured("B", "SN")
	lost := revise(t, b.store, recipe, "r", "second", 1)
	if lost.Number != 2 {
		t.Errorf("after a restart that all nodes have seen, the next revision is %d, want 2", lost.Number)
	}
	b.stop()
	restore()
	a.measure("A", "LATER", good)
	next := revise(t, a.store, recipe, "r", "third", 1)
	if after := revise(t, a.store, recipe, "r", "fourth", next.Number); next.Number <= 1000 ||
		after.Number != next.Number+1 {
		t.Errorf("after the restore come revisions %d and %d, want one jump", next.Number, after.Number)
	}
}

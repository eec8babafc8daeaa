package store

import (
	"regexp"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestStoredUnjudgedFramesAreMarked(t *testing.T) {
	reviewOnSQLite(t, func(f *reviewFixture) { testStoredUnjudgedFramesAreMarked(f, "sqlite") })
}

func TestIntegrationStoredUnjudgedFramesAreMarked(t *testing.T) {
	reviewOnPostgres(t, func(f *reviewFixture) { testStoredUnjudgedFramesAreMarked(f, "postgres") })
}

// testStoredUnjudgedFramesAreMarked runs the migration's statement on results that lack the mark, as those of schema 6
// do.
func testStoredUnjudgedFramesAreMarked(f *reviewFixture, database string) {
	called := []inspection.Defect{{ID: 1, Class: "pit", Called: true, Verdict: inspection.Fail}}
	refused := func(cause inspection.ProblemCode, defects []inspection.Defect) inspection.Judgement {
		j := inspection.Judgement{Source: inspection.SourceRule, Defects: defects}
		j.Cause.Code = cause
		return j
	}
	for serial, j := range map[string]inspection.Judgement{
		"dark":                    refused(inspection.CauseTooDark, nil),
		"dark, with a defect":     refused(inspection.CauseTooDark, called),
		"late":                    {Source: inspection.SourceFallback, Verdict: inspection.Fail},
		"defect":                  {Source: inspection.SourceModel, Verdict: inspection.Fail, Defects: called},
		"defect beside a refusal": refused("ANOTHER_REGION", called),
	} {
		f.seq++
		e := passEntry(sessionKey(1, f.seq))
		e.Frame.Serial = serial
		j.Model = e.Judgement.Model
		e.Judgement = &j
		f.must(f.Commit(f.t.Context(), []inspection.Entry{e}))
	}
	migration, err := embedded.ReadFile("migrations/" + database + "/00007_version_0_7.sql")
	f.must(err)
	for _, statement := range []string{
		"UPDATE results SET unjudged = 0, image_state = 'kept', image_ref = 'file', image_sha256 = 'digest'",
		regexp.MustCompile(`UPDATE results SET unjudged[^;]*`).FindString(string(migration)),
	} {
		f.must(f.w.transact(f.t.Context(), func(t *Tx) error {
			_, err := t.Exec(statement)
			return err
		}))
	}

	got := queryStrings(f.t, f.queryPool.db, "SELECT serial FROM results WHERE unjudged = 1 ORDER BY serial")
	if want := []string{"dark", "dark, with a defect", "late"}; !slices.Equal(got, want) {
		f.t.Errorf("the migration has marked %q, want %q", got, want)
	}
}

package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

func partQuery(q inspection.Query) trace.RunQuery {
	return trace.RunQuery{
		Line:    q.Line,
		Lines:   q.Lines,
		Station: q.Station,
		Product: q.Product,
		Recipe:  q.Recipe,
		Limit:   q.Limit,
	}
}

// groupQueries builds the SQL statements that list results and parts by line, station, product and recipe. It calls
// check with each statement and the database index that the statement should use.
func groupQueries(t *testing.T, s *Store, check func(st Statement, index string)) {
	for _, q := range []inspection.Query{{Line: "l"}, {Lines: []string{"l", "m"}}, {Station: "s"}, {Product: "p1"}, {Recipe: "r1", Line: "l"}} {
		results, err := newResultFilter(s.dialect(), q)
		noError(t, err)
		parts, err := newRunFilter(s.dialect(), partQuery(q))
		noError(t, err)
		for _, sel := range []*filterSQL{results, parts} {
			index := sel.groups.index
			for i := range sel.groups.columns {
				st := sel.groups.distinct(s.dialect(), make([]string, i)).Statement
				check(st, index)
			}
			sel, err := sel.withSkipScan(t.Context(), s.queryPool.db)
			noError(t, err)
			if !slices.Contains(sel.terms, "1 = 0") {
				st := sel.pageStatement(&position{Received: 5, N: 7}, false, 100)
				check(st, index)
			}
		}
	}
}

func TestGroupListsScanAnIndex(t *testing.T) {
	s := openOn(t, postgres.Config{})
	noError(t, s.Commit(t.Context(), newParts(1, 12)))
	groupQueries(t, s, func(st Statement, index string) {
		if plan := explain(t, s, st); !strings.Contains(plan, index+" (") || strings.Contains(plan, "TEMP B-TREE") {
			t.Errorf("want a search of %s and no sort, got\n%s", index, plan)
		}
	})
}

func TestGroupListsAreComplete(t *testing.T) { testGroupLists(t, postgres.Config{}) }

func TestIntegrationGroupListsAreComplete(t *testing.T) { testGroupLists(t, pgtest.Database(t)) }

func testGroupLists(t *testing.T, db postgres.Config) {
	s := openOn(t, db)
	entries := newParts(1, 12+maxGroups+1)
	for i, e := range entries[12:] {
		e.Frame.Recipe = "many"
		e.Frame.Product = fmt.Sprint(i)
	}
	noError(t, s.Commit(t.Context(), entries))
	for want, q := range map[int]inspection.Query{
		0:             {Station: "none"},
		2:             {Product: "p1", Recipe: "r1"},
		4:             {Product: "p1"},
		6:             {Recipe: "r1", Line: "l"},
		maxGroups + 1: {Recipe: "many"},
		len(entries):  {Lines: []string{"l", "l", "m"}},
	} {
		q.Limit = maxLimit
		results, err := s.List(t.Context(), q)
		noError(t, err)
		parts, err := s.ListRuns(t.Context(), partQuery(q))
		noError(t, err)
		newestFirst := slices.IsSortedFunc(results.Results,
			func(a, b inspection.Result) int { return b.Received.Compare(a.Received) })
		if len(results.Results) != want || len(parts.Runs) != want || !newestFirst {
			t.Errorf("%+v: got %d results and %d parts, in order: %v; want %d",
				q, len(results.Results), len(parts.Runs), newestFirst, want)
		}
	}
}

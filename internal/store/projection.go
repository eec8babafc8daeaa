package store

import (
	"context"
	"database/sql"
	"slices"
)

// projection names the columns that a read of many records needs. Fetching and decoding the others would take most of
// its time. A nil list stands for all columns of its table.
type projection struct {
	run, result, judgement []string
	heatmapPNG             bool // Lists leave the heatmaps' images out, because a thousand would take about 100 MB.
}

var (
	withoutHeatmapPNG = projection{}
	withHeatmapPNG    = projection{heatmapPNG: true}

	// verdictsOnly has what identifies a run, and what inspection.Effective and package truth need of its frames.
	verdictsOnly = projection{
		run: []string{
			"p.n",
			runIDColumn,
			"p.line",
			"p.station",
			"p.serial",
			"p.run_id",
			"p.run",
			"p.lot",
			"p.work_order",
			"p.product",
			"p.fields",
			"p.recipe",
			"p.recipe_revision",
			"p.verdict",
			"p.complete",
			"p.replaced",
			"p.views",
			"p.began",
			"p.first",
			"p.last",
			"p.run_order",
			"p.carrier",
			"p.master",
		},
		result:    []string{"r.n", "r.id", "r.effective_verdict", "r.master"},
		judgement: []string{"j.result", "j.role", "j.verdict", "j.source", "j.reason", "j.defects"},
	}

	// valuesOnly has what inspection.Result.MeasuredFrame needs.
	valuesOnly = projection{
		result:    []string{"r.n", "r.id", "r.line", "r.station", "r.camera", "r.view", "r.recipe", "r.local_time"},
		judgement: []string{"j.result", "j.role", "j.source", "j.reason", "j.defects", "j.regions", "j.facts"},
	}
)

// selectNamed returns the select list of the named columns of a T, or of all its columns if names is nil, and a function
// that scans such a row. The function is not safe for concurrent use.
func selectNamed[T any](columns func(*T) []Column, names []string) (list string, scan func(*sql.Rows) (T, error)) {
	var row, zero T
	named := slices.DeleteFunc(columns(&row), func(c Column) bool {
		return names != nil && !slices.Contains(names, c.Name)
	})
	targets := columnValues(named)
	return selectList(named), func(rows *sql.Rows) (T, error) {
		row = zero
		err := rows.Scan(targets...)
		return row, err
	}
}

// results returns the select list of p's columns of the results table, and the function that scans them.
func (p projection) results() (list string, scan func(*sql.Rows) (*resultRow, error)) {
	if p.result == nil {
		return resultColumns, scanResult
	}
	list, scanNamed := selectNamed((*resultRow).columns, p.result)
	return list, func(rows *sql.Rows) (*resultRow, error) {
		r, err := scanNamed(rows)
		return &r, err
	}
}

// runs returns the select list of p's columns of the parts table, and the function that scans them.
func (p projection) runs() (list string, scan func(*sql.Rows) (*runRow, error)) {
	if p.run == nil {
		return runColumns, scanRun
	}
	list, scanNamed := selectNamed((*storedRun).columns, p.run)
	return list, func(rows *sql.Rows) (*runRow, error) {
		stored, err := scanNamed(rows)
		stored.unpackViews()
		return &stored.runRow, err
	}
}

// readResults returns the results that `from`, the SQL after FROM, selects, with their judgements and dispositions.
func (p projection) readResults(ctx context.Context, q Querier, from string, args ...any) ([]*resultRow, error) {
	list, scan := p.results()
	rs, err := NewQuery(scan, "SELECT "+list+" FROM "+from, args...).Cancellable(q.Dialect()).All(ctx, q)
	if err != nil {
		return nil, err
	}
	return rs, loadEvidence(ctx, q, rs, p)
}

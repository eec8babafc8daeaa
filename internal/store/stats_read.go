package store

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
)

const (
	// maxStatsRows limits the rows that a report reads from one table. It allows for a year of 15-minute steps
	// (35,136).
	maxStatsRows = 40_000
	// maxLocations limits the defect locations in a report. The most frequent locations are listed.
	maxLocations = 500
)

// groupOnlyTables are read only for one dimension, and add nothing to a report's total.
var groupOnlyTables = []*statsTable{locationStats, lossStats, classStats}

// groupColumns returns the table's GROUP BY columns for a report. It returns nil if the table contributes only to the
// report's total.
func (table *statsTable) groupColumns(by stats.Dimension) []string {
	switch {
	case table == locationStats:
		return append([]string{"line", "station", "recipe"}, table.keys...)
	case table == classStats:
		return append([]string{"recipe"}, table.keys...)
	case by == stats.ByClass && table == defectStats, table == lossStats:
		return table.keys
	case by == stats.ByLine, by == stats.ByRecipe, by == stats.ByLot && table != answerStats:
		return []string{string(by)}
	case by == stats.ByStation:
		return []string{"line", "station"}
	case by.IsTime() && table != answerStats:
		return []string{"step"}
	}
	return nil
}

// ReadStatistics reads the sums for a statistics report, from one consistent snapshot. Its cost depends on the length
// of the time range, not on the number of results. It returns ErrInvalid if q is invalid or produces too many groups.
func (s *Store) ReadStatistics(ctx context.Context, q stats.Query) (sums stats.Sums, err error) {
	if err := q.Validate(); err != nil {
		return sums, err
	}
	tables := []*statsTable{partStats, defectStats, answerStats}
	if q.By == stats.ByLocation {
		tables = append(tables, locationStats)
	}
	if q.By.IsReason() {
		tables = append(tables, lossStats)
	}
	if q.By == stats.ByPartClass {
		tables = append(tables, classStats)
	}
	reads := readUnobserved(q, &sums.Unobserved)
	tooMany := false
	for _, table := range tables {
		reads = append(reads, table.query(q).Cancellable(s.dialect()).then(func(rows []stats.Sum) {
			sums.Rows = append(sums.Rows, rows...)
			tooMany = tooMany || len(rows) > maxStatsRows
		}))
	}
	err = s.DB().Search(ctx, func(ctx context.Context, qr Querier) error {
		return reads.run(ctx, qr)
	})
	if err == nil && tooMany {
		err = fmt.Errorf("%w: there are too many groups by %s: ask for a shorter time, or add a filter",
			inspection.ErrInvalid, q.By)
	}
	if err != nil {
		return stats.Sums{}, fmt.Errorf("store: read statistics: %w", err)
	}
	unpackCodes(sums.Rows)
	for i := range sums.Rows {
		sums.Rows[i].Reason = unpackLoss(sums.Rows[i].Reason, q.By == stats.ByNamedReason)
	}
	return sums, nil
}

// query selects the table's sums for a report.
func (table *statsTable) query(q stats.Query) Query[stats.Sum] {
	groups := table.groupColumns(q.By)
	blank := stats.Sum{OnlyTotal: groups == nil, OnlyGroup: slices.Contains(groupOnlyTables, table)}
	if table == answerStats {
		groups = append(groups, table.keys...)
	}

	var sum stats.Sum
	var first, last int64
	columns := append(table.columns(&sum, groups), Column{"min(step)", &first}, Column{"max(step)", &last})
	destinations := columnValues(columns)
	scan := func(rows *sql.Rows) (stats.Sum, error) {
		sum = blank
		err := rows.Scan(destinations...)
		sum.First = time.Unix(first, 0)
		sum.Last = time.Unix(last, 0)
		return sum, err
	}

	filter := statsFilter(q)
	text := "SELECT " + selectList(columns) + " FROM " + table.name + " WHERE " + strings.Join(filter.terms, " AND ")
	if len(groups) > 0 {
		text += " GROUP BY " + strings.Join(groups, ", ")
	}
	total := "sum(" + strings.Join(table.counterNames, " + ") + ")"
	// Omit groups whose counters are all zero, because their counts have moved to other groups.
	text += " HAVING sum(" + strings.Join(table.counterNames, ") <> 0 OR sum(") + ") <> 0"
	limit := maxStatsRows + 1
	if table == locationStats {
		text += " ORDER BY " + total + " DESC, " + strings.Join(groups, ", ")
		limit = maxLocations
	}
	return NewQuery(scan, fmt.Sprint(text, " LIMIT ", limit), filter.args...)
}

func statsFilter(q stats.Query) (s filterSQL) {
	from, to := q.Range()
	s.addTerm("step >= %s", from.Unix())
	s.addTerm("step < %s", to.Unix())
	for _, f := range [...]struct{ column, value string }{
		{"line", q.Line},
		{"station", q.Station},
		{"recipe", q.Recipe},
		{"lot", q.Lot},
	} {
		if f.value != "" {
			s.addTerm(f.column+" = %s", keyText(f.value))
		}
	}
	s.restrictToLines("line", q.Lines)
	return s
}

// columns returns a report's SELECT list, mapped to the fields of s. The list has the GROUP BY columns, followed by the
// sum of each counter.
func (table *statsTable) columns(s *stats.Sum, groups []string) (columns []Column) {
	byName := map[string]any{
		"step":       new(int64),
		"line":       &s.Line,
		"station":    &s.Station,
		"recipe":     &s.Recipe,
		"lot":        &s.Lot,
		"tool":       &s.Tool,
		"class":      &s.Class,
		"code":       &s.Code,
		"view":       &s.View,
		"reference":  &s.Reference,
		"reason":     &s.Reason,
		"cell":       &s.Cell,
		"time_bin":   &s.Answers.Time,
		"budget_bin": &s.Answers.Budget,
	}
	for _, name := range groups {
		columns = append(columns, Column{name, byName[name]})
	}
	for _, c := range table.counters(s) {
		columns = append(columns, Column{"CAST(sum(" + c.Name + ") AS BIGINT)", c.Value})
	}
	return columns
}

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
	// maxSums bounds the rows that one table gives to a report. A year has 35,136 steps.
	maxSums = 40_000
	// maxLocations is how many of the most frequent locations a report has.
	maxLocations = 500
)

// groupColumns returns the columns by which a report groups a table. With none, the table only adds to the total.
func (table *sumTable) groupColumns(by stats.Dimension) []string {
	switch {
	case table == locationSums:
		return append([]string{"line", "station", "recipe"}, table.keys...)
	case by == stats.ByClass && table == defectSums:
		return table.keys
	case by == stats.ByLine, by == stats.ByRecipe, by == stats.ByLot && table != answerSums:
		return []string{string(by)}
	case by == stats.ByStation:
		return []string{"line", "station"}
	case by == stats.ByHour && table != answerSums:
		return []string{"step"}
	}
	return nil
}

// ReadStatistics reads the statistics for stats.Calendar.Report from one snapshot. The cost depends on the length of
// the range, not on the number of results. ErrInvalid for an invalid query, or one with too many groups.
func (s *Store) ReadStatistics(ctx context.Context, q stats.Query) (sums stats.Sums, err error) {
	if err := q.Validate(); err != nil {
		return sums, err
	}
	tables := []*sumTable{partSums, defectSums, answerSums}
	if q.By == stats.ByLocation {
		tables = append(tables, locationSums)
	}
	reads := []func(querier) error{}
	err = s.withQueryTimeout(ctx, func(ctx context.Context) error {
		for _, table := range tables {
			reads = append(reads, func(qr querier) error {
				rows, err := table.read(ctx, qr, q)
				sums.Rows = append(sums.Rows, rows...)
				return err
			})
		}
		return s.snapshot(ctx, s.queryPool, func(qr querier) error {
			return readPipelined(qr, reads...)
		})
	})
	if err != nil {
		return stats.Sums{}, fmt.Errorf("store: read statistics: %w", err)
	}
	return sums, nil
}

func (table *sumTable) read(ctx context.Context, qr querier, q stats.Query) ([]stats.Sum, error) {
	groups := table.groupColumns(q.By)
	blank := stats.Sum{OnlyTotal: groups == nil, OnlyGroup: table == locationSums}
	if table == answerSums {
		groups = append(groups, table.keys...)
	}
	var sum stats.Sum
	var first, last int64
	into := append(table.fields(&sum, groups), &first, &last)
	query, args := table.query(q, groups)
	all, err := readAll(ctx, qr, func(rows *sql.Rows) (stats.Sum, error) {
		sum = blank
		err := rows.Scan(into...)
		sum.First = time.Unix(first, 0)
		sum.Last = time.Unix(last, 0)
		return sum, err
	}, materialized(query), args...)
	if len(all) > maxSums {
		return nil, fmt.Errorf(
			"%w: there are too many groups by %s: ask for a shorter time, or add a filter",
			inspection.ErrInvalid,
			q.By,
		)
	}
	return all, err
}

// fields returns where the group columns and the counters go.
func (table *sumTable) fields(s *stats.Sum, groups []string) (into []any) {
	byName := map[string]any{
		"step":       new(int64),
		"line":       &s.Line,
		"station":    &s.Station,
		"recipe":     &s.Recipe,
		"lot":        &s.Lot,
		"class":      &s.Class,
		"code":       &s.Code,
		"view":       &s.View,
		"reference":  &s.Reference,
		"cell":       &s.Cell,
		"time_bin":   &s.Answers.Time,
		"budget_bin": &s.Answers.Budget,
	}
	for _, column := range groups {
		into = append(into, byName[column])
	}
	counters := s.Defects.Counters()
	switch table {
	case partSums:
		counters = s.Parts.Counters()
	case answerSums:
		counters = []*int64{&s.Answers.Count, &s.Answers.Late, &s.Answers.BudgetMicros}
	}
	for _, c := range counters {
		into = append(into, c)
	}
	return into
}

func (table *sumTable) query(q stats.Query, groups []string) (string, []any) {
	var s selection
	from, to := q.Range()
	s.term("step >= %s", from.Unix())
	s.term("step < %s", to.Unix())
	for i, value := range []string{q.Line, q.Station, q.Recipe, q.Lot} {
		if value != "" {
			s.term(scopeColumns[i]+" = %s", keyText(value))
		}
	}
	s.ofLines("line", q.Lines)
	columns := slices.Clone(groups)
	for _, c := range table.counters {
		columns = append(columns, "CAST(sum("+c+") AS BIGINT)")
	}
	query := "SELECT " + strings.Join(
		columns,
		", ",
	) + ", min(step), max(step) FROM " + table.name + " WHERE " + strings.Join(
		s.terms,
		" AND ",
	)
	if len(groups) > 0 {
		query += " GROUP BY " + strings.Join(groups, ", ")
	}
	all := "sum(" + strings.Join(table.counters, " + ") + ")"
	limit := maxSums + 1
	query += " HAVING " + all + " <> 0" // what a group had may have moved to another
	if table == locationSums {
		query = query + " ORDER BY " + all + " DESC, " + strings.Join(groups, ", ")
		limit = maxLocations
	}
	return fmt.Sprint(query, " LIMIT ", limit), s.args
}

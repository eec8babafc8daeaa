package store

import (
	"fmt"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/store/postgres"
)

// sumTable is a table of the statistics. Its key is that of sumScope, the node, and its own keys.
type sumTable struct {
	name string
	keys []string
	// counters pairs the counter columns with their fields. A sumDelta has the same order.
	counters     func(s *stats.Sum) []column
	counterNames []string
}

func newSumTable(name string, keys []string, counters func(*stats.Sum) []column) *sumTable {
	return &sumTable{name, keys, counters, columnNames(counters(new(stats.Sum)))}
}

var (
	partSums = newSumTable("stats_parts", nil, func(s *stats.Sum) []column {
		return partCounters(&s.Parts)
	})
	defectSums   = newSumTable("stats_defects", []string{"class", "code"}, outcomeCounters)
	locationSums = newSumTable("stats_locations", []string{"class", "view", "reference", "cell"}, outcomeCounters)
	answerSums   = newSumTable("stats_answers", []string{"time_bin", "budget_bin"}, answerCounters)
)

func partCounters(p *stats.Parts) []column {
	return []column{
		{"pass", &p.Pass},
		{"review", &p.Review},
		{"fail", &p.Fail},
		{"undetermined", &p.Undetermined},
		{"first_runs", &p.FirstRuns},
		{"first_pass", &p.FirstPass},
		{"first_good", &p.FirstGood},
		{"escaped", &p.Escaped},
		{"retested", &p.Retested},
	}
}

// outcomeCounters is indexed by outcome.
func outcomeCounters(s *stats.Sum) []column {
	return []column{
		stats.Undecided: {"undecided", &s.Defects.Undecided},
		stats.FalseCall: {"false_calls", &s.Defects.FalseCalls},
		stats.Real:      {"confirmed", &s.Defects.Real},
		stats.Missed:    {"missed", &s.Defects.Missed},
	}
}

// The indexes of answerCounters.
const (
	answerCount = iota
	answerLate
	answerBudget
)

func answerCounters(s *stats.Sum) []column {
	return []column{
		answerCount:  {"answers", &s.Answers.Count},
		answerLate:   {"late", &s.Answers.Late},
		answerBudget: {"budget_us", &s.Answers.BudgetMicros},
	}
}

// sumScope is the part of the key that all tables share.
type sumScope struct {
	step                       int64
	line, station, recipe, lot string
}

func stepOf(t time.Time) int64 { return t.Truncate(stats.Step).Unix() }

func frameScope(f *inspection.Frame, received time.Time) sumScope {
	return sumScope{stepOf(received), f.Key.Line, f.Key.Station, f.Recipe, f.Lot}
}

// sumKey is a row of a sumTable.
type sumKey struct {
	table *sumTable
	sumScope
	keys [4]any // strings and ints, as many as the table has
}

// sumDelta holds a value for each counter of a table.
type sumDelta [9]int64

// sumDeltas are changes of rows that are not written yet. The zero value is empty.
type sumDeltas map[sumKey]sumDelta

func (ds *sumDeltas) add(k sumKey, sign int64, d sumDelta) {
	if *ds == nil {
		*ds = sumDeltas{}
	}
	sum := (*ds)[k]
	for i, n := range d {
		sum[i] += sign * n
	}
	(*ds)[k] = sum
}

func (ds *sumDeltas) merge(other sumDeltas, sign int64) {
	for k, d := range other {
		ds.add(k, sign, d)
	}
}

// addDefects counts the defects of a fully loaded result.
func (ds *sumDeltas) addDefects(r *row) {
	if r.Frame.Simulated || r.duplicate {
		return
	}
	for _, d := range stats.Defects(&r.Result) {
		var delta sumDelta
		delta[d.Outcome] = 1
		scope := frameScope(&r.Frame, r.Received)
		class := keyText(d.Class)
		ds.add(sumKey{defectSums, scope, [4]any{class, keyText(d.Code)}}, 1, delta)
		if cell, ok := d.Cell(r.Image); ok {
			ds.add(
				sumKey{locationSums, scope, [4]any{class, keyText(r.Frame.View), keyText(r.Frame.Reference), cell}},
				1,
				delta,
			)
		}
	}
}

// keyText returns the part of a name that goes into a key. PostgreSQL refuses an index entry of over 2,700 bytes, and
// statistics must never make a commit fail. Invalid UTF-8 is replaced as in the stored JSON of a defect.
func keyText(s string) string {
	const limit = 256
	s = strings.Map(func(r rune) rune {
		if r == 0 || r == postgres.EscapeMarker { // stored as five bytes for each
			return '\ufffd'
		}
		return r
	}, s)
	return strings.ToValidUTF8(s[:min(len(s), limit)], "")
}

func (t *tx) writeSums(ds sumDeltas) error {
	for k, d := range ds {
		if d == (sumDelta{}) {
			continue
		}
		key := []column{
			{"step", k.step},
			{"line", keyText(k.line)},
			{"station", keyText(k.station)},
			{"recipe", keyText(k.recipe)},
			{"lot", keyText(k.lot)},
			{"node", t.w.holder},
		}
		for i, name := range k.table.keys {
			key = append(key, column{name, k.keys[i]})
		}
		counters := make([]column, len(k.table.counterNames))
		for i, name := range k.table.counterNames {
			counters[i] = column{name, d[i]}
		}

		if err := t.increment(k.table.name, key, counters); err != nil {
			return fmt.Errorf("write %s: %w", k.table.name, err)
		}
	}
	return nil
}

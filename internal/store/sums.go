package store

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
)

// sumTable is a table of the statistics. Its key is step, node, the columns of scopeColumns, and its own.
type sumTable struct {
	name     string
	keys     []string
	counters []string
	upsert   string
}

var (
	scopeColumns   = []string{"line", "station", "recipe", "lot"}
	outcomeColumns = []string{"undecided", "false_calls", "confirmed", "missed"}

	partSums = newSumTable("stats_parts", nil,
		"pass", "review", "fail", "undetermined", "first_runs", "first_pass", "first_good", "escaped", "retested")
	defectSums   = newSumTable("stats_defects", []string{"class", "code"}, outcomeColumns...)
	locationSums = newSumTable("stats_locations", []string{"class", "view", "reference", "cell"}, outcomeColumns...)
	answerSums   = newSumTable("stats_answers", []string{"time_bin", "budget_bin"}, "answers", "late", "budget_us")
)

func newSumTable(name string, keys []string, counters ...string) *sumTable {
	key := strings.Join(slices.Concat([]string{"step"}, scopeColumns, []string{"node"}, keys), ", ")
	set := make([]string, len(counters))
	for i, c := range counters {
		set[i] = fmt.Sprintf("%[1]s = %[2]s.%[1]s + excluded.%[1]s", c, name)
	}
	return &sumTable{
		name,
		keys,
		counters,
		insertInto(
			name,
			key,
			strings.Join(counters, ", "),
		) + " ON CONFLICT (" + key + ") DO UPDATE SET " + strings.Join(
			set,
			", ",
		),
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
		if r == 0 || r == 0xfdd0 { // stored as five bytes for each, see postgres.escape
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
		args := append(
			make([]any, 0, 15),
			k.step,
			keyText(k.line),
			keyText(k.station),
			keyText(k.recipe),
			keyText(k.lot),
			t.w.holder,
		)
		args = append(args, k.keys[:len(k.table.keys)]...)
		for _, n := range d[:len(k.table.counters)] {
			args = append(args, n)
		}
		if _, err := t.exec(k.table.upsert, args...); err != nil {
			return fmt.Errorf("write %s: %w", k.table.name, err)
		}
	}
	return nil
}

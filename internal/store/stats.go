package store

import (
	"fmt"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/postgres"
)

// statsTable describes a statistics table. Its primary key consists of the statsScope columns, the node's name, and the
// columns listed in `keys`.
type statsTable struct {
	name string
	keys []string
	// counters maps the table's counter columns to the fields of s. The values in a statsDelta are in the same order.
	counters     func(s *stats.Sum) []Column
	counterNames []string
}

func newStatsTable(name string, keys []string, counters func(*stats.Sum) []Column) *statsTable {
	return &statsTable{name, keys, counters, columnNames(counters(new(stats.Sum)))}
}

var (
	partStats = newStatsTable("stats_parts", nil, func(s *stats.Sum) []Column {
		return partCounters(&s.Parts)
	})
	defectStats   = newStatsTable("stats_defects", []string{"class", "code"}, outcomeCounters)
	locationStats = newStatsTable("stats_locations", []string{"class", "view", "reference", "cell"}, outcomeCounters)
	answerStats   = newStatsTable("stats_answers", []string{"time_bin", "budget_bin"}, answerCounters)
	lossStats     = newStatsTable("stats_losses", []string{"reason"}, func(s *stats.Sum) []Column {
		return []Column{{"lost", &s.Lost}}
	})
	classStats = newStatsTable("stats_classes", []string{"tool", "view", "class"}, func(s *stats.Sum) []Column {
		return []Column{{"regions", &s.Sorted.Regions}, {"images", &s.Sorted.Images}}
	})
	// lightingStats is read as a list of events, and is in no report.
	lightingStats = &statsTable{
		name:         "stats_lighting",
		keys:         []string{"camera", "at"},
		counterNames: []string{"changes"},
	}
)

func partCounters(p *stats.Parts) []Column {
	return []Column{
		{"pass", &p.Pass},
		{"review", &p.Review},
		{"fail", &p.Fail},
		{"undetermined", &p.Undetermined},
		{"first_runs", &p.FirstRuns},
		{"first_pass", &p.FirstPass},
		{"first_good", &p.FirstGood},
		{"escaped", &p.Escaped},
		{"retested", &p.Retested},
		{"freed_bad", &p.FreedBad},
	}
}

// outcomeCounters returns the columns that count defects by the outcome of their review. The slice is indexed by
// outcome.
func outcomeCounters(s *stats.Sum) []Column {
	return []Column{
		stats.Undecided: {"undecided", &s.Defects.Undecided},
		stats.FalseCall: {"false_calls", &s.Defects.FalseCalls},
		stats.Real:      {"confirmed", &s.Defects.Real},
		stats.Missed:    {"missed", &s.Defects.Missed},
	}
}

// These are the positions of the columns in the slice that answerCounters returns.
const (
	answerCount = iota
	answerLate
	answerBudget
)

func answerCounters(s *stats.Sum) []Column {
	return []Column{
		answerCount:  {"answers", &s.Answers.Count},
		answerLate:   {"late", &s.Answers.Late},
		answerBudget: {"budget_us", &s.Answers.BudgetMicros},
	}
}

// statsScope contains the key columns that all statistics tables have in common.
type statsScope struct {
	step                       int64
	line, station, recipe, lot string
}

func stepOf(t time.Time) int64 { return t.Truncate(stats.Step).Unix() }

func frameScope(f *inspection.Frame, received time.Time) statsScope {
	return statsScope{stepOf(received), f.Key.Line, f.Key.Station, f.Recipe, f.Lot}
}

// statsKey identifies a row of a statistics table.
type statsKey struct {
	table *statsTable
	statsScope
	keys [4]any // keys has one string or int for each column in table.keys.
}

// statsDelta contains the amount to add to each counter column of one statistics row.
type statsDelta [10]int64

// statsDeltas collects counter changes until they are written to the statistics tables. The zero value is ready to use.
type statsDeltas map[statsKey]statsDelta

func (ds *statsDeltas) add(k statsKey, sign int64, d statsDelta) {
	if *ds == nil {
		*ds = statsDeltas{}
	}
	sum := (*ds)[k]
	for i, n := range d {
		sum[i] += sign * n
	}
	(*ds)[k] = sum
}

func (ds *statsDeltas) merge(other statsDeltas, sign int64) {
	for k, d := range other {
		ds.add(k, sign, d)
	}
}

// addResult counts the classes and the defects of a fully loaded result.
func (ds *statsDeltas) addResult(r *resultRow) {
	if r.Frame.Simulated || r.duplicate || r.IsChallengePart {
		return
	}
	scope := frameScope(&r.Frame, r.Received)
	for c, regions := range stats.Classes(&r.Result) {
		keys := [4]any{keyText(c.Tool), keyText(r.Frame.View), keyText(c.Class)}
		ds.add(statsKey{classStats, scope, keys}, 1, statsDelta{regions, 1})
	}
	for _, d := range stats.Defects(&r.Result) {
		var delta statsDelta
		delta[d.Outcome] = 1
		class := keyText(d.Class)
		ds.add(statsKey{defectStats, scope, [4]any{class, packCode(d)}}, 1, delta)
		if cell, ok := d.Cell(r.Image); ok {
			ds.add(
				statsKey{locationStats, scope, [4]any{class, keyText(r.Frame.View), keyText(r.Frame.Reference), cell}},
				1, delta,
			)
		}
	}
}

// codeSeparator separates the three texts in the column stats_defects.code: the defect code, the image region and the
// name of the measurement.
const codeSeparator = "\t"

// packCode returns the value to store in stats_defects.code. For a failed measurement, it joins the defect code, the
// region and the measurement's name.
//
// They share a column because a separate table would add a row to each commit (ADR 0177).
func packCode(d stats.Defect) string {
	if d.Failed == (inspection.Characteristic{}) {
		return keyText(d.Code)
	}
	return keyText(d.Code) + codeSeparator + keyText(d.Failed.Region) + codeSeparator + keyText(d.Failed.Value)
}

// unpackCodes reverses packCode, splitting each row's Code into Code, Region and Value.
func unpackCodes(rows []stats.Sum) {
	for i := range rows {
		s := &rows[i]
		if !inspection.IsLimitClass(s.Class) && s.Class != inspection.ClassEdgeNotFound {
			continue
		}
		var failed string
		s.Code, failed, _ = strings.Cut(s.Code, codeSeparator)
		s.Region, s.Value, _ = strings.Cut(failed, codeSeparator)
	}
}

// keyText truncates and sanitises a name for use in a key. PostgreSQL refuses index entries over 2,700 bytes, and
// statistics must never make a commit fail. Invalid UTF-8 is replaced in the same way as in a defect's stored JSON.
func keyText(s string) string {
	const limit = 256
	s = strings.Map(func(r rune) rune {
		// Replace NUL and EscapeMarker. PostgreSQL would need them escaped, which makes them five times as long.
		if r == 0 || r == postgres.EscapeMarker {
			return '\ufffd'
		}
		return r
	}, s)
	return strings.ToValidUTF8(s[:min(len(s), limit)], "")
}

func (t *Tx) writeStats(ds statsDeltas) error {
	for k, d := range ds {
		if d == (statsDelta{}) {
			continue
		}
		key := []Column{
			{"step", k.step},
			{"line", keyText(k.line)},
			{"station", keyText(k.station)},
			{"recipe", keyText(k.recipe)},
			{"lot", keyText(k.lot)},
			{"node", t.imageNode},
		}
		for i, name := range k.table.keys {
			key = append(key, Column{name, k.keys[i]})
		}
		counters := make([]Column, len(k.table.counterNames))
		for i, name := range k.table.counterNames {
			counters[i] = Column{name, d[i]}
		}

		if err := t.Increment(k.table.name, key, counters); err != nil {
			return fmt.Errorf("write %s: %w", k.table.name, err)
		}
	}
	return nil
}

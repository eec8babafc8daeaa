package stats

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/assay-vision/assay/inspection"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

const minutes = "2006-01-02T15:04Z07:00"

func at(s string) time.Time { return must(time.Parse(minutes, s)) }

func TestLimitsMatchSciPy(t *testing.T) {
	lines := strings.Split(strings.TrimSpace(string(must(os.ReadFile("testdata/limits.csv")))), "\n")[1:]
	kinds := map[bool]int{}
	for _, line := range lines {
		var n, p, lower, upper, std float64
		must(fmt.Sscanf(line, "%g,%g,%g,%g,%g", &n, &p, &lower, &upper, &std))
		exact := n*p < 25 || n*(1-p) < 25
		if kinds[exact]++; !exact {
			lower, upper = n*p-3*std, n*p+3*std
		}
		for _, k := range []float64{math.Ceil(lower) - 1, math.Ceil(lower), math.Floor(upper), math.Floor(upper) + 1} {
			got := ControlLimits(int64(k), int64(n), p)
			if math.Abs(got.Lower-min(lower/n, p))+math.Abs(got.Upper-max(upper/n, p)) > 1e-9 ||
				got.Exact != exact || got.Beyond != (k < lower || k > upper) {
				t.Errorf("%v of %v at %v: got %+v, want %v to %v parts", k, n, p, got, lower, upper)
			}
		}
	}
	if len(kinds) != 2 {
		t.Errorf("the test values lack exact or normal limits: %v", kinds)
	}
	for _, p := range []float64{0, 1} {
		if got := ControlLimits(int64(50*p), 50, p); got != (Limits{Lower: p, Upper: p, Exact: true}) {
			t.Errorf("centre %v: got %+v", p, got)
		}
	}
}

func TestPChartCentreIsOverallFailedShare(t *testing.T) {
	r := Calendar{}.Report(Query{By: ByLot}, Sums{Rows: []Sum{
		{Key: Key{Lot: "a"}, Parts: Parts{Verdicts: Verdicts{Pass: 900, Review: 80, Undetermined: 5, Fail: 5}}},
		{Key: Key{Lot: "b"}, Parts: Parts{Verdicts: Verdicts{Pass: 5, Fail: 5}}},
	}}, time.Time{})
	if a, b := r.Groups[0].Limits, r.Groups[1].Limits; *r.Total.FailedShare != 0.01 || a.Beyond || !b.Beyond ||
		a.Upper >= b.Upper {
		t.Errorf("got centre %v, limits %+v and %+v; want 0.01, and the small lot beyond wider limits",
			*r.Total.FailedShare, a, b)
	}
	if r.Total.FalseCallShare != nil {
		t.Error("there is a share of no decided calls")
	}
}

func TestPeriods(t *testing.T) {
	const usual = "22:00 06:00 14:00"
	for _, c := range []struct {
		zone, shifts, period, now, from string
		hours                           float64
	}{
		{"Asia/Shanghai", usual, "shift", "2026-12-25T14:00+08:00", "2026-12-25T14:00+08:00", 8},
		{"Asia/Shanghai", usual, "last_shift", "2026-12-25T05:59+08:00", "2026-12-24T14:00+08:00", 8},
		{"Asia/Kolkata", usual, "shift", "2026-12-25T00:29Z", "2026-12-24T22:00+05:30", 8},
		{"Asia/Kathmandu", "", "shift", "2026-12-25T18:15Z", "2026-12-26T00:00+05:45", 24},
		{"Pacific/Kiritimati", usual, "last_day", "2026-12-25T10:00Z", "2026-12-25T00:00+14:00", 24},
		{"Europe/Berlin", usual, "shift", "2026-03-29T03:00+02:00", "2026-03-28T22:00+01:00", 7},
		{"Europe/Berlin", usual, "last_shift", "2026-10-25T06:00+01:00", "2026-10-24T22:00+02:00", 9},
		// The clocks go forward, so 02:30 does not exist on this day.
		{"Europe/Berlin", "02:30 14:30", "shift", "2026-03-29T03:00+02:00", "2026-03-29T03:00+02:00", 11.5},
		// The clocks go back, so 02:30 occurs twice on this day.
		{"Europe/Berlin", "02:30 14:30", "shift", "2026-10-25T02:10+01:00", "2026-10-25T02:30+02:00", 13},
		{"Europe/Berlin", usual, "last_week", "2026-11-02T12:00+01:00", "2026-10-20T00:00+02:00", 169},
		// The clocks go forward at midnight, so this day starts at 01:00.
		{"America/Santiago", usual, "day", "2024-09-08T12:00-03:00", "2024-09-08T01:00-03:00", 23},
		{"Australia/Lord_Howe", usual, "shift", "2024-10-06T05:00+11:00", "2024-10-05T22:00+10:30", 7.5},
	} {
		calendar := must(NewCalendar(c.zone, strings.Fields(c.shifts)))
		from, to, err := calendar.Period(c.period, at(c.now))
		if err != nil || from.Format(minutes) != c.from || to.Sub(from).Hours() != c.hours {
			t.Errorf("%+v: got %v to %v, %v", c, from, to, err)
		}
		checkHours(t, calendar, from, to)
	}
	for zone, shift := range map[string]string{"Mars/Olympus": "06:00", "UTC": "06:10", "": "6"} {
		if _, err := NewCalendar(zone, []string{shift}); err == nil {
			t.Errorf("zone %q with shift %q is accepted", zone, shift)
		}
	}
}

// checkHours builds an hourly report for a line that makes one part every Step. It checks that the rows match c's local
// hours, with no gaps or overlaps.
func checkHours(t *testing.T, c Calendar, from, to time.Time) {
	t.Helper()
	var sums Sums
	hours := map[string]int64{}
	const hour = "02T15Z07:00"
	for step := from; step.Before(to); step = step.Add(Step) {
		sums.Rows = append(sums.Rows, Sum{First: step.UTC(), Last: step.UTC(), Parts: Parts{FirstRuns: 1}})
		hours[step.Format(hour)]++
	}
	for _, g := range c.Report(Query{By: ByHour, From: from, To: to}, sums, to).Groups {
		if want := hours[g.From.Format(hour)]; !g.From.Equal(from) || g.Parts.FirstRuns != want {
			t.Errorf("got %d parts from %v, want %d from %v", g.Parts.FirstRuns, g.From, want, from)
		}
		from = g.To
	}
	if !from.Equal(to) {
		t.Errorf("the hours end at %v, want %v", from, to)
	}
}

func TestDefectOutcomes(t *testing.T) {
	j := inspection.Judgement{Defects: []inspection.Defect{
		{ID: 1, Class: "short", Called: true, Box: inspection.Box{X2: 10, Y2: 10}},
		{ID: 2, Class: "short", Called: true, Box: inspection.Box{X1: 50, X2: 60, Y2: 10}},
		{ID: 3, Class: "spur"},
	}}
	rejudgement := inspection.Judgement{
		Kind:    inspection.JudgementRejudge,
		Defects: []inspection.Defect{{ID: 1, Class: "open", Called: true}},
	}
	type ds = []inspection.Disposition
	for name, c := range map[string]struct {
		ds   ds
		want []Outcome
	}{
		"no decision":      {nil, []Outcome{Undecided, Undecided}},
		"the last wins":    {ds{{Kind: "real", DefectID: 1}, {Kind: "false_call", DefectID: 1}}, []Outcome{FalseCall, Undecided}},
		"second judgement": {ds{{Kind: "real", Judgement: 1, DefectID: 2}}, []Outcome{Undecided, Real}},
		"good cancels":     {ds{{Kind: "escape"}, {Kind: "real", DefectID: 1}, {Kind: "judged_good"}, {Kind: "real", DefectID: 2}}, []Outcome{FalseCall, Real}},
		"bad":              {ds{{Kind: "false_call", DefectID: 1}, {Kind: "judged_bad"}}, []Outcome{FalseCall, Real}},
		"held":             {ds{{Kind: "judged_good"}, {Kind: "inconclusive"}}, []Outcome{Undecided, Undecided}},
		"bulk":             {ds{{Kind: "judged_good", Bulk: "b"}}, []Outcome{Undecided, Undecided}},
		"withdrawn":        {ds{{ID: "a", Kind: "escape"}, {Kind: "withdrawn", Of: "a"}}, []Outcome{Undecided, Undecided}},
		"missed":           {ds{{Kind: "escape"}, {Kind: "real", DefectID: 3}}, []Outcome{Undecided, Undecided, Missed, Missed}},
	} {
		var got []Outcome
		for _, d := range Defects(&inspection.Result{Judgements: []inspection.Judgement{j, j, rejudgement}, Dispositions: c.ds}) {
			got = append(got, d.Outcome)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestLocationIsTheCellOfTheCentre(t *testing.T) {
	cell, _ := Defect{
		Box: inspection.Box{X1: 70, X2: 110, Y1: 470, Y2: 500},
	}.Cell(inspection.ImageInfo{Width: 640, Height: 480})
	got := Calendar{}.Report(Query{By: ByLocation}, Sums{Rows: []Sum{{Key: Key{Cell: cell}}}}, time.Time{}).Groups[0].Area
	if want := (inspection.Box{X1: 80. / 640, X2: 120. / 640, Y1: 450. / 480, Y2: 1}); *got != want {
		t.Errorf("got %v, want %v", *got, want)
	}
}

func TestP99IsNeverUnderstated(t *testing.T) {
	bin := func(n int64, took, budget time.Duration) AnswerBin {
		return AnswerBin{
			Time:         TimeBin(took),
			Budget:       TimeBin(budget),
			Count:        n,
			BudgetMicros: n * budget.Microseconds(),
		}
	}
	const ms = time.Millisecond
	for slow, want := range map[int64]float64{10: 41, 11: 131} {
		got := summarize([]AnswerBin{bin(slow, 131*ms, time.Hour), bin(1000-slow, 41*ms, 150*ms)})
		if got.P99Ms < want || got.P99Ms > 1.123*want || got.BudgetMs != 150 {
			t.Errorf("%d of 1000 are slow: got %+v, want about %v of 150 ms", slow, got, want)
		}
	}
}

package store_test

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// recordShift stores six parts with different histories. Three get PASS: one is not reviewed, one is confirmed good,
// and one turns out to be defective. Three are flagged: one is a false call, one is not reviewed, and one is repaired.
func recordShift(t *testing.T, s *store.Store) {
	for i, v := range []inspection.Verdict{inspection.Pass, inspection.Pass, inspection.Pass, inspection.Fail, inspection.Review, inspection.Fail} {
		record(t, s, storetest.Entry(uint64(i+1), v))
	}
	for seq, kind := range map[uint64]inspection.DispositionKind{2: "judged_good", 3: "escape", 4: "judged_good", 6: "judged_bad"} {
		decide(t, s, seq, kind)
	}
	retest := storetest.Entry(100, inspection.Pass)
	retest.Frame.Serial = "SN0006"
	retest.Frame.RunID = "run-2"
	retest.Image.XXH128 = strings.Repeat("1", 32)
	record(t, s, retest)
}

func wantShift(t *testing.T, s *store.Store) {
	t.Helper()
	r := report(t.Context(), t, s, stats.Query{})
	parts := stats.Parts{
		Verdicts:  stats.Verdicts{Pass: 4, Review: 1, Fail: 2},
		FirstRuns: 6,
		FirstPass: 2,
		FirstGood: 3,
		Escaped:   1,
	}
	defects := stats.Outcomes{Undecided: 1, FalseCalls: 1, Real: 1, Missed: 1}
	if f := r.Total; f.Parts != parts || f.Defects != defects || *f.FirstPassYield != 2./6 ||
		*f.YieldAfterReview != 0.5 {
		t.Fatalf("got %+v, want %+v and %+v", r, parts, defects)
	}
}

func TestStatisticsOfAShift(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	recordShift(t, s)
	wantShift(t, s)
}

func TestReviewedFrameThatJoinsARunIsNoFirstPass(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	unread := storetest.Entry(2, inspection.Fail)
	unread.Frame.Serial = ""
	unread.Frame.View = "bottom"
	record(t, s, storetest.Entry(1, inspection.Pass), unread)
	decide(t, s, 2, inspection.JudgedGood)
	_, err := s.SetSerial(t.Context(), unread.Key.ID(), "SN0001")
	noError(t, err)
	want := stats.Parts{Verdicts: stats.Verdicts{Pass: 1}, FirstRuns: 1, FirstGood: 1}
	if got := report(t.Context(), t, s, stats.Query{}).Total.Parts; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestStatisticsFilters(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	recordShift(t, s)
	step := storetest.Entry(0, inspection.Pass).Received
	for want, queries := range map[int][]stats.Query{
		2: {{Line: "L1", Station: "S1", Recipe: "board", Lot: "lot-1", Lines: []string{"x", "L1"}}, {From: step.Add(14 * time.Minute)}, {To: step.Add(1)}},
		0: {{Line: "x"}, {Station: "x"}, {Recipe: "x"}, {Lot: "x"}, {Lines: []string{"x"}}, {From: step.Add(stats.Step)}, {To: step}},
	} {
		for _, q := range queries {
			if q.From.IsZero() {
				q.From = step.Add(-time.Hour)
			}
			if q.To.IsZero() {
				q.To = step.Add(time.Hour)
			}
			if got, err := s.ReadStatistics(t.Context(), q); err != nil || len(got.Rows) != want {
				t.Errorf("%+v: got %d rows, %v; want %d", q, len(got.Rows), err, want)
			}
		}
	}
}

// The statistics must cope with very long defect class names. Those names come from a model's manifest, which does not
// limit their length.
func TestIntegrationStatisticsTakeLongNames(t *testing.T) {
	s := storetest.OpenShared(t, pgtest.Database(t), "a")
	e := storetest.Entry(1, inspection.Fail)
	d := &e.Judgement.Defects[0]
	for range 80 {
		d.Class = d.Class + rand.Text()
		d.Code = d.Code + rand.Text()
	}
	record(t, s, e)
}

func TestAnswerTimes(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	job := inspection.Job{Frame: *storetest.Entry(1, inspection.Pass).Frame, Received: time.Now().Add(-time.Second)}
	job.Deadline = job.Received.Add(time.Hour)
	for lot := range 250 { // Use enough lots that the statistics are written in several batches.
		job.Frame.Lot = fmt.Sprint(lot)
		s.ObserveAnswer(job, inspection.Answer{})
	}
	s.ObserveAnswer(job, inspection.Answer{Repeated: true})
	s.ObserveAnswer(job, inspection.Answer{Effective: inspection.EffectiveVerdict{Reason: inspection.ReasonDeadline}})
	job.Deadline = job.Received.Add(time.Millisecond)
	s.ObserveAnswer(job, inspection.Answer{})
	noError(t, s.ExecForTest(t.Context(), "ALTER TABLE stats_answers RENAME TO away"))
	if s.FlushAnswerTimes(t.Context()) == nil {
		t.Error("saving without a table succeeds")
	}
	noError(t, s.ExecForTest(t.Context(), "ALTER TABLE away RENAME TO stats_answers"))
	noError(t, s.FlushAnswerTimes(t.Context()))
	got := report(t.Context(), t, s, stats.Query{By: stats.ByStation}).Groups[0].Answers
	if got.Count != 252 || got.Late != 2 || got.P99Ms < 1000 || got.BudgetMs != 3_600_000 {
		t.Errorf("got %+v, want 2 of 252 late, and at least a second of an hour", got)
	}
}

func TestLineMetricsAreBounded(t *testing.T) {
	reg := prometheus.NewRegistry()
	s, err := store.Open(t.Context(), store.Config{Dir: t.TempDir()}, slog.New(slog.DiscardHandler), reg)
	noError(t, err)
	defer func() { noError(t, s.Close()) }()
	recordShift(t, s)
	var entries []inspection.Entry
	for seq := range uint64(1100) {
		e := storetest.Entry(1000+seq, inspection.Fail)
		e.Key.Station = fmt.Sprint("s", seq)
		e.Frame.Key = e.Key
		entries = append(entries, e)
	}
	invalid := []inspection.Entry{entries[0], {Key: storetest.Key(999), Judgement: entries[0].Judgement}}
	if s.Commit(t.Context(), invalid) == nil {
		t.Fatal("a commit that must be rolled back succeeds")
	}
	record(t, s, entries...)
	families, err := reg.Gather()
	noError(t, err)
	got := map[string][2]int{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			got[f.GetName()] = [2]int{len(f.GetMetric()), got[f.GetName()][1] + int(m.GetCounter().GetValue())}
		}
	}
	for name, want := range map[string][2]int{
		"parts":           {4 * 251, 1107},
		"first_runs":      {251, 1106},
		"first_pass":      {251, 3},
		"defects_called":  {1001, 1103},
		"defects_decided": {3 * 1001, 3},
	} {
		if name = "assay_line_" + name + "_total"; got[name] != want {
			t.Errorf("%s: got series and sum %v, want %v", name, got[name], want)
		}
	}
}

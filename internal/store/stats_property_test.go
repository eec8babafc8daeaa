package store_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

type failer interface {
	Fatalf(format string, args ...any)
}

func check(t failer, err error, allowed ...error) {
	for _, a := range append(allowed, nil) {
		if errors.Is(err, a) {
			return
		}
	}
	t.Fatalf("%v", err)
}

// report returns the statistics for q, with its time range widened to include all results.
func report(ctx context.Context, t failer, s *store.Store, q stats.Query) stats.Report {
	q.From = time.Unix(0, 0)
	q.To = time.Unix(1<<33, 0)
	sums, err := s.ReadStatistics(ctx, q)
	check(t, err)
	return stats.Calendar{}.Report(q, sums, time.Time{})
}

// figures contains statistics in a flat form that is easy to compare. Each key has the form "DIMENSION GROUP COUNTER".
// Counts of zero are omitted.
type figures map[string]int64

func (f figures) add(by stats.Dimension, k stats.Key, at time.Time, counter string, n int64) {
	group := map[stats.Dimension]any{
		stats.ByHour:     at.Unix() / 3600,
		stats.ByLot:      k.Lot,
		stats.ByLine:     k.Line,
		stats.ByStation:  k.Station,
		stats.ByRecipe:   k.Recipe,
		stats.ByClass:    k.Class + k.Code,
		stats.ByLocation: fmt.Sprint(k.Station, k.Class, k.View, k.Cell),
	}[by]
	if n != 0 {
		f[fmt.Sprintln(by, group, counter)] += n
	}
}

// dimensions lists the ways in which a report can be grouped. The groupings that count parts come before those that
// count defects.
var dimensions = []stats.Dimension{
	stats.ByHour,
	stats.ByLot,
	stats.ByLine,
	stats.ByStation,
	stats.ByRecipe,
	stats.ByClass,
	stats.ByLocation,
}

// wantRecount counts a production line's parts and results one by one, and checks that the stored statistics agree. An
// empty name selects all lines.
func wantRecount(ctx context.Context, t failer, s *store.Store, line string) {
	got, want := figures{}, figures{}
	for _, by := range dimensions {
		for _, g := range report(ctx, t, s, stats.Query{By: by, Line: line}).Groups {
			p := g.Parts
			for name, n := range map[string]int64{
				"PASS":         p.Pass,
				"REVIEW":       p.Review,
				"FAIL":         p.Fail,
				"UNDETERMINED": p.Undetermined,
				"first":        p.FirstRuns,
				"first pass":   p.FirstPass,
				"first good":   p.FirstGood,
				"escaped":      p.Escaped,
			} {
				got.add(by, g.Key, g.From, name, n)
			}
			for outcome, n := range g.Defects.Counters() {
				got.add(by, g.Key, g.From, fmt.Sprint("outcome ", outcome), *n)
			}
		}
	}
	wantListedLosses(ctx, t, s, line, stats.ByReason)
	wantListedLosses(ctx, t, s, line, stats.ByNamedReason)
	results := map[inspection.ResultID]inspection.Result{}
	for q, more := (inspection.Query{Line: line}), true; more; {
		page, err := s.List(ctx, q)
		check(t, err)
		for _, r := range page.Results {
			results[r.ID] = r
		}
		q.Cursor = page.Next
		more = page.Next != ""
	}
	for q, more := (trace.RunQuery{Line: line}), true; more; {
		page, err := s.ListRuns(ctx, q)
		check(t, err)
		for _, run := range page.Runs {
			want.addPart(run, results)
		}
		q.Cursor = page.Next
		more = page.Next != ""
	}
	for _, r := range results {
		duplicate, err := s.NumberForTest(ctx, fmt.Sprint("SELECT duplicate FROM results WHERE n = ", r.Number))
		if check(t, err); duplicate == 0 {
			want.addDefects(r)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("the sums differ from a recount (-recount +sums):\n%s", diff)
	}
}

// wantListedLosses checks that every lost part has a recorded reason, and is listed under that reason.
func wantListedLosses(ctx context.Context, t failer, s *store.Store, line string, by stats.Dimension) {
	r := report(ctx, t, s, stats.Query{By: by, Line: line})
	parts := r.Total.Parts
	counts := map[stats.Loss]int64{stats.GoodStopped: parts.FirstGood - parts.FirstPass}
	counts[stats.BadPassed] = parts.Escaped + parts.FreedBad
	for _, g := range r.Groups {
		counts[g.Reason] = g.Lost
	}
	for reason, n := range counts {
		page, err := s.ListLostParts(ctx, trace.RunQuery{Line: line, Limit: 1000}, reason, by == stats.ByNamedReason)
		if check(t, err); int64(len(page.Results)) != min(n, 1000) {
			t.Fatalf("%s: %d parts are counted, and %d are listed", reason, n, len(page.Results))
		}
	}
	// Look at the table too, because a report would hide an excess.
	sum, err := s.NumberForTest(ctx,
		"SELECT CAST(coalesce(sum(lost), 0) AS BIGINT) FROM stats_losses WHERE '"+line+"' IN ('', line)")
	if check(t, err); sum != r.Total.Parts.Lost() {
		t.Fatalf("the reasons add up to %d, but %d parts are lost", sum, r.Total.Parts.Lost())
	}
}

func (f figures) addPart(run trace.Run, results map[inspection.ResultID]inspection.Result) {
	byModel := run.Complete
	good := run.Ordinal == 1 && run.OwnVerdict() == inspection.Pass
	for _, v := range run.Views {
		for _, id := range v.Results {
			byModel = byModel &&
				inspection.Effective(results[id].Judgements, results[id].Announced, nil).Verdict == inspection.Pass
		}
	}
	for name, is := range map[string]bool{
		run.OwnVerdict().String(): true,
		"first":                   run.Ordinal == 1,
		"first good":              good,
		"first pass":              good && byModel,
		"escaped":                 byModel && run.OwnVerdict() == inspection.Fail,
	} {
		for _, by := range dimensions[:5] {
			if is && (run.Complete || run.Closed) {
				f.add(
					by,
					stats.Key{Line: run.Line, Station: run.Station, Recipe: run.Recipe, Lot: run.Lot},
					run.First,
					name,
					1,
				)
			}
		}
	}
}

func (f figures) addDefects(r inspection.Result) {
	for _, d := range stats.Defects(&r) {
		cell, located := d.Cell(r.Image)
		k := stats.Key{
			Line:    r.Frame.Key.Line,
			Station: r.Frame.Key.Station,
			Recipe:  r.Frame.Recipe,
			Lot:     r.Frame.Lot,
			Class:   d.Class,
			Code:    d.Code,
			View:    r.Frame.View,
			Cell:    cell,
		}
		for _, by := range dimensions {
			if located || by != stats.ByLocation {
				f.add(by, k, r.Received, fmt.Sprint("outcome ", d.Outcome), 1)
			}
		}
	}
}

func oneOf[T any](rt *rapid.T, label string, values ...T) T {
	return rapid.SampledFrom(values).Draw(rt, label)
}

// randomFrame returns a random frame. It is received shortly before or after the start of an hour, to test the
// boundaries of hourly statistics.
func randomFrame(rt *rapid.T, line string, seq uint64) inspection.Entry {
	e := storetest.Entry(seq,
		oneOf(rt, "verdict", inspection.Pass, inspection.Fail, inspection.Review, inspection.Undetermined))
	e.Key.Line = line
	e.Key.Station = oneOf(rt, "station", "S1", "S1", "S1", "S2")
	e.Received = e.Received.Add(oneOf[time.Duration](rt, "second", -10, 0, 70, 1000) * time.Second)
	e.Image.XXH128 = fmt.Sprintf("%032d", oneOf(rt, "image", seq, seq, 0))
	e.Part.Views = oneOf(rt, "views", nil, nil, []string{"top", "bottom"})
	e.Simulated = oneOf(rt, "simulated", false, false, false, false, false, true)
	f := e.Frame
	f.Key = e.Key
	f.Simulated = e.Simulated
	f.View = oneOf(rt, "view", "top", "bottom")
	f.Lot = oneOf(rt, "lot", "", "a", "b")
	f.Serial = oneOf(rt, "serial", line, "")
	f.RunID = oneOf(rt, "run", "", "", line+"1", line+"2")
	return e
}

// randomChange applies one random operation to frame e, such as storing it or recording a disposition. The frame need
// not be stored yet.
func randomChange(ctx context.Context, rt *rapid.T, s *store.Store, e inspection.Entry, step int) (err error) {
	d := inspection.Disposition{ID: fmt.Sprint(step), Operator: "ann"}
	late := storetest.Judgement(inspection.Fail)
	late.Kind = inspection.JudgementLate
	late.Defects[0].Class = []string{"short", "open"}[step%2]
	what := oneOf(rt, "what", "judged_good", "serial", "frame", "false_call", "judged_bad", "late", "part", "withdrawn",
		"escape", "real", "inconclusive", "announce", "drop", "close")
	switch what {
	case "frame":
		return s.Commit(ctx, []inspection.Entry{e})
	case "late":
		return s.Commit(ctx, []inspection.Entry{e, {Key: e.Key, Judgement: &late}})
	case "announce":
		a := inspection.Announcement{Verdict: inspection.Fail, Source: inspection.SourceCamera}
		return s.Commit(ctx, []inspection.Entry{{Key: e.Key, Received: e.Received, Announcement: &a}})
	case "drop":
		gap := inspection.Gap{
			Key:       e.Key,
			First:     e.Key.Seq,
			Last:      e.Key.Seq,
			Serial:    e.Frame.Serial,
			Simulated: e.Simulated,
		}
		return s.Commit(ctx, []inspection.Entry{{Key: e.Key, Received: e.Received, Gap: &gap}})
	case "close":
		_, err = s.CloseRuns(ctx)
	case "serial":
		_, err = s.SetSerial(ctx, e.Key.ID(), e.Key.Line)
	case "part":
		d.Kind = oneOf(rt, "kind", inspection.JudgedGood, inspection.JudgedBad)
		_, err = s.DisposePart(ctx, e.Key.ID(), d)
	default:
		d.Kind = inspection.DispositionKind(what)
		d.DefectID = map[string]int{"real": 1, "false_call": 1}[what]
		if what == "real" {
			d.Class = oneOf(rt, "class", "污渍", "open", "")
		}
		if r, _ := s.Get(ctx, e.Key.ID()); what == "withdrawn" && len(r.Dispositions) > 0 {
			d.Of = r.Dispositions[len(r.Dispositions)-1].ID
		}
		_, err = s.Dispose(ctx, e.Key.ID(), d)
	}
	return err
}

// statisticsMatchRecount makes random changes, and checks that the stored statistics still match the actual rows. Each
// round uses a new production line, so that the rounds can share a database.
func statisticsMatchRecount(t *testing.T, nodes ...*store.Store) {
	ctx := t.Context()
	round := 0
	s := nodes[0]
	rapid.Check(t, func(rt *rapid.T) {
		round++
		line := fmt.Sprint("L", round)
		var frames []inspection.Entry
		for seq := range uint64(4) {
			frames = append(frames, randomFrame(rt, line, seq+1))
		}
		check(rt, s.Commit(ctx, frames[:3]))
		for step := range 10 {
			check(rt, randomChange(ctx, rt, nodes[step%len(nodes)], frames[oneOf(rt, "frame", 0, 3, 1, 2)], step),
				inspection.ErrNotFound, inspection.ErrInvalid, inspection.ErrRefused)
		}
		wantRecount(ctx, rt, s, line)
	})
	wantRecount(ctx, t, s, "")
}

func TestStatisticsMatchRecount(t *testing.T) {
	if testing.Short() {
		t.Skip("plays many scenarios")
	}
	statisticsMatchRecount(t, storetest.Open(t, t.TempDir()))
}

func TestIntegrationStatisticsMatchRecount(t *testing.T) {
	db := pgtest.Database(t)
	statisticsMatchRecount(t, storetest.OpenShared(t, db, "a"), storetest.OpenShared(t, db, "b"))
}

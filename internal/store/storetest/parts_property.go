package storetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
)

// partsAgree records random events, and then checks these invariants:
//   - A part's verdict follows from its frames.
//   - Each frame belongs to exactly one part.
//   - At each station, exactly one run determines a serial's verdict.
//   - Filtered lists return exactly the matching parts.
func partsAgree(t *testing.T, s Store) {
	round := 0
	rapid.Check(t, func(rt *rapid.T) {
		round++
		lot := fmt.Sprintf("agree-%d", round)
		keys := recordRandomLot(t.Context(), rt, s, lot)
		runs := allParts(rt, s, trace.RunQuery{Lot: lot, Limit: rapid.IntRange(1, 4).Draw(rt, "page")})
		of := map[inspection.ResultID]int{}
		counts := map[string]int{}
		for _, run := range runs {
			checkFramesOfPart(t.Context(), rt, s, run, of)
			if !run.Replaced && run.Serial != "" {
				counts[run.Station+run.Serial]++
				got, err := interlocktest.DecidingRun(t.Context(), s, run.Line, run.Station, run.Serial)
				if err != nil || got.ID != run.ID {
					rt.Fatalf("the latest run is %s, %v; want %s, which none replaced", got.ID, err, run.ID)
				}
			}
		}
		checkDefectsStand(rt, runs)
		for who, n := range counts {
			if n != 1 {
				rt.Fatalf("%d runs of %s count, want one", n, who)
			}
		}
		for _, k := range keys {
			if of[k.ID()] != 1 {
				rt.Fatalf("frame %s is in %d parts, want one", k, of[k.ID()])
			}
		}
		checkPartFilter(rt, s, lot, runs)
	})
}

// recordRandomLot stores random frames for one production lot, and returns their keys. It also updates some of the
// stored frames, by adding a late judgement or a serial number.
func recordRandomLot(ctx context.Context, rt *rapid.T, s Store, lot string) []inspection.FrameKey {
	var keys []inspection.FrameKey
	for range rapid.IntRange(1, 10).Draw(rt, "steps") {
		if len(keys) > 0 && rapid.IntRange(0, 3).Draw(rt, "evidence") == 0 {
			j := Judgement(
				rapid.SampledFrom([]inspection.Verdict{inspection.Pass, inspection.Review, inspection.Fail}).
					Draw(rt, "late"),
			)
			j.Kind = inspection.JudgementLate
			if err := s.Append(ctx, rapid.SampledFrom(keys).Draw(rt, "key"), j); err != nil {
				rt.Fatal(err)
			}
			continue
		}
		e := inPart(shot{
			station: rapid.SampledFrom([]string{"S1", "S2"}).Draw(rt, "station"),
			serial:  lot + rapid.SampledFrom([]string{"A", "B"}).Draw(rt, "serial"),
			run:     rapid.SampledFrom([]string{"", "", lot + "1", lot + "2"}).Draw(rt, "run"),
			view:    rapid.SampledFrom([]string{"top", "bottom"}).Draw(rt, "view"),
			second:  rapid.IntRange(0, 70).Draw(rt, "second"),
			views:   rapid.SampledFrom([][]string{nil, {"top", "bottom"}}).Draw(rt, "views"),
			verdict: rapid.SampledFrom([]inspection.Verdict{inspection.Pass, inspection.Pass, inspection.Review, inspection.Fail}).
				Draw(rt, "verdict"),
		})
		e.Frame.Lot = lot
		keys = append(keys, e.Key)
		serial := e.Frame.Serial
		unread := rapid.IntRange(0, 2).Draw(rt, "unread") == 0
		if unread {
			e.Frame.Serial = ""
		}
		if err := s.Commit(ctx, []inspection.Entry{e}); err != nil {
			rt.Fatal(err)
		}
		if unread && rapid.IntRange(0, 3).Draw(rt, "read later") > 0 {
			key := rapid.SampledFrom(keys).Draw(rt, "of")
			run, err := s.SetSerial(ctx, key.ID(), serial)
			if err == nil && run.Serial != serial || err != nil && !errors.Is(err, inspection.ErrExists) {
				rt.Fatalf("the serial of %s is %s: got %+v, %v", key, serial, run, err)
			}
		}
	}
	return keys
}

// checkFramesOfPart checks that a part's verdict and identity agree with its frames. It also increments of[id] for each
// frame.
func checkFramesOfPart(ctx context.Context, rt *rapid.T, s Store, run trace.Run, of map[inspection.ResultID]int) {
	var verdicts []inspection.Verdict
	for _, v := range run.Views {
		for _, id := range v.Results {
			of[id]++
			r, err := s.Get(ctx, id)
			if err != nil || r.Frame.View != v.View || r.Frame.Serial != run.Serial ||
				r.Frame.Key.Station != run.Station ||
				r.Frame.RunID != "" && r.Frame.RunID != run.RunID {
				rt.Fatalf("frame %s of part %+v is %+v, %v", id, run, r.Frame, err)
			}
			verdicts = append(verdicts, r.Effective.Verdict)
		}
	}
	if !run.Complete {
		verdicts = append(verdicts, inspection.Undetermined)
	}
	want := inspection.Strictest(verdicts...)
	if run.OwnVerdict() != want || run.Frames() != len(verdicts)-map[bool]int{true: 0, false: 1}[run.Complete] {
		rt.Fatalf(
			"part %s is %s of %d frames, its frames make %s of %v",
			run.ID,
			run.Verdict,
			run.Frames(),
			want,
			verdicts,
		)
	}
}

// checkDefectsStand checks that a part's final verdict reflects the defects from all of its runs. It assumes that there
// were no repairs or dispositions.
func checkDefectsStand(rt *rapid.T, runs []trace.Run) {
	for _, run := range runs {
		want := run.OwnVerdict()
		for _, other := range runs {
			for _, v := range other.Views {
				// Defects from other stations count too.
				if other.Serial == run.Serial {
					want = inspection.Strictest(want, v.Verdict())
				}
			}
		}
		if run.Serial != "" && !run.Replaced && run.Verdict != want {
			rt.Fatalf("part %s is %s, the runs of its serial make %s", run.ID, run.Verdict, want)
		}
	}
}

// checkPartFilter checks a random filter against all parts of a lot.
func checkPartFilter(rt *rapid.T, s Store, lot string, runs []trace.Run) {
	q := trace.RunQuery{
		Lot:     lot,
		Station: rapid.SampledFrom([]string{"", "S1"}).Draw(rt, "of station"),
		Serial:  rapid.SampledFrom([]string{"", lot + "A"}).Draw(rt, "of serial"),
		Verdicts: rapid.SampledFrom([][]inspection.Verdict{nil, {inspection.Pass}, {inspection.Fail, inspection.Review}}).
			Draw(rt, "of verdicts"),
		Limit: 2,
	}
	want := slices.DeleteFunc(slices.Clone(runs), func(run trace.Run) bool {
		return q.Station != "" && run.Station != q.Station || q.Serial != "" && run.Serial != q.Serial ||
			q.Verdicts != nil && !slices.Contains(q.Verdicts, run.Verdict)
	})
	got := allParts(rt, s, q)
	if !slices.EqualFunc(got, want, func(a, b trace.Run) bool { return a.ID == b.ID }) {
		rt.Fatalf("%+v: got %d parts, want %d", q, len(got), len(want))
	}
}

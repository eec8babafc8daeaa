package store_test

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// askEverywhere asks the interlock about a part on the line L1, and returns an error if a list gives another answer.
// The tests of the interlock's rules use it, so that each of their cases also tests the lists.
func askEverywhere(s *store.Store, station, serial string) (d interlock.Decision, err error) {
	for range 3 { // In a cluster, the answer may change between two reads.
		if d, err = interlocktest.Ask(background, s, "L1", station, serial); err != nil {
			return d, err
		}
		if err = compareLists(s.WithRefusals(), d); err == nil {
			break
		}
	}
	return d, err
}

func compareLists(s store.RefusalReader, d interlock.Decision) error {
	run := d.Run()
	want := d.AsRefusal()
	if run.Carrier && d.Problem().Code == "PART_REQUESTED_AGAIN" {
		return nil // The new request is about the carrier's next part.
	}
	part, err := s.GetRun(background, run.ID)
	if err != nil || !reflect.DeepEqual(part.Refusal, want) {
		return fmt.Errorf("the run says %+v (%w), but the interlock %+v", part.Refusal, err, want)
	}
	for _, stopped := range []bool{true, false} {
		q := inspection.Query{Line: run.Line, Station: run.Station, Serial: run.Serial, Stopped: &stopped, Limit: 1000}
		page, err := s.List(background, q)
		isListed := slices.ContainsFunc(page.Results, func(r inspection.Result) bool {
			return r.ID == run.ID && reflect.DeepEqual(r.Refusal, want)
		})
		if err != nil || isListed != (stopped == (want != nil)) {
			return fmt.Errorf("with stopped = %v, the frame is listed: %v (%w), but the interlock says %+v",
				stopped, isListed, err, want)
		}
	}
	return nil
}

func inLot(e *inspection.Entry) { e.Frame.Lot = "LOT" }

// wantStopped checks that the lists, the statistics and the lot all have the same stopped parts at FINAL.
func (f *factory) wantStopped(want ...string) {
	f.t.Helper()
	s := f.s.WithRefusals()
	var listed []string
	q := trace.RunQuery{Line: "L1", Station: "FINAL", Lot: "LOT", Stopped: new(true), Limit: 1}
	for more := true; more; more = q.Cursor != "" {
		page, err := s.ListRuns(background, q)
		f.must(err)
		for _, run := range page.Runs {
			listed = append(listed, run.Serial)
		}
		q.Cursor = page.Next
	}
	if slices.Sort(listed); !slices.Equal(listed, want) {
		f.t.Fatalf("the stopped parts are %q, want %q", listed, want)
	}
	frames, err := s.ListLostParts(background, trace.RunQuery{Lot: "LOT"}, stats.PartStopped, true)
	f.must(err)
	all := stats.Query{By: stats.ByStation, Lot: "LOT", From: time.Unix(0, 0), To: time.Now().Add(time.Hour)}
	sums, err := s.ReadStatistics(background, all)
	f.must(err)
	report := stats.Calendar{}.Report(all, sums, time.Now())
	lot, err := s.ReadLotObstacles(background, "L1", "LOT")
	f.must(err)
	counts := []int64{int64(len(frames.Results)), *report.Total.Stopped, *report.Groups[0].Stopped, lot.Stopped}
	if slices.Min(counts) != int64(len(want)) || slices.Max(counts) != int64(len(want)) {
		f.t.Fatalf("the frames, the total, the station and the lot count %v, want %d", counts, len(want))
	}
}

func countsAndListsHaveTheSameParts(f *factory) {
	f.inspect("FINAL", "good", good, inLot)
	f.wantStopped()
	f.inspect("AOI", "elsewhere", bad)
	first := f.inspect("FINAL", "elsewhere", good, inLot)
	f.inspect("FINAL", "elsewhere", good, inLot)
	f.must(f.decide(f.inspect("FINAL", "held", good, inLot), inspection.Inconclusive, 0))
	f.inspect("FINAL", "later", good, inLot)
	f.inspect("FINAL", "later", bad) // This run has no lot, but its part belongs to one.
	f.inspect("FINAL", "repaired", bad, inLot)
	f.repair("repaired", "")
	f.inspect("FINAL", "repaired", good, inLot)
	f.wantStopped("elsewhere", "held", "later")
	if r, err := f.s.WithRefusals().Get(background, first.ID()); err != nil || r.Refusal == nil {
		f.t.Fatalf("the frame of a replaced run has the refusal %v (%v), want that of its part", r.Refusal, err)
	}

	f.inspect("FINAL", "waiting", good, inLot, asView("w", "top"))
	f.wantStopped("elsewhere", "held", "later")
	if lot, err := f.s.ReadLotObstacles(background, "L1", "LOT"); err != nil || lot.Unknown != 1 {
		f.t.Fatalf("got %+v (%v), want one unknown part", lot, err)
	}
	period := inspection.UnobservedPeriod{Key: storetest.Key(1), From: time.Now(), Duration: time.Second, Lot: "LOT"}
	period.Reason = inspection.UnobservedImage
	f.must(f.s.Commit(background, []inspection.Entry{{Key: period.Key, Unobserved: &period}}))
	if lot, err := f.s.ReadLotObstacles(background, "L1", "LOT"); err != nil || lot.Unobserved != 1 {
		f.t.Fatalf("got %+v (%v), want one unobserved period", lot, err)
	}
}

func aLaterSettingCounts(f *factory) {
	f.makeIndependent("L1/FINAL")
	f.inspect("AOI", "A", bad)
	f.inspect("FINAL", "A", good, inLot)
	f.inspect("FINAL", "Kein-Code", good, inLot)
	f.wantStopped()
	f.s.SetPartRules(store.PartRules{NoRead: []string{"KEIN CODE"}})
	f.wantStopped("A", "Kein-Code")
	f.makeIndependent("L1/FINAL")
	f.wantStopped()
	f.must(f.s.ChangeMode(background, modeChange("FINAL", inspection.ModeSetup)))
	f.wantStopped("A", "Kein-Code")
}

func anotherProductIsAnotherPart(f *factory) {
	f.countSerialsPerProduct()
	f.inspect("FINAL", "1", good, inLot, withGTIN("111"))
	f.inspect("FINAL", "1", bad, withGTIN("222"))
	f.wantStopped()
	f.inspect("FINAL", "2", bad, inLot, withGTIN("111"))
	f.inspect("FINAL", "2", good, inLot, withGTIN("222"))
	f.inspect("FINAL", "2", bad, inLot, withGTIN("333"))
	f.wantStopped("2", "2")
}

func replacedRunsFollowTheirOwnPart(f *factory) {
	for _, serial := range []string{"A", "B", "C"} {
		f.inspect("FINAL", serial, good)
	}
	f.inspect("FINAL", "A", bad)
	f.inspect("FINAL", "B", good)
	f.inspect("FINAL", "C", bad)
	page, err := f.s.WithRefusals().ListRuns(background, trace.RunQuery{})
	f.must(err)
	var got []string
	for _, run := range page.Runs {
		if run.Refusal != nil {
			got = append(got, run.Serial+" for "+run.Refusal.Problem.Params["serial"])
		}
	}
	slices.Sort(got)
	if want := []string{"A for A", "A for A", "C for C", "C for C"}; !slices.Equal(got, want) {
		f.t.Fatalf("the stopped runs are %q, want %q", got, want)
	}
}

func testStoppedParts(t *testing.T, open func(*testing.T) *store.Store) {
	for name, scenario := range map[string]func(*factory){
		"counts and lists have the same parts":        countsAndListsHaveTheSameParts,
		"a setting that came after the part counts":   aLaterSettingCounts,
		"a serial of another product is another part": anotherProductIsAnotherPart,
		"replaced runs follow their own part":         replacedRunsFollowTheirOwnPart,
	} {
		t.Run(name, func(t *testing.T) { scenario(&factory{t: t, s: open(t)}) })
	}
}

func TestStoppedParts(t *testing.T) {
	testStoppedParts(t, func(t *testing.T) *store.Store { return storetest.Open(t, t.TempDir()) })
}

func TestIntegrationStoppedParts(t *testing.T) {
	t.Parallel()
	testStoppedParts(t, func(t *testing.T) *store.Store { return storetest.OpenShared(t, pgtest.Database(t), "a") })
}

func TestStoreRefusesTheFilterThatItCannotApply(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	_, ofResults := s.List(t.Context(), inspection.Query{Stopped: new(true)})
	_, ofRuns := s.ListRuns(t.Context(), trace.RunQuery{Stopped: new(true)})
	if !errors.Is(ofResults, inspection.ErrInvalid) || !errors.Is(ofRuns, inspection.ErrInvalid) {
		t.Errorf("got %v, want ErrInvalid twice", cmp.Or(ofResults, ofRuns))
	}
}

package store_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// crate returns a passed frame with one region for each class.
func crate(seq uint64, classes ...string) inspection.Entry {
	e := storetest.Entry(seq, inspection.Pass)
	e.Judgement.Regions = nil
	for i, class := range classes {
		e.Judgement.Regions = append(e.Judgement.Regions, inspection.RegionResult{
			Name:    fmt.Sprint("bottle-", i),
			Tool:    "kind",
			Verdict: inspection.Pass,
			Values:  []inspection.Value{{Name: inspection.ValueClass, Text: class}},
		})
	}
	return e
}

func classesAreCounted(t *testing.T, a, b *store.Store) {
	want := func(lot string, counts map[string]stats.ClassCounts) {
		t.Helper()
		got := map[string]stats.ClassCounts{}
		for _, g := range report(t.Context(), t, a, stats.Query{By: stats.ByPartClass, Lot: lot}).Groups {
			got[g.Class] = g.Sorted
		}
		if !maps.Equal(got, counts) {
			t.Errorf("lot %q: got %v, want %v", lot, got, counts)
		}
	}
	loose := crate(2, "banana", "cherry")
	loose.Frame.Lot = "loose"
	belt := inspection.RegionResult{Name: "bottle", Tool: "kind", Verdict: inspection.Pass}
	for i, g := range loose.Judgement.Regions {
		belt.Objects = append(belt.Objects, inspection.ObjectResult{Number: i + 1, Values: g.Values})
	}
	loose.Judgement.Regions = []inspection.RegionResult{belt}

	unsure := crate(3, inspection.ClassUnsure)
	unsure.Judgement.Verdict = inspection.Review
	unsure.Judgement.Regions[0].Verdict = inspection.Review
	unsure.Judgement.Defects = []inspection.Defect{
		{
			ID:      1,
			Class:   inspection.ClassUnsure,
			Region:  "bottle-0",
			Tool:    "kind",
			Called:  true,
			Verdict: inspection.Review,
		},
	}
	dark := crate(4, "cherry")
	dark.Judgement.Verdict = inspection.Undetermined
	dark.Judgement.Source = inspection.SourceRule

	record(t, a, crate(1, "banana", "banana", "cherry"), unsure, dark)
	record(t, b, loose, crate(1, "banana", "banana", "cherry")) // The first frame was sent to both nodes.
	want("loose", map[string]stats.ClassCounts{"banana": {Regions: 1, Images: 1}, "cherry": {Regions: 1, Images: 1}})
	want(
		"",
		map[string]stats.ClassCounts{
			"banana": {Regions: 3, Images: 2},
			"cherry": {Regions: 2, Images: 2},
			"unsure": {Regions: 1, Images: 1},
		},
	)

	given := inspection.Disposition{ID: "d", Kind: inspection.FalseCall, DefectID: 1, Operator: "ann"}
	given.Class = "cherry"
	given.ClassNumber = 2
	_, err := b.Dispose(t.Context(), unsure.Key.ID(), given)
	noError(t, err)
	want("", map[string]stats.ClassCounts{"banana": {Regions: 3, Images: 2}, "cherry": {Regions: 3, Images: 3}})
}

func TestClassesAreCounted(t *testing.T)            { onOneNode(t, classesAreCounted) }
func TestIntegrationClassesAreCounted(t *testing.T) { onTwoNodes(t, classesAreCounted) }

func freedBadPartsAreCounted(t *testing.T, a, b *store.Store) {
	step := 0
	dispose := func(seq uint64, kinds ...inspection.DispositionKind) {
		t.Helper()
		for _, kind := range kinds {
			step++
			d := inspection.Disposition{ID: fmt.Sprint(step), Kind: kind, Operator: "ann"}
			if kind == inspection.Withdrawn {
				d.Of = fmt.Sprint(step - 1)
			}
			_, err := b.Dispose(t.Context(), storetest.Key(seq).ID(), d)
			noError(t, err)
		}
	}
	const good, bad = inspection.JudgedGood, inspection.JudgedBad
	record(t, a, storetest.Entry(1, inspection.Pass))
	dispose(1, bad)
	for seq := uint64(2); seq <= 5; seq++ {
		record(t, a, storetest.Entry(seq, inspection.Review))
	}
	dispose(2, good, inspection.Escape)
	dispose(3, good, inspection.Withdrawn, bad) // The operator has undone a slip.
	dispose(4, bad)
	dispose(5, good, bad, inspection.Withdrawn)
	// Each of these two parts has two stopped views. Only the first part had both of them freed.
	for seq := uint64(6); seq <= 9; seq++ {
		e := storetest.Entry(seq, inspection.Review)
		e.Part.Views = []string{"top", "bottom"}
		e.Frame.View = e.Part.Views[seq%2]
		e.Frame.Serial = fmt.Sprint("pair-", seq/2)
		e.Image.XXH128 = fmt.Sprintf("%032d", seq)
		record(t, a, e)
	}
	dispose(6, good)
	dispose(7, good, bad)
	dispose(8, good, bad)

	if got := report(t.Context(), t, a, stats.Query{}).Total.Parts; got.Escaped != 1 || got.FreedBad != 2 {
		t.Errorf("got %+v, want one escaped part and two freed ones", got)
	}
	page, err := a.ListLostParts(t.Context(), trace.RunQuery{Line: "L1"}, stats.BadPassed, false)
	noError(t, err)
	var listed []uint64
	for _, r := range page.Results {
		listed = append(listed, r.Frame.Key.Seq)
	}
	if !slices.Equal(listed, []uint64{7, 2, 1}) {
		t.Errorf("got the frames %v, want 7, 2 and 1", listed)
	}
}

func TestFreedBadPartsAreCounted(t *testing.T)            { onOneNode(t, freedBadPartsAreCounted) }
func TestIntegrationFreedBadPartsAreCounted(t *testing.T) { onTwoNodes(t, freedBadPartsAreCounted) }

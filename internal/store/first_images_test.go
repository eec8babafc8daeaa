package store_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestPartsCountOnce(t *testing.T) { testPartsCountOnce(t, store.Config{}) }

func TestIntegrationPartsCountOnce(t *testing.T) { testPartsCountOnce(t, sharedConfig(t)) }

func testPartsCountOnce(t *testing.T, cfg store.Config) {
	s := openWith(t, cfg, nil)
	s.SetPartRules(store.PartRules{Carriers: []string{"L1/pallets"}})
	var want []string
	for i, image := range []struct {
		station, serial, run string
		// `values` lists the image's measurements, one letter each. `counts` lists the measurements that must appear in
		// the statistics.
		values, counts string
		refused        bool
	}{
		{"S1", "A", "1", "d", "", true},
		{"S1", "A", "1", "d", "d", false},
		{"S1", "A", "1", "d", "", false},
		{"S1", "B", "2", "d", "d", false},
		{"S1", "A", "3", "dw", "w", false}, // Part A is inspected again. Only the new measurement "w" counts.
		// Measurement "d" is valid and counts, although another region of the image could not be judged.
		{"S1", "C", "8", "d", "d", true},
		{"S1", "C", "9", "d", "", false},
		{"S2", "A", "4", "d", "d", false},
		{"S1", "", "5", "d", "d", false},
		{"S1", "", "5", "d", "", false},
		{"S1", "", "", "d", "d", false},
		{"S1", "", "", "d", "d", false},
		{"pallets", "P", "6", "d", "d", false},
		{"pallets", "P", "6", "d", "", false},
		{"pallets", "P", "7", "d", "d", false},
	} {
		e := storetest.RunEntry(uint64(i+1), image.serial, image.run, inspection.Fail)
		e.Key.Station = image.station
		e.Frame.Key = e.Key
		if image.refused {
			e.Judgement.Source = inspection.SourceRule
		}
		g := inspection.RegionResult{Name: "rim", Verdict: inspection.Pass}
		for _, name := range image.values {
			g.Values = append(g.Values, inspection.Value{Name: string(name), Text: fmt.Sprint(i + 1)})
		}
		e.Judgement.Regions = []inspection.RegionResult{g}
		if image.refused && image.counts != "" {
			bore := inspection.RegionResult{Name: "bore", Warning: inspection.WarningRegionRefused}
			e.Judgement.Regions = append(e.Judgement.Regions, bore)
		}
		record(t, s, e)
		if image.counts != "" {
			want = append(want, fmt.Sprint(i+1, image.counts))
		}
	}
	slices.Reverse(want)
	all, err := s.List(t.Context(), inspection.Query{})
	noError(t, err)
	for _, size := range []int{1, 2, 3, 100} {
		var got []string
		for page := range slices.Chunk(all.Results, size) {
			first, err := s.FirstMeasurements(t.Context(), page)
			noError(t, err)
			for _, r := range first {
				for _, v := range r.MeasuredRegions()[0].Values {
					got = append(got, fmt.Sprint(r.Frame.Key.Seq, v.Name))
				}
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("in pages of %d: got %v, want %v", size, got, want)
		}
		// From the second size on, the values come from the cache.
		if got := listMeasurements(t, s, size); !slices.Equal(got, want) {
			t.Errorf("listed in pages of %d: got %v, want %v", size, got, want)
		}
	}
}

// listMeasurements returns the text and the name of each value.
func listMeasurements(t *testing.T, s *store.Store, size int) (got []string) {
	t.Helper()
	for q := (inspection.Query{Limit: size}); ; {
		frames, next, err := s.ListMeasurements(t.Context(), q)
		noError(t, err)
		for _, frame := range frames {
			for _, m := range frame.Measurements {
				got = append(got, m.Text+m.Name)
			}
		}
		if q.Cursor = next; next == "" {
			return got
		}
	}
}

func TestParetoNamesValues(t *testing.T) { testParetoNamesValues(t, store.Config{}) }

func TestIntegrationParetoNamesValues(t *testing.T) { testParetoNamesValues(t, sharedConfig(t)) }

func testParetoNamesValues(t *testing.T, cfg store.Config) {
	s := openWith(t, cfg, nil)
	for i, name := range []string{"diameter", "deviation"} {
		v := inspection.Value{Name: name, Number: new(2.0), Max: new(1.0)}
		d := inspection.Defect{ID: 1, Class: v.Fault(), Region: "rim", Called: true, Verdict: bad}
		d.Value = &v
		e := storetest.Entry(uint64(i+1), bad)
		e.Judgement.Defects = []inspection.Defect{d}
		e.Judgement.Regions = []inspection.RegionResult{{Name: "rim", Values: []inspection.Value{v}}}
		record(t, s, e)
		if i > 0 {
			cleared := inspection.Disposition{ID: "d", Kind: inspection.FalseCall, DefectID: 1, Operator: "Li"}
			_, err := s.Dispose(t.Context(), e.Key.ID(), cleared)
			noError(t, err)
		}
	}
	wantGroups := func(want ...string) {
		t.Helper()
		q := stats.Query{By: stats.ByClass, From: time.Unix(0, 0), To: time.Now().AddDate(10, 0, 0)}
		sums, err := s.ReadStatistics(t.Context(), q)
		noError(t, err)
		var got []string
		for _, g := range (stats.Calendar{}).Report(q, sums, q.To).Groups {
			got = append(got, fmt.Sprint(g.Code, g.Region, "/", g.Value, g.Defects))
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	wantGroups("rim/deviation{0 1 0 0}", "rim/diameter{1 0 0 0}")
}

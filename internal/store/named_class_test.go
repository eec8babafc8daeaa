package store_test

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestANamedClassCounts(t *testing.T) { testANamedClassCounts(t, store.Config{}) }

func TestIntegrationANamedClassCounts(t *testing.T) { testANamedClassCounts(t, sharedConfig(t)) }

func testANamedClassCounts(t *testing.T, cfg store.Config) {
	reg := prometheus.NewRegistry()
	s := openWith(t, cfg, reg)
	ctx := t.Context()
	e := storetest.Entry(1, bad)
	e.Judgement.Defects = []inspection.Defect{{ID: 1, Class: "anomaly", Called: true, Score: 1, Verdict: bad}}
	record(t, s, e)

	for _, step := range []struct {
		decision inspection.Disposition
		want     string
	}{
		{inspection.Disposition{ID: "1", Kind: inspection.RealDefect, DefectID: 1, Class: "scratch"}, "scratch"},
		{inspection.Disposition{ID: "2", Kind: inspection.RealDefect, DefectID: 1, Class: "dent"}, "dent"},
		{inspection.Disposition{ID: "3", Kind: inspection.Withdrawn, Of: "2"}, "scratch"},
		{inspection.Disposition{ID: "4", Kind: inspection.FalseCall, DefectID: 1}, "anomaly"},
	} {
		step.decision.Operator = "Li"
		_, err := s.Dispose(ctx, e.Key.ID(), step.decision)
		noError(t, err)

		q := stats.Query{By: stats.ByClass, From: time.Unix(0, 0), To: time.Now().AddDate(10, 0, 0)}
		sums, err := s.ReadStatistics(ctx, q)
		noError(t, err)
		if groups := (stats.Calendar{}).Report(q, sums, q.To).Groups; len(groups) != 1 || groups[0].Class != step.want {
			t.Errorf("decision %s: got the sums %+v, want only class %s", step.decision.ID, sums, step.want)
		}
		for _, class := range []string{"anomaly", "scratch", "dent"} {
			page, err := s.List(ctx, inspection.Query{DefectClass: class})
			noError(t, err)
			if want := class == step.want || class == "anomaly"; (len(page.Results) == 1) != want {
				t.Errorf("decision %s: got %d results of class %s", step.decision.ID, len(page.Results), class)
			}
		}
	}

	families, err := reg.Gather()
	noError(t, err)
	called := 0.0
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == "assay_line_defects_called_total" {
				called += m.GetCounter().GetValue()
			}
		}
	}
	if called != 1 {
		t.Errorf("the metric counts %v called defects, want 1", called)
	}
}

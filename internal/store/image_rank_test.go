package store_test

import (
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestEvidenceIsEvictedLast(t *testing.T) {
	checkEvictionOrder(t, storetest.Open(t, t.TempDir()))
}

func TestIntegrationEvidenceIsEvictedLast(t *testing.T) {
	t.Parallel()
	checkEvictionOrder(t, storetest.OpenShared(t, pgtest.Database(t), "a"))
}

// checkEvictionOrder stores the most valuable images first, so that their age alone would give the wrong order.
func checkEvictionOrder(t *testing.T, s *store.Store) {
	im := storetest.OpenImages(t, s, images.Config{SyncEvery: time.Millisecond})
	names := map[inspection.ResultID]string{}
	add := func(name string, v inspection.Verdict, change func(*inspection.Judgement), ds ...inspection.Disposition) {
		id := keepImage(t, s, im, uint64(len(names)+1), v, func(e *inspection.Entry) {
			if change != nil {
				change(e.Judgement)
			}
		})
		names[id] = name
		if len(ds) > 0 {
			_, err := s.Dispose(t.Context(), id, ds...)
			noError(t, err)
		}
	}
	add("waiting defect", inspection.Review, nil)
	add("reopened", inspection.Fail, nil, falseCallOnFirstDefect("a"), withdrawalOf("a"))
	add("held", inspection.Pass, nil, inspection.Disposition{ID: "a", Kind: inspection.Inconclusive, Operator: "li"})
	add("partly decided", inspection.Fail, func(j *inspection.Judgement) {
		j.Defects[1].Called = true
		j.Defects[1].Verdict = inspection.Fail
	}, falseCallOnFirstDefect("a"))
	add("defect found late", inspection.Undetermined, nil)
	found := storetest.Judgement(inspection.Review)
	found.Kind = inspection.JudgementLate
	noError(t, s.Commit(t.Context(), []inspection.Entry{{Key: storetest.Key(uint64(len(names))), Judgement: &found}}))
	add("spot check", inspection.Pass, func(j *inspection.Judgement) { j.SpotCheck = true })
	add("closed false call", inspection.Fail, nil, falseCallOnFirstDefect("a"))
	add("ejected", inspection.Fail, func(j *inspection.Judgement) { j.EjectOnly = true })
	add("too late", inspection.Undetermined, nil)
	add("fallback FAIL", inspection.Undetermined, func(j *inspection.Judgement) { j.Verdict = inspection.Fail })
	add("dark, with defects", inspection.Fail, func(j *inspection.Judgement) {
		j.Source = inspection.SourceRule
		j.Cause.Code = inspection.CauseTooDark
	})
	add("passed", inspection.Pass, nil)

	files, err := s.ImageIndex().EvictableFiles(t.Context(), 100)
	noError(t, err)
	var got []string
	for _, f := range files {
		got = append(got, names[f.ID])
	}
	want := []string{
		"passed", "ejected", "too late", "fallback FAIL", "dark, with defects", "closed false call", "spot check",
		"waiting defect", "reopened", "held", "partly decided", "defect found late",
	}
	if !slices.Equal(got, want) {
		t.Errorf("images are evicted in the order\n%q, want\n%q", got, want)
	}
}

package images_test

import (
	"log/slog"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestBudgetEvictsByRank(t *testing.T) {
	dir := t.TempDir()
	s := storetest.Open(t, dir)
	im := storetest.OpenImages(t, s, images.Config{SyncEvery: time.Millisecond})
	// Store seven images, from oldest to newest. Eviction must go by their importance, not only by their age:
	//   - 1 is a FAIL that nobody has reviewed.
	//   - 2 is a FAIL that is decided in bulk.
	//   - 3 is a confirmed defect.
	//   - 4 is a false call, and so counts as PASS.
	//   - 5 and 6 are PASS.
	//   - 7 is a simulated FAIL.
	for seq := uint64(1); seq <= 7; seq++ {
		v := inspection.Fail
		if seq == 5 || seq == 6 {
			v = inspection.Pass
		}
		im.Keep(storetest.CommitWithImage(t, s, seq, v, 1000, func(e *inspection.Entry) {
			e.Received = e.Received.Add(time.Duration(seq) * time.Hour)
			e.Frame.Simulated = seq == 7
		}))
		storetest.WaitUntil(t, "image to be kept",
			func() bool { return storetest.ImageState(t, s, seq) == inspection.ImageKept })
	}
	for seq, d := range map[uint64]inspection.Disposition{
		2: {Kind: inspection.JudgedBad, Bulk: "b"},
		3: {Kind: inspection.RealDefect, DefectID: 1},
		4: {Kind: inspection.FalseCall, DefectID: 1},
	} {
		d.ID = "w"
		d.Operator = "op"
		if _, err := s.Dispose(t.Context(), storetest.Key(seq).ID(), d); err != nil {
			t.Fatal(err)
		}
	}
	if err := im.Close(); err != nil {
		t.Fatal(err)
	}
	for step, order := range []uint64{5, 6, 7, 2, 3, 4, 1} {
		reg := prometheus.NewRegistry()
		im, err := images.New(t.Context(), images.Config{Budget: int64(6500 - 1000*step), RetainEvery: time.Hour},
			s.ImageIndex(), slog.New(slog.DiscardHandler), reg)
		if err != nil {
			t.Fatal(err)
		}
		if err := im.Retain(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := storetest.ImageState(t, s, order); got != inspection.ImageEvicted {
			t.Errorf("budget for %d: image %d is %s, want it shed now", 6-step, order, got)
		}
		if got := im.Warnings(); (len(got) > 0) != (order == 1) {
			t.Errorf("after image %d: warnings %q, want one only for an image that awaited review", order, got)
		}
		st, err := im.Stats(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if got := st.Images[inspection.ImageKept]; got.Count != int64(6-step) || got.Bytes != int64(6000-1000*step) {
			t.Errorf("budget for %d: %+v are kept", 6-step, got)
		}
		if got := sample(t, reg, "assay_images", "kept"); got != float64(6-step) {
			t.Errorf("budget for %d: the metric says that %v are kept", 6-step, got)
		}
		if err := im.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if got := storetest.ImageFiles(t, dir); len(got) != 0 {
		t.Errorf("files are %v, want none", got)
	}
}

// When the stored images exceed Config.Budget, old images must be deleted immediately, without waiting for the next
// periodic cleanup.
func TestImagesBudgetHoldsBetweenRetentionRuns(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	const size, budget = 100_000, 500_000
	im := storetest.OpenImages(t, s, images.Config{SyncEvery: time.Millisecond, Budget: budget, RetainEvery: time.Hour})
	if err := im.Retain(t.Context()); err != nil { // Make sure that the cleanup at start-up has finished.
		t.Fatal(err)
	}
	kept := func() int64 {
		st, err := im.Stats(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return st.Images[inspection.ImageKept].Bytes
	}
	for round := range uint64(2) {
		for seq := 20*round + 1; seq <= 20*round+20; seq++ {
			im.Keep(storetest.CommitWithImage(t, s, seq, inspection.Fail, size, nil))
			storetest.WaitUntil(t, "image to be settled",
				func() bool { return storetest.ImageState(t, s, seq) != inspection.ImagePending })
		}
		storetest.WaitUntil(t, "images to be within their budget", func() bool { return kept() <= budget })
	}
	if got := kept(); got < budget-size {
		t.Errorf("%d bytes are kept of a budget of %d: more was evicted than that takes", got, budget)
	}
}

// sample returns the value of the named gauge or counter. If the metric has labels, `label` selects the series by the
// value of its first label.
func sample(t *testing.T, reg *prometheus.Registry, name, label string) float64 {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name && (len(m.GetLabel()) == 0 || m.GetLabel()[0].GetValue() == label) {
				return m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
	}
	t.Fatalf("no metric %s of %q", name, label)
	return 0
}

func TestStats(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	im := storetest.OpenImages(t, s, images.Config{SyncEvery: time.Millisecond})
	for seq := uint64(1); seq <= 3; seq++ {
		im.Keep(
			storetest.CommitWithImage(t, s, seq, inspection.Fail, 100,
				func(e *inspection.Entry) { e.Frame.Simulated = seq == 3 }),
		)
		storetest.WaitUntil(t, "image to be kept",
			func() bool { return storetest.ImageState(t, s, seq) == inspection.ImageKept })
	}
	storetest.CommitWithImage(t, s, 4, inspection.Pass, 50, nil) // This image stays pending.
	// Add a simulated frame whose image was discarded on purpose. That image must not be counted.
	storetest.CommitWithImage(t, s, 5, inspection.Pass, 70, func(e *inspection.Entry) {
		e.Frame.Simulated = true
		e.Image.State = inspection.ImageEvicted
	})
	err := s.Commit(t.Context(),
		[]inspection.Entry{{Gap: &inspection.Gap{Key: storetest.Key(0), First: 10, Last: 14}}})
	if err != nil {
		t.Fatal(err)
	}
	st, err := im.Stats(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for v, want := range map[inspection.Verdict]int64{inspection.Fail: 2, inspection.Pass: 1, inspection.Undetermined: 1, inspection.Review: 0} {
		if st.Results[v] != want {
			t.Errorf("%s: got %d results, want %d", v, st.Results[v], want)
		}
	}
	for is, want := range map[inspection.ImageState]images.Amount{
		inspection.ImageKept:    {Count: 3, Bytes: 300},
		inspection.ImagePending: {Count: 1, Bytes: 50},
		inspection.ImageEvicted: {},
		inspection.ImageLost:    {},
	} {
		if st.Images[is] != want {
			t.Errorf("%s: got %+v, want %+v", is, st.Images[is], want)
		}
	}
	if st.Simulated != 2 || st.FreeBytes <= 0 || st.DatabaseBytes <= 0 || st.QueueBytes != 0 {
		t.Errorf("got %+v, want 2 simulated, free and database bytes, an empty queue", st)
	}
	if st.GrowthPerDay != nil || st.DaysLeft != nil {
		t.Errorf("growth is known at once: %v, %v", st.GrowthPerDay, st.DaysLeft)
	}
}

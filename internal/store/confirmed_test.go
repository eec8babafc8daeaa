package store_test

import (
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestConfirmedModels(t *testing.T) { onOneNode(t, testConfirmedModels) }

func TestIntegrationConfirmedModels(t *testing.T) { onTwoNodes(t, testConfirmedModels) }

func testConfirmedModels(t *testing.T, a, b *store.Store) {
	for i, c := range []struct {
		model    string
		verdict  inspection.Verdict
		decision inspection.DispositionKind
		defect   int
	}{
		{"withdrawn", inspection.Fail, inspection.JudgedBad, 0},
		{"real", inspection.Review, inspection.RealDefect, 1},
		{"bad", inspection.Fail, inspection.JudgedBad, 0},
		{"false call", inspection.Fail, inspection.FalseCall, 1},
		{"escape", inspection.Pass, inspection.JudgedBad, 0},
	} {
		e := storetest.Entry(uint64(i+1), c.verdict)
		e.Frame.RunID = c.model
		e.Judgement.Model.Digest = c.model
		noError(t, a.Commit(t.Context(), []inspection.Entry{e}))
		d := inspection.Disposition{ID: "d", Kind: c.decision, DefectID: c.defect, Operator: "Wang"}
		_, err := a.Dispose(t.Context(), e.Key.ID(), d)
		noError(t, err)
	}
	decideFrame(t, a, 1, inspection.Withdrawn, "d")
	got, err := b.ConfirmedModels(t.Context())
	slices.Sort(got)
	if want := []string{"bad", "real"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

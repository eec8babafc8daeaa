package monitor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/store"
)

func TestLowYieldCountsOnlyFirstRunsOfProduction(t *testing.T) {
	n := open(t, alarm.Rule{Kind: alarm.LowYield, Of: 4, Percent: 75})
	n.record("s...ss", func(e *inspection.Entry) { e.Frame.Serial = "retested" })
	n.record("ss", func(e *inspection.Entry) { // Setup frames are simulated results.
		e.Simulated = true
		e.Frame.Simulated = true
	})
	n.expect("", "after one lost first run")
	n.record("s")
	n.expect("+", "after the second")
	n.expectBits(1 << 12)
}

func TestMissingViewsRaiseNotJudged(t *testing.T) {
	n := open(t, alarm.Rule{Kind: alarm.NotJudged, Count: 2})
	n.record("..", func(e *inspection.Entry) { e.Part.Views = []string{"top", "bottom"} })
	n.expect("", "while the parts wait for their images")
	must(t, n.DB().Transact(t.Context(), func(tx *store.Tx) error {
		_, err := tx.Exec("UPDATE parts SET deadline = 0")
		return err
	}))
	_, err := n.CloseRuns(t.Context())
	must(t, err)
	n.expect("+", "after their timeout")
	n.expectBits(1 << 11)
}

func TestSuggestRules(t *testing.T) {
	n := open(t)
	expect := func(want string, configured ...alarm.Rule) {
		t.Helper()
		rules, err := n.suggestRules(t.Context(), trace.RunQuery{Line: "L1", Limit: maxExaminedRuns}, configured)
		must(t, err)
		var kinds []alarm.Kind
		for _, r := range rules {
			kinds = append(kinds, r.Kind)
		}
		if fmt.Sprint(kinds) != want {
			t.Errorf("got %v, want %s", kinds, want)
		}
	}
	n.record("llll")
	n.record("l", func(e *inspection.Entry) { e.Key.Station = "S2" })
	expect("[]")
	n.record("l" + strings.Repeat("s", 15))
	expect("[not_judged]")
	n.record("s" + strings.Repeat(".", 100))
	expect("[not_judged low_yield]")
	expect("[low_yield]", alarm.Rule{Kind: alarm.NotJudged, Line: "L1", Station: "S1", Disabled: true})
}

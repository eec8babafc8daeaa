package store_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func correctedExpiryIsReported(t *testing.T, a, b *store.Store) {
	holdNothing := func(context.Context, inspection.JobOrder, inspection.JobOrder) (string, error) { return "", nil }
	order := func(product, expiry, want string, wantAlarms int64) {
		t.Helper()
		o := inspection.JobOrder{Line: "L1", Station: "S1", Lot: "lot-1", Product: product, Expiry: expiry}
		o, err := b.AddJobOrder(t.Context(), o)
		noError(t, err)
		earlier, err := b.ReportEarlierExpiries(t.Context(), o, holdNothing)
		noError(t, err)
		got := ""
		for _, e := range earlier {
			got += fmt.Sprintf("%s=%d;", e.Order.Expiry, *e.PassedParts)
		}
		alarms, err := a.NumberForTest(t.Context(), "SELECT count(*) FROM alarms WHERE kind = 'expiry_corrected'")
		if noError(t, err); got != want || alarms != wantAlarms {
			t.Errorf("%s: got %q and %d alarms, want %q and %d", expiry, got, alarms, want, wantAlarms)
		}
	}
	order("board", "2029-01-30", "", 0)
	order("board", "2029-01-31", "2029-01-30=0;", 0) // No part has passed with the typing error.
	secondView := storetest.Entry(4, inspection.Pass)
	secondView.Frame.Serial = "SN0001"
	secondView.Frame.View = "bottom"
	elsewhere := storetest.Entry(5, inspection.Pass)
	elsewhere.Frame.Lot = "lot-2"
	record(t, a, storetest.Entry(1, inspection.Pass), storetest.Entry(2, inspection.Pass),
		storetest.Entry(3, inspection.Fail), secondView, elsewhere)
	order("board", "", "", 0)
	order("board", "2029-02-28", "2029-01-31=2;2029-01-30=0;", 1)
	order("board", "2029-02-28", "2029-01-31=2;2029-01-30=0;", 1) // The MES has lost the answer.
	order("lid", "2030-01-01", "", 1)
}

func TestCorrectedExpiryIsReported(t *testing.T) { onOneNode(t, correctedExpiryIsReported) }

func TestIntegrationCorrectedExpiryIsReported(t *testing.T) { onTwoNodes(t, correctedExpiryIsReported) }

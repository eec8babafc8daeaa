package recipes

import (
	"strings"
	"testing"
)

func TestSummaryStatesTheBlindMargin(t *testing.T) {
	got := blindMarginNote("reference: {align: translation, max_shift_px: 60, unseen_margin_px: 8}")
	if !strings.Contains(got, "up to 8 px") {
		t.Errorf("got %q, want the margin's width", got)
	}
	if got := blindMarginNote("reference: {align: translation, max_shift_px: 60}"); got != "" {
		t.Errorf("got %q for a recipe that lets no margin leave the image", got)
	}
}

package recipes

import (
	"strings"
	"testing"
)

func TestSummaryStatesTheBlindMargin(t *testing.T) {
	if got := blindMarginNote(
		"reference: {align: translation, max_shift_px: 60}",
	); !strings.Contains(
		got,
		"up to 60 px",
	) {
		t.Errorf("got %q, want the margin's width", got)
	}
	if got := blindMarginNote("reference: {align: rigid, max_shift_px: 60}"); got != "" {
		t.Errorf("got %q for a located part, which has no blind margin", got)
	}
}

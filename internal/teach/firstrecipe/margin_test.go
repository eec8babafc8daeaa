package firstrecipe

import (
	"strings"
	"testing"
)

func TestImportedModelGetsOnlyTheMarginThatAPersonHasStated(t *testing.T) {
	for want, margin := range map[string]*float64{
		"max_shift_px: 32\nimage:":                 nil,
		"max_shift_px: 32\n  unseen_margin_px: 0":  new(0.0),
		"max_shift_px: 57\n  unseen_margin_px: 40": new(40.0),
	} {
		req := requestFor(t, Model)
		req.HasTemplate = true
		req.UnseenMarginPx = margin
		if got, err := Propose(t.Context(), req); err != nil || !strings.Contains(got.YAML, want) {
			t.Errorf("got %v and\n%s\nwant %q", err, got.YAML, want)
		}
	}
}

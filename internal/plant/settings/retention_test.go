package settings

import (
	"errors"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestAShorterPeriodFirstSaysWhatItDeletes(t *testing.T) {
	n := startNode(t, openDatabase(t), "retention: {days: 400}")
	wantRefusal := func(err error, want string) {
		t.Helper()
		if !errors.Is(err, inspection.ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a refusal with %q", err, want)
		}
	}
	// The period that stays, and the one that grows, must not be counted.
	wantRefusal(
		n.apply("retention: {days: 400, image_days: 30, pass_image_days: 8}", 1, false),
		"0 results and 30 images",
	)

	n.edit("retention: {days: 40, pass_image_days: 2}")
	n.expect(400, 1, "40 results and 2 images")
	if got := n.Warnings()[0].Params; got["results"] != "40" || got["images"] != "2" {
		t.Errorf("got the parameters %v, want both counts", got)
	}

	must(t, n.apply("retention: {days: 500}", 1, false))
	_, _, err := n.Rollback(t.Context(), inspection.SettingsRequest{Author: "anna", Reason: "test"}, "retention", 0, 0)
	wantRefusal(err, "400 results and 0 images")

	n.countErr = inspection.ErrDeadline
	wantRefusal(n.apply("retention: {days: 30}", 2, false), "an unknown number")
	must(t, n.apply("retention: {days: 30}", 2, true))
}

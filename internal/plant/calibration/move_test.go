package calibration

import (
	"log/slog"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/calibration/dotgrid"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/store"
)

func TestAChangedScaleShowsAMoveOnce(t *testing.T) {
	quiet := slog.New(slog.DiscardHandler)
	st, err := store.Open(t.Context(), store.Config{Dir: t.TempDir()}, quiet, prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	plant, err := revisions.Open(t.Context(), st, t.TempDir(), quiet)
	if err != nil {
		t.Fatal(err)
	}
	r := NewRevisions(plant)
	for _, step := range []struct {
		what, name     string
		pxPerMM        float64
		revision, move int
	}{
		{"the first calibration", "", 10, 1, 0},
		{"another height", "tall", 10.4, 2, 0},
		{"0.19 % more", "", 10.019, 3, 0},
		{"0.21 % less", "", 9.998, 4, 4},
		{"the same request again", "", 9.998, 4, 4},
		{"the same move at the other height", "tall", 10.375, 5, 4},
		{"a removal", "tall", 0, 6, 4},
		{"a second move", "tall", 10.5, 7, 7},
		{"a third move", "", 10.5, 8, 8},
	} {
		b := body{Camera: inspection.CameraName{Line: "L", Station: "S", Camera: "a"}, Name: step.name}
		if step.pxPerMM > 0 {
			b.Fit = &dotgrid.Fit{Calibration: inspection.Calibration{PxPerMM: step.pxPerMM}}
		}
		added, err := r.add(t.Context(), b, "Li", step.what)
		if move := r.LastMove("L/S/a").Number; err != nil || added.Number != step.revision || move != step.move {
			t.Errorf("%+v: got revision %d, move %d and error %v", step, added.Number, move, err)
		}
	}
}

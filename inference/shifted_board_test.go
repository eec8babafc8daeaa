//go:build gocv_specific_modules

package inference_test

import (
	"image"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// A board that is larger than the frame shows tracks along two edges that its template lacks.
func TestShiftedBoardThatFillsTheFramePasses(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	e := newEngine(t, newORT(t), quickModels(t))
	flawless := bigBoard(t, 1400, 900, 0)
	faulty := bigBoard(t, 1400, 900, 20)
	for name, width := range map[string]int{"whole": 640, "tiled": 1100} {
		view := image.Rect(0, 0, width, 640).Add(image.Pt(130, 130))
		r := boardRecipe(templateOf(t, "top", crop(flawless.Template, view)))
		r.Digest += name
		r.Reference.MaxShiftPx = 60
		r.Reference.UnseenMarginPx = new(40.0)
		job := prepareRecipe(t, e, r)
		for _, shift := range []image.Point{{38, 25}, {-30, 40}, {12, -35}, {-20, -9}} {
			for board, want := range map[*image.Gray]inspection.Verdict{
				flawless.Test: inspection.Pass,
				faulty.Test:   inspection.Fail,
			} {
				got, err := e.Inspect(t.Context(), job(rawJob(1, crop(board, view.Sub(shift)))))
				if err != nil || got.Verdict != want {
					t.Errorf(
						"%s, shifted by %v: got %s (%s), %v; want %s",
						name,
						shift,
						got.Verdict,
						got.Detail,
						err,
						want,
					)
				}
			}
		}
		got, err := e.Inspect(t.Context(), job(rawJob(1, crop(flawless.Test, view.Sub(image.Pt(45, 0))))))
		if err != nil || got.Verdict != inspection.Undetermined || got.Cause.Code != inspection.CauseEdgeUnseen {
			t.Errorf(
				"%s, shifted beyond the margin: got %s (%s), %v; want UNDETERMINED",
				name,
				got.Verdict,
				got.Detail,
				err,
			)
		}
	}
}

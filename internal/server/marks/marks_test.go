package marks

import (
	"image"
	"image/color"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestMarksFollowTheOperatorsDecisions(t *testing.T) {
	defect := func(id int, class string, called bool) inspection.Defect {
		box := inspection.Box{X1: 10, Y1: 10, X2: 20, Y2: 20}
		return inspection.Defect{ID: id, Class: class, Code: "D7", Called: called, Verdict: inspection.Review, Box: box}
	}
	r := inspection.Result{
		Judgements: []inspection.Judgement{{Source: inspection.SourceModel, Defects: []inspection.Defect{
			defect(1, "open", true), defect(2, "dismissed", true), defect(3, "划痕", true), defect(4, "weak", false),
		}}},
		Dispositions: []inspection.Disposition{
			{ID: "a", Kind: inspection.FalseCall, DefectID: 2},
			{ID: "b", Kind: inspection.RealDefect, DefectID: 3},
			{ID: "c", Kind: inspection.Escape, Class: "missed", Box: inspection.Box{X2: 5, Y2: 5}},
		},
	}
	got := Of(&r)
	if len(got) != 3 || got[0].Label != "open" || !got[0].IsDoubtful || got[1].Label != "D7" || got[1].IsDoubtful ||
		got[2].Label != "missed" {
		t.Errorf("got %+v", got)
	}
}

func TestAMarkSurroundsItsDefectInAScaledCrop(t *testing.T) {
	box := inspection.Box{X1: 200, Y1: 300, X2: 240, Y2: 340} // at 50, 50 to 70, 70 in the view
	got := image.NewRGBA(image.Rect(0, 0, 100, 100))
	Draw(got, image.Rect(100, 200, 300, 400), []Mark{
		{Outline: box.Polygon(), Label: "dent"},
		{Outline: inspection.Box{X2: 50, Y2: 50}.Polygon(), Label: "outside the crop"},
	})
	var blank color.RGBA
	for at, want := range map[image.Point]color.RGBA{
		{49, 60}: failColour, {70, 60}: failColour, {60, 70}: failColour, {48, 34}: failColour,
		{50, 50}: blank, {69, 69}: blank, {1, 1}: blank, {60, 80}: blank,
	} {
		if got.RGBAAt(at.X, at.Y) != want {
			t.Errorf("at %v: got %v, want %v", at, got.RGBAAt(at.X, at.Y), want)
		}
	}
}

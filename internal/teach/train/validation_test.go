package train

import (
	"testing"

	"github.com/assay-vision/assay/models"
)

func TestImagesOfOnePartCountOnce(t *testing.T) {
	v := Validation{Scores: []HeldOutScore{
		{Name: "1", Part: "a", Score: 0.6},
		{Name: "2", Part: "a", Score: 0.7},
		{Name: "3", Score: 0.3},
		{Name: "4", Score: 0.3},
		{Name: "5", Part: "b", Defective: true, Score: 0.8},
		{Name: "6", Part: "b", Defective: true, Score: 0.4},
		{Name: "7", Defective: true, Score: 0.4},
	}}
	if want := (models.HeldOut{BadParts: 2, Found: 1, GoodParts: 3, FalseCalls: 1}); v.Parts() != want {
		t.Errorf("got %+v, want %+v", v.Parts(), want)
	}
}

func TestHardCasesAreNoDoubtfulLabels(t *testing.T) {
	scored := func(defective bool, scores ...float64) (images []HeldOutScore) {
		for _, score := range scores {
			images = append(images, HeldOutScore{Defective: defective, Score: score})
		}
		return images
	}
	good := scored(false, 0.38, 0.40, 0.42, 0.44, 0.46, 0.48, 0.49, 0.505)
	if got := contradicted(
		good,
		scored(true, 0.41, 0.47, 0.51, 0.55, 0.6, 0.7),
	); len(got) != 1 ||
		got[0].Score != 0.41 {
		t.Errorf("labels that overlap: got %v, want only the bad image below the good ones' median", got)
	}
	if got := contradicted(
		good,
		scored(true, 0.47, 0.7, 0.71, 0.72, 0.73, 0.74),
	); len(got) != 1 ||
		got[0].Score != 0.47 {
		t.Errorf("labels that lie apart: got %v, want only the bad image among the good ones", got)
	}
}

func TestOnlyACallAtItsMarksFindsABadPart(t *testing.T) {
	v := Validation{Scores: []HeldOutScore{
		{Name: "a#1", Part: "a", Defective: true, IsObject: true, Score: 0.9},
		{Name: "a#2", Part: "a", Defective: true, IsObject: true, Score: 0.4},
		{Name: "b/top", Part: "b", Defective: true, Score: 0.9, AtMarks: 0.95},
		{Name: "b/side", Part: "b", Defective: true, Score: 0.4},
		{Name: "c", Part: "c", Defective: true, Score: 0.9, AtMarks: 0.3},
	}}
	if got := v.Parts(); got.BadParts != 4 || got.Found != 2 {
		t.Errorf("got %+v, want that the first object and part b are found, of two objects and two parts", got)
	}
}

package models_test

import (
	"bytes"
	"os"
	"reflect"
	"slices"
	"testing"

	"github.com/assay-vision/assay/models"
)

func TestTrainingSurvivesAnyOperatorName(t *testing.T) {
	base, err := os.ReadFile("steel/1/model.yaml")
	if err != nil {
		t.Fatal(err)
	}
	names := []string{"UNKNOWN", "null", "007", "*a", "a: [b", "李娜"}
	for _, file := range []string{"good/0001.png", "../0001.png"} {
		want := models.Training{
			By: "eve\ngolden:",
			Images: []models.TrainingImage{
				{File: file, Operators: names, Defects: []models.Corners{{1, 2, 3, 4.5}}},
			},
		}
		text, err := models.WithTraining(base, want)
		if err != nil {
			t.Fatal(err)
		}
		got, err := models.ParseManifest("", text)
		if (err == nil) != (file[0] != '.') {
			t.Errorf("%s: got %v, want only a path outside the version refused", file, err)
		} else if err == nil && (!reflect.DeepEqual(got.Training, want) || !slices.Contains(got.Files(), file)) {
			t.Errorf("got %+v in %v, want %+v", got.Training, got.Files(), want)
		}
	}
}

func TestHeldOutResultsAreReadFromKeysAndFromTheCommentsOfThePreviousRelease(t *testing.T) {
	base, err := os.ReadFile("steel/1/model.yaml")
	if err != nil {
		t.Fatal(err)
	}
	want := models.Training{
		HeldOut: models.HeldOut{BadParts: 10, Found: 9, GoodParts: 20, FalseCalls: 2},
		Images:  []models.TrainingImage{{File: "a.png", HeldOutScore: 0.25}, {File: "b.png", HeldOutScore: 0.5}},
	}
	text, err := models.WithTraining(base, want)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range [][]byte{text, bytes.ReplaceAll(text, []byte(" held_out"), []byte(" #+ held_out"))} {
		if got, err := models.ParseManifest("", text); err != nil || !reflect.DeepEqual(got.Training, want) {
			t.Errorf("got %+v, %v from this manifest:\n%s", got.Training, err, text)
		}
	}
}

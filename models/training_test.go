package models_test

import (
	"os"
	"reflect"
	"slices"
	"testing"

	"go.yaml.in/yaml/v3"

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

func TestHeldOutCountsAreACommentToTheFirstRelease(t *testing.T) {
	text, err := os.ReadFile("steel/1/model.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []models.HeldOut{{BadParts: 1000, Found: 1000, GoodParts: 1500, FalseCalls: 1000}, {}} {
		if text, err = models.WithTraining(text, models.Training{HeldOut: want}); err != nil {
			t.Fatal(err)
		}
		if got, err := models.ParseManifest("", text); err != nil || got.Training.HeldOut != want {
			t.Errorf("got %+v, %v, want %+v", got.Training.HeldOut, err, want)
		}
		var plain struct {
			Training map[string]any `yaml:"training"`
		}
		if err := yaml.Unmarshal(text, &plain); err != nil || len(plain.Training) != 1 {
			t.Errorf("a YAML parser reads %v, %v, want only the key images", plain.Training, err)
		}
	}
}

package models_test

import (
	"os"
	"reflect"
	"slices"
	"strings"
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

func TestHeldOutResultsAreReadBack(t *testing.T) {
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
	if got, err := models.ParseManifest("", text); err != nil || !reflect.DeepEqual(got.Training, want) {
		t.Errorf("got %+v, %v from this manifest:\n%s", got.Training, err, text)
	}
}

func TestOnlyAnOutdatedManifestMayHaveRemovedKeys(t *testing.T) {
	const (
		input      = "inputs: [{name: x, layout: NCHW, width: 32, height: 32, color: gray, resize: stretch}]\n"
		surface    = input + "task: anomaly\nlabels: [anomaly]\noutput: {decoder: anomaly, tensors: {map: h}}\n"
		classifier = input + "task: classify\nclass_numbers: [1, 2]\n" +
			"output: {decoder: classifier, tensors: {scores: s}, activation: none}\n"
		training = "training:\n  images: [{file: good/0001.png}]\n"
	)
	withReasons := "labels: [a, b, \"" + strings.Join(models.UnsureLabels(), `", "`) + "\"]\n"
	for name, c := range map[string]struct {
		text       string
		isOutdated bool
	}{
		"a surface model of 0.4.0":  {surface + training, true},
		"a surface model of 0.5.0":  {surface + training + "  background: visible\n", false},
		"an imported surface model": {surface + "training:\n  by: ann\n", false},
		"a classifier of 0.4.0":     {classifier + "labels: [a, b, unsure]\n" + training, true},
		"a classifier of 0.5.0":     {classifier + withReasons + training, false},
	} {
		if m, err := models.ParseManifest("", []byte(c.text)); err != nil || m.IsOutdated() != c.isOutdated {
			t.Errorf("%s: got outdated %t, %v", name, m.IsOutdated(), err)
		}
		if _, err := models.ParseManifest("", []byte(c.text+"  base_digest: abc\n")); (err == nil) != c.isOutdated {
			t.Errorf("%s with a removed key: got %v", name, err)
		}
	}
}

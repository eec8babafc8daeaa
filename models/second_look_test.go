package models

import (
	"reflect"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestSecondLookOfAVariant(t *testing.T) {
	const (
		ownSet = "golden: {images: [{image: a.png, expect: []}]}"
		of070  = "name: openvino-int8, runtime: openvino, " + ownSet
	)
	for _, c := range []struct {
		name, keys string
		want       SecondLook
		problem    string
	}{
		{name: "made by hand", keys: "name: int8, " + ownSet},
		{name: "made by 0.7.0", keys: of070, want: SecondLook{Band: 0.1}},
		{name: "switched off", keys: of070 + ", second_look: {band: 0}"},
		{
			name: "all keys",
			keys: "name: h, second_look: {band: 0.05, share: 0.03, classes: [dent], thresholds: [0.3, 1]}",
			want: SecondLook{Band: 0.05, Share: 0.03, Classes: []string{"dent"}, Thresholds: []float64{0.3, 1}},
		},
		{name: "a wide band", keys: "name: h, second_look: {band: 0.5}", problem: "second_look.band"},
		{name: "a share in percent", keys: "name: h, second_look: {share: 3}", problem: "second_look.share"},
		{name: "no class", keys: "name: h, second_look: {classes: []}", problem: "second_look.classes"},
		{name: "an unknown class", keys: "name: h, second_look: {classes: [x]}", problem: "second_look.classes"},
		{name: "an inverted range", keys: "name: h, second_look: {thresholds: [1, 0]}", problem: "second_look.thresholds"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m, err := ParseManifest("m.yaml", []byte(minimal+"variants: [{file: a.onnx, "+c.keys+"}]"))
			if (err != nil) != (c.problem != "") || err != nil && !strings.Contains(err.Error(), c.problem) {
				t.Fatalf("got %v, want %q", err, c.problem)
			}
			if err != nil {
				return
			}
			again, err := ParseManifest("m.yaml", []byte(minimal+VariantsText(m.Variants)))
			if err != nil {
				t.Fatal(err)
			}
			for _, got := range []SecondLook{m.Variants[0].SecondLook, again.Variants[0].SecondLook} {
				if !reflect.DeepEqual(got, c.want) {
					t.Errorf("got %+v, want %+v", got, c.want)
				}
			}
		})
	}
}

func TestAComparisonCoversOnlyItsClassesAndThresholds(t *testing.T) {
	m, err := ParseManifest("m.yaml", []byte(minimal))
	if err != nil {
		t.Fatal(err)
	}
	compared := SecondLook{Band: 0.1, Classes: []string{"scratch"}, Thresholds: []float64{0.05, 0.6}}
	ignored := inspection.ClassRule{Ignore: true}
	reviewAt := func(at float64) inspection.ClassRule {
		return inspection.ClassRule{ReviewAt: at, RejectAt: inspection.NeverReject}
	}
	for _, c := range []struct {
		name          string
		look          SecondLook
		scratch, dent inspection.ClassRule
		want          string
	}{
		{"as compared", compared, reviewAt(0.6), ignored, ""},
		{"a class is switched on", compared, reviewAt(0.5), reviewAt(0.5), `class "dent"`},
		{"a higher threshold", compared, reviewAt(0.7), ignored, "0.7 is outside"},
		{"a lower threshold", compared, reviewAt(0.04), ignored, "0.04 is outside"},
		{"the band is not decoded", compared, reviewAt(0.1), ignored, "score floor"},
		{"no restriction", SecondLook{Band: 0.1}, reviewAt(0.9), reviewAt(0.2), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &inspection.Recipe{Classes: map[string]inspection.ClassRule{"scratch": c.scratch, "*": c.dent}}
			if got := m.Uncovered(c.look, r, ""); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

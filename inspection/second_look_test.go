package inspection_test

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func TestOnlyACloseCallNeedsASecondLook(t *testing.T) {
	const (
		plain = `model: m, classes: {dent: {review_at: 0.4, reject_at: 0.7}, good: {ignore: true}}`
		sized = `model: m, classes: {dent: {reject_at: 0.7, min_size_px: 4.5}, chip: {reject_at: 0.7, min_size_px: 20}}`
		count = `model: m, classes: {screw: {expect: 2, present_at: 0.5}}`
		sort  = `model: m, sort: [{name: nut, number: 1, pass: true}, {name: bolt, number: 2}]`
		units = plain + `, regions: [{name: a, kind: include, unit: a, box: [0, 0, 50, 50]}, ` +
			`{name: b, kind: include, unit: b, box: [50, 0, 99, 50]}]`
		hides = plain + `, regions: [{name: logo, kind: exclude, box: [0, 0, 50, 50]}]`
	)
	softmax := func(good, dent, rest float64) inspection.Observation {
		all := []inspection.Candidate{spotAt("good", good, 0, 0), spotAt("dent", dent, 0, 0), spotAt("x", rest, 0, 0)}
		return inspection.Observation{Distributions: [][]inspection.Candidate{all}}
	}
	one := func(class string, score float64) inspection.Observation { return finding(spotAt(class, score, 9, 9)) }
	sorted := func(unsure float64) inspection.Observation {
		o := finding(spotAt("nut", 0.55, 0, 0), spotAt(inspection.ClassUnsure, unsure, 0, 0))
		o.Sorted = inspection.SortAnswer{Number: 1, Clear: true}
		return o
	}
	for _, c := range []struct {
		name, rules string
		output      inspection.Observation
		want        bool
	}{
		{"nothing found", plain, finding(), false},
		{"far below review_at", plain, one("dent", 0.29), false},
		{"just below review_at", plain, one("dent", 0.31), true},
		{"just above review_at", plain, one("dent", 0.49), true},
		{"between the thresholds", plain, one("dent", 0.55), false},
		{"just above reject_at", plain, one("dent", 0.79), true},
		{"an ignored class", plain, one("good", 0.4), false},
		{"an excluded area", hides, one("dent", 0.4), false},
		{"beside a clear defect", plain, finding(spotAt("dent", 0.9, 0, 0), spotAt("dent", 0.4, 60, 9)), false},
		{"beside another unit's defect", units, finding(spotAt("dent", 0.9, 0, 0), spotAt("dent", 0.4, 60, 9)), true},
		{"nearly large enough", sized, one("dent", 0.99), true},
		{"far too small", sized, one("chip", 0.7), false},
		{"a count that may be wrong", count, finding(spotAt("screw", 0.9, 0, 0), spotAt("screw", 0.55, 9, 9)), true},
		{"a count that may be right", count, finding(spotAt("screw", 0.9, 0, 0), spotAt("screw", 0.45, 9, 9)), true},
		{"a clearly wrong count", count, one("screw", 0.9), false},
		{"near min_ignored_score", plain, softmax(0.55, 0.25, 0.2), true},
		{"clearly good", plain, softmax(0.65, 0.25, 0.1), false},
		{"only the best class, with a small lead", plain, softmax(0, 0.55, 0), true},
		{"only the best class, with a large lead", plain, softmax(0.65, 0, 0), false},
		{"nearly unsure", sort, sorted(0.45), true},
		{"clearly sorted", sort, sorted(0.2), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, err := recipe.Parse("", []byte(`{name: r, budget: 1s, image: {size: [99, 99]}, `+c.rules+`}`), nil)
			if err != nil {
				t.Fatal(err)
			}
			o := c.output
			o.Completed = true
			o.Facts = &inspection.ImageFacts{Width: 99, Height: 99, Mean: 100, Contrast: 50}
			if got := r.NeedsSecondLook(o, func(string) float64 { return 0.1 }); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
			if r.NeedsSecondLook(o, func(string) float64 { return 0 }) {
				t.Error("an exact graph needs a second look")
			}
		})
	}
}

func TestEachToolHasItsOwnBand(t *testing.T) {
	closeFace := finding(spotAt("anomaly", 0.48, 110, 10))
	for _, c := range []struct {
		name     string
		replaced outputs
		inexact  string
		want     bool
	}{
		{"a close region", outputs{"face": closeFace}, "surface", true},
		{"a close region of an exact tool", outputs{"face": closeFace}, "screws", false},
		{"another tool clearly fails", outputs{"face": closeFace, "screw-1": finding()}, "surface screws", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			bandOf := func(tool string) float64 {
				if strings.Contains(c.inexact, tool) {
					return 0.03
				}
				return 0
			}
			c.replaced["screw-2"] = finding(spotAt("seated", 0.9, 32, 2))
			if got := parseTools(t).NeedsSecondLook(goodPump("top", c.replaced), bandOf); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestObjectsThatMayComeOrGoNeedASecondLook(t *testing.T) {
	r, err := parseObjects(surfaceCheck, "of: belt, min: 1, max: 3, classes: [cap]")
	if err != nil {
		t.Fatal(err)
	}
	tie := [][]inspection.Candidate{{{Class: "a", Score: 0.53}, {Class: "b", Score: 0.47}}}
	for _, c := range []struct {
		name   string
		score  float64
		object inspection.Observation
		want   bool
	}{
		{"a clear object", 0.9, finding(), false},
		{"an object just below report_at, whose absence fails the part", 0.17, finding(), true},
		{"a close defect on an object", 0.9, finding(capAt(100, 50, 9, 0), spotAt("dent", 0.48, 110, 60)), true},
		{"two classes of an object that tie", 0.9, inspection.Observation{Completed: true, Distributions: tie}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := inspection.Observation{
				Completed: true,
				Facts:     &inspection.ImageFacts{Width: 400, Height: 200, Mean: 100, Contrast: 30},
				Regions:   outputs{"belt": finding(capAt(100, 50, 40, c.score))},
			}
			part := inspection.Observation{Completed: true, Objects: r.ObjectsOf(r.Regions[1], o)}
			for range part.Objects {
				part.OfObjects = append(part.OfObjects, c.object)
			}
			o.Regions["part"] = part
			if got := r.NeedsSecondLook(o, func(string) float64 { return 0.05 }); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestAnomalyScoreDecidesPresence(t *testing.T) {
	r := &inspection.Recipe{Classes: map[string]inspection.ClassRule{
		"anomaly": {Ignore: true},
		"screw":   {Ignore: true, Expect: &inspection.Count{Min: 1, Max: 1}, PresentAt: inspection.Presence(0.45)},
	}}
	if got := r.DecidingThresholds("", "anomaly", []string{"anomaly"}); len(got) != 1 || float32(got[0]) != 0.45 {
		t.Errorf("got %v, want [0.45]", got)
	}
}

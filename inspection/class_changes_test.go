package inspection_test

import (
	"fmt"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func classValues(name string, number float64) []inspection.Value {
	return []inspection.Value{
		{Name: inspection.ValueClass, Text: name},
		{Name: inspection.ValueClassNumber, Number: &number},
	}
}

func TestClassChanges(t *testing.T) {
	type regions = []inspection.RegionResult
	at := func(x float64) inspection.Box { return inspection.Box{X1: x, X2: x + 10, Y2: 10} }
	region := func(name string, x float64, class string, number float64) inspection.RegionResult {
		return inspection.RegionResult{Name: name, Box: at(x), Values: classValues(class, number)}
	}
	sorted := func(x float64, class string, number float64) inspection.ObjectResult {
		return inspection.ObjectResult{Box: at(x), Values: classValues(class, number)}
	}
	found := func(x float64, class string) inspection.ObjectResult {
		return inspection.ObjectResult{Box: at(x), FinderClass: class}
	}
	belt := func(objects ...inspection.ObjectResult) regions {
		for i := range objects {
			objects[i].Number = i + 1
		}
		return regions{{Name: "part", Objects: objects}}
	}
	crate := regions{region("a", 0, "red", 1), region("b", 20, "blue", 2)}
	loose := belt(sorted(20, "nut", 1), sorted(40, "screw", 2))
	for name, tc := range map[string]struct {
		before, after regions
		want          string
	}{
		"two cells swap their classes": {
			crate, regions{region("a", 0, "blue", 2), region("b", 20, "red", 1)}, "[a: red → blue b: blue → red]",
		},
		"a class is renamed":  {crate, regions{region("a", 0, "ruby", 1)}, "[]"},
		"a region is moved":   {crate, regions{region("a", 20, "green", 3)}, "[a: red → green]"},
		"a region is renamed": {crate, regions{region("c", 21, "red", 1)}, "[c: blue → red]"},
		"a region is added":   {crate, append(regions{region("c", 1, "green", 3)}, crate...), "[]"},
		"a further object shifts the numbers": {
			loose, belt(sorted(0, "screw", 2), sorted(21, "nut", 1), sorted(40, "screw", 2)), "[]",
		},
		"a further object lies on another": {loose, belt(sorted(20, "nut", 1), sorted(22, "screw", 2)), "[]"},
		"an object gets another class":     {loose, belt(sorted(41, "bolt", 3)), "[part 1: screw → bolt]"},
		"a detector gives another class":   {belt(found(0, "cat")), belt(found(1, "dog")), "[part 1: cat → dog]"},
		"a classifier is added":            {belt(found(20, "metal")), loose, "[]"},
	} {
		if got := fmt.Sprint(inspection.ClassChanges(tc.before, tc.after)); got != tc.want {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}

package autolimit

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

type tool struct {
	inspection.Checker
	limit Limit
}

func (t tool) AdjustableLimits() []Limit { return []Limit{t.limit} }

// checkOf returns a check with one limit on the reading "x". Its settings and its marks are given as YAML.
func checkOf(t *testing.T, l Limit, settings, proposed string) []Check {
	t.Helper()
	l.Readings = []string{"x"}
	l.Min = "range.0"
	l.Max = "range.1"
	l.Nominal = "nominal"
	l.Tolerance = "tolerance"
	c := Check{Name: "t", Checker: tool{limit: l}}
	if yaml.Unmarshal([]byte(settings), &c.Settings) != nil || yaml.Unmarshal([]byte(proposed), &c.Proposed) != nil {
		t.Fatalf("%s or %s is not YAML", settings, proposed)
	}
	return []Check{c}
}

func partsOf(numbers ...float64) (parts []Part) {
	for _, x := range numbers {
		parts = append(parts, Part{Readings: []Reading{{Tool: "t", Name: "x", Number: x}, {Tool: "other", Name: "x"}}})
	}
	return parts
}

const marked = "range: [1, 200]"

func TestLimitsLieAroundTheGoodParts(t *testing.T) {
	present := Limit{Margin: 2, Highest: 100, ZeroIsAbsent: true}
	usual := []float64{50, 52, 54, 56, 58}
	for name, c := range map[string]struct {
		limit   Limit
		numbers []float64
		want    string
	}{
		"half of the range and the margin": {Limit{Margin: 2}, usual, "[44 64]"},
		"the share, if that is more":       {Limit{Share: 0.1, Decimals: 1}, usual, "[45 63.8]"},
		"identical parts":                  {Limit{Margin: 1}, []float64{-7, -7, -7, -7, -7}, "[-8 -6]"},
		"an absent part stays outside":     {Limit{Margin: 2, Highest: 100}, []float64{20, 40, 60, 80, 99}, "[8 100]"},
		"two objects do not pass as one":   {Limit{MaxRatio: 2}, []float64{100, 120, 140, 160, 170}, "[91 179]"},
		"parts that differ too much":       {Limit{MaxRatio: 2}, []float64{100, 120, 140, 160, 200}, "[1 200]"},
		"only the room":                    {Limit{Share: 0.02, OnlyRoom: true}, usual, "[49 60]"},
		"a missing label among them":       {present, []float64{0, 38, 50, 60, 70, 77}, "[17 91]"},
		"a small dot of glue":              {present, []float64{3, 8, 12, 20, 30}, "[1 46]"},
		"mostly no glue":                   {present, []float64{0, 0, 0, 1, 2}, "[1 200]"},
		"four parts":                       {Limit{Margin: 2}, []float64{50, 52, 54, 56, math.NaN()}, "[1 200]"},
	} {
		checks := checkOf(t, c.limit, marked, marked)
		p := Propose(checks, partsOf(c.numbers...))
		p.Apply("t", checks[0].Settings)
		got := fmt.Sprint(checks[0].Settings["range"])
		if got != c.want || (got == "[1 200]") != (p.Tools[0].TooFew || p.Tools[0].Conflicts) {
			t.Errorf("%s: got %s from %+v, want %s", name, got, p, c.want)
		}
	}
}

func TestTypedLimitsStay(t *testing.T) {
	const centred = "{nominal: 51, tolerance: 1}"
	for _, c := range []struct {
		settings, proposed, want string
		keepsOrigin              bool
	}{
		{"range: [49, 200]", marked, "[{range.1 64}]", true},
		{marked, "range: [1, typed]", "[{range.0 44}]", true},
		{"range: [70, 200]", marked, "[]", true},
		{centred, centred, "[{nominal 54} {tolerance 10}]", false},
		{"{nominal: 50, tolerance: 1}", centred, "[{tolerance 14}]", true},
		{"{nominal: 90, tolerance: 1}", centred, "[]", true},
		{"{nominal: 51, tolerance: 5}", centred, "[{nominal 54}]", true},
	} {
		checks := checkOf(t, Limit{Margin: 2, IsConstant: true}, c.settings, c.proposed)
		got := Propose(checks, partsOf(50, 52, 54, 56, 58)).Tools[0]
		if fmt.Sprint(got.Changes) != c.want || got.KeepsConstants != c.keepsOrigin {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
	if p := Propose(checkOf(t, Limit{}, marked, ""), partsOf(1, 2, 3, 4, 500)); len(p.Tools)+len(p.Outliers) > 0 {
		t.Errorf("a recipe without marks got %+v", p)
	}
}

func TestDoubtfulPartsAreLeftOutUntilIncluded(t *testing.T) {
	checks := checkOf(t, Limit{Margin: 1}, marked, marked)
	parts := partsOf(160, 161, 20, 139, 136, 137, 138, 136, 137, 138, 137)
	parts[3].Cleared = true
	want := func(changes string) {
		t.Helper()
		p := Propose(checks, parts)
		var outliers []int
		for _, o := range p.Outliers {
			outliers = append(outliers, o.Part)
		}
		if fmt.Sprint(p.Tools[0].Changes) != changes || !slices.Equal(outliers, []int{0, 1, 2}) {
			t.Errorf("got %+v, want %s and the first three parts as outliers", p, changes)
		}
	}
	want("[{range.0 134} {range.1 140}]")
	parts[3].Included = true
	want("[{range.0 133} {range.1 142}]")
	parts[0].Included = true
	want("[{range.0 123} {range.1 173}]")
}

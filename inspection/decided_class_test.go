package inspection

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

var capClasses = &ClassifierRules{Classes: []SortClass{
	{Name: "red", Number: 1, Pass: true},
	{Name: "blue", Number: 2, Pass: true},
	{Name: "open", Number: 3},
}}

func sortedAs(name string) []Value {
	values := []Value{{Name: ValueClass, Text: name}}
	if class, known := capClasses.ByName(name); known {
		values = append(values, Value{Name: ValueClassNumber, Number: new(float64(class.Number))})
	}
	return values
}

// sortedValve returns a recipe and one of its results. Defect 1 is an open inlet, defect 2 an unsure outlet, which
// demands a blue cap, and defect 3 a scratch.
func sortedValve() (*Recipe, Result) {
	r := &Recipe{
		Tools:     map[string]Tool{"cap": {Classifier: capClasses}, "surface": {}},
		Regions:   []Region{{Name: "inlet", Tool: "cap"}, {Name: "outlet", Tool: "cap", Demand: "blue"}},
		PLCValues: []ValueRef{{Region: "inlet", Value: ValueClassNumber}, {Region: "outlet", Value: ValueClassNumber}},
	}
	j := Judgement{Verdict: Fail, Source: SourceModel, Reason: ReasonDefect}
	for i, g := range []RegionResult{
		{Name: "inlet", Tool: "cap", Verdict: Fail, Values: sortedAs("open")},
		{Name: "outlet", Tool: "cap", Verdict: Review, Values: sortedAs(ClassUnsure)},
		{Name: "body", Tool: "surface", Verdict: Review},
	} {
		class := []string{"open", ClassUnsure, "scratch"}[i]
		d := Defect{ID: i + 1, Class: class, Region: g.Name, Tool: g.Tool, Called: true, Verdict: g.Verdict}
		j.Defects = append(j.Defects, d)
		j.Regions = append(j.Regions, g)
	}
	return r, Result{Judgements: []Judgement{j}}
}

func TestTheRuleOfAGivenClassDecidesItsDefect(t *testing.T) {
	r, result := sortedValve()
	for _, c := range []struct {
		given Disposition
		want  DispositionKind // empty for a refusal
	}{
		{Disposition{DefectID: 1, ClassNumber: 1}, FalseCall},
		{Disposition{DefectID: 1, ClassNumber: 3}, RealDefect},
		{Disposition{DefectID: 2, ClassNumber: 2}, FalseCall},
		{Disposition{DefectID: 2, ClassNumber: 1}, RealDefect},
		{Disposition{DefectID: 2, ClassNumber: 1, Kind: FalseCall}, ""},
		{Disposition{DefectID: 1, ClassNumber: 1, Class: "blue"}, ""},
		{Disposition{DefectID: 1, ClassNumber: 4}, ""},
		{Disposition{DefectID: 3, ClassNumber: 1}, ""},
		{Disposition{DefectID: 4, ClassNumber: 1}, ""},
	} {
		got, err := r.GiveClass(&result.Judgements[0], c.given)
		if c.want == "" && !errors.Is(err, ErrInvalid) || c.want != "" && (err != nil || got.Kind != c.want) {
			t.Errorf("%+v: got %q and %v, want %q", c.given, got.Kind, err, c.want)
		}
	}
}

func TestDecisionsChangeTheClassOfTheirRegionOnly(t *testing.T) {
	red := Disposition{ID: "red", Kind: FalseCall, DefectID: 1, Class: "red", ClassNumber: 1}
	blue := Disposition{Kind: FalseCall, DefectID: 2, Class: "blue", ClassNumber: 2}
	open := Disposition{Kind: RealDefect, DefectID: 1, Class: "open", ClassNumber: 3}
	good := Disposition{Kind: JudgedGood}
	for name, c := range map[string]struct {
		decisions []Disposition
		// want has the verdict, the inlet's and the outlet's class, the validity of the inlet's number, the PLC's worst
		// defect, and the number of classes that are offered for teaching.
		want string
	}{
		"none":            {nil, "FAIL open unsure true open 0"},
		"confirmed":       {[]Disposition{{Kind: RealDefect, DefectID: 1}}, "FAIL open unsure true open 0"},
		"the same class":  {[]Disposition{open}, "FAIL open unsure true open 1"},
		"dismissed":       {[]Disposition{{Kind: FalseCall, DefectID: 1}}, "REVIEW no_class unsure false unsure 0"},
		"none of these":   {[]Disposition{{Kind: RealDefect, DefectID: 1, Class: ClassNone}}, "FAIL no_class unsure false no_class 0"},
		"a scratch stays": {[]Disposition{red, blue}, "REVIEW red blue false scratch 2"},
		"all decided":     {[]Disposition{red, blue, {Kind: FalseCall, DefectID: 3}}, "PASS red blue false  2"},
		"undone":          {[]Disposition{red, {Kind: Withdrawn, Of: "red"}}, "FAIL open unsure true open 0"},
		"corrected":       {[]Disposition{red, open}, "FAIL open unsure true open 1"},
		"good in bulk":    {[]Disposition{{Kind: JudgedGood, Bulk: "b"}}, "PASS no_class no_class false  0"},
		"good at last":    {[]Disposition{open, blue, good}, "PASS no_class blue false  1"},
		"bad after all":   {[]Disposition{good, {Kind: JudgedBad}}, "FAIL open unsure true open 0"},
	} {
		r, result := sortedValve()
		result.Dispositions = c.decisions
		result.Effective = Effective(result.Judgements, nil, c.decisions)
		inlet, _ := result.MeasuredRegions()[0].Class()
		outlet, _ := result.MeasuredRegions()[1].Class()
		summary := SummarizePart([]Result{result}, r, func(RecipeRef) *Recipe { return r })
		got := fmt.Sprintln(result.Effective.Verdict, inlet, outlet, summary.PLCValues[0].Valid, summary.Class,
			len(result.GivenClasses()))
		if got != c.want+"\n" || summary.PLCValues[1].Valid {
			t.Errorf("%s: got %s with %+v, want %s", name, got, summary.PLCValues[1], c.want)
		}
		saysOpen := slices.ContainsFunc(*summary.Values, func(v PartValue) bool { return v.Text == "open" })
		if saysOpen != (inlet == "open") {
			t.Errorf("%s: the values for OPC UA are %v, although the inlet is %s", name, *summary.Values, inlet)
		}
		if recorded, _ := result.Judgements[0].Regions[0].Class(); recorded != "open" {
			t.Errorf("%s: the judgement was changed to %s", name, recorded)
		}
	}
}

func TestAGivenClassConcernsOneObject(t *testing.T) {
	caps := RegionResult{Name: "cap", Tool: "kind", Values: []Value{
		{Name: ValueObjects, Number: new(2.0)},
		{Name: ObjectsOfClass("red"), Number: new(0.0)},
		{Name: ObjectsOfClass("open"), Number: new(2.0)},
	}}
	j := Judgement{Verdict: Fail, Source: SourceModel}
	for n := 1; n <= 2; n++ {
		box := Box{X1: float64(n), X2: float64(n) + 10, Y2: 10} // The boxes of a detector may overlap this much.
		caps.Objects = append(caps.Objects,
			ObjectResult{Number: n, Box: box, Class: "open", Verdict: Fail, Values: sortedAs("open")})
		j.Defects = append(j.Defects,
			Defect{ID: n, Class: "open", Region: "cap", Tool: "kind", Object: n, Called: true, Verdict: Fail})
	}
	j.Regions = []RegionResult{caps}
	r := &Recipe{
		Tools:     map[string]Tool{"kind": {Classifier: capClasses}},
		PLCValues: []ValueRef{{Region: "cap", Value: ValueObjects}, {Region: "cap", Value: ObjectsOfClass("open")}},
	}
	given, err := r.GiveClass(&j, Disposition{DefectID: 2, ClassNumber: 1})
	if err != nil {
		t.Fatal(err)
	}
	result := Result{Judgements: []Judgement{j}, Dispositions: []Disposition{given}}
	decided := result.MeasuredRegions()[0]
	got := fmt.Sprintln(Effective(result.Judgements, nil, result.Dispositions).Verdict,
		decided.Objects[0].Class, decided.Objects[1].Class, decided.Values)
	if want := "FAIL open red [objects 2 objects_red 1 objects_open 1]\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if plc := r.PLCValuesOf([]Result{result}); !plc[0].Valid || plc[1].Valid {
		t.Errorf("the PLC gets %+v, want the number of objects, and no count of a class", plc[:2])
	}
	want := []ClassLabel{{Region: "cap", Crop: caps.Objects[1].Box, Number: 1, Name: "red", Object: true}}
	if labels := result.GivenClasses(); !slices.Equal(labels, want) {
		t.Errorf("%+v is offered for teaching, want %+v", labels, want)
	}
	if *caps.Values[2].Number != 2 || caps.Objects[1].Class != "open" {
		t.Errorf("the judgement was changed to %+v", caps)
	}
}

package model_test

import (
	"fmt"
	"strings"
	"testing"

	_ "github.com/assay-vision/assay/inference/tools/model"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

const (
	classifier = `model: m, sort: [{name: screw, number: 1, pass: true}, {name: 空孔, number: 7}], unsure: REVIEW`
	head       = `{name: r, budget: 1s, image: {size: [9, 9]}, plc_values: [{region: image, value: class_number}], `
	whole      = head + classifier + `}`
	inTool     = head + `regions: [{name: image, tool: t, box: [0, 0, 5, 5]}], tools: {t: {` + classifier + `}}}`
)

func TestOnlyAClearAnswerForAnAllowedClassPasses(t *testing.T) {
	demands := strings.Replace(inTool, "tool: t,", "tool: t, demand: 空孔,", 1)
	both := []string{whole, inTool}
	for _, c := range []struct {
		recipes []string
		number  int
		isClear bool
		want    string // the verdict, the defects, the values and the PLC's value
	}{
		{both, 1, true, "PASS [] [class screw class_number 1] true 1"},
		{both, 7, true, "FAIL [空孔] [class 空孔 class_number 7] true 7"},
		{both, 1, false, "REVIEW [unsure] [class unsure] false 0"},
		{both, 2, true, "REVIEW [unsure] [class unsure] false 0"},
		{both, 0, true, "UNDETERMINED [] [] false 0"},
		{[]string{strings.Replace(whole, "REVIEW", "FAIL", 1)}, 1, false, "FAIL [unsure] [class unsure] false 0"},
		{[]string{demands}, 7, true, "PASS [] [class 空孔 class_number 7 demanded_class 空孔] true 7"},
		{[]string{demands}, 7, false, "REVIEW [unsure] [class unsure demanded_class 空孔] false 0"},
		{[]string{demands}, 1, true, "FAIL [wrong_class] [class screw class_number 1 demanded_class 空孔] true 1"},
	} {
		for _, text := range c.recipes {
			r, err := recipe.Parse("r.yaml", []byte(text), nil)
			if err != nil {
				t.Fatal(err)
			}
			o := inspection.Observation{
				Completed: true,
				Facts:     &inspection.ImageFacts{Width: 9, Height: 9, Mean: 100, Contrast: 100},
				Sorted:    inspection.SortAnswer{Number: c.number, Clear: c.isClear},
			}
			o.Regions = map[string]inspection.Observation{"image": o}
			ruling := r.Judge(o)
			var defects []string
			for _, d := range ruling.Defects {
				defects = append(defects, d.Class)
			}
			var values []inspection.Value
			for _, g := range ruling.Regions {
				if (g.ClassEvidence != nil) != (len(defects) > 0) {
					t.Errorf(
						"%s with %+v: the evidence is %+v, want it with a defect only",
						text,
						o.Sorted,
						g.ClassEvidence,
					)
				}
				values = append(values, g.Values...)
			}
			plc := r.PLCValuesOf([]inspection.Result{{
				Judgements: []inspection.Judgement{{Source: ruling.Source, Regions: ruling.Regions}},
			}})[0]
			if got := fmt.Sprintln(ruling.Verdict, defects, values, plc.Valid, plc.Number); got != c.want+"\n" {
				t.Errorf("%s with %+v: got %s, want %s", text, o.Sorted, got, c.want)
			}
		}
	}
}

func TestUnsafeClassifierIsRefused(t *testing.T) {
	for _, c := range []struct{ text, from, to, want string }{
		{inTool, "REVIEW", "PASS", `"PASS" is not allowed`},
		{inTool, "screw", "Unsure", "is reserved"},
		{inTool, "空孔", "screw", `"screw" appears twice`},
		{inTool, "number: 7", "number: 1", "1 appears twice"},
		{inTool, ", number: 7", "", "sort[1].number"},
		{inTool, ", {name: 空孔, number: 7}", "", "2 to 20 classes"},
		{inTool, "tool: t,", "tool: t, demand: unsure,", "has no class"},
		{inTool, "unsure: REVIEW", "classes: {unsure: {ignore: true}}", "sort is set as well"},
		{whole, "unsure: REVIEW", "regions: [{name: x, kind: exclude, box: [0, 0, 5, 5]}]", "whole image"},
	} {
		_, err := recipe.Parse("r.yaml", []byte(strings.Replace(c.text, c.from, c.to, 1)), nil)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q in place of %q: got %v, want %q", c.to, c.from, err, c.want)
		}
	}
}

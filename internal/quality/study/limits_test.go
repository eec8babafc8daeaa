package study

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestType1NeedsTwoLimits(t *testing.T) {
	plan := &assayv1.StudyPlan{Kind: type1, Region: "rim", Value: "width", Parts: 1, Trials: 25, Reference: new(3.0)}
	plan.Appraisers = []string{"Li"}
	for want, lower := range map[string]*float64{"<nil>": new(2.0), "has no tolerance": nil} {
		width := inspection.Value{Name: "width", Number: new(3.0), Min: lower, Max: new(3.5)}
		j := inspection.Judgement{
			Source:  inspection.SourceModel,
			Reason:  inspection.ReasonSetup,
			Facts:   &inspection.ImageFacts{},
			Regions: []inspection.RegionResult{{Name: "rim", Values: []inspection.Value{width}}},
		}
		r := inspection.Result{Judgements: []inspection.Judgement{j}}
		r.Frame.Simulated = true
		if _, err := newStudy(plan, r); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v: got %v, want %s", width, err, want)
		}
	}
}

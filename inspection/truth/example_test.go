package truth_test

import (
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
)

// The model reported a scratch, but an operator decided that the frame is good. The scratch therefore counts as a false
// call.
func ExampleDefects() {
	result := inspection.Result{
		Judgements: []inspection.Judgement{{
			Kind:    inspection.JudgementPrimary,
			Source:  inspection.SourceModel,
			Verdict: inspection.Review,
			Defects: []inspection.Defect{{Class: "scratch", Score: 0.6, Called: true}},
		}},
		Dispositions: []inspection.Disposition{{Kind: inspection.JudgedGood, Operator: "ada"}},
	}

	for _, d := range truth.Defects(&result) {
		fmt.Printf("%s: false call %t, by %s\n", d.Class, d.Decision == inspection.FalseCall, d.By.Operator)
	}
	// Output: scratch: false call true, by ada
}

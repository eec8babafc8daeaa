package inspection_test

import (
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// A recipe turns the candidates that a model found into a verdict.
func ExampleRecipe_Judge() {
	recipe := inspection.Recipe{
		Name:    "board",
		Classes: map[string]inspection.ClassRule{"scratch": {ReviewAt: 0.4, RejectAt: 0.8}},
	}
	box := inspection.Box{X1: 10, Y1: 10, X2: 40, Y2: 20}

	for _, score := range []float64{0.2, 0.5, 0.9} {
		ruling := recipe.Judge(inspection.Observation{
			Completed:  true,
			Facts:      &inspection.ImageFacts{Width: 640, Height: 480},
			Candidates: []inspection.Candidate{{Class: "scratch", Score: score, Box: box}},
		})
		fmt.Println(score, ruling.Verdict)
	}
	// Output:
	// 0.2 PASS
	// 0.5 REVIEW
	// 0.9 FAIL
}

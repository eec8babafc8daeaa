//go:build acceptance

package study

import (
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestExampleOfAIAG(t *testing.T) {
	got := evaluate(&assayv1.StudyPlan{Kind: gaugeRR, Trials: 3}, 3, 0, tooltest.Column(t, "aiag.csv", "value")...)
	t.Logf("%v", got.Figures)
	wantReport(t, got, "MARGINAL", 5e-6, figures{"ev": 0.19993, "av": 0.22684, "grr": 0.30237, "pv": 1.04233, "ndc": 4})
	wantReport(t, got, "MARGINAL", 5e-4, figures{"interaction_p": 0.974, "grr_of_total": 0.2786})
}

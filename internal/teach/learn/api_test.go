package learn

import (
	"mime/multipart"
	"testing"

	"github.com/assay-vision/assay/internal/teach/learn/worker"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/proto/prototest"
)

func FuzzProductForm(f *testing.F) {
	for _, box := range []string{"1,2,3,4", "3,2,1,4", "-1,2,3,4", "NaN,2,3,4", "1,2,3,4,5"} {
		f.Add("ignore", box)
	}
	f.Add("result", "../x")
	f.Fuzz(func(t *testing.T, key, value string) {
		form, err := readProductForm(&multipart.Form{Value: map[string][]string{key: {value}}}, 1)
		for _, b := range form.Ignore {
			if err == nil && !(b.X1 >= 0 && b.Y1 >= 0 && b.W() > 0 && b.H() > 0) {
				t.Errorf("%q gave the box %v", value, b)
			}
		}
	})
}

func TestStringSetsMatchTheirEnums(t *testing.T) {
	outcome := func(o Outcome) assayv1.LearningOutcome {
		return fromLearningReport(Report{Outcome: o}).GetOutcome()
	}
	prototest.CheckEnum(t, outcome, OutcomeBetter, OutcomeCorrected, OutcomeNotBetter,
		OutcomeLosesDefects, OutcomeTooFew, OutcomeTradeOff,
		OutcomeExtended, OutcomeRecalibrated, OutcomeAwaitsReview)

	warning := func(w worker.ImageWarning) assayv1.ImageWarning {
		images := []worker.ScreenedImage{{Warnings: []worker.ImageWarning{w}}}
		return FromTaughtProduct(TaughtProduct{Images: images}).GetImages()[0].GetWarnings()[0]
	}
	prototest.CheckEnum(t, warning,
		worker.WarnUnusable, worker.WarnOutlier, worker.WarnWouldPass,
		worker.WarnSamePart, worker.WarnOtherLight, worker.WarnAnotherSize)
}

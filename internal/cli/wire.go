package cli

import (
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FormatTimestamp formats t like FormatTime. It returns "" for nil.
func FormatTimestamp(t *timestamppb.Timestamp) string {
	if t == nil {
		return ""
	}
	return FormatTime(t.AsTime())
}

// VerdictName returns PASS, FAIL, REVIEW or UNDETERMINED.
func VerdictName(v assayv1.Verdict) string { return inspection.Verdict(v).String() }

// ModelJudgement returns the first judgement that a model made of a frame, or nil if there is none. It skips later
// re-inspections of the stored image, because they do not affect the verdict.
func ModelJudgement(r *assayv1.Result) *assayv1.Judgement {
	for _, j := range r.GetJudgements() {
		if j.GetSource() == assayv1.Source_SOURCE_MODEL && inspection.JudgementKind(j.GetRole()).Counts() {
			return j
		}
	}
	return nil
}

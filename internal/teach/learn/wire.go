package learn

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func fromProduct(p Product) *assayv1.Product {
	m := &assayv1.Product{
		Model:        proto.FromModelRef(p.Model),
		Recipes:      p.Recipes,
		Images:       int32(p.Images),
		NewDecisions: fromFrameCounts(FrameCounts{Good: p.NewGood, Defective: p.NewDefective}),
		Retracted:    int32(p.Retracted),
	}
	if h := p.HeldOut; h.GoodParts > 0 {
		m.HeldOut = &assayv1.HeldOutParts{
			BadParts:   int32(h.BadParts),
			Found:      int32(h.Found),
			GoodParts:  int32(h.GoodParts),
			FalseCalls: int32(h.FalseCalls),
		}
	}
	if p.Proposal != nil {
		m.Proposal = fromLearningReport(*p.Proposal)
	}
	return m
}

func fromLearningReport(r Report) *assayv1.LearningReport {
	m := &assayv1.LearningReport{
		Outcome:     proto.EnumByName[assayv1.LearningOutcome](r.Outcome),
		Base:        r.Base,
		Version:     r.Version,
		Operators:   r.Operators,
		Added:       fromFrameCounts(r.Added),
		HeldOut:     fromFrameCounts(r.HeldOut),
		Retracted:   int32(r.Retracted),
		Disputed:    int32(r.Disputed),
		Unusable:    int32(r.Unusable),
		Confirmed:   int32(r.Confirmed),
		Passed:      int32(r.Passed),
		Active:      fromVersionScore(r.Active),
		Candidate:   fromVersionScore(r.Candidate),
		Lost:        proto.MapSlice(r.Lost, fromImageLabel),
		Outliers:    proto.MapSlice(r.Outliers, fromImageLabel),
		Doubtful:    proto.MapSlice(r.Doubtful, fromImageLabel),
		Notes:       r.Notes,
		Grade:       r.Grade,
		Classifier:  r.Classifier,
		Classes:     r.Classes,
		Threshold:   r.Threshold,
		Changes:     proto.MapSlice(r.Changes, FromRuleChange),
		Replays:     r.Replays,
		Draft:       r.Draft,
		ReviewShare: r.ReviewShare,
		LineParts:   int32(r.LineParts),
		InReview:    int32(r.InReview),
	}
	if r.Outcome != OutcomeTooFew {
		m.Expected = fromErrorRates(r.Expected)
	}
	return m
}

func fromLineRates(r inspection.LineRates) *assayv1.LineRates {
	return &assayv1.LineRates{
		Recipe:         r.Recipe,
		SpotCheckEvery: int32(r.SpotCheckEvery),
		Called:         fromReviewedFrames(r.Called),
		Passed:         fromReviewedFrames(r.Passed),
		Rates:          fromErrorRates(r.ErrorRates),
		Returned:       int32(r.Returned),
		EscapesAtLeast: r.EscapesAtLeast,
	}
}

func fromReviewedFrames(f inspection.ReviewedFrames) *assayv1.ReviewedFrames {
	return &assayv1.ReviewedFrames{
		Frames:    int32(f.Frames),
		Good:      int32(f.Good),
		Defective: int32(f.Defective),
		Waiting:   int32(f.Waiting),
	}
}

func fromErrorRates(r inspection.ErrorRates) *assayv1.ErrorRates {
	return &assayv1.ErrorRates{FalseCalls: proto.FromRate(r.FalseCalls), Escapes: proto.FromRate(r.Escapes)}
}

func fromImageLabel(l ImageLabel) *assayv1.ImageLabel {
	return &assayv1.ImageLabel{
		Result:    string(l.Result),
		Name:      l.Name,
		Defective: l.Defective,
		Score:     l.Score,
	}
}

// FromRuleChange converts a change of thresholds to its protobuf message.
func FromRuleChange(c inspection.RuleChange) *assayv1.RuleChange {
	return &assayv1.RuleChange{
		Recipe: c.Recipe,
		Class:  c.Class,
		From:   &assayv1.Thresholds{ReviewAt: c.From.ReviewAt, RejectAt: c.From.RejectAt},
		To:     &assayv1.Thresholds{ReviewAt: c.To.ReviewAt, RejectAt: c.To.RejectAt},
		Widen:  c.Widen,
	}
}

func fromFrameCounts(c FrameCounts) *assayv1.FrameCounts {
	return &assayv1.FrameCounts{Good: int32(c.Good), Defective: int32(c.Defective)}
}

func fromVersionScore(s VersionScore) *assayv1.VersionScore {
	return &assayv1.VersionScore{
		FalseCalls:   int32(s.FalseCalls),
		Missed:       int32(s.Missed),
		Found:        int32(s.Found),
		PassedCalled: int32(s.PassedCalled),
		CallRate:     s.CallRate,
		Parts:        int32(s.Parts),
	}
}

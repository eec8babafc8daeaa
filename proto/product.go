package proto

import (
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromProduct converts a product to its message.
func FromProduct(p inspection.Product) *assayv1.Product {
	m := &assayv1.Product{
		Model:        FromModelRef(p.Model),
		Recipes:      p.Recipes,
		Images:       int32(p.Images),
		NewDecisions: fromFrameCounts(inspection.FrameCounts{Good: p.NewGood, Defective: p.NewDefective}),
		Retracted:    int32(p.Retracted),
	}
	if p.Proposal != nil {
		m.Proposal = FromLearningReport(*p.Proposal)
	}
	return m
}

// FromLearningReport converts a report to its message.
func FromLearningReport(r inspection.LearningReport) *assayv1.LearningReport {
	m := &assayv1.LearningReport{
		Outcome:    enumByName[assayv1.LearningOutcome](r.Outcome),
		Base:       r.Base,
		Version:    r.Version,
		Operators:  r.Operators,
		Added:      fromFrameCounts(r.Added),
		HeldOut:    fromFrameCounts(r.HeldOut),
		Retracted:  int32(r.Retracted),
		Disputed:   int32(r.Disputed),
		Unusable:   int32(r.Unusable),
		Confirmed:  int32(r.Confirmed),
		Passed:     int32(r.Passed),
		Active:     fromVersionScore(r.Active),
		Candidate:  fromVersionScore(r.Candidate),
		Lost:       mapSlice(r.Lost, fromImageLabel),
		Outliers:   mapSlice(r.Outliers, fromImageLabel),
		Doubtful:   mapSlice(r.Doubtful, fromImageLabel),
		Notes:      r.Notes,
		Grade:      r.Grade,
		Classifier: r.Classifier,
		Classes:    r.Classes,
		Threshold:  r.Threshold,
		Changes:    mapSlice(r.Changes, fromRuleChange),
		Replays:    r.Replays,
		Draft:      r.Draft,
	}
	if r.Outcome != inspection.OutcomeTooFew {
		m.Expected = fromErrorRates(r.Expected)
	}
	return m
}

// FromLineRates converts the rates of a recipe to their message.
func FromLineRates(r inspection.LineRates) *assayv1.LineRates {
	return &assayv1.LineRates{
		Recipe:         r.Recipe,
		SpotCheckEvery: int32(r.SpotCheckEvery),
		Called:         fromReviewedFrames(r.Called),
		Passed:         fromReviewedFrames(r.Passed),
		Rates:          fromErrorRates(r.ErrorRates),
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
	return &assayv1.ErrorRates{FalseCalls: fromRate(r.FalseCalls), Escapes: fromRate(r.Escapes)}
}

func fromRate(r inspection.Rate) *assayv1.Rate {
	return &assayv1.Rate{
		Value: r.Value,
		Low:   r.Low,
		High:  r.High,
		Count: int32(r.Count),
		Of:    int32(r.Of),
	}
}

func fromImageLabel(l inspection.ImageLabel) *assayv1.ImageLabel {
	return &assayv1.ImageLabel{
		Result:    string(l.Result),
		Name:      l.Name,
		Defective: l.Defective,
		Score:     l.Score,
	}
}

func fromRuleChange(c inspection.RuleChange) *assayv1.RuleChange {
	return &assayv1.RuleChange{
		Recipe: c.Recipe,
		Class:  c.Class,
		From:   &assayv1.Thresholds{ReviewAt: c.From.ReviewAt, RejectAt: c.From.RejectAt},
		To:     &assayv1.Thresholds{ReviewAt: c.To.ReviewAt, RejectAt: c.To.RejectAt},
		Widen:  c.Widen,
	}
}

// FromTaughtProduct converts the answer to a request for a new product.
func FromTaughtProduct(p inspection.TaughtProduct) *assayv1.CreateProductResponse {
	m := &assayv1.CreateProductResponse{
		Recipe:      p.Recipe,
		Notes:       p.Notes,
		HiddenShare: p.Hidden,
	}
	if p.Model.Name != "" {
		m.Model = FromModelRef(p.Model)
	}
	for _, im := range p.Images {
		m.Images = append(m.Images, &assayv1.ScreenedImage{
			Name:         im.Name,
			Learned:      im.Learned,
			Score:        im.Score,
			Warnings:     mapSlice(im.Warnings, enumByName[assayv1.ImageWarning, inspection.ImageWarning]),
			Detail:       im.Detail,
			Heatmap:      im.Heat,
			HeatmapWidth: int32(im.HeatWidth),
		})
	}
	return m
}

func fromFrameCounts(c inspection.FrameCounts) *assayv1.FrameCounts {
	return &assayv1.FrameCounts{Good: int32(c.Good), Defective: int32(c.Defective)}
}

func fromVersionScore(s inspection.VersionScore) *assayv1.VersionScore {
	return &assayv1.VersionScore{
		FalseCalls:   int32(s.FalseCalls),
		Missed:       int32(s.Missed),
		Found:        int32(s.Found),
		PassedCalled: int32(s.PassedCalled),
		CallRate:     s.CallRate,
	}
}

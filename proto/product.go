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
	return &assayv1.LearningReport{
		Outcome:   enumByName[assayv1.LearningOutcome](r.Outcome),
		Base:      r.Base,
		Version:   r.Version,
		Operators: r.Operators,
		Added:     fromFrameCounts(r.Added),
		HeldOut:   fromFrameCounts(r.HeldOut),
		Retracted: int32(r.Retracted),
		Disputed:  int32(r.Disputed),
		Unusable:  int32(r.Unusable),
		Confirmed: int32(r.Confirmed),
		Passed:    int32(r.Passed),
		Lost:      plainStrings(r.LostFrames),
		Outliers:  plainStrings(r.Outliers),
		Active:    fromVersionScore(r.Active),
		Candidate: fromVersionScore(r.Candidate),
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

func plainStrings[S ~string](list []S) (out []string) {
	for _, s := range list {
		out = append(out, string(s))
	}
	return out
}

package teach

import (
	"slices"

	"github.com/assay-vision/assay/models"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func fromProduct(p product) *assayv1.Product {
	m := &assayv1.Product{
		Model:   proto.FromModelRef(p.model.Ref),
		Recipes: p.recipeNames(),
		Images:  int32(len(p.model.TrainingImages())),
	}
	isObject := func(im models.TrainingImage) bool { return im.ObjectBox() != inspection.Box{} }
	if h := p.model.Manifest.Training.HeldOut; h.GoodParts > 0 {
		m.HeldOut = &assayv1.HeldOutParts{
			OfObjects:  slices.ContainsFunc(p.model.TrainingImages(), isObject),
			BadParts:   int32(h.BadParts),
			Found:      int32(h.Found),
			GoodParts:  int32(h.GoodParts),
			FalseCalls: int32(h.FalseCalls),
		}
	}
	return m
}

func fromLineRates(recipe *inspection.Recipe, r inspection.LineRates) *assayv1.LineRates {
	return &assayv1.LineRates{
		Recipe:         recipe.Name,
		SpotCheckEvery: int32(recipe.SpotCheckEvery),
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

package proto

import (
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromScoreReport returns the message for a report.
func FromScoreReport(r inspection.ScoreReport) *assayv1.GetScoresResponse {
	m := &assayv1.GetScoresResponse{
		Recipe:        FromRecipeRef(r.Recipe),
		Model:         FromModelRef(r.Model),
		History:       r.History,
		Parts:         int32(r.Parts),
		NotJudged:     int32(r.NotJudged),
		OtherModel:    int32(r.OtherModel),
		OtherSettings: int32(r.OtherSettings),
	}
	for _, c := range r.Classes {
		class := &assayv1.ClassScores{
			Class:    c.Class,
			Current:  fromThresholdOutcome(&c.Current),
			Proposal: fromThresholdOutcome(c.Proposal),
		}
		if d := c.WeakestConfirmed; d != nil {
			class.WeakestConfirmed = &assayv1.ConfirmedDefect{Result: string(d.Result), Score: d.Score}
		}
		for _, p := range c.Parts {
			class.Parts = append(class.Parts, &assayv1.ScoredPart{
				Id:            string(p.ID),
				Serial:        p.Serial,
				Truth:         enumByName[assayv1.Truth](p.Truth),
				Score:         p.Score,
				DefectScore:   p.DefectScore,
				CountScore:    p.CountScore,
				Floor:         p.Floor,
				Others:        assayv1.Verdict(p.Others),
				FoundByOthers: p.FoundByOthers,
			})
		}
		m.Classes = append(m.Classes, class)
	}
	return m
}

func fromThresholdOutcome(o *inspection.ThresholdOutcome) *assayv1.ThresholdOutcome {
	if o == nil {
		return nil
	}
	return &assayv1.ThresholdOutcome{
		Thresholds:        &assayv1.Thresholds{ReviewAt: o.ReviewAt, RejectAt: o.RejectAt},
		Pass:              int32(o.Pass),
		Review:            int32(o.Review),
		Fail:              int32(o.Fail),
		Unknown:           int32(o.Unknown),
		Missed:            int32(o.Missed),
		FalseCalls:        int32(o.FalseCalls),
		FalseRejects:      int32(o.FalseRejects),
		Saved:             int32(o.Saved),
		UndecidedReleased: int32(o.UndecidedReleased),
	}
}

// ToThresholdChange returns the change that a message asks for.
func ToThresholdChange(m *assayv1.SaveThresholdsRequest) inspection.ThresholdChange {
	return inspection.ThresholdChange{
		Recipe:      m.GetRecipe(),
		Digest:      m.GetDigest(),
		ModelDigest: m.GetModelDigest(),
		Class:       m.GetClass(),
		By:          m.GetBy(),
		Reason:      m.GetReason(),
		DryRun:      m.GetDryRun(),
		Override:    m.GetOverride(),
		To: inspection.Thresholds{
			ReviewAt: m.GetThresholds().GetReviewAt(),
			RejectAt: m.GetThresholds().GetRejectAt(),
		},
	}
}

package thresholds

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Feature returns the API for changing a recipe's thresholds.
func (s *Service) Feature() api.Feature {
	return api.Feature{Mount: s.mount}
}

func (s *Service) mount(host *api.Host) {
	assayv1.RegisterThresholdServiceServer(host.GRPC, handlers{Host: host, thresholds: s})
}

type handlers struct {
	assayv1.UnsafeThresholdServiceServer
	*api.Host
	thresholds *Service
}

func (s handlers) SaveThresholds(
	ctx context.Context,
	r *assayv1.SaveThresholdsRequest,
) (*assayv1.SaveThresholdsResponse, error) {
	c := toThresholdChange(r)
	c.By = api.AuthorName(ctx, c.By)
	if err := errors.Join(inspection.ValidName("recipe", c.Recipe), api.ValidateAuthor(c.By, c.Reason)); err != nil {
		return nil, err
	}
	if r.GetThresholds() == nil { // defaulting to thresholds of zero would fail every part
		return nil, fmt.Errorf("%w: thresholds is missing: give review_at and reject_at", inspection.ErrInvalid)
	}
	return api.AbortOnDrain(ctx, s.Drain, func(ctx context.Context) (*assayv1.SaveThresholdsResponse, error) {
		saved, err := s.thresholds.Save(ctx, c)
		resp := &assayv1.SaveThresholdsResponse{
			Revision:       int32(saved.Revision),
			Draft:          saved.Draft,
			ReviewShare:    saved.Share,
			ShareParts:     int32(saved.Parts),
			ShareUndecided: int32(saved.Undecided),
			MarginNotKept:  saved.FlagsNone,
		}
		if saved.Revision != 0 {
			resp.NodesBehind = s.Behind.Warning(ctx)
			resp.Warning = resp.GetNodesBehind().GetText()
		}
		return resp, err
	})
}

// FromScoreReport converts a report to its protobuf message.
func FromScoreReport(r ScoreReport) *assayv1.GetScoresResponse {
	m := &assayv1.GetScoresResponse{
		Recipe:        proto.FromRecipeRef(r.Recipe),
		Model:         proto.FromModelRef(r.Model),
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
				Truth:         proto.EnumByName[assayv1.Truth](p.Truth),
				Score:         p.Score,
				DefectScore:   p.DefectScore,
				CountScore:    p.CountScore,
				Floor:         p.Floor,
				Others:        assayv1.Verdict(p.Others),
				FoundByOthers: p.FoundByOthers,
				Source:        proto.EnumByName[assayv1.ScoreSource](cmp.Or(r.Sources[p.ID], SourceLine)),
			})
		}
		m.Classes = append(m.Classes, class)
	}
	return m
}

func fromThresholdOutcome(o *Outcome) *assayv1.ThresholdOutcome {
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
		Escapes:           proto.FromRate(o.Escapes),
	}
}

// toThresholdChange converts a protobuf request to a Change.
func toThresholdChange(m *assayv1.SaveThresholdsRequest) Change {
	return Change{
		Recipe:      m.GetRecipe(),
		Draft:       m.GetDraft(),
		Digest:      m.GetDigest(),
		ModelDigest: m.GetModelDigest(),
		Class:       m.GetClass(),
		By:          m.GetBy(),
		Reason:      m.GetReason(),
		DryRun:      m.GetDryRun(),
		Override:    m.GetOverride(),
		Accept:      m.GetAccept(),
		To: inspection.Thresholds{
			ReviewAt: m.GetThresholds().GetReviewAt(),
			RejectAt: m.GetThresholds().GetRejectAt(),
		},
	}
}

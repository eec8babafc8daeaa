package editor

import (
	"context"
	"encoding/json"
	"math"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// sketches returns overlays that show the recipe's author what each tool found in an image. If the request asks for a
// proposal, the result contains suggested tool settings and open questions instead.
func (s *Service) sketches(
	ctx context.Context,
	r *inspection.Recipe,
	f *inspection.Frame,
	seen *inspection.Trial,
	request *assayv1.TryImageRequest,
) (all []*assayv1.RegionSketch, _ error) {
	err := s.atLowPriority(ctx, func() error {
		for _, g := range seen.Regions {
			sketch := &assayv1.RegionSketch{Name: g.Crop.Of.Name, Refusal: g.Refusal}
			tool, assists := r.Tools[g.Crop.Of.Tool].Checker.(inspection.Assistant)
			switch {
			case !assists || g.Output == nil || ctx.Err() != nil:
			case request.GetPropose():
				good := inspection.GoodPart{SavedCrop: g.Crop, PxPerMM: r.Scale(f.View), Time: f.LocalTime}
				good.Interview = &inspection.Interview{Answers: request.GetAnswers()}
				sketch.Proposal, sketch.Refusal = fromProposal(tool.Propose(ctx, good))
				sketch.Questions = proto.MapSlice(good.Interview.Questions, fromQuestion)
			default:
				sketch.Marks = proto.MapSlice(tool.Sketch(g.Crop, g.Output), fromMark)
			}
			all = append(all, sketch)
		}
		return ctx.Err()
	})
	return all, err
}

// atLowPriority runs work on a separate low-priority thread, so that the work never delays production frames.
func (s *Service) atLowPriority(ctx context.Context, work func() error) error {
	leave, err := s.enter(ctx)
	if err != nil {
		return err
	}
	defer leave()
	return s.deps.Engine.RunBesideLine(work)
}

func fromProposal(p inspection.Proposal, err error) (settings, refusal string) {
	if err != nil {
		return "", err.Error()
	}
	text, err := json.Marshal(p)
	if err != nil {
		return "", err.Error()
	}
	return string(text), ""
}

func fromQuestion(q inspection.Question) *assayv1.ProposalQuestion {
	fromOption := func(o inspection.QuestionOption) *assayv1.ProposalOption {
		return &assayv1.ProposalOption{Id: o.ID, Date: o.Date, Marks: proto.MapSlice(o.Marks, fromMark)}
	}
	return &assayv1.ProposalQuestion{
		Id:      q.ID,
		Kind:    string(q.Kind),
		Subject: q.Subject,
		Options: proto.MapSlice(q.Options, fromOption),
		Chosen:  q.Chosen,
	}
}

func fromMark(m inspection.Mark) *assayv1.SketchMark {
	rounded := func(p inspection.Point) *assayv1.Point {
		return &assayv1.Point{X: math.Round(10*p.X) / 10, Y: math.Round(10*p.Y) / 10}
	}
	return &assayv1.SketchMark{Role: string(m.Role), Points: proto.MapSlice(m.Points, rounded), Label: m.Label}
}

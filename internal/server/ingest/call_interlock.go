package ingest

import (
	"context"
	"errors"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// askInterlock asks whether the part of a call's recorded frame may move on. If the interlock cannot answer, that is
// reported as a refusal and not as an error, because the caller must still learn that its image is recorded.
func (s *InspectionService) askInterlock(ctx context.Context, f *inspection.Frame) *assayv1.InterlockAnswer {
	notInspected := func(why string) *assayv1.InterlockAnswer {
		return &assayv1.InterlockAnswer{Refusal: string(interlock.RefusalNotInspected), Detail: why}
	}
	// Do not ask about a test image, because the interlock would answer from an earlier image of the same serial.
	if f.Simulated && !f.IsSetup() {
		return notInspected("a simulated image lets no part pass: leave out simulated=true")
	}
	question := interlock.Question{Line: f.Key.Line, Station: f.Key.Station, Serial: f.Serial}
	var err error
	if f.Identity().Serial == "" {
		// The part has no serial, or the recipe has read the serial from the image.
		question, err = s.questionAbout(ctx, f.Key.ID())
		if errors.Is(err, inspection.ErrNotFound) {
			return notInspected("the image belongs to no part, for example because the station is in setup mode")
		}
	}
	var d interlock.Decision
	if err == nil {
		d, err = s.deps.Interlock(ctx, question)
	}
	if err != nil {
		return &assayv1.InterlockAnswer{Refusal: "UNAVAILABLE", Detail: apierror.From(err).Message}
	}
	return &assayv1.InterlockAnswer{
		Allowed: d.Allowed(),
		Refusal: string(d.Refusal()),
		Detail:  d.Why(),
		Problem: proto.FromProblem(d.Problem()),
	}
}

func (s *InspectionService) questionAbout(ctx context.Context, id inspection.ResultID) (interlock.Question, error) {
	run, err := s.deps.Parts.GetRun(ctx, id)
	return interlock.AboutRun(run), err
}

package api

import (
	"context"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// WholeImage is like GetPreview, but returns the image at full resolution and without measurements, for a recording.
func (s *AgentService) WholeImage(ctx context.Context, r *assayv1.GetPreviewRequest) (*assayv1.CameraPreview, error) {
	request := &assayv1.PreviewCommand{After: r.GetAfter(), Whole: true}
	c := &assayv1.AgentCommand{Action: &assayv1.AgentCommand_Preview{Preview: request}}
	if err := s.address(ctx, r, c); err != nil {
		return nil, err
	}
	reply, err := s.read(ctx, r.GetId(), c)
	return reply.GetPreview(), err
}

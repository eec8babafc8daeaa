package server

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Leases knows which nodes the interlock waits for.
type Leases interface {
	// Warnings names them, each with the remedy.
	Warnings(ctx context.Context) []string
	// Forget stops waiting for a node, or a camera written as LINE/STATION/CAMERA.
	Forget(ctx context.Context, name, by string) error
}

func (g *clusterService) Forget(ctx context.Context, r *assayv1.ForgetRequest) (*assayv1.ForgetResponse, error) {
	by := access.Caller(ctx).Name
	err := fmt.Errorf("%w: this node waits for no other", inspection.ErrRefused)
	if g.srv.deps.Leases != nil {
		err = g.srv.deps.Leases.Forget(ctx, r.GetName(), by)
	}
	if err != nil {
		return nil, g.srv.fail(ctx, "Forget", err)
	}
	g.srv.log.WarnContext(ctx, "the interlock no longer waits for a node or camera", "name", r.GetName(), "by", by)
	return &assayv1.ForgetResponse{}, nil
}

package api

import (
	"context"
	"fmt"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Containments holds the parts that may have escaped; see package containment.
type Containments interface {
	Plan(ctx context.Context, replays, lines []string, by string) (inspection.Containment, error)
	PlanHold(ctx context.Context, scope inspection.ContainmentScope, by string) (inspection.Containment, error)
	Apply(ctx context.Context, id string, unjudged bool, by, reason string) (inspection.Containment, error)
	Undo(ctx context.Context, id, by, reason string) (inspection.Containment, error)
	Get(ctx context.Context, id string) (inspection.Containment, error)
	List(ctx context.Context, lines []string, before int64, limit int) ([]inspection.Containment, error)
	Items(
		ctx context.Context,
		id string,
		kind inspection.ContainmentKind,
		before int64,
		limit int,
	) ([]inspection.ContainmentItem, error)
}

// ContainmentService serves containments. A caller that is limited to lines sees only those that cover no other line.
type ContainmentService struct {
	assayv1.UnsafeContainmentServiceServer
	Containments Containments
}

// Register adds the service.
func (s *ContainmentService) Register(server grpc.ServiceRegistrar, _ transport.Router) {
	assayv1.RegisterContainmentServiceServer(server, s)
}

func containmentAnswer(c inspection.Containment, err error) (*assayv1.Containment, error) {
	if err != nil {
		return nil, err
	}
	return proto.FromContainment(c), nil
}

// CreateContainment implements assayv1.ContainmentServiceServer.
func (s *ContainmentService) CreateContainment(
	ctx context.Context,
	r *assayv1.CreateContainmentRequest,
) (_ *assayv1.Containment, err error) {
	by := AuthorName(ctx, r.GetBy())
	if err := ValidateAuthor(by, ""); err != nil {
		return nil, err
	}
	if (r.GetScope() == nil) == (len(r.GetReplayIds()) == 0) {
		return nil, fmt.Errorf("%w: a containment has one source: give replay_ids or scope", inspection.ErrInvalid)
	}
	if r.GetScope() == nil {
		return containmentAnswer(s.Containments.Plan(ctx, r.GetReplayIds(), access.Caller(ctx).Lines, by))
	}
	scope := proto.ToContainmentScope(r.GetScope())
	if scope.Line != "" {
		scope.Lines = []string{scope.Line}
	}
	if scope.Lines, err = AllowedLines(ctx, scope.Lines); err != nil {
		return nil, err
	}
	return containmentAnswer(s.Containments.PlanHold(ctx, scope, by))
}

// GetContainment implements assayv1.ContainmentServiceServer.
func (s *ContainmentService) GetContainment(
	ctx context.Context,
	r *assayv1.GetContainmentRequest,
) (*assayv1.Containment, error) {
	c, err := s.Containments.Get(ctx, r.GetId())
	if err == nil && !c.Scope.Within(access.Caller(ctx).Lines) {
		err = fmt.Errorf("containment %q: %w", r.GetId(), inspection.ErrOtherLine)
	}
	return containmentAnswer(c, err)
}

// ApplyContainment implements assayv1.ContainmentServiceServer.
func (s *ContainmentService) ApplyContainment(
	ctx context.Context,
	r *assayv1.ApplyContainmentRequest,
) (*assayv1.Containment, error) {
	if _, err := s.GetContainment(ctx, &assayv1.GetContainmentRequest{Id: r.GetId()}); err != nil {
		return nil, err
	}
	by := AuthorName(ctx, r.GetBy())
	if err := ValidateAuthor(by, r.GetReason()); err != nil {
		return nil, err
	}
	return containmentAnswer(s.Containments.Apply(ctx, r.GetId(), r.GetUnjudged(), by, r.GetReason()))
}

// UndoContainment implements assayv1.ContainmentServiceServer.
func (s *ContainmentService) UndoContainment(
	ctx context.Context,
	r *assayv1.UndoContainmentRequest,
) (*assayv1.Containment, error) {
	if _, err := s.GetContainment(ctx, &assayv1.GetContainmentRequest{Id: r.GetId()}); err != nil {
		return nil, err
	}
	by := AuthorName(ctx, r.GetBy())
	if err := ValidateAuthor(by, r.GetReason()); err != nil {
		return nil, err
	}
	return containmentAnswer(s.Containments.Undo(ctx, r.GetId(), by, r.GetReason()))
}

// ListContainments implements assayv1.ContainmentServiceServer.
func (s *ContainmentService) ListContainments(
	ctx context.Context,
	r *assayv1.ListContainmentsRequest,
) (*assayv1.ListContainmentsResponse, error) {
	size, before, err := ParsePage(r)
	if err != nil {
		return nil, err
	}
	all, err := s.Containments.List(ctx, access.Caller(ctx).Lines, int64(before), size+1)
	if err != nil {
		return nil, err
	}
	resp := &assayv1.ListContainmentsResponse{}
	if len(all) > size {
		resp.NextPageToken = PageToken(uint64(all[size-1].Number))
	}
	for _, c := range all[:min(len(all), size)] {
		resp.Containments = append(resp.Containments, proto.FromContainment(c))
	}
	return resp, nil
}

// ListContainmentItems implements assayv1.ContainmentServiceServer.
func (s *ContainmentService) ListContainmentItems(
	ctx context.Context,
	r *assayv1.ListContainmentItemsRequest,
) (*assayv1.ListContainmentItemsResponse, error) {
	size, before, err := ParsePage(r)
	if err != nil {
		return nil, err
	}
	if _, err := s.GetContainment(ctx, &assayv1.GetContainmentRequest{Id: r.GetId()}); err != nil {
		return nil, err
	}
	kind := inspection.ContainmentKind(proto.EnumName(r.GetKind()))
	all, err := s.Containments.Items(ctx, r.GetId(), kind, int64(before), size+1)
	if err != nil {
		return nil, err
	}
	resp := &assayv1.ListContainmentItemsResponse{}
	if len(all) > size {
		resp.NextPageToken = PageToken(uint64(all[size-1].Number))
	}
	for _, it := range all[:min(len(all), size)] {
		resp.Items = append(resp.Items, proto.FromContainmentItem(it))
	}
	return resp, nil
}

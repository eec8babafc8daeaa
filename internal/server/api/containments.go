package api

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"google.golang.org/grpc"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/apierror"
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
	Errors       *apierror.Reporter
}

// Register adds the service and its REST routes.
func (s *ContainmentService) Register(server grpc.ServiceRegistrar, mux transport.Router) {
	assayv1.RegisterContainmentServiceServer(server, s)
	mux.Handle("POST /v1/containments", withBody(s.Errors, "replay_ids or scope, and by",
		func(r *http.Request, body *assayv1.CreateContainmentRequest) (*assayv1.Containment, error) {
			return s.create(r.Context(), body)
		}))
	mux.Handle("GET /v1/containments", withoutBody(s.Errors, s.handleList))
	mux.Handle("GET /v1/containments/{id}", withoutBody(s.Errors, func(r *http.Request) (*assayv1.Containment, error) {
		return s.get(r.Context(), &assayv1.GetContainmentRequest{Id: r.PathValue("id")})
	}))
	mux.Handle("GET /v1/containments/{id}/items", withoutBody(s.Errors, s.handleItems))
	mux.Handle("POST /v1/containments/{id}/apply", withBody(s.Errors, "unjudged, reason and by",
		func(r *http.Request, body *assayv1.ApplyContainmentRequest) (*assayv1.Containment, error) {
			body.Id = r.PathValue("id")
			return s.apply(r.Context(), body)
		}))
	mux.Handle("POST /v1/containments/{id}/undo", withBody(s.Errors, "reason and by",
		func(r *http.Request, body *assayv1.UndoContainmentRequest) (*assayv1.Containment, error) {
			body.Id = r.PathValue("id")
			return s.undo(r.Context(), body)
		}))
}

func (s *ContainmentService) handleList(r *http.Request) (*assayv1.ListContainmentsResponse, error) {
	req := &assayv1.ListContainmentsRequest{}
	err := readQuery(r.URL.RawQuery, map[string]func(string) error{
		"page_size":  numberField(&req.PageSize),
		"page_token": textField(&req.PageToken),
	})
	if err != nil {
		return nil, err
	}
	return s.list(r.Context(), req)
}

func (s *ContainmentService) handleItems(r *http.Request) (*assayv1.ListContainmentItemsResponse, error) {
	req := &assayv1.ListContainmentItemsRequest{Id: r.PathValue("id")}
	err := readQuery(r.URL.RawQuery, map[string]func(string) error{
		"page_size":  numberField(&req.PageSize),
		"page_token": textField(&req.PageToken),
		"kind": func(v string) error {
			const prefix = "CONTAINMENT_KIND_"
			kind, ok := assayv1.ContainmentKind_value[prefix+strings.TrimPrefix(strings.ToUpper(v), prefix)]
			if !ok {
				return fmt.Errorf("%w: kind %.40q: give affected, unjudged or pending", inspection.ErrInvalid, v)
			}
			req.Kind = assayv1.ContainmentKind(kind)
			return nil
		},
	})
	if err != nil {
		return nil, err
	}
	return s.items(r.Context(), req)
}

// overGRPC turns the error of a call that both protocols share into a status.
func overGRPC[Q, A pb.Message](
	ctx context.Context,
	errs *apierror.Reporter,
	method string,
	call func(context.Context, Q) (A, error),
	r Q,
) (A, error) {
	answer, err := call(ctx, r)
	if err != nil {
		return answer, errs.Status(ctx, method, err)
	}
	return answer, nil
}

// CreateContainment implements assayv1.ContainmentServiceServer.
func (s *ContainmentService) CreateContainment(
	ctx context.Context,
	r *assayv1.CreateContainmentRequest,
) (*assayv1.CreateContainmentResponse, error) {
	c, err := overGRPC(ctx, s.Errors, "CreateContainment", s.create, r)
	return &assayv1.CreateContainmentResponse{Containment: c}, err
}

// GetContainment implements assayv1.ContainmentServiceServer.
func (s *ContainmentService) GetContainment(
	ctx context.Context,
	r *assayv1.GetContainmentRequest,
) (*assayv1.GetContainmentResponse, error) {
	c, err := overGRPC(ctx, s.Errors, "GetContainment", s.get, r)
	return &assayv1.GetContainmentResponse{Containment: c}, err
}

// ListContainments implements assayv1.ContainmentServiceServer.
func (s *ContainmentService) ListContainments(
	ctx context.Context,
	r *assayv1.ListContainmentsRequest,
) (*assayv1.ListContainmentsResponse, error) {
	return overGRPC(ctx, s.Errors, "ListContainments", s.list, r)
}

// ListContainmentItems implements assayv1.ContainmentServiceServer.
func (s *ContainmentService) ListContainmentItems(
	ctx context.Context,
	r *assayv1.ListContainmentItemsRequest,
) (*assayv1.ListContainmentItemsResponse, error) {
	return overGRPC(ctx, s.Errors, "ListContainmentItems", s.items, r)
}

// ApplyContainment implements assayv1.ContainmentServiceServer.
func (s *ContainmentService) ApplyContainment(
	ctx context.Context,
	r *assayv1.ApplyContainmentRequest,
) (*assayv1.ApplyContainmentResponse, error) {
	c, err := overGRPC(ctx, s.Errors, "ApplyContainment", s.apply, r)
	return &assayv1.ApplyContainmentResponse{Containment: c}, err
}

// UndoContainment implements assayv1.ContainmentServiceServer.
func (s *ContainmentService) UndoContainment(
	ctx context.Context,
	r *assayv1.UndoContainmentRequest,
) (*assayv1.UndoContainmentResponse, error) {
	c, err := overGRPC(ctx, s.Errors, "UndoContainment", s.undo, r)
	return &assayv1.UndoContainmentResponse{Containment: c}, err
}

func containmentAnswer(c inspection.Containment, err error) (*assayv1.Containment, error) {
	if err != nil {
		return nil, err
	}
	return proto.FromContainment(c), nil
}

func (s *ContainmentService) create(
	ctx context.Context,
	r *assayv1.CreateContainmentRequest,
) (_ *assayv1.Containment, err error) {
	by := authorName(ctx, r.GetBy())
	if err := validateAuthor(by, ""); err != nil {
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
	if scope.Lines, err = allowedLines(ctx, scope.Lines); err != nil {
		return nil, err
	}
	return containmentAnswer(s.Containments.PlanHold(ctx, scope, by))
}

func (s *ContainmentService) get(ctx context.Context, r *assayv1.GetContainmentRequest) (*assayv1.Containment, error) {
	c, err := s.Containments.Get(ctx, r.GetId())
	if err == nil && !c.Scope.Within(access.Caller(ctx).Lines) {
		err = fmt.Errorf("containment %q: %w", r.GetId(), inspection.ErrOtherLine)
	}
	return containmentAnswer(c, err)
}

func (s *ContainmentService) apply(
	ctx context.Context,
	r *assayv1.ApplyContainmentRequest,
) (*assayv1.Containment, error) {
	if _, err := s.get(ctx, &assayv1.GetContainmentRequest{Id: r.GetId()}); err != nil {
		return nil, err
	}
	by := authorName(ctx, r.GetBy())
	if err := validateAuthor(by, r.GetReason()); err != nil {
		return nil, err
	}
	return containmentAnswer(s.Containments.Apply(ctx, r.GetId(), r.GetUnjudged(), by, r.GetReason()))
}

func (s *ContainmentService) undo(
	ctx context.Context,
	r *assayv1.UndoContainmentRequest,
) (*assayv1.Containment, error) {
	if _, err := s.get(ctx, &assayv1.GetContainmentRequest{Id: r.GetId()}); err != nil {
		return nil, err
	}
	by := authorName(ctx, r.GetBy())
	if err := validateAuthor(by, r.GetReason()); err != nil {
		return nil, err
	}
	return containmentAnswer(s.Containments.Undo(ctx, r.GetId(), by, r.GetReason()))
}

func (s *ContainmentService) list(
	ctx context.Context,
	r *assayv1.ListContainmentsRequest,
) (*assayv1.ListContainmentsResponse, error) {
	size, before, err := parsePage(r)
	if err != nil {
		return nil, err
	}
	all, err := s.Containments.List(ctx, access.Caller(ctx).Lines, int64(before), size+1)
	if err != nil {
		return nil, err
	}
	resp := &assayv1.ListContainmentsResponse{}
	if len(all) > size {
		resp.NextPageToken = pageToken(uint64(all[size-1].Number))
	}
	for _, c := range all[:min(len(all), size)] {
		resp.Containments = append(resp.Containments, proto.FromContainment(c))
	}
	return resp, nil
}

func (s *ContainmentService) items(
	ctx context.Context,
	r *assayv1.ListContainmentItemsRequest,
) (*assayv1.ListContainmentItemsResponse, error) {
	size, before, err := parsePage(r)
	if err != nil {
		return nil, err
	}
	if _, err := s.get(ctx, &assayv1.GetContainmentRequest{Id: r.GetId()}); err != nil {
		return nil, err
	}
	kind := inspection.ContainmentKind(proto.EnumName(r.GetKind()))
	all, err := s.Containments.Items(ctx, r.GetId(), kind, int64(before), size+1)
	if err != nil {
		return nil, err
	}
	resp := &assayv1.ListContainmentItemsResponse{}
	if len(all) > size {
		resp.NextPageToken = pageToken(uint64(all[size-1].Number))
	}
	for _, it := range all[:min(len(all), size)] {
		resp.Items = append(resp.Items, proto.FromContainmentItem(it))
	}
	return resp, nil
}

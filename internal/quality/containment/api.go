package containment

import (
	"context"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Feature returns the containment API, its background worker and its status warnings.
func (s *Service) Feature() api.Feature {
	mount := func(host *api.Host) { assayv1.RegisterContainmentServiceServer(host.GRPC, handlers{Service: s}) }
	return api.Feature{Mount: mount, Run: s.Run, Warnings: s.statusWarnings}
}

func (s *Service) statusWarnings(ctx context.Context) []inspection.Problem {
	warnings, err := s.Warnings(ctx)
	// ErrNotReady means that the database is unreachable. The node's status already has a warning for that.
	if err != nil && !errors.Is(err, inspection.ErrNotReady) {
		warnings = []inspection.Problem{inspection.Problemf("STATUS_INCOMPLETE", "%v", err)}
	}
	return append(warnings, s.uncontainedWarnings()...)
}

// handlers implements the containment API. A caller can see a containment only if it has access to every production
// line that the containment covers.
type handlers struct {
	assayv1.UnsafeContainmentServiceServer
	*Service
}

func containmentAnswer(c Containment, err error) (*assayv1.Containment, error) {
	if err != nil {
		return nil, err
	}
	return fromContainment(c), nil
}

func (s handlers) CreateContainment(
	ctx context.Context,
	r *assayv1.CreateContainmentRequest,
) (_ *assayv1.Containment, err error) {
	by := api.AuthorName(ctx, r.GetBy())
	if err := api.ValidateAuthor(by, ""); err != nil {
		return nil, err
	}
	if (r.GetScope() == nil) == (len(r.GetReplayIds()) == 0) {
		return nil, fmt.Errorf("%w: a containment has one source: give replay_ids or scope", inspection.ErrInvalid)
	}
	if r.GetScope() == nil {
		return containmentAnswer(s.Plan(ctx, r.GetReplayIds(), access.Caller(ctx).Lines, by))
	}
	scope := toContainmentScope(r.GetScope())
	if scope.Line != "" {
		scope.Lines = []string{scope.Line}
	}
	if scope.Lines, err = api.AllowedLines(ctx, scope.Lines); err != nil {
		return nil, err
	}
	return containmentAnswer(s.PlanHold(ctx, scope, by))
}

func (s handlers) GetContainment(
	ctx context.Context,
	r *assayv1.GetContainmentRequest,
) (*assayv1.Containment, error) {
	c, err := s.Get(ctx, r.GetId())
	if err == nil && !c.Scope.Within(access.Caller(ctx).Lines) {
		err = fmt.Errorf("containment %q: %w", r.GetId(), inspection.ErrOtherLine)
	}
	return containmentAnswer(c, err)
}

func (s handlers) ApplyContainment(
	ctx context.Context,
	r *assayv1.ApplyContainmentRequest,
) (*assayv1.Containment, error) {
	if _, err := s.GetContainment(ctx, &assayv1.GetContainmentRequest{Id: r.GetId()}); err != nil {
		return nil, err
	}
	by := api.AuthorName(ctx, r.GetBy())
	if err := api.ValidateAuthor(by, r.GetReason()); err != nil {
		return nil, err
	}
	return containmentAnswer(s.Apply(ctx, r.GetId(), r.GetUnjudged(), by, r.GetReason()))
}

func (s handlers) UndoContainment(
	ctx context.Context,
	r *assayv1.UndoContainmentRequest,
) (*assayv1.Containment, error) {
	if _, err := s.GetContainment(ctx, &assayv1.GetContainmentRequest{Id: r.GetId()}); err != nil {
		return nil, err
	}
	by := api.AuthorName(ctx, r.GetBy())
	if err := api.ValidateAuthor(by, r.GetReason()); err != nil {
		return nil, err
	}
	return containmentAnswer(s.Undo(ctx, r.GetId(), by, r.GetReason()))
}

func (s handlers) ListContainments(
	ctx context.Context,
	r *assayv1.ListContainmentsRequest,
) (*assayv1.ListContainmentsResponse, error) {
	size, before, err := api.ParsePage(r)
	if err != nil {
		return nil, err
	}
	all, err := s.store.Containments(ctx, access.Caller(ctx).Lines, int64(before), size+1)
	if err != nil {
		return nil, err
	}
	resp := &assayv1.ListContainmentsResponse{}
	if len(all) > size {
		resp.NextPageToken = api.PageToken(uint64(all[size-1].Number))
	}
	for _, c := range all[:min(len(all), size)] {
		resp.Containments = append(resp.Containments, fromContainment(c))
	}
	return resp, nil
}

func (s handlers) ListContainmentItems(
	ctx context.Context,
	r *assayv1.ListContainmentItemsRequest,
) (*assayv1.ListContainmentItemsResponse, error) {
	size, before, err := api.ParsePage(r)
	if err != nil {
		return nil, err
	}
	if _, err := s.GetContainment(ctx, &assayv1.GetContainmentRequest{Id: r.GetId()}); err != nil {
		return nil, err
	}
	kind := Kind(proto.EnumName(r.GetKind()))
	all, err := s.store.ContainmentItems(ctx, r.GetId(), kind, int64(before), size+1)
	if err != nil {
		return nil, err
	}
	resp := &assayv1.ListContainmentItemsResponse{}
	if len(all) > size {
		resp.NextPageToken = api.PageToken(uint64(all[size-1].Number))
	}
	for _, it := range all[:min(len(all), size)] {
		resp.Items = append(resp.Items, fromContainmentItem(it))
	}
	return resp, nil
}

func fromContainment(c Containment) *assayv1.Containment {
	var examined *int32
	if c.Examined != nil {
		examined = new(proto.FromInt(*c.Examined))
	}
	return &assayv1.Containment{
		Id: c.ID,
		Scope: &assayv1.ContainmentScope{
			Line:    c.Scope.Line,
			Station: c.Scope.Station,
			Lot:     c.Scope.Lot,
			Recipes: c.Scope.Recipes,
			From:    proto.FromTime(c.Scope.From),
			To:      proto.FromTime(c.Scope.To),
			Lines:   c.Scope.Lines,
			Expiry:  optional(c.Scope.Expiry),
			Device:  optional(c.Scope.Device),
			Node:    optional(c.Scope.Node),
			Model:   optional(c.Scope.Model.Label()),
		},
		ReplayIds:     c.Replays,
		State:         proto.EnumByName[assayv1.ContainmentState](c.State),
		Detail:        c.Detail,
		HoldsUnjudged: c.HoldsUnjudged,
		Created:       fromContainmentStep(c.Created),
		Applied:       fromContainmentStep(c.Applied),
		Undone:        fromContainmentStep(c.Undone),
		Affected:      fromContainmentCount(c.Affected),
		Unjudged:      fromContainmentCount(c.Unjudged),
		Pending:       fromContainmentCount(c.Pending),
		AwayNodes:     c.Away,
		ExaminedParts: examined,
	}
}

// optional returns the value of an optional protobuf field, which is absent if the text is empty.
func optional(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}

func fromContainmentStep(s Step) *assayv1.ContainmentStep {
	if s.At.IsZero() {
		return nil
	}
	return &assayv1.ContainmentStep{By: s.By, Reason: s.Reason, Time: proto.FromTime(s.At)}
}

func fromContainmentCount(n Count) *assayv1.ContainmentCount {
	return &assayv1.ContainmentCount{
		Frames:             proto.FromInt(n.Frames),
		Parts:              proto.FromInt(n.Parts),
		PartsWithoutSerial: proto.FromInt(n.NoSerial),
		HeldFrames:         proto.FromInt(n.Held),
	}
}

// toContainmentScope converts a scope from its protobuf message, and normalises the names with inspection.CleanName.
func toContainmentScope(s *assayv1.ContainmentScope) inspection.ContainmentScope {
	return inspection.ContainmentScope{
		Line:    inspection.CleanName(s.GetLine()),
		Station: inspection.CleanName(s.GetStation()),
		Lot:     inspection.CleanName(s.GetLot()),
		Recipes: proto.MapSlice(s.GetRecipes(), inspection.CleanName),
		Lines:   proto.MapSlice(s.GetLines(), inspection.CleanName),
		From:    proto.ToTime(s.GetFrom()),
		To:      proto.ToTime(s.GetTo()),
	}
}

func fromContainmentItem(it Item) *assayv1.ContainmentItem {
	return &assayv1.ContainmentItem{
		ResultId: string(it.Result),
		Kind:     proto.EnumByName[assayv1.ContainmentKind](it.Kind),
		Why:      it.Why,
		Line:     it.Line,
		Station:  it.Station,
		Serial:   it.Serial,
		RunId:    it.RunID,
		View:     it.View,
		Received: proto.FromTime(it.Received),
		Held:     it.Held,
		Verdict:  proto.FromVerdict(it.Verdict),
	}
}

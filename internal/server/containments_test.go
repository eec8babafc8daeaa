package server_test

import (
	"context"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/api"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// lineContainments has one containment for each line, with the line's name as its id, and "" for all lines.
type lineContainments struct{ api.Containments }

func (lineContainments) Get(_ context.Context, id string) (inspection.Containment, error) {
	return inspection.Containment{ID: id, Scope: inspection.ContainmentScope{Line: id}}, nil
}

func (lineContainments) PlanHold(
	_ context.Context,
	scope inspection.ContainmentScope,
	_ string,
) (inspection.Containment, error) {
	return inspection.Containment{Scope: scope}, nil
}

func (c lineContainments) Apply(ctx context.Context, id string, _ bool, _, _ string) (inspection.Containment, error) {
	return c.Get(ctx, id)
}

func (c lineContainments) Undo(ctx context.Context, id, _, _ string) (inspection.Containment, error) {
	return c.Get(ctx, id)
}

func (lineContainments) List(context.Context, []string, int64, int) ([]inspection.Containment, error) {
	return nil, nil
}

func (lineContainments) Items(
	context.Context,
	string,
	inspection.ContainmentKind,
	int64,
	int,
) ([]inspection.ContainmentItem, error) {
	return nil, nil
}

func TestContainmentsAreConfinedToTheCallersLines(t *testing.T) {
	secure := startSecureServer(t)
	key := secure.createKey(t, access.Principal{Name: "eva", Role: access.Engineer, Lines: []string{"L1"}})
	ctx := withKey(testContext(t), key)
	client := assayv1.NewContainmentServiceClient(secure.tlsConn)

	for id, want := range map[string]codes.Code{"L1": codes.OK, "L2": codes.NotFound, "": codes.NotFound} {
		_, get := client.GetContainment(ctx, &assayv1.GetContainmentRequest{Id: id})
		_, items := client.ListContainmentItems(ctx, &assayv1.ListContainmentItemsRequest{Id: id})
		_, apply := client.ApplyContainment(ctx, &assayv1.ApplyContainmentRequest{Id: id, Reason: "why"})
		_, undo := client.UndoContainment(ctx, &assayv1.UndoContainmentRequest{Id: id, Reason: "why"})
		for call, err := range map[string]error{"get": get, "items": items, "apply": apply, "undo": undo} {
			if status.Code(err) != want {
				t.Errorf("%s of line %q: got %v, want %v", call, id, err, want)
			}
		}
	}

	other := &assayv1.CreateContainmentRequest{Scope: &assayv1.ContainmentScope{Line: "L2", Lot: "7"}}
	if _, err := client.CreateContainment(ctx, other); status.Code(err) != codes.PermissionDenied {
		t.Errorf("holding another line: got %v, want PermissionDenied", err)
	}
	c, err := client.CreateContainment(ctx,
		&assayv1.CreateContainmentRequest{Scope: &assayv1.ContainmentScope{Lot: "7"}})
	if lines := c.GetScope().GetLines(); err != nil || len(lines) != 1 || lines[0] != "L1" {
		t.Errorf("holding a lot: got the lines %q, %v; want only L1", lines, err)
	}
}

package server_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/quality/containment"
	"github.com/assay-vision/assay/internal/store/storetest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestContainmentsAreConfinedToTheCallersLines(t *testing.T) {
	secure := startSecureServer(t)
	key := secure.createKey(t, access.Principal{Name: "eva", Role: access.Engineer, Lines: []string{"L1"}})
	ctx := withKey(testContext(t), key)
	client := assayv1.NewContainmentServiceClient(secure.tlsConn)

	st := containment.NewSQLStore(secure.store)
	for id, want := range map[string]codes.Code{"L1": codes.OK, "L2": codes.NotFound, "all": codes.NotFound} {
		c := containment.Containment{ID: id, Created: containment.Step{By: "eva", At: time.Now()}}
		c.Scope.Line = strings.TrimPrefix(id, "all")
		noError(t, st.CreateContainment(ctx, c))
		page, err := st.NextInScope(ctx, id)
		noError(t, errors.Join(err, st.ListInScope(ctx, page, nil)))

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
	part := storetest.Entry(1, inspection.Pass)
	part.Frame.Lot = "7"
	noError(t, st.Commit(ctx, []inspection.Entry{part}))
	c, err := client.CreateContainment(ctx,
		&assayv1.CreateContainmentRequest{Scope: &assayv1.ContainmentScope{Lot: "7"}})
	if lines := c.GetScope().GetLines(); err != nil || len(lines) != 1 || lines[0] != "L1" {
		t.Errorf("holding a lot: got the lines %q, %v; want only L1", lines, err)
	}
}

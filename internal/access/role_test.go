package access_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

func TestRights(t *testing.T) {
	all := []access.Right{
		access.Administer,
		access.Maintain,
		access.Inspect,
		access.Observe,
		access.Read,
		access.Decide,
		access.Repair,
		access.Assign,
		access.Dispatch,
		access.Manage,
		access.RunModels,
		access.Peer,
		access.Join,
		access.Authenticated,
	}
	for role, may := range map[access.Role][]access.Right{
		"":              nil,
		"unknown":       {access.Authenticated},
		access.Camera:   {access.Inspect, access.Authenticated},
		access.Infer:    {access.RunModels, access.Authenticated},
		access.Monitor:  {access.Observe, access.Authenticated},
		access.Viewer:   {access.Observe, access.Read, access.Authenticated},
		access.MES:      {access.Observe, access.Read, access.Repair, access.Assign, access.Dispatch, access.Authenticated},
		access.Reviewer: {access.Observe, access.Read, access.Decide, access.Repair, access.Authenticated},
		access.Engineer: {
			access.Observe,
			access.Read,
			access.Decide,
			access.Repair,
			access.Dispatch,
			access.Manage,
			access.Authenticated,
		},
		access.Node: {access.Observe, access.Read, access.Peer, access.Authenticated},
		access.Local: {
			access.Maintain,
			access.Inspect,
			access.Observe,
			access.Read,
			access.Decide,
			access.Repair,
			access.Assign,
			access.Dispatch,
			access.Manage,
			access.RunModels,
			access.Authenticated,
		},
		access.Admin: slices.DeleteFunc(slices.Clone(all), func(r access.Right) bool { return r == access.Peer }),
	} {
		refused := inspection.ErrForbidden
		if role == "" {
			refused = inspection.ErrUnauthenticated
		}
		for _, right := range all {
			want := slices.Contains(may, right)
			if role.Grants(right) != want {
				t.Errorf("role %q, right %d: got %v, want %v", role, right, !want, want)
			}
			err := (access.Principal{Name: "x", Role: role}).Check(right)
			if want != (err == nil) || !want && !errors.Is(err, refused) {
				t.Errorf("role %q, right %d: Check says %v, want %v", role, right, err, refused)
			}
		}
		if !role.Grants(access.Public) {
			t.Errorf("role %q may not do what anybody may", role)
		}
	}
}

func TestPrincipalCheckCamera(t *testing.T) {
	key := inspection.FrameKey{Line: "L3", Station: "S1", Camera: "top"}
	for name, tc := range map[string]struct {
		p  access.Principal
		is bool
	}{
		"any":             {access.Principal{}, true},
		"its line":        {access.Principal{Lines: []string{"L2", "L3"}}, true},
		"another line":    {access.Principal{Lines: []string{"L4"}}, false},
		"all names":       {access.Principal{Lines: []string{"L3"}, Station: "S1", Camera: "top"}, true},
		"another station": {access.Principal{Station: "S2"}, false},
		"another camera":  {access.Principal{Camera: "side"}, false},
	} {
		if err := tc.p.CheckCamera(key); (err == nil) != tc.is || !tc.is && !errors.Is(err, inspection.ErrForbidden) {
			t.Errorf("%s: got %v, want allowed %v", name, err, tc.is)
		}
	}
}

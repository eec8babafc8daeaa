package server_test

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server"
)

func TestLineCredentialsAreRefusedNodeWideCalls(t *testing.T) {
	secure := startSecureServer(t)
	secure.status.Warnings = []inspection.Problem{
		inspection.Problemf("TEST", "a serial of L3"),
		inspection.Problemf("TEST", "station L3/aoi").AtStation("L3", "aoi"),
		inspection.Problemf("TEST", "line L9/L3").AtStation("L9/L3", "aoi"),
		inspection.Problemf("TEST", "own lamp").AtStation("L9", "aoi"),
	}
	for _, role := range []access.Role{access.Engineer, access.MES} {
		key := secure.createKey(t, access.Principal{Name: string(role), Role: role, Lines: []string{"L9"}})
		for call, right := range secure.Calls() {
			want := codes.OK
			about := func(subject string) bool { return strings.Contains(strings.ToLower(server.CallOf(call)), subject) }
			// The reports of recipe tests (replays) cover all production lines. An API key for a single line may not
			// read them.
			isReport := about("replay") && !about("unproven")
			if !role.Grants(right) || right == access.Audit || isReport ||
				about("checkdraft") ||
				right == access.Manage && !about("camera") && !about("containment") && !about("challenge") &&
					!about("station") && !about("study") && !about("getplcports") && !about("binding") &&
					!about("iomodule") ||
				about("deliver") ||
				call == "GET /metrics" {
				want = codes.PermissionDenied
			}
			if got := secure.probe(t, call, key); got != want {
				t.Errorf("%s as %s of L9: got %v, want %v", call, role, got, want)
			}
		}
		_, body := secure.request(t, "GET", "https://"+secure.HTTPAddr()+"/readyz", key, "")
		if strings.Contains(body, "L3") || role == access.Engineer && !strings.Contains(body, "own lamp") {
			t.Errorf("%s of L9 reads %s", role, body)
		}
	}
}

// Logging in must clear the browser's cache. It may contain images from production lines that only the previous user
// may see.
func TestLoginClearsCachedImages(t *testing.T) {
	secure := startSecureServer(t)
	err := secure.registry.AddAccount(t.Context(), "test", access.Principal{Name: "anna", Role: access.Viewer},
		"correct horse")
	if err != nil {
		t.Fatal(err)
	}
	resp, _ := secure.request(t, "POST", "https://"+secure.HTTPAddr()+"/v1/login", "",
		`{"name":"anna","password":"correct horse"}`)
	if got := resp.Header.Get("Clear-Site-Data"); resp.StatusCode != 200 || got != `"cache"` {
		t.Errorf("got %d and Clear-Site-Data %s, want the cache cleared and nothing else", resp.StatusCode, got)
	}
}

package server_test

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc/codes"

	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server"
)

// The test lists the open calls itself, so that it notices a new call that changes something under a right for reading.
func TestCredentialsOnlyReadAndInspectBeforeTheTakeover(t *testing.T) {
	var confirmed atomic.Bool
	secure := startSecureServer(t, func(d *server.Deps) { d.AwaitsTakeover = func() bool { return !confirmed.Load() } })
	admin := secure.createKey(t, access.Principal{Name: "ada", Role: access.Admin})
	reads := map[string]bool{}
	for route := range secure.Calls() {
		if strings.HasPrefix(route, "GET ") {
			reads[server.CallOf(route)] = true
		}
	}
	var open, refused []string
	for route, right := range secure.Calls() {
		if right == access.Peer || strings.HasPrefix(route, "GET /debug/pprof/") {
			continue
		}
		call := server.CallOf(route)
		isOpen := secure.probe(t, route, admin) == codes.OK
		switch {
		case reads[call] && !isOpen:
			t.Errorf("%s only reads, and is refused", route)
		case !isOpen:
			refused = append(refused, route)
		case reads[call], right == access.RunModels, strings.HasPrefix(call, "/grpc."):
		case strings.HasPrefix(call, "/"):
			open = append(open, call[strings.LastIndex(call, "/")+1:])
		default:
			open = append(open, call)
		}
	}
	want := []string{
		"Arm", "Attach", "CheckInterlock", "CheckUser", "ConfirmTakeover", "Export", "ExportAudit", "ExportProduct",
		"ExportRecipe", "FreeParts", "GetStats", "Inspect", "InspectImage", "POST /v1/first-admin",
		"POST /v1/inspect", "POST /v1/login", "POST /v1/logout", "RemoveAccount", "ReportEviction", "ReportExpiry",
		"ReportWaiting", "RevokeCertificate", "RevokeKey", "ServerLive", "ServerReady", "WatchHandshake", "WatchParts",
		"WatchResults", "WriteHandshake",
	}
	slices.Sort(open)
	if d := cmp.Diff(want, slices.Compact(open)); d != "" {
		t.Errorf("the calls that are open before the takeover (-want +got):\n%s", d)
	}

	reviewer := secure.createKey(t, access.Principal{Name: "li", Role: access.Reviewer})
	if got := secure.probe(t, "POST /v1/takeover", reviewer); got != codes.PermissionDenied {
		t.Errorf("a reviewer confirms the takeover: got %v", got)
	}
	confirmed.Store(true)
	for _, route := range refused {
		if got := secure.probe(t, route, admin); got != codes.OK {
			t.Errorf("%s after the takeover: got %v", route, got)
		}
	}
}

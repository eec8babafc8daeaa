package server_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/httpjson"
)

// describedOperation contains the fields of an OpenAPI operation that the tests check.
type describedOperation struct {
	Parameters []struct{ Name, In string }
}

var pathParameter = regexp.MustCompile(`\{\w+\}`)

// clockOnly is a stub of server.Statistics that implements only WallClock. That is enough for requests that fail
// validation.
type clockOnly struct{ server.Statistics }

func (clockOnly) WallClock() time.Time { return time.Now() }

// adminKeys treats every key as an admin's key.
type adminKeys struct{ server.Access }

func (adminKeys) IdentifyKey(string) (access.Principal, context.Context, error) {
	return access.Principal{Name: "anna", Role: access.Admin}, context.Background(), nil
}

// startDescribedServer starts a server with all optional routes enabled. It also returns the operations in the server's
// OpenAPI document, keyed by HTTP method and path. In the keys, each path parameter is written as "{}".
func startDescribedServer(t *testing.T) (*testServer, map[string]describedOperation) {
	t.Helper()
	ts := startServerWith(t, nil, func(deps *server.Deps) {
		deps.Settings = struct{ api.Settings }{}
		deps.Access = adminKeys{}
		deps.Queue = struct{ api.Queue }{}
		deps.Challenges = lineChallenges{}
		deps.Directory = lineStations{}
		deps.Exporter = struct{ api.Exporter }{}
		deps.Statistics = clockOnly{}
	}, allFeatures(t, openTestStore(t))...)
	_, text := ts.get(t, "/openapi.yaml")
	var description struct {
		Paths map[string]map[string]describedOperation
	}
	if err := yaml.Unmarshal([]byte(text), &description); err != nil {
		t.Fatal(err)
	}

	operations := map[string]describedOperation{}
	for path, methods := range description.Paths {
		for method, operation := range methods {
			operations[strings.ToUpper(method)+" "+pathParameter.ReplaceAllString(path, "{}")] = operation
		}
	}
	return ts, operations
}

func TestOpenAPIDescribesExactlyTheRegisteredRoutes(t *testing.T) {
	ts, described := startDescribedServer(t)
	for pattern := range ts.Calls() {
		route := pathParameter.ReplaceAllString(pattern, "{}")
		if _, ok := described[route]; !ok && strings.Contains(route, " /v1/") {
			t.Errorf("%s is not described: declare it in proto/assay, and run make generate", pattern)
		}
		delete(described, route)
	}
	for _, route := range slices.Sorted(maps.Keys(described)) {
		t.Errorf("%s is described, but has no handler", route)
	}
}

func TestEveryUnaryCallHasARouteUnlessItIsForNodes(t *testing.T) {
	// These methods have hand-written HTTP routes, which routes.proto describes.
	byHand := []string{
		"ChangePassword",
		"CheckInterlock",
		"GetStats",
		"InspectImage",
		"ProposeRecipe",
		"TeachCollection",
	}
	for _, method := range server.DeclaredMethods() {
		right, _, ok := server.Requires(fmt.Sprintf("/%s/%s", method.Parent().FullName(), method.Name()))
		if !ok {
			t.Errorf("%s has no right: give it the option (call)", method.FullName())
		}
		streams := method.IsStreamingClient() || method.IsStreamingServer()
		forNodes := right == access.Peer || right == access.Join
		want := !streams && !forNodes && !slices.Contains(byHand, string(method.Name()))
		if _, got := httpjson.RouteOf(method); got != want {
			t.Errorf("%s has the option google.api.http: %v, want %v", method.FullName(), got, want)
		}
	}
}

func TestRemovalIsSpelledOneWay(t *testing.T) {
	for _, route := range server.Routes() {
		if strings.HasPrefix(route, "/") {
			continue // Skip gRPC methods.
		}
		call := server.CallOf(route)
		isRemoval := strings.HasPrefix(route, "POST ") && strings.HasSuffix(route, "/remove")
		if isRemoval != strings.Contains(call, "/Remove") || strings.Contains(strings.ToLower(route+call), "delete") {
			t.Errorf("%s is %s: name a removal Remove..., and POST it to .../remove", call, route)
		}
	}
}

// The OpenAPI document must list the same query parameters as each handler accepts. The test sends an unknown
// parameter, because the resulting error lists the accepted ones.
func TestOpenAPIDescribesExactlyTheQueryParameters(t *testing.T) {
	ts, described := startDescribedServer(t)
	for route, operation := range described {
		var want []string
		for _, parameter := range operation.Parameters {
			if parameter.In == "query" {
				want = append(want, parameter.Name)
			}
		}
		if len(want) == 0 || strings.HasSuffix(route, "/view") { // Skip the routes that ignore unknown parameters.
			continue
		}
		slices.Sort(want)

		method, path, _ := strings.Cut(strings.ReplaceAll(route, "{}", strings.Repeat("0", 32)), " ")
		_, body := ts.do(t, method, path+"?unknown=1", "{}", "Authorization", "Bearer admin")
		var refusal struct{ Message string }
		if err := json.Unmarshal([]byte(body), &refusal); err != nil {
			t.Fatalf("%s: %v in %s", route, err, body)
		}
		_, got, _ := strings.Cut(refusal.Message, `unknown parameter "unknown": use `)
		if got != strings.Join(want, ", ") {
			t.Errorf("%s: got %q, want it to list the described parameters %q", route, refusal.Message, want)
		}
	}
}

func TestReferencePageLoadsOnlyFromTheNode(t *testing.T) {
	ts := startServer(t, nil)
	resp, page := ts.get(t, "/docs/")
	if policy := resp.Header.Get("Content-Security-Policy"); !strings.Contains(policy, "script-src 'self';") {
		t.Errorf("got the policy %q, want scripts from the node only", policy)
	}
	files := regexp.MustCompile(`(?:src|href)="([^"]+\.(?:js|css))"`).FindAllStringSubmatch(page, -1)
	if len(files) == 0 {
		t.Fatalf("got %q, want a page with scripts", page)
	}
	for _, file := range files {
		_, compressed := ts.get(t, "/docs/"+file[1])
		code, plain := ts.do(t, "GET", "/docs/"+file[1], "", "Accept-Encoding", "identity")
		if code != http.StatusOK || plain == "" || plain != compressed {
			t.Errorf("%s: got %d and %d bytes, want the %d bytes that gzip gives",
				file[1], code, len(plain), len(compressed))
		}
	}
}

package httpjson

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/assay-vision/assay/inspection"
)

func TestRouteReadsPathQueryAndBody(t *testing.T) {
	const job, revision = "JobService.SetJob", "RecipeService.GetRecipe"
	for _, tc := range []struct {
		method, url, body string
		want              string // want is the expected request as JSON, or a substring of the expected error.
	}{
		{job, "/v1/job?line=L%2F1&station=s", `{"lot": "7"}`, `{"line": "L/1", "station": "s", "lot": "7"}`},
		{job, "/v1/job", "\ufeff" + `{"lot": "7"}`, `{"lot": "7"}`},
		{job, "/v1/job", "\xff\xfe{\x00}\x00", `{}`},
		{job, "/v1/job", "{\"lot\": \"Geh\xe4use\"}", "save it as UTF-8"},
		{job, "/v1/job?line=L1", `{"line": "L1"}`, `{"line": "L1"}`},
		{job, "/v1/job?line=L1", `{"line": "L2"}`, "the URL has another line"},
		{job, "/v1/job?lot=7", `{}`, `unknown parameter "lot": use line, station`},
		{job, "/v1/job", `{"lots": "7"}`, "lot, workOrder"},
		{"AccessService.CreateAccount", "/v1/accounts?password=x", `{}`, "this route takes none"},
		{revision, "/v1/recipes/cover/revisions/3", "", `{"name": "cover", "revision": 3}`},
		{revision, "/v1/recipes/cover/revisions/x", "", `"x" is not a number`},
		{revision, "/v1/recipes/cover/revisions/3?name=lid", "", `unknown parameter "name"`},
		{"PartService.ListParts", "/v1/parts", "", `{}`},
		{"PartService.ListParts", "/v1/parts?verdict=fail&verdict=VERDICT_PASS", "", `{"filter": {"verdicts": ["VERDICT_FAIL", "VERDICT_PASS"]}}`},
		{"PartService.ListParts", "/v1/parts?verdict=good", "", "one of UNDETERMINED, PASS"},
		{"ReplayService.GetReplay", "/v1/replays/r?wait=1m", "", `{"id": "r", "wait": "60s"}`},
	} {
		found, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName("assay.v1." + tc.method))
		if err != nil {
			t.Fatal(err)
		}
		method := found.(protoreflect.MethodDescriptor)
		route, _ := RouteOf(method)
		got := dynamicpb.NewMessage(method.Input())
		err = errors.New("no route matches")
		mux := http.NewServeMux()
		mux.HandleFunc(
			route.Pattern,
			func(w http.ResponseWriter, r *http.Request) { err = route.readRequest(w, r, got) },
		)
		verb, _, _ := strings.Cut(route.Pattern, " ")
		request := httptest.NewRequestWithContext(t.Context(), verb, tc.url, strings.NewReader(tc.body))
		mux.ServeHTTP(httptest.NewRecorder(), request)

		want := dynamicpb.NewMessage(method.Input())
		if protojson.Unmarshal([]byte(tc.want), want) == nil {
			if err != nil || !proto.Equal(got, want) {
				t.Errorf("%s %s: got %v, %v; want %v", tc.url, tc.body, got, err, want)
			}
		} else if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s %s: got %v, want ErrInvalid with %q", tc.url, tc.body, err, tc.want)
		}
	}
}

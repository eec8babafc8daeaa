package node_test

import (
	"image/jpeg"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// awkwardText has a formula, markup, a line break and what separates the cells of a table.
const awkwardText = "=1+1 <b>模穴</b>\r\n\"a\",b;c"

// startLabelled starts a node with labelledRecipe, which is bound to no camera.
func startLabelled(t *testing.T) *testutil.Node {
	n := testutil.NewNode(t)
	n.WriteRecipe("labelled.yaml", labelledRecipe)
	return n.Start().WaitReady()
}

func labelledImage(t *testing.T, serial, label string) inspection.Image {
	return codetest.Raw(codetest.Draw(
		t,
		400,
		200,
		codetest.Mark{
			Text:     serial,
			X:        100,
			Y:        100,
			ModulePx: 4,
		},
		codetest.Mark{Text: label, X: 300, Y: 100, ModulePx: 4},
	))
}

// labelledCall returns a request for a part with the given label, which also names the run.
func labelledCall(t *testing.T, station, serial, label string) *assayv1.InspectImageRequest {
	image := testutil.Mono8ToPNG(t, labelledImage(t, serial, label))
	return &assayv1.InspectImageRequest{
		Recipe:  "labelled",
		Image:   image,
		Line:    "line-1",
		Station: station,
		RunId:   serial + label,
	}
}

func TestFieldsOfOrdersFramesAndCallsAreRecorded(t *testing.T) {
	t.Parallel()
	n := startLabelled(t)
	n.MustCall(http.MethodPut, "/v1/job?line=line-1&station=aoi",
		`{"recipe": "labelled", "fields": {"mould": "M7", "cavity": "1"}, "by": "mes"}`, nil)
	wantFields := func(id inspection.ResultID, want map[string]string) {
		t.Helper()
		if got := n.Result(id).Frame.Fields.Map(); !maps.Equal(got, want) {
			t.Errorf("got the fields %q, want %q", got, want)
		}
	}

	call := labelledCall(t, "aoi", "CALLED", "OK")
	call.Fields = map[string]string{"=A1": "x"}
	wantCallError(n, call, codes.InvalidArgument, `"=A1" cannot be the name of a field`)
	call.Fields = map[string]string{"cavity": "3", "note": awkwardText}
	wantFields(inspection.ResultID(wantCall(n, call, inspection.Pass).GetResultId()),
		map[string]string{"mould": "M7", "cavity": "3", "note": awkwardText})

	frame := inspection.Frame{Recipe: "labelled", Image: labelledImage(t, "STREAMED", "OK")}
	answer := newRawCamera(n, "top", session).deliverWith(frame, 1, 1, func(h *assayv1.FrameHeader) {
		h.Fields = map[string]string{"cavity": "4", "long": strings.Repeat("x", 129)}
	})
	if answer.Verdict != inspection.Pass || !strings.Contains(answer.Warning, `"long" has 129 characters`) {
		t.Errorf("got %v (%s) with the warning %q", answer.Verdict, answer.Judgement.Detail, answer.Warning)
	}
	wantFields(answer.ID, map[string]string{"mould": "M7", "cavity": "4"})
	waitWarning(n, "a field was not recorded")

	for filter, want := range map[string]int{"mould=M7": 2, "cavity=4": 1, "cavity=1": 0, "note=" + awkwardText: 1} {
		query := "?field=" + url.QueryEscape(filter)
		results, parts := &assayv1.ListResultsResponse{}, &assayv1.ListPartsResponse{}
		n.MustCall(http.MethodGet, "/v1/results"+query, "", results)
		n.MustCall(http.MethodGet, "/v1/parts"+query, "", parts)
		_, exported := n.Get("/v1/export/parts" + query + "&format=ndjson")
		got := [3]int{len(results.GetResults()), len(parts.GetParts()), strings.Count(exported, "\n")}
		if got != [3]int{want, want, want} {
			t.Errorf("%q: got %v results, parts and exported parts, want %d", filter, got, want)
		}
	}
}

func TestAddedWebhookGetsSignedPartsWithTheirFields(t *testing.T) {
	t.Parallel()
	type message struct {
		header http.Header
		body   []byte
	}
	messages := make(chan message, 16)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		messages <- message{r.Header, body}
	}))
	defer receiver.Close()
	n := startWithRing(testutil.NewNode(t), typedScaleRecipe)
	add := func(address string) (*assayv1.AddWebhookResponse, error) {
		request := &assayv1.AddWebhookRequest{Name: "mes", Url: address, Reason: "a new MES", By: "eve"}
		return assayv1.NewWebhookServiceClient(n.AdminConn()).AddWebhook(n.Context(), request)
	}
	if _, err := add(receiver.URL + "?token=hush"); status.Code(err) != codes.InvalidArgument {
		t.Errorf("an address with a token: got %v", err)
	}
	added, err := add(receiver.URL)
	testutil.NoError(t, err)
	if _, err := add(receiver.URL); status.Code(err) != codes.AlreadyExists {
		t.Errorf("the same name again: got %v", err)
	}
	secrets, err := proto.ParseSecrets([]byte(added.GetSecret()))
	testutil.NoError(t, err)

	n.Restart().WaitReady()
	call := newRingCalls(t).next("SN1", goodRing)
	call.Fields = map[string]string{"note": awkwardText}
	wantCall(n, call, inspection.Pass)
	got := testutil.Receive(t, "the part", messages)
	part := &assayv1.Part{}
	testutil.NoError(
		t,
		proto.VerifyWebhook(secrets, got.header, time.Now(), got.body),
		protojson.Unmarshal(got.body, part),
	)
	if part.GetFields()["note"] != awkwardText {
		t.Errorf("got the message %s", got.body)
	}
	audit, err := assayv1.NewAuditServiceClient(n.AdminConn()).
		ListAuditEntries(n.Context(), &assayv1.ListAuditEntriesRequest{})
	testutil.NoError(t, err)
	if log := audit.String(); strings.Contains(log, added.GetSecret()) || !strings.Contains(log, "a new MES") {
		t.Errorf("the audit log must have the reason, and not the secret:\n%s", log)
	}
}

func TestMarkedImageShowsOnlyDefectsThatCount(t *testing.T) {
	t.Parallel()
	n := startWithRing(testutil.NewNode(t), typedScaleRecipe)
	id := wantCall(n, newRingCalls(t).next("SN1", badRing), inspection.Fail).GetResultId()
	n.WaitImageKept(inspection.ResultID(id))
	redPixels := func() (count int) {
		_, body := n.Get("/v1/results/" + id + "/marked")
		marked, err := jpeg.Decode(strings.NewReader(body))
		testutil.NoError(t, err)
		for y := range marked.Bounds().Dy() {
			for x := range marked.Bounds().Dx() {
				if r, g, _, _ := marked.At(x, y).RGBA(); r > g+0x4000 {
					count++
				}
			}
		}
		return count
	}
	if redPixels() == 0 {
		t.Error("the grey image has no red mark")
	}
	n.MustCall(
		http.MethodPost,
		"/v1/results/"+id+"/dispositions",
		`{"operator": "Li", "dispositions": [{"id": "a", "kind": "DISPOSITION_KIND_JUDGED_GOOD", "comment": "dust"}]}`,
		nil,
	)
	if got := redPixels(); got != 0 {
		t.Errorf("got %d red pixels after the part was judged good", got)
	}
}

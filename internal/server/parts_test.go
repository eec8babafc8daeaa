package server_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/report/delivery"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// fakeParts is a fake store that contains the latest run of each part at one station. Its cursors are indexes into
// rows.
type fakeParts struct {
	rows         []trace.Run
	err          error
	query        trace.RunQuery
	lastChanges  trace.RunChanges
	dispositions []inspection.Disposition
}

func (p *fakeParts) GetRun(_ context.Context, id inspection.ResultID) (trace.Run, error) {
	for _, row := range p.rows {
		if row.ID == id {
			return row, p.err
		}
	}
	return trace.Run{}, errors.Join(p.err, inspection.ErrNotFound)
}

func (p *fakeParts) check(_ context.Context, q interlock.Question) (interlock.Decision, error) {
	for _, row := range p.rows {
		if row.Line == q.Line && row.Station == q.Station && row.Serial == q.Serial {
			return interlocktest.Decide(q, &row), p.err
		}
	}
	return interlocktest.Decide(q, nil), p.err
}

func (p *fakeParts) ListRuns(_ context.Context, q trace.RunQuery) (trace.RunPage, error) {
	p.query = q
	return trace.RunPage{Runs: p.rows, Next: "more"}, p.err
}

func (p *fakeParts) RunsAfter(
	ctx context.Context,
	c trace.RunChanges,
	q trace.RunQuery,
) (trace.RunPage, error) {
	p.query = q
	p.lastChanges = c
	if c.After == "1" {
		select {
		case <-ctx.Done():
			return trace.RunPage{}, context.Cause(ctx)
		case <-time.After(c.Wait):
		}
		return trace.RunPage{Next: "1"}, nil
	}
	return trace.RunPage{Runs: p.rows, Next: "1"}, p.err
}

func (p *fakeParts) SetSerial(ctx context.Context, id inspection.ResultID, serial string) (trace.Run, error) {
	row, err := p.GetRun(ctx, id)
	if err == nil && row.Serial != "" && row.Serial != serial {
		return trace.Run{}, inspection.ErrExists
	}
	row.Serial = serial
	return row, err
}

func (p *fakeParts) DisposePart(
	ctx context.Context,
	id inspection.ResultID,
	dispositions ...inspection.Disposition,
) (trace.Run, error) {
	row, err := p.GetRun(ctx, id)
	if err == nil {
		p.dispositions = append(p.dispositions, dispositions...)
	}
	return row, err
}

func (*fakeParts) FreeParts(context.Context, trace.RestoreWaiver) error {
	return inspection.ErrRefused
}

// deliveryFeature returns the delivery API with one webhook, named "mes". Nothing is actually delivered, because the
// outbox is not started.
func deliveryFeature(t *testing.T, st *store.Store) api.Feature {
	mes := destination.Webhook{Subscription: destination.Subscription{Name: "mes"}, URL: "http://mes/"}
	mes.Secrets = [][]byte{make([]byte, 32)}
	outbox, err := delivery.New(t.Context(), delivery.Node{}, []destination.Destination{mes},
		delivery.SQLStore{Store: st}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	noError(t, err)
	return outbox.Feature()
}

func TestOnlyAnAdminSeesAReceiversAnswer(t *testing.T) {
	secure := startSecureServer(t)
	refused := delivery.RefusedPart{Consumer: "mes", Part: partID, Answer: "T0P"}
	noError(t, delivery.SQLStore{Store: secure.store}.AddDeadLetter(t.Context(), refused))
	for role, want := range map[access.Role]string{access.Admin: "T0P", access.Engineer: ""} {
		key := secure.createKey(t, access.Principal{Name: string(role), Role: role})
		resp, err := assayv1.NewDeliveryServiceClient(secure.tlsConn).
			ListDeliveries(withKey(testContext(t), key), &assayv1.ListDeliveriesRequest{})
		noError(t, err)
		if got := resp.GetDeliveries()[0].GetLatestRefused()[0].GetAnswer(); got != want {
			t.Errorf("%s sees %q, want %q", role, got, want)
		}
	}
}

func TestDeliveries(t *testing.T) {
	st := delivery.SQLStore{Store: openTestStore(t)}
	mes, err := st.Consumer(t.Context(), "mes")
	noError(t, err)
	mes.FailingSince = time.Unix(5, 0)
	noError(t, st.SaveConsumer(t.Context(), mes))
	noError(t, st.AddDeadLetter(t.Context(), delivery.RefusedPart{Consumer: "mes", Part: partID}))
	for seq := range uint64(7) {
		part := storetest.RunEntry(seq+1, fmt.Sprint("SN-", seq), "1", inspection.Pass)
		noError(t, st.Commit(t.Context(), []inspection.Entry{part}))
	}
	ts := startServerWith(t, nil, nil, deliveryFeature(t, st.Store))
	client := assayv1.NewDeliveryServiceClient(ts.conn)
	resp, err := client.ListDeliveries(testContext(t), &assayv1.ListDeliveriesRequest{})
	if err != nil || len(resp.GetDeliveries()) != 1 {
		t.Fatalf("got %v, %v", resp, err)
	}
	m := resp.GetDeliveries()[0]
	if m.GetBacklog() != 7 || m.GetFailingSince().GetSeconds() != 5 || m.GetLatestRefused()[0].GetId() != partID {
		t.Errorf("got %v", m)
	}
	for want, req := range map[codes.Code]*assayv1.RedeliverRequest{
		codes.OK:              {Name: "mes", From: timestamppb.Now()},
		codes.NotFound:        {Name: "nobody", From: timestamppb.Now()},
		codes.InvalidArgument: {Name: "mes"},
	} {
		if _, err := client.Redeliver(testContext(t), req); status.Code(err) != want {
			t.Errorf("%v: got %v, want %v", req, err, want)
		}
	}
}

const partID = "208f21b5ff2d93c47320dc96cf64a647"

func newPart(serial string, v inspection.Verdict, asked ...string) trace.Run {
	run := trace.Run{
		ID:      partID,
		Line:    "l",
		Station: "s",
		Serial:  serial,
		Ordinal: 2,
		Recipe:  "pcb",
		First:   time.Unix(100, 0),
	}
	run.Add(inspection.PartSpec{Views: asked}, "top", v)
	run.Views[0].Results = []inspection.ResultID{partID}
	return run
}

// GET /v1/interlock must return 200 if and only if the part is allowed to leave the station.
func TestInterlock(t *testing.T) {
	ts := startServer(t, nil)
	ts.parts.rows = []trace.Run{
		newPart("GOOD/1", inspection.Pass),
		newPart("BAD", inspection.Fail),
		newPart("HALF", inspection.Pass, "top", "bottom"),
	}
	for query, want := range map[string]struct {
		status int
		text   string
	}{
		"serial=GOOD%2F1&line=l&station=s": {http.StatusOK, ""},
		// A barcode scanner appends CR LF to the serial.
		"serial=GOOD%2F1%0D%0A&line=l&station=s":                      {http.StatusOK, ""},
		"serial=GOOD%2F1&line=l&station=s&recipe=pcb":                 {http.StatusOK, ""},
		"serial=GOOD%2F1&line=l&station=s&recipe=other":               {http.StatusConflict, "RECIPE"},
		"serial=GOOD%2F1&line=l&station=s&since=2026-01-01T00:00:00Z": {http.StatusConflict, "OLD"},
		"serial=GOOD%2F1&line=l&station=elsewhere":                    {http.StatusConflict, "NOT_INSPECTED"},
		"serial=BAD&line=l&station=s":                                 {http.StatusConflict, "VERDICT"},
		"serial=HALF&line=l&station=s":                                {http.StatusConflict, "INCOMPLETE"},
		"serial=NOBODY&line=l&station=s":                              {http.StatusConflict, "NOT_INSPECTED"},

		"serial=GOOD%2F1&line=l":                           {http.StatusBadRequest, "station is empty"},
		"serial=&line=l&station=s":                         {http.StatusBadRequest, "serial is empty"},
		"serial=GOOD%2F1&line=l&station=s&recipy=other":    {http.StatusBadRequest, "recipy"},
		"serial=GOOD%2F1&line=l&station=s&since=yesterday": {http.StatusBadRequest, "since"},
		"serial=GOOD%2F1&serial=BAD&line=l&station=s":      {http.StatusBadRequest, "2 times"},

		"serial=GOOD%2F1&line=l&station=s&recipe=" + strings.Repeat("x", 999): {http.StatusBadRequest, "recipe"},
	} {
		resp, body := ts.get(t, "/v1/interlock?"+query)
		if resp.StatusCode != want.status || !strings.Contains(body, want.text) {
			t.Errorf("%s: got %d %s, want %d with %s", query, resp.StatusCode, body, want.status, want.text)
		}
		var answer struct{ Allowed bool }
		err := json.Unmarshal([]byte(body), &answer)
		if err != nil || answer.Allowed != (want.status == http.StatusOK) {
			t.Errorf("%s: got %s, %v; want yes only with 200", query, body, err)
		}
	}
	client := assayv1.NewPartServiceClient(ts.conn)
	resp, err := client.CheckInterlock(testContext(t),
		&assayv1.CheckInterlockRequest{Serial: "BAD", Line: "l", Station: "s"})
	if err != nil || resp.GetAllowed() || resp.GetRefusal() != "VERDICT" || resp.GetPart().GetRun() != 2 {
		t.Errorf("by gRPC: got %v, %v; want a no that names run 2", resp, err)
	}
	ts.parts.err = inspection.ErrNotReady
	failed, body := ts.get(t, "/v1/interlock?serial=GOOD%2F1&line=l&station=s")
	if failed.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("without the record: got %d %s, want 503", failed.StatusCode, body)
	}
	_, err = client.CheckInterlock(testContext(t), &assayv1.CheckInterlockRequest{
		Serial:  "GOOD/1",
		Line:    "l",
		Station: "s",
	})
	if status.Code(err) != codes.Unavailable {
		t.Errorf("without the record, by gRPC: got %v, want UNAVAILABLE", err)
	}
}

func TestPartsAreListed(t *testing.T) {
	ts := startServer(t, nil)
	ts.parts.rows = []trace.Run{newPart("A", inspection.Pass, "top", "bottom")}
	resp, body := ts.get(
		t,
		"/v1/parts?serial="+url.QueryEscape(
			"A \n",
		)+"&lot=L7&verdict=PASS&verdict=fail&page_size=5&from=2026-01-01T00:00:00Z",
	)
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("got %d %s", resp.StatusCode, body)
	}
	for _, want := range []string{
		`"serial":"A"`,
		`"verdict":"VERDICT_UNDETERMINED"`,
		`"missingViews":["bottom"]`,
		`"resultIds":["` + partID + `"]`,
		`"nextPageToken":"more"`,
	} {
		if !strings.Contains(strings.ReplaceAll(body, " ", ""), want) {
			t.Errorf("got %s, want %s in it", body, want)
		}
	}
	q := ts.parts.query
	if q.Serial != "A" || q.Lot != "L7" || q.Limit != 5 || len(q.Verdicts) != 2 || q.From.IsZero() {
		t.Errorf("the store was asked for %+v", q)
	}
	resp, body = ts.get(t, "/v1/parts/"+partID)
	if resp.StatusCode != http.StatusOK || !strings.Contains(body, partID) {
		t.Errorf("by id: got %d %s", resp.StatusCode, body)
	}
	for path, want := range map[string]int{
		"/v1/parts/A":                                 http.StatusBadRequest,
		"/v1/parts/" + partID[1:] + "0":               http.StatusNotFound,
		"/v1/parts?seriel=A":                          http.StatusBadRequest,
		"/v1/parts?wait=1s":                           http.StatusBadRequest,
		"/v1/parts/changes?cursor=0&wait=1h":          http.StatusBadRequest,
		"/v1/parts/changes?cursor=0&page_token=x":     http.StatusBadRequest,
		"/v1/parts/changes?cursor=0&page_size=100000": http.StatusBadRequest,
	} {
		if resp, body := ts.get(t, path); resp.StatusCode != want {
			t.Errorf("%s: got %d %s, want %d", path, resp.StatusCode, body, want)
		}
	}
}

// An HTTP long poll returns at the first change, or when the requested wait is over. A gRPC watch stream stays open
// after a change.
func TestPartChangesLongPoll(t *testing.T) {
	ts := startServer(t, nil)
	ts.parts.rows = []trace.Run{newPart("A", inspection.Pass)}
	resp, body := ts.get(t, "/v1/parts/changes?cursor=0&wait=30s&station=s")
	if resp.StatusCode != http.StatusOK || !strings.Contains(body, partID) || !strings.Contains(body, `"cursor"`) {
		t.Errorf("got %d %s, want the part and a cursor", resp.StatusCode, body)
	}
	if ts.parts.lastChanges != (trace.RunChanges{After: "0", Wait: 30 * time.Second}) ||
		ts.parts.query.Station != "s" || ts.parts.query.Cursor != "" {
		t.Errorf("the store was asked for %+v, %+v", ts.parts.lastChanges, ts.parts.query)
	}
	resp, body = ts.get(t, "/v1/parts/changes?cursor=1&wait=1ms")
	if resp.StatusCode != http.StatusOK || strings.Contains(body, partID) {
		t.Errorf("got %d %s, want no part", resp.StatusCode, body)
	}
	stream, err := assayv1.NewPartServiceClient(ts.conn).
		WatchParts(testContext(t), &assayv1.WatchPartsRequest{Cursor: "0"})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := stream.Recv(); err != nil || len(got.GetParts()) != 1 || got.GetCursor() != "1" {
		t.Errorf("watch: got %v, %v; want the part", got, err)
	}
	// The stream is left open on purpose, because closing the server must end it.
}

// A client can assign a serial to an inspected part, and record a disposition, over both HTTP and gRPC. Cross-origin
// requests must be refused.
func TestPartSerialAndDispositionUpdates(t *testing.T) {
	ts := startServer(t, nil)
	ts.parts.rows = []trace.Run{newPart("", inspection.Pass)}
	serial := "/v1/parts/" + partID + "/serial"
	dispositions := "/v1/parts/" + partID + "/dispositions"
	good := `{"operator":"Li","dispositions":[{"id":"a","kind":"DISPOSITION_KIND_JUDGED_GOOD","code":"FC-7"}]}`
	for _, c := range []struct {
		what, path, body string
		headers          []string
		want             int
		wantText         string
	}{
		{"a serial", serial, `{"serial":"A/1\r\n"}`, nil, 200, `"serial":"A/1"`},
		{"a disposition", dispositions, good, nil, 200, partID},
		{"no serial", serial, `{"serial":" "}`, nil, 400, "serial is empty"},
		{
			"a serial that is too long",
			serial,
			`{"serial":"` + strings.Repeat("x", 999) + `"}`,
			nil,
			400,
			"serial has 999 bytes",
		},
		{"something else", serial, `{"seriel":"A"}`, nil, 400, "the fields {serial}"},
		{"a serial of two parts", serial, `{"serial":"A","id":"` + unknownID + `"}`, nil, 400, "the URL has another id"},
		{"an unknown part", "/v1/parts/" + unknownID + "/serial", `{"serial":"A"}`, nil, 404, "not found"},
		{"an unknown part's disposition", "/v1/parts/" + unknownID + "/dispositions", good, nil, 404, "not found"},
		{"no disposition", dispositions, `{"operator":"Li"}`, nil, 400, "dispositions has 0"},
		{
			"another site's page gives a serial",
			serial,
			`{"serial":"A"}`,
			[]string{"Sec-Fetch-Site", "cross-site"},
			403,
			"",
		},
		{"another site's page judges", dispositions, good, []string{"Sec-Fetch-Site", "cross-site"}, 403, ""},
	} {
		code, text := ts.do(t, "POST", c.path, c.body, c.headers...)
		if code != c.want || !strings.Contains(strings.ReplaceAll(text, `": "`, `":"`), c.wantText) {
			t.Errorf("%s: got %d %s, want %d that says %q", c.what, code, text, c.want, c.wantText)
		}
	}
	if w := ts.parts.dispositions; len(w) != 1 || w[0].Code != "FC-7" || w[0].Operator != "Li" {
		t.Errorf("the record heard %+v, want the one disposition with its code", w)
	}
	ts.parts.rows[0].Serial = "B"
	client := assayv1.NewPartServiceClient(ts.conn)
	_, err := client.SetSerial(testContext(t), &assayv1.SetSerialRequest{Id: partID, Serial: "A"})
	if status.Code(err) != codes.AlreadyExists {
		t.Errorf("a part with another serial: got %v, want ALREADY_EXISTS", err)
	}
	_, err = client.RecordPartDispositions(testContext(t), &assayv1.RecordPartDispositionsRequest{Id: partID})
	if status.Code(err) != codes.InvalidArgument {
		t.Errorf("no dispositions: got %v, want INVALID_ARGUMENT", err)
	}
}

package server_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func newResults(n int) []inspection.Result {
	var out []inspection.Result
	for i := range n {
		key := inspection.FrameKey{
			Line:    "l1",
			Station: "s1",
			Camera:  "cam",
			Session: "S",
			Seq:     uint64(i + 1),
		}
		out = append(out, inspection.Result{
			ID:    key.ID(),
			Frame: inspection.Frame{Key: key, Serial: fmt.Sprintf("SN-%d", i+1), Attempt: 1},
			Effective: inspection.EffectiveVerdict{
				Verdict: inspection.Fail,
				Source:  inspection.SourceModel,
				Reason:  inspection.ReasonDefect,
			},
			Received: time.Unix(int64(1000+i), 0),
			Revision: uint64(i + 1),
		})
	}
	return out
}

func wantCode(t *testing.T, what string, err error, code codes.Code, text string) {
	t.Helper()
	if status.Code(err) != code || !strings.Contains(status.Convert(err).Message(), text) {
		t.Errorf("%s: got %v, want %v that says %q", what, err, code, text)
	}
}

func TestGetResult(t *testing.T) {
	ts := startServer(t, nil)
	ts.results.rows = newResults(3)
	client := assayv1.NewResultServiceClient(ts.conn)
	ctx := testContext(t)
	want := ts.results.rows[1]
	key := &assayv1.FrameKey{Line: "l1", Station: "s1", Camera: "cam", Session: "S", Seq: 2}
	for _, req := range []*assayv1.GetResultRequest{{Id: string(want.ID)}, {Key: key}} {
		resp, err := client.GetResult(ctx, req)
		if err != nil || resp.Result.Id != string(want.ID) || resp.Result.Frame.Serial != "SN-2" ||
			resp.Result.Effective.Verdict != assayv1.Verdict_VERDICT_FAIL {
			t.Errorf("%v: got %v, %v; want result %s", req, resp, err, want.ID)
		}
	}
	ts.images[want.ID] = storedImage{data: []byte("pixels")}
	resp, err := client.GetResult(ctx, &assayv1.GetResultRequest{Id: string(want.ID), WithImage: true})
	if err != nil || string(resp.Image) != "pixels" {
		t.Errorf("with its image: got %q, %v", resp.GetImage(), err)
	}
	resp, err = client.GetResult(ctx, &assayv1.GetResultRequest{Id: string(ts.results.rows[0].ID), WithImage: true})
	if err != nil || len(resp.Image) != 0 {
		t.Errorf("with an image that is not there: got %q, %v", resp.GetImage(), err)
	}
	get := func(req *assayv1.GetResultRequest) error {
		_, err := client.GetResult(ctx, req)
		return err
	}
	wantCode(t, "nothing", get(&assayv1.GetResultRequest{}), codes.InvalidArgument, "either id or key")
	wantCode(t, "both", get(&assayv1.GetResultRequest{Id: "x", Key: key}), codes.InvalidArgument, "either id or key")
	wantCode(t, "no id",
		get(&assayv1.GetResultRequest{Id: "../../etc/passwd"}), codes.InvalidArgument, "32 hexadecimal digits")
	wantCode(t, "half a key",
		get(&assayv1.GetResultRequest{Key: &assayv1.FrameKey{Line: "l"}}), codes.InvalidArgument, "station is empty")
	wantCode(t, "unknown", get(&assayv1.GetResultRequest{Id: strings.Repeat("0", 32)}), codes.NotFound, "not found")
	ts.results.err = fmt.Errorf("open /var/lib/assay: %w", inspection.ErrClosed)
	wantCode(t, "closed store", get(&assayv1.GetResultRequest{Id: string(want.ID)}), codes.Unavailable, "shutting down")
}

func TestListResults(t *testing.T) {
	ts := startServer(t, nil)
	ts.results.rows = newResults(25)
	client := assayv1.NewResultServiceClient(ts.conn)
	ctx := testContext(t)
	var ids []string
	for cursor := ""; ; {
		page, err := client.ListResults(ctx, &assayv1.ListResultsRequest{
			PageSize:  10,
			PageToken: cursor,
			Ascending: true,
			Filter: &assayv1.ResultFilter{
				Serial:      "SN",
				DefectClass: "open",
				Verdicts:    []assayv1.Verdict{assayv1.Verdict_VERDICT_FAIL},
				Simulated:   assayv1.Simulated_SIMULATED_ONLY,
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range page.Results {
			ids = append(ids, r.Id)
		}
		if cursor = page.NextPageToken; cursor == "" {
			break
		}
	}
	if slices.Sort(ids); len(slices.Compact(ids)) != 25 {
		t.Errorf("got %d different results over all pages, want 25", len(ids))
	}
	q := ts.results.lastQuery
	if q.Serial != "SN" || q.DefectClass != "open" ||
		!slices.Equal(q.Verdicts, []inspection.Verdict{inspection.Fail}) || q.Simulated != inspection.SimulatedOnly ||
		!q.Ascending || q.Limit != 10 {
		t.Errorf("the store was asked %+v, want what the request said", q)
	}
	for name, tc := range map[string]struct {
		req  *assayv1.ListResultsRequest
		text string
	}{
		"page of -1":     {&assayv1.ListResultsRequest{PageSize: -1}, "page_size is -1"},
		"page of 1001":   {&assayv1.ListResultsRequest{PageSize: 1001}, "page_size is 1001"},
		"foreign cursor": {&assayv1.ListResultsRequest{PageToken: "zzz"}, "page_token"},
		"long cursor":    {&assayv1.ListResultsRequest{PageToken: strings.Repeat("9", 5000)}, "cursor has 5000 bytes"},
		"long serial": {
			&assayv1.ListResultsRequest{Filter: &assayv1.ResultFilter{Serial: strings.Repeat("x", 300)}},
			"serial has 300 bytes",
		},
		"unknown verdict": {
			&assayv1.ListResultsRequest{Filter: &assayv1.ResultFilter{Verdicts: []assayv1.Verdict{9}}},
			"verdicts has 9",
		},
		"many verdicts": {
			&assayv1.ListResultsRequest{Filter: &assayv1.ResultFilter{Verdicts: make([]assayv1.Verdict, 99)}},
			"verdicts has 99 entries",
		},
		"no time at all": {&assayv1.ListResultsRequest{Filter: &assayv1.ResultFilter{
			From: timestamppb.New(time.Unix(5, 0)),
			To:   timestamppb.New(time.Unix(5, 0)),
		}}, "from 1970-01-01T00:00:05Z is not before to"},
	} {
		_, err := client.ListResults(ctx, tc.req)
		wantCode(t, name, err, codes.InvalidArgument, tc.text)
	}
}

func TestWatchResults(t *testing.T) {
	ts := startServer(t, nil)
	ts.results.rows = newResults(5)
	client := assayv1.NewResultServiceClient(ts.conn)
	watch, err := client.WatchResults(testContext(t), &assayv1.WatchResultsRequest{Cursor: "2"})
	if err != nil {
		t.Fatal(err)
	}
	for i := 2; i < 5; i++ {
		m, err := watch.Recv()
		if err != nil || m.Result.Id != string(ts.results.rows[i].ID) || m.Cursor != fmt.Sprint(i+1) {
			t.Fatalf("got %v, %v; want result %d with the cursor after it", m, err, i+1)
		}
	}
	end := func(req *assayv1.WatchResultsRequest) error {
		w, err := client.WatchResults(testContext(t), req)
		if err == nil {
			_, err = w.Recv()
		}
		return err
	}
	wantCode(t, "bad cursor", end(&assayv1.WatchResultsRequest{Cursor: "x"}), codes.InvalidArgument, "cursor")
	wantCode(t, "bad filter",
		end(&assayv1.WatchResultsRequest{Filter: &assayv1.ResultFilter{Lot: "a\u2028b"}}), codes.InvalidArgument, "lot")
	go func() { _ = ts.Close(testContext(t)) }()
	_, err = watch.Recv()
	wantCode(t, "shutdown", err, codes.Unavailable, "shutting down")
}

func TestWatchResultsLags(t *testing.T) {
	ts := startServer(t, nil)
	ts.results.err = inspection.ErrOverloaded
	w, err := assayv1.NewResultServiceClient(ts.conn).WatchResults(testContext(t), &assayv1.WatchResultsRequest{})
	if err == nil {
		_, err = w.Recv()
	}
	wantCode(t, "a watcher that lags", err, codes.Aborted, "last cursor")
}

package server_test

import (
	"context"
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/server/api"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestAPanicEndsOneCall(t *testing.T) {
	d := openWith(t, nil, func(d *server.Deps) { // every method of these panics
		d.Results = struct{ api.Results }{}
		d.Images = struct{ api.Images }{}
		d.Access = struct{ server.Access }{}
	})
	d.desk.hook = func(_ context.Context, job inspection.Job) (inspection.Answer, error) {
		if job.Frame.Key.Camera == "faulty" {
			panic("boom")
		}
		return answer(job, inspection.Pass, inspection.ReasonNone), nil
	}
	healthy := d.dial(t, "healthy")
	faulty := d.dial(t, "faulty")
	results := assayv1.NewResultServiceClient(d.conn)
	ctx := testContext(t)

	_, err := results.ListResults(ctx, &assayv1.ListResultsRequest{})
	wantCode(t, "a unary call", err, codes.Internal, "see its log")
	_, err = results.ListResults(withKey(ctx, "key"), &assayv1.ListResultsRequest{})
	wantCode(t, "the check of a key", err, codes.Internal, "see its log")
	watch, err := results.WatchResults(ctx, &assayv1.WatchResultsRequest{})
	for err == nil {
		_, err = watch.Recv()
	}
	wantCode(t, "a stream", err, codes.Internal, "see its log")
	faulty.frame(1, []byte("image"))
	_, err = faulty.Recv()
	wantCode(t, "the goroutine of a frame", err, codes.Internal, "see its log")
	if resp, body := d.get(t, "/v1/results"); resp.StatusCode != 500 {
		t.Errorf("HTTP: got %d %s, want 500", resp.StatusCode, body)
	}
	if counted, logged := metric(
		t,
		d,
		"assay_server_panics_total",
	), len(
		d.log.lines("stack="),
	); counted != 5 ||
		logged != 5 {
		t.Errorf("%v panics are counted and %d logged, want 5", counted, logged)
	}
	for range 2 { // the viewer's one thread survives
		if resp, body := d.get(t, "/v1/results/"+nobody+"/view"); resp.StatusCode < 500 {
			t.Errorf("a view: got %d %s, want a server error", resp.StatusCode, body)
		}
	}
	healthy.frame(1, []byte("image"))
	if a := healthy.answer(); !a.GetRecorded() {
		t.Errorf("the other camera got %v, want a recorded answer", a)
	}
}

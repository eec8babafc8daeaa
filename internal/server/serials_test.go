package server_test

import (
	"net/url"
	"testing"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// A serial with control characters must be normalised in the same way in frames, in reports of dropped frames, and in
// queries. Otherwise scanning the same barcode again would not find the part.
func TestScannedSerialsAreNormalisedEverywhere(t *testing.T) {
	const scanned, kept = "[)>\x1e06\x1d1P5Q0907379\x1dS0042\x1e\x04\r\n", "[)>␞06␝1P5Q0907379␝S0042␞␄"
	ts := startServer(t, nil)
	c := ts.dial(t, "cam")
	c.sendFrame(1, []byte("x"), func(h *assayv1.FrameHeader) { h.Serial = scanned })
	if a := c.recvAnswer(); a.Verdict != assayv1.Verdict_VERDICT_PASS {
		t.Fatalf("got %v, want the frame to be judged", a)
	}
	if got := ts.pipeline.receivedJobs()[0].Frame.Serial; got != kept {
		t.Errorf("the frame's serial is %q, want %q", got, kept)
	}
	c.send(
		&assayv1.InspectRequest{
			Message: &assayv1.InspectRequest_Dropped{
				Dropped: &assayv1.Dropped{FirstSeq: 2, LastSeq: 2, Serial: scanned},
			},
		},
	)
	if got := c.recv().GetRecorded(); len(got.GetDropped()) != 1 {
		t.Fatalf("got %v, want frame 2 recorded as dropped", got)
	}
	if got := ts.pipeline.gaps[0].Serial; got != kept {
		t.Errorf("the drop's serial is %q, want %q", got, kept)
	}
	client := assayv1.NewResultServiceClient(ts.conn)
	_, err := client.ListResults(testContext(t),
		&assayv1.ListResultsRequest{Filter: &assayv1.ResultFilter{Serial: scanned}})
	if err != nil {
		t.Fatal(err)
	}
	if got := ts.results.lastQuery.Serial; got != kept {
		t.Errorf("by gRPC the store was asked for %q, want %q", got, kept)
	}
	ts.results.lastQuery = inspection.Query{}
	if resp, body := ts.get(t, "/v1/results?serial="+url.QueryEscape(scanned)); resp.StatusCode != 200 {
		t.Fatalf("got %d %s", resp.StatusCode, body)
	}
	if got := ts.results.lastQuery.Serial; got != kept {
		t.Errorf("by HTTP the store was asked for %q, want %q", got, kept)
	}
}

package node_test

import (
	"fmt"
	"image"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// The browser tests ask the same of a single node.
func TestAnyNodeShowsTheLastPartItsLotAndWhatChanged(t *testing.T) {
	t.Parallel()
	s := newGaugeStation(t)
	s.a.WriteRecipe("disc.yaml", "name: disc\nbudget: 1h\nimage: {size: [480, 360]}\nkeep: {pass: all}\n"+
		"regions: [{name: all, tool: light, box: [0, 0, 480, 360]}]\ntools: {light: {brightness: {min: 100}}}\n")
	testutil.WaitFor(t, "revision 2", func() bool { return s.a.Recipe("disc").GetRef().GetRevision() == 2 })
	const station = "?line=line-1&station=aoi"
	shows := func(grey byte, want string) {
		t.Helper()
		im := image.NewGray(image.Rect(0, 0, 480, 360))
		for i := range im.Pix {
			im.Pix[i] = grey + byte(i%7)
		}
		id := s.take(im).ID
		testutil.Eventually(t, "the problem "+want, func() error {
			var got assayv1.LastPart
			s.b.Call("GET", "/v1/stations/last-part"+station, "", &got)
			if got.GetFrame().GetId() != string(id) || got.GetProblem().GetCode() != want ||
				got.GetOk() != (want == "") {
				return fmt.Errorf("got %v", &got)
			}
			return nil
		})
	}
	shows(200, "")
	s.a.MustCall("PUT", "/v1/job"+station, `{"lot": "L2", "by": "Li"}`, nil)
	shows(50, "VERDICT")

	var listed assayv1.ListLineEventsResponse
	s.b.MustCall("GET", "/v1/line-events"+station+"&from=2020-01-01T00:00:00Z&to=2100-01-01T00:00:00Z", "", &listed)
	events := proto.MapSlice(listed.Events, func(e *assayv1.LineEvent) string { return e.Kind + " " + e.Subject })
	if !slices.Equal(events, []string{"release 1", "release 2", "job_order L2"}) {
		t.Fatalf("got the events %q", events)
	}
	var change assayv1.DefectChange
	s.b.MustCall(
		"GET",
		"/v1/defect-change"+station+"&at="+listed.Events[2].Time.AsTime().Format(time.RFC3339Nano),
		"",
		&change,
	)
	if change.Before.Frames != 1 || len(change.Before.Classes) > 0 || change.After.Classes["below_limit"] != 1 {
		t.Errorf("got the change %v", &change)
	}
	var lot assayv1.Lot
	s.b.MustCall("GET", "/v1/lot?line=line-1&lot=L2", "", &lot)
	if r := lot.Revisions; len(r) != 1 || r[0].Frames != 1 || r[0].Recipe.Revision != 2 {
		t.Errorf("got the lot %v", &lot)
	}
}

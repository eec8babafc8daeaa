package node_test

import (
	"fmt"
	"image"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Any node of a cluster must be able to show a station's latest part, its lot and recent changes. The browser tests
// cover the same features on a single node.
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

// The operator's screen must show the part with the newest image. For example, if an operator inspects A, then B, and
// then retries A, the screen shows A, even though B's inspection started later.
func TestRunScreenFollowsTheNewestImage(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	n.WriteRecipe("boards.yaml", "name: boards\nbudget: 1h\npart_timeout: 1h\nimage: {size: [64, 64]}\n"+
		"regions: [{name: all, tool: light, box: [0, 0, 64, 64]}]\ntools: {light: {brightness: {min: 100}}}\n")
	stream := n.Start().WaitReady().NewCamera("cam-1")
	const good, bad = 200, 50
	for i, step := range []struct {
		name, serial string
		grey         byte
		age          time.Duration
		shown        string // serial of the part that the screen must show
		ok           bool
	}{
		{name: "a part is rejected", serial: "A", grey: bad, shown: "A"},
		{name: "the next part passes", serial: "B", grey: good, shown: "B", ok: true},
		{name: "the rejected part fails again", serial: "A", grey: bad, shown: "A"},
		{name: "an old good image arrives late", serial: "C", grey: good, age: time.Hour, shown: "A"},
		{name: "a part without a serial passes", grey: good, ok: true},
		{name: "a good image does not hide a defect", serial: "A", grey: good, shown: "A"},
		{name: "another part passes", serial: "D", grey: good, shown: "D", ok: true},
		{name: "a part that had passed is damaged now", serial: "B", grey: bad, shown: "B"},
	} {
		im := image.NewGray(image.Rect(0, 0, 64, 64))
		for k := range im.Pix {
			im.Pix[k] = step.grey + byte(k%(7+i))
		}
		n.Judge(stream, inspection.Frame{Serial: step.serial, Age: step.age, Image: codetest.Raw(im)})
		var got assayv1.LastPart
		n.MustCall("GET", "/v1/stations/last-part?line=line-1&station=aoi", "", &got)
		if got.GetOk() != step.ok || got.GetFrame().GetFrame().GetSerial() != step.shown || got.GetFault() {
			t.Errorf("%s: got %v, want the image of %q, and OK: %v", step.name, &got, step.shown, step.ok)
		}
	}
}

// watchFolder sends the files that appear in dir one after the other, as a product's folder does, until the test ends.
func watchFolder(t *testing.T, stream *camera.Stream, dir string) {
	watch, err := files.NewWatch(files.WatchConfig{Dir: dir, Paced: true}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		defer watch.Close()
		stream.Run(t.Context(), watch, func(camera.Acquisition, camera.Outcome) error { return nil })
	})
	t.Cleanup(running.Wait)
}

// The frames of a burst have almost the same capture time, and its estimate varies with the time in transit.
func TestRunScreenShowsTheLastPartOfABurst(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"folder", "stream"} {
		t.Run(source, func(t *testing.T) {
			n := testutil.NewNode(t)
			n.WriteRecipe("boards.yaml", "name: boards\nbudget: 1h\nimage: {size: [64, 64]}\n"+
				"regions: [{name: all, tool: light, box: [0, 0, 64, 64]}]\ntools: {light: {brightness: {min: 100}}}\n")
			n.Start().WaitReady()
			dir := t.TempDir()
			send := func(serial string, im *image.Gray) {
				testutil.WriteFile(t, filepath.Join(dir, serial+".pgm"), append([]byte("P5 64 64 255\n"), im.Pix...))
			}
			stream := n.NewCamera("cam-1")
			if source == "folder" {
				watchFolder(t, stream, dir)
			} else {
				// The growing age has the same effect as a time in transit that shrinks with each frame.
				var age time.Duration
				send = func(serial string, im *image.Gray) {
					age += 100 * time.Millisecond
					n.Send(
						stream,
						inspection.Frame{Serial: serial, CapturedAt: time.Now(), Age: age, Image: codetest.Raw(im)},
					)
				}
			}
			const size = 8
			for burst, endsGood := range []bool{false, true, false, true} {
				var serial string
				for i := range size {
					im := image.NewGray(image.Rect(0, 0, 64, 64))
					grey := map[bool]byte{false: 30, true: 180}[endsGood == (i == size-1)]
					for k := range im.Pix {
						im.Pix[k] = grey + byte(k%(7+size*burst+i))
					}
					serial = fmt.Sprintf("S%d-%d", burst, i)
					send(serial, im)
				}
				testutil.WaitFor(t, "the burst is recorded", func() bool {
					return len(n.ListResults(inspection.Query{})) == size*(burst+1)
				})
				var got assayv1.LastPart
				testutil.WaitFor(t, "the station is ready", func() bool {
					n.MustCall("GET", "/v1/stations/last-part?line=line-1&station=aoi", "", &got)
					return !got.GetFault()
				})
				if got.GetSerial() != serial || got.GetOk() != endsGood {
					t.Errorf("got %s with OK: %t, want %s with OK: %t", got.GetSerial(), got.GetOk(), serial, endsGood)
				}
			}
		})
	}
}

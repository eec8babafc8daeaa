package node_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// setLot gives the station L/S a job order.
func setLot(n *testutil.Node, recipe, lot string) {
	n.MustCall(
		"PUT",
		"/v1/job?line=L&station=S",
		fmt.Sprintf(`{"recipe": %q, "lot": %q, "by": "mes"}`, recipe, lot),
		nil,
	)
}

func atStationS(c *camera.StreamConfig) {
	c.Line = "L"
	c.Station = "S"
	c.Recipe = ""
}

// waitForParts waits until the lot has the given parts, each as its serial and its verdict.
func waitForParts(n *testutil.Node, lot, want string) {
	testutil.Eventually(n.T, "the parts of lot "+lot, func() error {
		var page assayv1.ListPartsResponse
		n.MustCall("GET", "/v1/parts?lot="+lot, "", &page)
		var got []string
		for _, p := range page.GetParts() {
			got = append(got, p.GetSerial()+" "+strings.TrimPrefix(p.GetVerdict().String(), "VERDICT_"))
		}
		slices.Sort(got)
		if strings.Join(got, ", ") != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}

func TestFilesThatWaitThroughAChangeoverAndARestartKeepTheirLot(t *testing.T) {
	t.Parallel()
	n := testutil.NewChildNode(t)
	dir := withOwnAgent(t, n)
	watched := filepath.Join(dir, "in")
	testutil.NoError(t, os.Mkdir(watched, 0o750))
	good := n.GoodBoard(inspection.FormatJPEG)
	quality := 90
	board := func() []byte { // Each image differs, or the camera would seem frozen.
		quality++
		for i := 0; ; i++ {
			if b := testutil.RenderBoard(t, n.Series, i); b.Serial == good.Serial {
				data, err := b.JPEG(quality)
				testutil.NoError(t, err)
				return data
			}
		}
	}
	n.Start().WaitReady()
	setLot(n, testutil.Boards, "OLD")
	testutil.WriteFile(t, filepath.Join(watched, "early.jpg"), board())
	testutil.WriteFile(t, filepath.Join(watched, "twice.jpg"), append(board(), board()...))
	date := time.Now()
	time.Sleep(2 * inspection.FileDateTick) // Only a longer time shows that a date was set afterwards.
	setLot(n, testutil.Boards, "NEW")
	testutil.WriteFile(t, filepath.Join(watched, "late.jpg"), board())
	testutil.NoError(t, os.Chtimes(testutil.WriteFile(t, filepath.Join(watched, "redated.jpg"), board()), date, date))
	testutil.WriteFile(t, filepath.Join(dir, "cameras.yaml"), fmt.Sprintf(
		"cameras: {top: {line: L, station: S, reference: %s, budget: 10m, watch: {dir: in}}}",
		good.ReferenceKey()))
	n.Restart().WaitReady()

	waitForParts(n, "OLD", "early PASS, redated UNDETERMINED, twice UNDETERMINED")
	waitForParts(n, "NEW", "late PASS")
}

func TestLostPartCountsInTheLotUnderWhichItCameIntoView(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t)
	setLot(n, testutil.Boards, "OLD")
	cameIntoView := time.Now()
	cam := n.ConnectCamera("belt", atStationS)
	setLot(n, testutil.Boards, "NEW")
	lost := &camera.AcquisitionError{Location: "belt", Err: inspection.ErrNotFound, IsPart: true}
	for range 2 {
		cam.Skip(inspection.Frame{InView: time.Since(cameIntoView)}, "no image", lost)
	}
	cam.Skip(inspection.Frame{}, "no image", lost)
	waitForParts(n, "OLD", " UNDETERMINED,  UNDETERMINED")
	waitForParts(n, "NEW", " UNDETERMINED")
}

func TestTimeBetweenTwoSessionsOfABeltCameraIsUnobserved(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t)
	setLot(n, testutil.Boards, "LOT")
	watch := func() {
		cam := n.ConnectCamera("belt", atStationS, func(c *camera.StreamConfig) { c.FreeRunning = true })
		cam.ReportUnobserved(inspection.UnobservedPeriod{From: time.Now(), Reason: inspection.UnobservedRestart})
		testutil.NoError(t, cam.Close(n.Context()))
	}
	periods := func() []*assayv1.UnobservedPeriod {
		var stats assayv1.StatsReport
		n.MustCall("GET", "/v1/stats?period=day", "", &stats)
		return stats.GetUnobserved().GetPeriods()
	}
	watch()
	stopped := time.Now()
	if got := periods(); len(got) > 0 {
		t.Fatalf("the camera's first session has the periods %v", got)
	}
	n.Restart().WaitReady()
	started := time.Now()
	watch()
	got := periods()
	if len(got) != 1 || got[0].GetFrom().AsTime().After(stopped) || got[0].GetTo().AsTime().Before(started) {
		t.Errorf("got the periods %v, want one from %v to %v", got, stopped, started)
	}
}

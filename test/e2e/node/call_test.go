package node_test

import (
	"bufio"
	"context"
	"database/sql"
	"encoding/base64"
	"fmt"
	"math"
	"net"
	"net/http"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// These are the diameters in millimetres of a ring within typedScaleRecipe's tolerance, and of a ring outside it.
const goodRing, badRing = 24, 24.5

// ringCalls makes the requests of a camera that measures rings with unary calls.
type ringCalls struct {
	t     *testing.T
	rings ringLine
}

func newRingCalls(t *testing.T) *ringCalls { return &ringCalls{t, ringLine{pxPerMM: 10}} }

// next returns a request with a new image and run. The idempotency keys descend, which must not order the calls.
func (c *ringCalls) next(serial string, mm float64) *assayv1.InspectImageRequest {
	image := testutil.Mono8ToPNG(c.t, c.rings.frame(mm).Image)
	id := fmt.Sprint(99999 - c.rings.parts)
	return &assayv1.InspectImageRequest{
		Recipe: "ring", Image: image, Serial: serial, Line: "line-1", Station: "aoi", RunId: id, IdempotencyKey: id,
	}
}

func startWithRing(n *testutil.Node, recipe string) *testutil.Node {
	n.WriteRecipe("ring.yaml", recipe)
	return n.Start().WaitReady()
}

func inspectImage(n *testutil.Node, r *assayv1.InspectImageRequest) (*assayv1.InspectImageResponse, error) {
	return assayv1.NewInspectionServiceClient(n.Conn()).InspectImage(n.Context(), r)
}

// wantCall repeats a call until its result is recorded, and checks the verdict.
func wantCall(
	n *testutil.Node, r *assayv1.InspectImageRequest, want inspection.Verdict,
) (got *assayv1.InspectImageResponse) {
	n.T.Helper()
	var err error
	testutil.WaitFor(n.T, "the call is recorded", func() bool {
		got, err = inspectImage(n, r)
		return status.Code(err) != codes.Unavailable
	})
	if err != nil || proto.ToVerdict(got.GetVerdict()) != want {
		n.T.Fatalf("%s: got %v and %v, want %v", r.GetSerial(), got, err, want)
	}
	return got
}

func wantCallError(n *testutil.Node, r *assayv1.InspectImageRequest, want codes.Code, text string) {
	n.T.Helper()
	got, err := inspectImage(n, r)
	if status.Code(err) != want {
		n.T.Fatalf("got %v and %v, want %v", got, err, want)
	}
	testutil.WantText(n.T, err.Error(), text)
}

func TestSixteenConcurrentCallsGetTheirOwnRecordedResults(t *testing.T) {
	t.Parallel()
	n := startWithRing(testutil.NewNode(t), typedScaleRecipe)
	calls := newRingCalls(t)
	client := assayv1.NewInspectionServiceClient(n.Conn())
	diameter := func(i int) float64 { return goodRing - 0.1*float64(i) } // Only the first two rings are good.
	var requests [16]*assayv1.InspectImageRequest
	var answers [16]*assayv1.InspectImageResponse
	for i := range requests {
		requests[i] = calls.next(fmt.Sprint("SN", i), diameter(i))
		requests[i].IdempotencyKey = ""
	}
	var callers errgroup.Group
	for i, request := range requests {
		callers.Go(func() (err error) {
			answers[i], err = client.InspectImage(t.Context(), request)
			return err
		})
	}
	testutil.NoError(t, callers.Wait())
	for i, got := range answers {
		recorded := n.Result(inspection.ResultID(got.GetResultId()))
		verdict := proto.ToVerdict(got.GetVerdict())
		if recorded.Frame.Serial != requests[i].Serial || recorded.Effective.Verdict != verdict {
			t.Errorf("ring %d: got %v, but the record has %s %v", i, verdict, recorded.Frame.Serial, recorded.Effective)
		}
		isGood := i < 2
		if math.Abs(got.GetValues()["rim/diameter"].GetNumber()-diameter(i)) > 0.04 ||
			(verdict == inspection.Pass) != isGood || (len(got.GetDefects()) == 0) != isGood {
			t.Errorf("a ring of %.1f mm: got %v", diameter(i), got)
		}
	}
}

func TestLaterCallIsARetest(t *testing.T) {
	t.Parallel()
	n := startWithRing(testutil.NewNode(t), typedScaleRecipe)
	calls := newRingCalls(t)
	damaged := calls.next("SN1", goodRing)
	damaged.Image = damaged.Image[:len(damaged.Image)/2]
	wantCall(n, damaged, inspection.Undetermined)
	testutil.NoError(t, checkInterlock(n, "SN1", http.StatusConflict, "UNDETERMINED"))
	good := calls.next("SN1", goodRing)
	wantCall(n, good, inspection.Pass)
	testutil.NoError(t, checkInterlock(n, "SN1", http.StatusOK, ""))

	// After a defect, neither a repeat of the good call nor a new good image passes until the part is repaired.
	wantCall(n, calls.next("SN1", badRing), inspection.Fail)
	for _, request := range []*assayv1.InspectImageRequest{good, calls.next("SN1", goodRing)} {
		got, err := inspectImage(n, request)
		testutil.NoError(t, err, checkInterlock(n, "SN1", http.StatusConflict, ""))
		if got.GetVerdict() == assayv1.Verdict_VERDICT_PASS {
			t.Errorf("got %v for a part with a defect", got)
		}
	}
	_, err := assayv1.NewPartServiceClient(n.Conn()).
		RecordRepair(n.Context(), &assayv1.RecordRepairRequest{Serial: "SN1", By: "Wang"})
	testutil.NoError(t, err)
	wantCall(n, calls.next("SN1", goodRing), inspection.Pass)
	testutil.NoError(t, checkInterlock(n, "SN1", http.StatusOK, ""))
}

func TestCallIsNoWayAroundSettingsOrBindings(t *testing.T) {
	t.Parallel()
	n := startWithRing(testutil.NewNode(t), ringWithExposure(800))
	calls := newRingCalls(t)
	for i, c := range []struct {
		camera, settings string
		verdict          inspection.Verdict
		reason           inspection.Reason
	}{
		{"top", "exposure_us=800", inspection.Pass, ""},
		{"top", "", inspection.Undetermined, inspection.ReasonCameraSettings},
		{"top", string(inspection.SettingsOfFile), inspection.Undetermined, inspection.ReasonCameraSettings},
		{"", "exposure_us=800", inspection.Undetermined, inspection.ReasonUnconfirmed},
	} {
		request := calls.next(fmt.Sprint("SN", i), goodRing)
		request.Camera, request.CameraSettings = c.camera, c.settings
		if got := wantCall(n, request, c.verdict); got.GetReason() != string(c.reason) {
			t.Errorf("%+v: got %v", c, got)
		} else if c.reason == inspection.ReasonUnconfirmed {
			testutil.WantText(t, got.GetDetail(), "add line=line-1&station=aoi&camera=top")
		}
	}
}

func TestCallIsRecordedAfterADisconnect(t *testing.T) {
	t.Parallel()
	n := startWithRing(testutil.NewNode(t), typedScaleRecipe)
	// Take the database's write lock, so that the call cannot finish before the disconnect.
	db, err := sql.Open("sqlite", n.DataPath("assay.db")+"?_txlock=immediate&_busy_timeout=600000")
	testutil.NoError(t, err)
	defer db.Close()
	lock, err := db.BeginTx(t.Context(), nil)
	testutil.NoError(t, err)
	ctx, disconnect := context.WithCancel(t.Context())
	request := newRingCalls(t).next("SN1", badRing)
	client := assayv1.NewInspectionServiceClient(n.Conn())
	go func() { _, _ = client.InspectImage(ctx, request) }()
	testutil.WaitFor(t, "the frame arrives", func() bool { return n.Status().GetInFlight() == 1 })
	disconnect()
	testutil.WaitFor(t, "the call ends", func() bool { return n.Status().GetInFlight() == 0 })
	testutil.NoError(t, lock.Rollback())
	testutil.Eventually(t, "the defect is recorded", func() error {
		return checkInterlock(n, "SN1", http.StatusConflict, "VERDICT_FAIL")
	})
}

func TestEveryNodeRefusesACallForAnArmedStation(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := joinCluster(testutil.NewNode(t), "a", db)
	a.Set("arming.stations=line-1/aoi")
	startWithRing(a, typedScaleRecipe)
	b := startWithRing(joinCluster(testutil.NewNode(t), "b", db, a), typedScaleRecipe)
	request := newRingCalls(t).next("SN1", goodRing)
	wantCallError(a, request, codes.FailedPrecondition, "line-1/aoi is armed")
	for _, holder := range a.Status().GetHolders() {
		if holder.GetNode() != "" {
			t.Errorf("a call has taken the lease: %v", holder)
		}
	}
	wantCallError(b, request, codes.FailedPrecondition, "line-1/aoi is armed")

	newRingLine(a, "line-1")
	waitHolder(t, b, "a")
	for _, n := range []*testutil.Node{a, b} {
		for _, request.Simulated = range []bool{false, true} {
			wantCallError(n, request, codes.FailedPrecondition, "line-1/aoi is armed")
		}
		if got := n.FramesReceived(); got != 0 {
			t.Errorf("node %s has accepted %d frames", n.Config.Node.Name, got)
		}
	}
}

func TestCallIsRepeatedAtAnotherNode(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := startWithRing(joinCluster(testutil.NewNode(t), "a", db), typedScaleRecipe)
	b := startWithRing(joinCluster(testutil.NewNode(t), "b", db, a), typedScaleRecipe)
	calls := newRingCalls(t)
	request := calls.next("SN1", goodRing)
	first := wantCall(a, request, inspection.Pass)
	other := calls.next("SN1", badRing)
	other.IdempotencyKey = request.IdempotencyKey
	wantCallError(b, other, codes.AlreadyExists, "another image")
	other.Image, other.Serial = request.Image, "SN2"
	wantCallError(b, other, codes.AlreadyExists, "another serial")
	if got := wantCall(b, request, inspection.Pass); !got.GetRepeated() || got.GetResultId() != first.GetResultId() {
		t.Errorf("got %v, want a repeat of %v", got, first)
	}
	other.Camera = "second" // The key counts only within one camera.
	if got, err := inspectImage(b, other); err != nil || got.GetRepeated() {
		t.Errorf("the same key from another camera: got %v and %v, want a new result", got, err)
	}
}

func TestCallsAtACutOffNodeLeaveOnlyEarlierPartsInDoubt(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	link := pgtest.NewLink(t, db)
	a := joinCluster(testutil.NewNode(t), "a", link.Database)
	a.Config.Record.Lease = store.DefaultLease
	startWithRing(a, typedScaleRecipe)
	b := startWithRing(joinCluster(testutil.NewNode(t), "b", db, a), typedScaleRecipe)
	calls := newRingCalls(t)
	// passes calls a node until a new part passes. On a busy machine, node a's short lease can lapse by itself.
	passes := func(n *testutil.Node) (serial string) {
		testutil.WaitFor(t, "a new part passes", func() bool {
			serial = fmt.Sprint("SN", calls.rings.parts)
			request := calls.next(serial, goodRing)
			request.Interlock = true
			got, _ := inspectImage(n, request)
			return got.GetInterlock().GetAllowed()
		})
		return serial
	}
	early := passes(a)

	link.Cut(true)
	wantCallError(a, calls.next(early, badRing), codes.Unavailable, "repeat the call")
	testutil.Eventually(t, "the earlier part is in doubt", func() error {
		return checkInterlock(b, early, http.StatusConflict, "IN_DOUBT")
	})
	late := passes(b)
	received := a.FramesReceived()
	wantCallError(a, calls.next(late, badRing), codes.Unavailable, "lost contact with the shared database")
	if got := a.FramesReceived(); got != received {
		t.Errorf("node a has taken %d frames without a lease", got-received)
	}
	testutil.NoError(t, checkInterlock(b, early, http.StatusConflict, "IN_DOUBT"))

	link.Cut(false)
	passes(a)
}

func TestCallAddsTheInterlocksAnswer(t *testing.T) {
	t.Parallel()
	n := startWithRing(testutil.NewNode(t), typedScaleRecipe)
	calls := newRingCalls(t)
	for i, c := range []struct {
		serial      string
		mm          float64
		simulated   bool
		wantRefusal string
	}{
		{"SN1", goodRing, false, ""},
		{"SN1", badRing, true, "NOT_INSPECTED"}, // The earlier image must not answer for this one.
		{"SN1", badRing, false, "VERDICT"},
		{"SN1", goodRing, false, "VERDICT"}, // The defect stands until it is repaired.
		{"", goodRing, false, ""},
		{"", badRing, false, "VERDICT"},
	} {
		request := calls.next(c.serial, c.mm)
		request.Interlock, request.Simulated = true, c.simulated
		got, err := inspectImage(n, request)
		answer := got.GetInterlock()
		if err != nil || answer.GetAllowed() != (c.wantRefusal == "") || answer.GetRefusal() != c.wantRefusal {
			t.Errorf("call %d: got %v and %v, want the refusal %q", i, answer, err, c.wantRefusal)
		}
	}
	if got := wantCall(n, calls.next("SN2", goodRing), inspection.Pass); got.Interlock != nil {
		t.Errorf("got %v without asking", got.GetInterlock())
	}
}

func TestWrappedImageDoesNotBlockItsPart(t *testing.T) {
	t.Parallel()
	n := startWithRing(testutil.NewNode(t), typedScaleRecipe)
	request := newRingCalls(t).next("SN1", goodRing)
	image := request.Image
	request.Image = base64.StdEncoding.AppendEncode(nil, image)
	wantCallError(n, request, codes.InvalidArgument, "base64")
	testutil.NoError(t, checkInterlock(n, "SN1", http.StatusConflict, "NOT_INSPECTED"))
	request.Image = image
	wantCall(n, request, inspection.Pass)
	testutil.NoError(t, checkInterlock(n, "SN1", http.StatusOK, ""))
}

func TestPLCOfAnUnlistedStationGetsNoOKInACluster(t *testing.T) {
	t.Parallel()
	n := joinCluster(testutil.NewNode(t), "a", pgtest.Database(t))
	port := testutil.PrivateAddr(t)
	n.Set("plc.allow=127.0.0.0/8", "plc.text.stations=[{line: line-1, station: aoi, listen: '"+port+"'}]",
		"arming.timeout=1h", "arming.settle=1ms")
	startWithRing(n, typedScaleRecipe)
	line := newRingLine(n, "line-1")
	waitHolder(t, n, "a")
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", port)
	testutil.NoError(t, err)
	defer conn.Close()
	replies := bufio.NewScanner(conn)
	hears := func(want string) {
		t.Helper()
		if replies.Scan(); !strings.HasPrefix(replies.Text(), want) {
			t.Fatalf("got %q, want %q", replies.Text(), want)
		}
	}
	fmt.Fprintln(conn, "TRIG SN1")
	hears("ARMED SN1")
	line.want(goodRing, "")
	hears("RESULT SN1 UNDETERMINED")
	fmt.Fprintln(conn, "ASK SN1")
	hears("NG SN1")
	testutil.WantText(t, fmt.Sprint(n.Status()), "add the station to the plant's arming.stations")
}

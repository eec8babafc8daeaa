package process_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
)

// The disk fills up while frames arrive. Every frame that the node acknowledges must be in the database. Every other
// frame must get a fallback verdict, and the node must report why it is not ready. Once space is freed, the node must
// record every frame exactly once, without a restart.
func TestFullDiskAcknowledgesOnlyCommittedResults(t *testing.T) {
	t.Parallel()
	const before, refusals, after = 10, 12, 5
	disk := testutil.MountSmallDisk(t, "64m")
	n := testutil.StartChildNode(t, "node.data_dir="+filepath.Join(disk.Dir, "data"), "images.min_free=1MiB")
	stream := n.ConnectCamera("cam-1")
	src := testutil.NewPartSource(t, 1000)
	tickets := src.Send(stream, before)
	for _, o := range testutil.WaitSettled(t, tickets...) {
		if !o.Recorded {
			t.Fatalf("frame %s is not recorded on a disk with room: %v", o.Frame.Key, o.Err)
		}
	}

	src.Budget = 2 * time.Second // Use a short deadline, because each refused frame waits until its deadline.
	refused := map[inspection.ResultID]bool{}
	byNode := 0
	late := 0
	for refusedInRow := 0; refusedInRow < refusals; {
		// Refill the disk each time, because the node makes room by freeing its reserve file.
		testutil.NoError(t, disk.Fill())
		if len(tickets) > 200 {
			checkAnswersAreRecorded(n, tickets, refused)
			t.Fatalf("%d frames on a full disk, and no %d in a row were refused", len(tickets), refusals)
		}
		ticket := src.Send(stream, 1)[0]
		tickets = append(tickets, ticket)
		o := waitVerdict(n, ticket)
		if o.Recorded {
			refusedInRow = 0
			// On a busy machine, a frame can miss its deadline even though there was space to record it.
			if o.Reason == inspection.ReasonDeadline {
				late++
			}
			continue
		}
		refusedInRow++
		refused[o.Frame.Key.ID()] = true
		if !o.FellBack {
			byNode++ // the node answered before the camera's own fallback
		}
		switch {
		case o.Verdict == inspection.Pass:
			t.Errorf("frame %s passed and is not recorded", o.Frame.Key)
		case o.Answer == nil && !o.FellBack:
			t.Errorf("frame %s has a verdict that neither the node nor the camera gave: %+v", o.Frame.Key, o)
		case o.Answer != nil && !o.Answer.Verdict.FallbackVerdict():
			t.Errorf("frame %s was answered %s without a record, want the fallback or more careful",
				o.Frame.Key, o.Answer.Verdict)
		}
	}
	if byNode == 0 {
		t.Errorf("the node answered none of %d refused frames by its deadline", len(refused))
	}
	checkAnswersAreRecorded(n, tickets, refused)
	status := n.Status()
	if status.GetReady() || !strings.Contains(strings.Join(status.GetReasons(), "; "), "disk is full") ||
		!status.GetStorage().GetFull() {
		t.Errorf(
			"on a full disk the node's status is ready=%t, full=%t, reasons %q; want not ready, for the disk is full",
			status.GetReady(), status.GetStorage().GetFull(), status.GetReasons(),
		)
	}
	if code, body := n.Get("/readyz"); code != 503 || !strings.Contains(body, "disk is full") {
		t.Errorf("on a full disk /readyz gives %d %s, want 503 and the reason", code, body)
	}
	if !strings.Contains(n.Log(), "not recorded: cameras get the fallback") {
		t.Error("the node's log does not say that nothing can be recorded")
	}

	testutil.NoError(t, disk.Free())
	src.Budget = 0
	tickets = append(tickets, src.Send(stream, after)...)
	outcomes := testutil.WaitSettled(t, tickets...)
	n.WaitReady()
	testutil.CloseCamera(t, stream)
	n.Stop()
	sum := verifyRecord(n, cameraView{session: stream.Session(), outcomes: bySeq(outcomes), image: src.Image})
	if sum.rows != len(tickets) || sum.judged < len(tickets)-late {
		t.Errorf("%d results, %d judged by the model, want %d of each, but for %d that were late; not judged: %v",
			sum.rows, sum.judged, len(tickets), late, sum.unjudged)
	}
	t.Logf("%d frames, %d of them refused on the full disk, %d by the node in time; "+
		"in the end %d recorded once and judged; images %d kept, %d shed, %d lost",
		len(tickets), len(refused), byNode, sum.rows, sum.kept, sum.evicted, sum.lost)
}

// waitVerdict waits for a frame's verdict, which may be a fallback.
func waitVerdict(n *testutil.Node, ticket *camera.Ticket) camera.Outcome {
	n.T.Helper()
	o, err := ticket.Verdict(n.Context())
	if err != nil {
		n.T.Fatalf("no verdict after %v: %v", testutil.Timeout, err)
	}
	return o
}

// checkAnswersAreRecorded checks that the node's answers were truthful while its disk was full. Every frame that it
// reported as recorded must be in the database, and at least one of the refused frames must not be.
func checkAnswersAreRecorded(n *testutil.Node, tickets []*camera.Ticket, refused map[inspection.ResultID]bool) {
	n.T.Helper()
	reported := map[string]bool{}

	for _, ticket := range tickets {
		if o, _ := ticket.Settled(testutil.CanceledContext()); o.Recorded {
			reported[string(o.Frame.Key.ID())] = true
		}
	}
	rows, err := readRecord(n.DataPath())
	testutil.NoError(n.T, err)
	there := map[string]bool{}
	for _, r := range rows {
		there[r.id] = !r.stub
	}
	for id := range reported {
		if !there[id] {
			n.T.Errorf("%s was answered as recorded and is not in the database", id)
		}
	}
	absent := 0
	for id := range refused {
		if !reported[string(id)] && !there[string(id)] {
			absent++
		}
	}
	if absent == 0 {
		n.T.Errorf("%d frames were refused and all of them are recorded: the disk was not full", len(refused))
	}
}

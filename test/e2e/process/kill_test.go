package process_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/programtest"
)

// The node is killed four times while a camera sends 500 frames, either at a random moment or between a commit and its
// reply. Afterwards the database must contain every frame exactly once, agree with every answer, and have no PASS
// without inference.
//
// A node suspects a frame of causing crashes if that frame was in flight during two of them (ADR 0003). The kills are
// spaced apart to avoid this.
func TestKilledNodeRecordsEveryFrameExactlyOnce(t *testing.T) {
	t.Parallel()
	const frames = 500
	seed := uint64(time.Now().UnixNano())
	t.Log("seed", seed)
	random := rand.New(rand.NewPCG(seed, 0))

	// Build the fault-injection binary now, so that the build does not delay any frames.
	programtest.Program(t, "cmd/assayd", programtest.Failpoints)
	n := testutil.NewChildNode(t)
	src := testutil.NewPartSource(t, frames)
	n.Start().WaitReady()
	stream := n.ConnectCamera("cam-1")

	var answered, repeats atomic.Int64
	outcomes := map[uint64]camera.Outcome{}
	streamed := make(chan error, 1)
	running, stop := context.WithCancel(t.Context())
	defer func() {
		stop()
		<-streamed
	}()
	go func() {
		err := stream.Run(running, src, func(_ camera.Acquisition, o camera.Outcome) error {
			outcomes[o.Frame.Key.Seq] = o
			if o.Answer != nil && o.Answer.Repeated {
				repeats.Add(1)
			}
			answered.Add(1)
			return nil
		})
		streamed <- err
		streamed <- err // Send twice, because a deferred function also waits on this channel.
	}()

	kills := map[string]int{}
	for round := range 4 {
		if round%2 == 0 {
			settled := answered.Load() + 40 + random.Int64N(50)
			offset := time.Duration(random.Int64N(int64(60 * time.Millisecond)))
			killInFlight(n, stream, &answered, settled, offset)
			kills["in flight"]++
			checkKeptImages(n, src)
			n.StartWithFailpoint(fmt.Sprintf("after-commit:%d", 40+random.IntN(50)))
			continue
		}
		if status := n.Process.Wait(); status != -1 || !strings.Contains(n.Log(), "is committed and not answered") {
			t.Fatalf("exit status %d, want SIGKILL between a commit and its reply", status)
		}
		kills["after commit"]++
		checkKeptImages(n, src)
		n.Start()
	}
	for settled := answered.Load(); settled < frames; settled = answered.Load() {
		testutil.WaitFor(t, fmt.Sprintf("more than %d frames are settled", settled),
			func() bool { return answered.Load() > settled })
	}
	testutil.NoError(t, testutil.Receive(t, "the stream has ended", streamed))
	testutil.CloseCamera(t, stream)
	listed := n.ListResults(inspection.Query{Session: stream.Session(), Limit: 64, Ascending: true})
	n.Stop()

	sum := verifyRecord(n, cameraView{session: stream.Session(), outcomes: outcomes, image: src.Image})
	checkListMatchesTables(n, listed, frames)
	switch {
	case len(outcomes) != frames || sum.rows != frames:
		t.Errorf("%d outcomes and %d effective results, want %d of each", len(outcomes), sum.rows, frames)
	case sum.judged*100 < frames*99:
		t.Errorf("%d of %d frames were judged by the model, want at least 99 %%; the others: %v",
			sum.judged, frames, sum.unjudged)
	case repeats.Load() == 0:
		t.Error("no frame was answered from the record although the node was killed between a commit and its reply")
	// Each time the node is killed, it loses the images that it has not written yet, so allow some to be missing.
	case sum.kept < frames-4*64:
		t.Errorf("%d images are kept, %d lost, %d shed: want nearly all of %d", sum.kept, sum.lost, sum.evicted, frames)
	}
	if t.Failed() {
		return // Skip the summary below, which would claim success.
	}
	t.Logf("%d frames over kills %v: lost 0, duplicate 0, PASS without inference 0", frames, kills)
	t.Logf("%d judged by the model, %d answered from the record, %d sent again; images %d kept, %d lost",
		sum.judged, repeats.Load(), int(stream.Stats().Sends)-frames, sum.kept, sum.lost)
}

// killInFlight waits until `at` frames have been answered, sleeps for `later`, and kills the node. It fails the test if
// no frame is in flight at that moment.
func killInFlight(n *testutil.Node, stream *camera.Stream, answered *atomic.Int64, at int64, later time.Duration) {
	n.T.Helper()
	testutil.WaitFor(n.T, fmt.Sprintf("%d frames are settled", at), func() bool { return answered.Load() >= at })
	<-time.After(later) // a random offset, so that the kill is not aligned with an answer
	if stream.Stats().Buffered == 0 {
		n.T.Fatal("no frame is in flight: the kill would prove nothing")
	}
	n.Kill()
}

// checkKeptImages checks that every image that the database marks as "kept" is really on disk. Call it after a kill,
// before the node restarts and recovers.
func checkKeptImages(n *testutil.Node, src *testutil.PartSource) {
	n.T.Helper()
	rows, err := readRecord(n.DataPath())
	testutil.NoError(n.T, err)
	kept := 0
	for _, r := range rows {
		if r.imageState != "kept" {
			continue
		}
		kept++
		if p := checkKept(n.DataPath(), r, src.Image(int(r.key.Seq)-1)); p != "" {
			n.T.Errorf("after a kill, %s: called kept, but %s", r.key, p)
		}
	}
	if kept == 0 {
		n.T.Errorf("after a kill, none of %d images is kept: nothing was looked at", len(rows))
	}
}

// checkListMatchesTables checks that the results listed by the API match the rows in the database.
func checkListMatchesTables(n *testutil.Node, listed []inspection.Result, want int) {
	n.T.Helper()
	rows, err := readRecord(n.DataPath())
	testutil.NoError(n.T, err)
	recorded := map[string]inspection.Verdict{}
	for _, r := range rows {
		recorded[r.id] = r.effective
	}
	for _, r := range listed {
		verdict, ok := recorded[string(r.ID)]
		if got := r.Effective.Verdict; !ok || got != verdict {
			n.T.Errorf("ResultService lists %s as %s; recorded is %s (%t), or it was listed before",
				string(r.ID), got, verdict, ok)
		}
		delete(recorded, string(r.ID))
	}
	if len(listed) != want || len(recorded) > 0 {
		n.T.Errorf("ResultService lists %d results and leaves out %d, want %d and 0", len(listed), len(recorded), want)
	}
}

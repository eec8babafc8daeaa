package server_test

import (
	"context"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/testutil/poll"
)

func TestBusyStreamGetsMoreCredits(t *testing.T) {
	ts := startServerWith(t, nil, func(deps *server.Deps) {
		deps.Credits = func(inspection.Job) int { return 20 }
	})
	ts.pipeline.hook = func(ctx context.Context, _ inspection.Job) (inspection.Answer, error) {
		<-ctx.Done()
		return inspection.Answer{}, ctx.Err()
	}
	c := ts.dial(t, "cam")
	for seq := uint64(1); seq <= 8; seq++ {
		c.sendFrame(seq, []byte("x"))
	}
	if more := c.recv().GetCredit().GetFrames(); c.welcome.GetCredits() != 8 || more != 12 {
		t.Fatalf("got %d credits and then %d more, want 8 and 12", c.welcome.GetCredits(), more)
	}
	for seq := uint64(9); seq <= 21; seq++ {
		c.sendFrame(seq, []byte("x"))
	}
	if err := c.awaitEnd(); !strings.Contains(err.Error(), "frame 21 was sent without a credit") {
		t.Errorf("got %v, want the stream to end at frame 21", err)
	}
}

// The two cameras share a credential and a connection. The flood's frames are never answered, so the other camera would
// wait for ever if it had to wait at all.
func TestFloodDoesNotHoldUpAnotherCamera(t *testing.T) {
	const size = 5_000_000
	ts := startServer(t, func(c *server.Config) {
		c.MaxFrameBytes = 2 * size
		c.InFlightBytes = 4 * size
	})
	ts.pipeline.hook = func(ctx context.Context, job inspection.Job) (inspection.Answer, error) {
		if job.Frame.Key.Camera == "flood" {
			<-ctx.Done()
		}
		return newAnswer(job, inspection.Pass, ""), ctx.Err()
	}
	image := make([]byte, size)
	flood := ts.dial(t, "flood")
	for seq := uint64(1); seq <= 7; seq++ { // The last two frames fill the stream's HTTP/2 window.
		flood.sendFrame(seq, image)
	}
	isPaused := func() bool { return metricValue(t, ts, "assay_server_image_bytes_in_flight") == 5*size }
	poll.UntilTrue(t, "the flood is paused", isPaused)
	other := ts.dial(t, "other")
	for seq := uint64(1); seq <= 4; seq++ {
		other.sendFrame(seq, image)
		if a := other.recvAnswer(); a.GetSeq() != seq || !a.GetRecorded() {
			t.Fatalf("got %v, want frame %d recorded", a, seq)
		}
	}
	poll.UntilTrue(t, "the flood is still paused", isPaused)
}

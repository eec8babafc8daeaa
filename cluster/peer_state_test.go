package cluster

import (
	"errors"
	"testing"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil/poll"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func (*modelPeer) FindUnrecorded(
	r *assayv1.FindUnrecordedRequest,
	stream grpc.ServerStreamingServer[assayv1.FindUnrecordedResponse],
) error {
	if r.GetSerial() == "frozen" {
		<-stream.Context().Done()
	}
	return stream.Send(&assayv1.FindUnrecordedResponse{})
}

func TestUnrecordedLeavesOutOnlyANodeThatIsNotHeard(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a timeout")
	}
	peers := startModelPeer(t)
	if received, err := peers.Unrecorded(t.Context(), "L", "S", "frozen"); err != nil || !received.IsZero() {
		t.Errorf("a frozen node: got %v, %v; want nothing", received, err)
	}
	poll.UntilTrue(t, "an answer that breaks off is an error", func() bool {
		_, err := peers.Unrecorded(t.Context(), "L", "S", "dies")
		return errors.Is(err, inspection.ErrNotReady)
	})
}

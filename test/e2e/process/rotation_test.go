//go:build gocv_specific_modules

package process_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// TestRotation replaces the node's CA and certificate, and the key of one camera, while eight cameras stream. Then it
// starts the node again, so that all connect anew, with the credentials that they have. Every frame is judged and
// recorded.
func TestRotation(t *testing.T) {
	const cameras, frames = 8, 12
	s := newSite(t, "", generous)
	openToNetwork(t, s)
	node := s.start().ready()

	var answered atomic.Int64
	outcomes := make(chan camera.Outcome, cameras*frames)
	ended := make(chan error, cameras+1)
	stream := func(name string, frames int) {
		remote := *s
		var options []grpc.DialOption
		remote.grpc, options = s.as(s.credential(&assayv1.Key{Name: name, Role: "camera", Lines: []string{"line-1"}}))
		stream := remote.connectAs(name, options)
		src := newParts(t, frames)
		go func() {
			ended <- stream.Run(t.Context(), src, func(_ camera.Shot, o camera.Outcome) error {
				outcomes <- o
				answered.Add(1)
				return nil
			})
		}()
	}
	for i := range cameras - 1 {
		stream(fmt.Sprintf("camera-%d", i), frames)
	}
	stream("old-key", frames/2)
	s.until("all cameras stream", func() bool { return answered.Load() >= cameras })

	// The connections of these calls end with the node.
	if _, err := assayv1.NewCertificateServiceClient(s.dial()).
		ReplaceCA(t.Context(), &assayv1.ReplaceCARequest{Overlap: durationpb.New(time.Hour)}); err != nil {
		t.Fatal(err)
	}
	stream("new-key", frames/2)
	node.terminate()
	s.start().ready()
	for range cameras + 1 {
		select {
		case err := <-ended:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(patience):
			t.Fatalf("%d of %d frames are settled after %v", answered.Load(), cameras*frames, patience)
		}
	}
	close(outcomes)
	n := 0
	for o := range outcomes {
		if n++; !o.Recorded || o.Verdict == inspection.Undetermined {
			t.Errorf("got %+v, want a recorded verdict", o)
		}
	}
	if n != cameras*frames {
		t.Errorf("%d frames have an outcome, want %d", n, cameras*frames)
	}
}

package activity

import (
	"context"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inference"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// startSteadyNode runs the service of a node that does the same work in every second.
func startSteadyNode(t *testing.T, deps Deps) *service {
	var n uint64
	deps.Read = func() Totals {
		n++
		return Totals{
			Usage: inference.Usage{
				Frames:           10 * n,
				ProductionFrames: 8 * n,
				Wait:             time.Duration(n) * time.Second / 2,
				Batches:          5 * n,
				Samples:          20 * n,
				Busy:             map[string]time.Duration{"cpu": time.Duration(n) * time.Second / 4},
				BusyFor: map[string]map[string]time.Duration{
					"cpu": {"running": time.Duration(n) * time.Second / 8, "stopped": time.Hour},
				},
			},
			JudgedBy: map[string]uint64{deps.Node: 7 * n, "helper": 3 * n, "former helper": 100},
		}
	}
	s := newService(deps)
	go s.history.run(t.Context())
	return s
}

func TestHistoryKeepsTenMinutesOfDifferences(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSteadyNode(t, Deps{Node: "a"})
		<-time.After(15 * time.Minute)
		synctest.Wait()
		want := &assayv1.ActivityInterval{
			End: timestamppb.Now(), Seconds: 1, Frames: 10, ProductionFrames: 8, WaitSeconds: 0.5, Batches: 5,
			Samples: 20, BusySeconds: map[string]float32{"cpu": 0.25}, Forwarded: map[string]uint32{"helper": 3},
			Kept: 7, Lines: []*assayv1.LineActivity{{Line: "running", Device: "cpu", Seconds: 0.125}},
		}
		for seconds, count := range map[uint32]int{0: 600, 3: 3, math.MaxUint32: 600} {
			resp, err := s.ListActivity(t.Context(), &assayv1.ListActivityRequest{Seconds: seconds, Local: true})
			if err != nil {
				t.Fatal(err)
			}
			got := resp.GetNodes()[0].GetIntervals()
			if len(got) != count || !proto.Equal(got[count-1], want) {
				t.Errorf("%d s: got %d intervals up to %v, want %d up to %v",
					seconds, len(got), got[len(got)-1], count, want)
			}
		}
	})
}

func TestHiddenLinesLoseOnlyTheirNames(t *testing.T) {
	shared := &assayv1.ActivityInterval{Lines: []*assayv1.LineActivity{{Line: "own"}, {Line: "other", Seconds: 1}}}
	node := &assayv1.NodeActivity{Intervals: []*assayv1.ActivityInterval{shared}}
	hideLines(node, func(line string) bool { return line == "own" })
	want := &assayv1.ActivityInterval{Lines: []*assayv1.LineActivity{{Line: "own"}, {Seconds: 1}}}
	if got := node.GetIntervals()[0]; !proto.Equal(got, want) || shared.GetLines()[1].GetLine() != "other" {
		t.Errorf("got %v from %v, want %v from an unchanged interval", got, shared, want)
	}
}

// fakeConn behaves as its name says, or passes the call to a healthy node.
type fakeConn struct {
	grpc.ClientConnInterface
	name    string
	healthy *service
}

func (c fakeConn) Invoke(ctx context.Context, _ string, req, reply any, _ ...grpc.CallOption) error {
	switch c.name {
	case "unplugged":
		<-ctx.Done()
		return ctx.Err()
	case "stopping":
		return status.Error(codes.Unavailable, "the node is shutting down")
	}
	resp, err := c.healthy.ListActivity(ctx, req.(*assayv1.ListActivityRequest))
	proto.Merge(reply.(proto.Message), resp)
	return err
}

func TestSilentNodeDoesNotHideTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startSteadyNode(t, Deps{Node: "b"})
		a := startSteadyNode(t, Deps{
			Node:  "a",
			Peers: func() []string { return []string{"unplugged", "stopping", "b"} },
			Connect: func(node string) (grpc.ClientConnInterface, error) {
				return fakeConn{name: node, healthy: b}, nil
			},
		})
		asked := <-time.After(time.Minute)
		synctest.Wait()
		resp, err := a.ListActivity(t.Context(), &assayv1.ListActivityRequest{Seconds: 5})
		nodes := resp.GetNodes()
		if err != nil || len(nodes) != 4 || time.Since(asked) > time.Second {
			t.Fatalf("got %v, %v after %v, want four nodes within a second", nodes, err, time.Since(asked))
		}
		if nodes[1].GetError() == "" || !strings.Contains(nodes[2].GetError(), "shutting down") {
			t.Errorf("got %v, want the reason why each node has no history", nodes[1:3])
		}
		if len(nodes[3].GetIntervals()) != 5 || !nodes[3].GetNow().AsTime().Equal(time.Now()) {
			t.Errorf("got %v, want five intervals and the present time", nodes[3])
		}
	})
}

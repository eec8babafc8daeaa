package server_test

import (
	"context"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming/armingtest"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/testutil/poll"
	"github.com/assay-vision/assay/internal/testutil/pythontest"
)

// startArmedServer starts a node with one PLC-controlled ("armed") station, which is station "s" on line "l". The node
// calls onFrame before it answers each frame.
func startArmedServer(t *testing.T, state armingtest.ClusterState, onFrame func()) (*testServer, *armingtest.Line) {
	t.Helper()
	line := armingtest.New(t)
	line.Cluster = &armingtest.Cluster{}
	line.Cluster.Change(func(s *armingtest.ClusterState) { *s = state })
	line.Restart(time.Hour)
	poll.UntilTrue(t, "the node knows the holder", func() bool { return line.Stations.Holders()[0].Node != "" })
	ts := startServerWith(t, nil, func(deps *server.Deps) {
		deps.Stations.Stations = line.Stations
		deps.Pipeline = &fakePipeline{hook: func(_ context.Context, job inspection.Job) (inspection.Answer, error) {
			onFrame()
			return newAnswer(job, inspection.Pass, ""), nil
		}}
	})
	return ts, line
}

func TestIntegrationPythonClientFollowsTheHolder(t *testing.T) {
	t.Parallel()
	own := inspection.LeaseChange{Since: 1, Node: "self", Own: true}
	other := inspection.LeaseChange{Since: 2, Node: "other"}
	var firstLine *armingtest.Line
	arrived := make(chan struct{}, 1)
	next, _ := startArmedServer(t, armingtest.ClusterState{LastChange: own}, func() {
		select {
		case arrived <- struct{}{}:
		default:
		}
	})
	first, firstLine := startArmedServer(t, armingtest.ClusterState{LastChange: own, Address: next.GRPCAddr()}, func() {
		firstLine.Cluster.Change(func(s *armingtest.ClusterState) { s.LastChange = other })
	})
	home, _ := startArmedServer(t, armingtest.ClusterState{LastChange: other, Address: first.GRPCAddr()}, func() {
		t.Error("a frame went to a node that has never held the station")
	})
	const script = `
import sys, time, assay_camera
assay_camera._client.HELLO_TIMEOUT = assay_camera._client.MAX_QUIET = 300  # a slow node is no dead one
camera = assay_camera.connect(sys.argv[1], line="l", station="s", camera="c", recipe="pcb", timeout=300)
while True:
    camera.inspect(b"\xff\xd8\xff...", budget=300)
    time.sleep(0.1)
`
	cmd := pythontest.Command(t.Context(), t, "-c", script, home.GRPCAddr())
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	poll.UntilTrue(t, "a frame reaches the next holder", func() bool { return len(arrived) > 0 })
}

package arming_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/arming/armingtest"
)

type clusterState = armingtest.ClusterState

var oneCamera = []inspection.CameraConn{{}}

func inCluster(t *testing.T, test func(l line)) {
	t.Helper()
	onLine(t, func(l line) {
		l.Cluster = &armingtest.Cluster{}
		l.Restart(5 * time.Second)
		test(l)
	})
}

// connectCamera connects a camera to this node, which acquires the station's lease if it is free.
func (l line) connectCamera() {
	l.Cluster.Change(func(s *clusterState) { s.Cameras.Local = oneCamera })
	l.Stations.NoteCamera(l.t.Context(), "l", "s")
}

// wantHolder sleeps for `after`, and then checks that `node` is the station's lease holder. The local node, "self",
// must serve the station if and only if it is the holder.
func (l line) wantHolder(after time.Duration, node string) {
	l.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	h, _ := l.Stations.Holder("l", "s")
	if h.Node != node || (l.Station.LeaseTerm() != nil) != (node == "self") {
		l.t.Fatalf("got the holder %+v and the term %v, want node %q", h, l.Station.LeaseTerm(), node)
	}
}

func TestOnlyANodeThatClientsReachTakesAStation(t *testing.T) {
	inCluster(t, func(l line) {
		l.wantHolder(time.Minute, "")
		if _, err := l.Station.Arm(inspection.ArmRequest{}); !errors.Is(err, inspection.ErrNotReady) {
			l.t.Fatalf("a node that is not the holder answers %v, want ErrNotReady", err)
		}
		l.Stations.NoteController("l", "s")
		// A node without a camera does not take the lease at once, so that a node with a camera can take it first.
		l.wantHolder(time.Second, "")
		l.wantHolder(3*time.Second, "self")

		l.Cluster.Change(func(s *clusterState) { s.LastChange = inspection.LeaseChange{Since: 5, Node: "other"} })
		l.connectCamera()
		l.wantHolder(5*time.Second, "other")
		l.Cluster.Change(func(s *clusterState) { s.LastChange.Lapsed = true })
		l.wantHolder(0, "self")
	})
}

func TestHolderWithoutALeaseGoesOnUntilItHearsOfATakeover(t *testing.T) {
	inCluster(t, func(l line) {
		l.connectCamera()
		l.Cluster.Change(func(s *clusterState) { s.NoLease = true })
		l.wantHolder(time.Minute, "self")
		if h, _ := l.Stations.Holder("l", "s"); h.Confirmed {
			l.t.Fatal("a holder without a lease is confirmed")
		}
		first := l.arm("A")
		l.Trigger(pass)
		l.want(first(), pass)

		open := l.arm("B")
		l.Cluster.Change(func(s *clusterState) { s.Peers = inspection.LeaseChange{Since: 5, Node: "other"} })
		l.wantHolder(2*time.Second, "other")
		l.want(open(), undetermined)
		l.wantStored("B", undetermined)
	})
}

func TestControllerThatWasAwayIsNotArmedWithoutALease(t *testing.T) {
	inCluster(t, func(l line) {
		l.connectCamera()
		l.Station.NoteAbsence()
		leased := l.arm("A")
		l.Trigger(pass)
		l.want(leased(), pass)

		l.Cluster.Change(func(s *clusterState) { s.NoLease = true })
		l.Station.NoteAbsence()
		state := l.arm("B")
		time.Sleep(9 * time.Second)
		if got := state(); got.Phase != inspection.ArmWaiting {
			l.t.Fatalf("got %+v while another node may be armed, want it waiting", got)
		}
	})
}

func TestHolderGivesUpAStationThatItCannotServe(t *testing.T) {
	for name, leave := range map[string]func(l line){
		"its cameras stay elsewhere": func(l line) {
			l.Cluster.Change(func(s *clusterState) { s.Cameras.Local = nil })
			l.wantHolder(time.Minute, "self")
			l.Cluster.Change(func(s *clusterState) { s.Cameras.Remote = oneCamera })
			l.wantHolder(9*time.Second, "self")
		},
		"it is no longer armed": func(l line) { l.Stations.Configure(arming.Config{}) },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(l line) {
				l.connectCamera()
				leave(l)
				l.wantHolder(2*time.Second, "")
				if change := l.Cluster.State().LastChange; change.Node != "" {
					t.Errorf("the database has %+v, want no holder", change)
				}
			})
		})
	}
}

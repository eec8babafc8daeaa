package armingtest

import (
	"context"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/readiness"
)

// self is the name of the node under test.
const self = "self"

// ClusterState is what a test says of the station l/s, and of the other nodes.
type ClusterState struct {
	Term    inspection.StationTerm // in the database; Line and Station are ignored
	Peers   inspection.StationTerm // as the other nodes know it
	NoLease bool
	Cameras readiness.StationCameras
	Address string // of any other node
}

// Cluster stands in for the shared database and the other nodes. The zero value has a station without a holder.
type Cluster struct {
	renewed syncutil.Broadcast

	mu    sync.Mutex
	state ClusterState
}

// Change changes the state, and makes the node notice.
func (c *Cluster) Change(change func(*ClusterState)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.state)
	c.renewed.Notify()
}

// State returns the current state.
func (c *Cluster) State() ClusterState {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state
}

// Deps returns the argument for arming.New, or nil if c is nil.
func (c *Cluster) Deps() *arming.Cluster {
	if c == nil {
		return nil
	}
	return &arming.Cluster{
		Leases: c,
		Cameras: func(_, _ string) readiness.StationCameras {
			return c.State().Cameras
		},
		Address: func(node string) string {
			if node == self {
				return ""
			}
			return c.State().Address
		},
		AskPeers: func(context.Context) []inspection.StationTerm {
			return ofStation(c.State().Peers)
		},
	}
}

func ofStation(t inspection.StationTerm) []inspection.StationTerm {
	t.Line = "l"
	t.Station = "s"
	return []inspection.StationTerm{t}
}

// Renewed implements arming.Leases.
func (c *Cluster) Renewed() <-chan struct{} { return c.renewed.Next() }

// Valid implements arming.Leases.
func (c *Cluster) Valid() bool { return !c.State().NoLease }

// Terms implements arming.Leases.
func (c *Cluster) Terms(context.Context) ([]inspection.StationTerm, error) {
	if !c.Valid() {
		return nil, inspection.ErrNotReady
	}
	return ofStation(c.State().Term), nil
}

// Take implements arming.Leases. It always succeeds.
func (c *Cluster) Take(context.Context, string, string) error {
	c.Change(func(s *ClusterState) {
		s.Term = inspection.StationTerm{
			Since:  s.Term.Since + 1,
			Node:   self,
			Own:    true,
			Abrupt: s.Term.Node != "",
		}
	})
	return nil
}

// Release implements arming.Leases.
func (c *Cluster) Release(context.Context, string, string) error {
	c.Change(func(s *ClusterState) {
		s.Term = inspection.StationTerm{Since: s.Term.Since + 1}
	})
	return nil
}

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

// ClusterState is the simulated state of the test station "l/s" and of the other nodes.
type ClusterState struct {
	// LastChange is the station's lease as stored in the database. Its Line and Station are ignored.
	LastChange inspection.LeaseChange
	Peers      inspection.LeaseChange // Peers is the station's lease as reported by the other nodes.
	NoLease    bool
	Cameras    readiness.StationCameras
	Address    string // Address is the address that all other nodes appear to have.
}

// Cluster fakes the shared database and the other nodes. In the zero value, the station has no lease holder.
type Cluster struct {
	renewed syncutil.Broadcast

	mu    sync.Mutex
	state ClusterState
}

// Change modifies the state and notifies the node under test.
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

// Deps returns an arming.Cluster backed by this fake, to pass to arming.New. It returns nil if c is nil.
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
		AskPeers: func(context.Context) []inspection.LeaseChange {
			return ofStation(c.State().Peers)
		},
	}
}

func ofStation(t inspection.LeaseChange) []inspection.LeaseChange {
	t.Line = "l"
	t.Station = "s"
	return []inspection.LeaseChange{t}
}

// Renewed implements arming.Leases.
func (c *Cluster) Renewed() <-chan struct{} { return c.renewed.Next() }

// Valid implements arming.Leases.
func (c *Cluster) Valid() bool { return !c.State().NoLease }

// LastChanges implements arming.Leases.
func (c *Cluster) LastChanges(context.Context) ([]inspection.LeaseChange, error) {
	if !c.Valid() {
		return nil, inspection.ErrNotReady
	}
	return ofStation(c.State().LastChange), nil
}

// Take implements arming.Leases. It always succeeds.
func (c *Cluster) Take(context.Context, string, string) error {
	c.Change(func(s *ClusterState) {
		s.LastChange = inspection.LeaseChange{
			Since:  s.LastChange.Since + 1,
			Node:   self,
			Own:    true,
			Abrupt: s.LastChange.Node != "",
		}
	})
	return nil
}

// Release implements arming.Leases.
func (c *Cluster) Release(context.Context, string, string) error {
	c.Change(func(s *ClusterState) {
		s.LastChange = inspection.LeaseChange{Since: s.LastChange.Since + 1}
	})
	return nil
}

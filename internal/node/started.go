package node

import (
	"slices"

	"github.com/assay-vision/assay/cluster"
)

// hasStarted reports whether a rolling update may go on to the next node. Once true, it stays so: a fault that all
// nodes share, in a recipe or the database, must not take all of them out of a load balancer. It does not wait.
func (n *Node) hasStarted() bool {
	if n.started.Load() || !n.catalog.StartupDone() {
		return n.started.Load()
	}
	if reasons, _ := n.catalog.Readiness(); len(reasons) == 0 || !n.anyPeerJudges() {
		n.started.Store(true)
	}
	return n.started.Load()
}

// anyPeerJudges reports whether another node can judge by some recipe. If so, a node that cannot is itself at fault.
func (n *Node) anyPeerJudges() bool {
	return n.members != nil && slices.ContainsFunc(n.members.Members(), func(m cluster.Member) bool {
		return !m.Draining && m.Ready != cluster.ReadySet{}
	})
}

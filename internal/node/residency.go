package node

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/plant/catalog"
)

const (
	// dependencyInterval is how often a node tells its peers for which recipes its lines depend on them.
	dependencyInterval = 2 * time.Second
	// standbyGrace is how long a running recipe may be loaded at only one node before the status names it. That is
	// normal while a node starts, and just after a release.
	standbyGrace = 10 * time.Second
)

// residency is what a node remembers in order to decide which recipes stay in memory. See ADR 0029.
type residency struct {
	mu sync.Mutex
	// ownOrders contains the stations with a job order whose cameras were last seen at this node.
	ownOrders map[station]bool
	// withoutStandby says since when each running recipe has been loaded at fewer than two nodes.
	withoutStandby map[string]time.Time
}

// demand returns the recipes that the stations use. A station belongs to this node from when one of its cameras sends
// frames here until its cameras appear at another node, so a pause does not unload the station's recipe.
func (n *Node) demand() catalog.Demand {
	d := catalog.Demand{Changed: n.jobs.Changed()}
	local, remote := n.cameras.Senders()
	isHere := map[station]bool{} // A station without any camera has no entry.
	for _, c := range remote {
		isHere[station{c.Key.Line, c.Key.Station}] = false
		d.Running = append(d.Running, c.Recipe)
	}
	for _, c := range local {
		isHere[station{c.Key.Line, c.Key.Station}] = true
		d.Own = append(d.Own, c.Recipe)
		d.Cameras = append(d.Cameras, c.Key.CameraName())
	}
	ownOrders := map[station]bool{}
	n.residency.mu.Lock()
	defer n.residency.mu.Unlock()
	for _, order := range n.jobs.current() {
		d.Ordered = append(d.Ordered, order.Recipe)
		at := station{order.Line, order.Station}
		here, hasCamera := isHere[at]
		holder, _ := n.stations.Holder(at.line, at.name)
		if n.members == nil || here || holder.Here || !hasCamera && n.residency.ownOrders[at] {
			ownOrders[at] = true
			d.Own = append(d.Own, order.Recipe)
		}
	}
	n.residency.ownOrders = ownOrders
	d.Running = slices.Compact(slices.Sorted(slices.Values(slices.Concat(d.Running, d.Own, d.Ordered))))
	return d
}

// renewDependencies keeps telling the peers on which this node's lines depend to keep those lines' recipes loaded, until
// ctx ends.
func (n *Node) renewDependencies(ctx context.Context) {
	for syncutil.Sleep(ctx, dependencyInterval) {
		round, cancel := context.WithTimeout(ctx, dependencyInterval)
		var calls sync.WaitGroup
		for peer, recipes := range n.router.Dependencies(n.catalog.OwnRecipes()) {
			// A failed call is repeated in the next round, and an unreachable peer has its own warning.
			calls.Go(func() { _ = n.peers.KeepRecipes(round, peer, recipes) })
		}
		calls.Wait()
		cancel()
	}
}

// checkStandby notes which running recipes no second node has loaded. It never fails.
func (n *Node) checkStandby(context.Context) error {
	members := n.members.Members()
	running := slices.Concat(n.demand().Running, n.catalog.OwnRecipes())
	recipes := n.catalog.Recipes()
	found := map[string]time.Time{}
	n.residency.mu.Lock()
	defer n.residency.mu.Unlock()
	for _, r := range recipes {
		// A recipe that cannot judge has its own warning, and so has a cluster that has lost all other nodes.
		if !r.Ready || len(members) == 0 || !slices.Contains(running, r.Recipe.Name) {
			continue
		}
		loadedAt := 0
		if r.Warm() {
			loadedAt++
		}
		for i := 0; i < len(members) && loadedAt < 2; i++ {
			if members[i].Ready.Has(inspection.Job{Recipe: r.Recipe, Model: r.Model}) {
				loadedAt++
			}
		}
		if since, known := n.residency.withoutStandby[r.Recipe.Name]; loadedAt < 2 && known {
			found[r.Recipe.Name] = since
		} else if loadedAt < 2 {
			found[r.Recipe.Name] = time.Now()
		}
	}
	n.residency.withoutStandby = found
	return nil
}

// standbyWarnings names the running recipes that would have to be loaded after a failover.
func (n *Node) standbyWarnings() []inspection.Problem {
	n.residency.mu.Lock()
	defer n.residency.mu.Unlock()
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(n.residency.withoutStandby)), func(name string) bool {
		return time.Since(n.residency.withoutStandby[name]) < standbyGrace
	})
	if len(names) == 0 {
		return nil
	}
	list := strings.Join(names, ", ")
	return []inspection.Problem{inspection.Problemf("RECIPES_WITHOUT_STANDBY",
		"no second node has loaded these running recipes: %s. After a failover, their stations are not ready until "+
			"the next node has loaded them: raise models.memory_limit on another node, or add memory", list).
		With("names", list)}
}

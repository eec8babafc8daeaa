package node

import (
	"github.com/assay-vision/assay/internal/node/activity"
	"github.com/assay-vision/assay/internal/server/api"
)

// activityFeature records what the engine and the router do, for the charts of System > Nodes.
func (n *Node) activityFeature() api.Feature {
	return activity.Feature(activity.Deps{
		Node: n.cfg.Name(),
		Read: func() activity.Totals {
			totals := activity.Totals{Usage: n.engine.Usage()}
			if n.router != nil {
				totals.JudgedBy = n.router.JudgedBy()
			}
			return totals
		},
		Peers: func() (names []string) {
			if n.members == nil {
				return nil
			}
			for _, m := range n.members.Members() {
				names = append(names, m.Name)
			}
			return names
		},
		Connect: clusterView{n}.Connect,
	})
}

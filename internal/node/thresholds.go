package node

import "github.com/assay-vision/assay/internal/thresholds"

func (n *Node) newThresholds() *thresholds.Service {
	deps := thresholds.Deps{
		Node:     n.cfg.Name(),
		Parts:    n.store,
		Catalog:  n.catalog,
		AllNodes: n.store.Nodes,
		Log:      n.log,
	}
	if n.cfg.Recipes.ScanEvery > 0 {
		deps.RecipesDir = n.cfg.Recipes.Dir
	}
	if n.peers != nil {
		deps.Peers = n.peers
	}
	return thresholds.New(deps)
}

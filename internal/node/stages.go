package node

import (
	"slices"

	"github.com/assay-vision/assay/cluster/routing"
	"github.com/assay-vision/assay/inspection"
)

// stage is one step between the pipeline and the inference engine. A stage gets each frame before the next stage does,
// and sees the judgement on its way back.
type stage func(next inspection.Inspector) inspection.Inspector

// inspector returns the Inspector with which the pipeline judges the frames of this node's cameras. A frame passes
// through the stages in the order in which they are listed, and ends at the router or the engine.
func (n *Node) inspector() inspection.Inspector {
	stages := []stage{
		n.catalog.WaitForModel, // The frame waits until its recipe's models are loaded.
		n.bindings.Guard,       // A verdict is withheld if the recipe's scale or colours belong to another camera.
	}
	first := n.routerOrEngine()
	for _, wrap := range slices.Backward(stages) {
		first = wrap(first)
	}
	return first
}

// routerOrEngine returns the engine of a standalone node. In a cluster it returns the router, which gives each frame to
// this node's engine, or to the peer that will finish the frame first.
func (n *Node) routerOrEngine() inspection.Inspector {
	if n.members == nil {
		return n.engine
	}
	n.router = routing.NewRouter(n.engine, n.members.Members, n.transport, n.log, n.reg)
	n.onClose(n.router.Close)
	return n.router
}

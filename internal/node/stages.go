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
// through the stages in the order in which they are listed.
func (n *Node) inspector() inspection.Inspector {
	stages := []stage{
		n.catalog.WaitForModel, // The frame waits until its recipe's models are loaded.
		n.bindings.Guard,       // A verdict is withheld if the recipe's scale or colours belong to another camera.
		n.routeToPeers,         // In a cluster, the frame goes to the node that will finish it first.
		n.runEngine,            // The engine decodes the frame, batches it into its models, and runs the other tools.
	}
	var first inspection.Inspector
	for _, wrap := range slices.Backward(stages) {
		first = wrap(first)
	}
	return first
}

// routeToPeers must be the stage just before runEngine, because the router uses the engine itself to forecast and to
// judge the frames that stay on this node. A standalone node has no router.
func (n *Node) routeToPeers(next inspection.Inspector) inspection.Inspector {
	if n.members == nil {
		return next
	}
	n.router = routing.NewRouter(n.engine, n.members.Members, n.transport, n.log, n.reg)
	n.onClose(n.router.Close)
	return n.router
}

// runEngine is the last stage, so it calls no other.
func (n *Node) runEngine(inspection.Inspector) inspection.Inspector { return n.engine }

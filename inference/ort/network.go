package ort

import (
	"errors"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/inspection"
)

// network implements session.Network with the Go binding. All batch sizes share one copy of the model.
type network struct {
	target    Target
	signature session.Signature
	weights   inspection.MemoryCost
	single    chain // single runs on the caller's thread alone.
	// parallel is a copy of the model that uses several threads for each run. It may be nil.
	parallel chain
	// affinity pins the threads of the parallel copy to CPU cores. It may be nil.
	affinity *cpuAffinity
}

// Load implements session.Target.
func (t Target) Load(g *session.Graph, o backend.OpenOptions) (_ session.Network, err error) {
	if t.Provider != provider.CPU {
		return t.loadOnGPU(g)
	}
	n := &network{target: t, signature: g.Signature}
	stages := stagesOf(g)
	if n.single, err = n.load(stages, runSettings{threads: 1, fastInt8: g.FastInt8}); err != nil {
		return nil, err
	}
	if o.IntraOpThreads > 1 {
		n.affinity = newCPUAffinity(o.IntraOpThreads)
		settings := runSettings{threads: o.IntraOpThreads, affinity: n.affinity, fastInt8: g.FastInt8}
		if n.parallel, err = n.load(stages, settings); err != nil {
			return nil, errors.Join(err, n.Close())
		}
	}
	return n, nil
}

// gpuNetwork is a network on a GPU whose inputs and outputs ONNX Runtime copies by itself.
type gpuNetwork struct {
	*network
	onCPU []string
}

var _ session.Accelerated = gpuNetwork{}

// loadOnGPU loads the graph whole, because tensors would be copied to the host and back between stages.
func (t Target) loadOnGPU(g *session.Graph) (session.Network, error) {
	whole, onShapes, err := namedStage(g)
	if err != nil {
		return nil, err
	}
	n := gpuNetwork{network: &network{target: t, signature: g.Signature}}
	if n.single, err = n.load([]stage{whole}, runSettings{threads: 1, fastInt8: g.FastInt8}); err != nil {
		return nil, err
	}
	if n.onCPU, err = cpuOperators(n.single[0].session, onShapes); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// DeviceMemory implements session.Accelerated. ONNX Runtime does not say how much memory a session uses.
func (gpuNetwork) DeviceMemory() int64 { return 0 }

// CPUOperators implements session.Accelerated.
func (n gpuNetwork) CPUOperators() []string { return n.onCPU }

// load loads one copy of the model, and counts its weights.
func (n *network) load(stages []stage, settings runSettings) (chain, error) {
	for _, stage := range stages {
		if stage.isShared() {
			n.weights.Shared += int64(len(stage.bytes))
		} else {
			n.weights.Own += int64(len(stage.bytes))
		}
	}
	return n.target.newChain(stages, settings)
}

// Traits implements session.Network.
func (n *network) Traits() session.Traits {
	return session.Traits{Parallel: n.parallel != nil, WarmUps: 1}
}

// Keep implements session.Network.
func (*network) Keep([]int) error { return nil }

// Memory implements session.Network.
func (n *network) Memory() inspection.MemoryCost { return n.weights }

// Close implements session.Network.
func (n *network) Close() error { return errors.Join(n.single.destroy(), n.parallel.destroy()) }

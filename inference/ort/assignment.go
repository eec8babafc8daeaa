package ort

import (
	"fmt"
	"slices"
	"sync"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/ort/capi"
	"github.com/assay-vision/assay/inference/session"
	graphs "github.com/assay-vision/assay/models/onnx"
)

// loadAPI returns the functions that the Go binding lacks.
var loadAPI = sync.OnceValues(func() (capi.API, error) {
	library, err := Load("")
	if err != nil {
		return capi.API{}, err
	}
	return capi.Load(library.Path)
})

// handleOf returns a session's handle for the C API.
func handleOf(s *onnx.DynamicAdvancedSession) (capi.Session, error) {
	api, err := loadAPI()
	if err != nil {
		return capi.Session{}, err
	}
	return api.Session(s)
}

// namedStage returns the whole graph as one stage, in which cpuOperators can recognise the nodes.
func namedStage(g *session.Graph) (stage, graphs.ShapeNodes, error) {
	named, onShapes, err := graphs.NameNodes(g.Bytes)
	return stage{bytes: named, inputs: g.InputNames(), outputs: g.OutputNames()}, onShapes, err
}

// cpuOperators returns the sorted types of the operators that a GPU's provider has left to the CPU. It omits the nodes
// that compute only on shapes, which ONNX Runtime keeps on the CPU on purpose, and which copy no image from the GPU.
func cpuOperators(s *onnx.DynamicAdvancedSession, onShapes graphs.ShapeNodes) ([]string, error) {
	handle, err := handleOf(s)
	if err != nil {
		return nil, err
	}
	nodes, err := handle.NodesOnCPU()
	if err != nil {
		return nil, fmt.Errorf("list the nodes on the CPU: %w", err)
	}
	var operators []string
	for _, n := range nodes {
		if !onShapes.Contains(n.Name, n.Operator) {
			operators = append(operators, n.Operator)
		}
	}
	slices.Sort(operators)
	return slices.Compact(operators), nil
}

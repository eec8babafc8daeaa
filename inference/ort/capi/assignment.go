package capi

// #include "slots.h"
import "C"

import (
	"errors"
	"unsafe"
)

// RecordAssignment is the key of the session setting that Session.NodesOnCPU needs. Its value must be "1".
const RecordAssignment = "session.record_ep_graph_assignment_info"

// Node is a node of the graph as ONNX Runtime has optimised it.
type Node struct{ Name, Operator string }

// NodesOnCPU lists the nodes that ONNX Runtime has assigned to its CPU provider.
func (s Session) NodesOnCPU() (onCPU []Node, _ error) {
	a := s.api
	var subgraphs, nodes *unsafe.Pointer
	var n C.size_t
	if err := a.check(C.assay_ort_Session_GetEpGraphAssignmentInfo(a.table, s.handle, &subgraphs, &n)); err != nil {
		return nil, err
	}
	for _, subgraph := range unsafe.Slice(subgraphs, n) {
		var provider, name, operator *C.char
		if err := errors.Join(
			a.check(C.assay_ort_EpAssignedSubgraph_GetEpName(a.table, subgraph, &provider)),
			a.check(C.assay_ort_EpAssignedSubgraph_GetNodes(a.table, subgraph, &nodes, &n)),
		); err != nil {
			return nil, err
		}
		if C.GoString(provider) != "CPUExecutionProvider" {
			continue
		}
		for _, node := range unsafe.Slice(nodes, n) {
			if err := errors.Join(
				a.check(C.assay_ort_EpAssignedNode_GetName(a.table, node, &name)),
				a.check(C.assay_ort_EpAssignedNode_GetOperatorType(a.table, node, &operator)),
			); err != nil {
				return nil, err
			}
			onCPU = append(onCPU, Node{Name: C.GoString(name), Operator: C.GoString(operator)})
		}
	}
	return onCPU, nil
}

package api

import (
	"context"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// NodesBehind returns the nodes that have not yet seen all committed changes. A nil function means that no node is
// behind.
type NodesBehind func(context.Context) ([]string, error)

// Warning returns a message naming the nodes that have not yet seen the latest change. It returns nil if all nodes are
// up to date.
func (b NodesBehind) Warning(ctx context.Context) *assayv1.Problem {
	if b == nil {
		return nil
	}
	nodes, err := b(ctx)
	if err != nil {
		return proto.FromProblem(inspection.Problemf("NODES_MAYBE_BEHIND",
			"it is not known whether all nodes have this change (%v): see 'assay cluster'", err))
	}
	if len(nodes) == 0 {
		return nil
	}
	return proto.FromProblem(inspection.Problemf("NODES_BEHIND",
		"this change has not reached node %s. Such a node is off or has lost the database, and its "+
			"cameras may still get PASS under the old rules: see 'assay cluster'", strings.Join(nodes, ", node ")).
		With("nodes", strings.Join(nodes, ", ")))
}

// revision converts a new revision to its API message, and adds a warning if some nodes have not seen the revision yet.
// A zero r means that the change failed, so no warning is added.
func (b NodesBehind) revision(ctx context.Context, r inspection.ConfigRevision) *assayv1.Revision {
	m := proto.FromRevision(r)
	if r.Number != 0 {
		m.NodesBehind = b.Warning(ctx)
		m.Warning = m.GetNodesBehind().GetText()
	}
	return m
}

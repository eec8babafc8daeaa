package api

import (
	"context"
	"fmt"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// NodesBehind names the nodes that have not seen the changes that were committed before the call. nil: there are none.
type NodesBehind func(context.Context) ([]string, error)

// Warning is for the response to a change. It is empty if all nodes have the change.
func (b NodesBehind) Warning(ctx context.Context) string {
	if b == nil {
		return ""
	}
	nodes, err := b(ctx)
	if err != nil {
		return fmt.Sprintf("it is not known whether all nodes have this change (%v): see 'assay cluster'", err)
	}
	if len(nodes) == 0 {
		return ""
	}
	return fmt.Sprintf("this change has not reached node %s. Such a node is off or has lost the database, and its "+
		"cameras may still hear PASS by the old rules: see 'assay cluster'", strings.Join(nodes, ", node "))
}

// revision describes the outcome of a change. r is the zero value if that has failed.
func (b NodesBehind) revision(ctx context.Context, r inspection.Revision) *assayv1.Revision {
	m := proto.FromRevision(r)
	if r.Number != 0 {
		m.Warning = b.Warning(ctx)
	}
	return m
}

// Activation describes the outcome of a change.
func (b NodesBehind) Activation(ctx context.Context, a inspection.Activation) *assayv1.Activation {
	a.Warning = strings.Trim(a.Warning+"; "+b.Warning(ctx), "; ")
	return fromActivation(a)
}

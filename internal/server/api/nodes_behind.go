package api

import (
	"context"
	"fmt"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// NodesBehind returns the nodes that have not yet seen all committed changes. A nil function means that no node is
// behind.
type NodesBehind func(context.Context) ([]string, error)

// Warning returns a message naming the nodes that have not yet seen the latest change. It returns "" if all nodes are
// up to date.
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
		"cameras may still get PASS under the old rules: see 'assay cluster'", strings.Join(nodes, ", node "))
}

// revision converts a new revision to its API message, and adds a warning if some nodes have not seen the revision yet.
// A zero r means that the change failed, so no warning is added.
func (b NodesBehind) revision(ctx context.Context, r inspection.ConfigRevision) *assayv1.Revision {
	m := proto.FromRevision(r)
	if r.Number != 0 {
		m.Warning = b.Warning(ctx)
	}
	return m
}

// Activation converts a model activation to its API message. It adds a warning if some nodes have not seen the
// activation yet.
func (b NodesBehind) Activation(ctx context.Context, a inspection.Activation) *assayv1.Activation {
	a.Warning = strings.Trim(a.Warning+"; "+b.Warning(ctx), "; ")
	return fromActivation(a)
}

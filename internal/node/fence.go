package node

import (
	"context"
	"fmt"
	"io"
	"sync"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store"
)

// startFencingTokenGossip keeps this node from using an old primary after a database failover. It exchanges the fencing
// token with the other nodes until ctx is done. The first exchange is complete before the call returns, in case this
// node has missed a failover.
func (n *Node) startFencingTokenGossip(ctx context.Context, work *sync.WaitGroup) {
	fence := n.store.Fence()
	if fence == nil {
		return
	}
	database := n.members.Self().Database
	var announced postgres.FencingToken
	exchange := func() (members, tokens <-chan struct{}) {
		members = n.members.Changed()
		for _, m := range n.members.Members() {
			fence.Raise(postgres.Position{Database: m.Database, FencingToken: postgres.FencingToken(m.FencingToken)})
		}
		latest, tokens := fence.Latest(database)
		if latest != announced {
			announced = latest
			n.members.SetFencingToken(cluster.FencingToken(latest))
			n.log.Info("the shared database's timeline is known, and lower ones are refused",
				"system", latest.System, "timeline", latest.TimelineID)
		}
		return members, tokens
	}
	members, tokens := exchange()
	work.Go(func() {
		for {
			select {
			case <-members:
			case <-tokens:
			case <-ctx.Done():
				return
			}
			members, tokens = exchange()
		}
	})
}

// AcceptDatabase tells all nodes to treat the configured database as the authoritative copy, and writes a summary to
// out. The node does not need to be stopped. Set `restored` if the database comes from a backup.
func AcceptDatabase(ctx context.Context, cfg config.Config, restored bool, out io.Writer) error {
	host, err := store.Accept(ctx, store.Config{Dir: cfg.Node.DataDir, Shared: cfg.Record.Database()}, restored)
	if err != nil {
		return err
	}
	fmt.Fprintf(out,
		"Accepted the database at %s. The nodes now ship their journals to it, and refuse its other copies.\n", host)
	if restored {
		fmt.Fprintln(out, "Tools with a scale, a colour or grey levels are UNDETERMINED until a known part confirms "+
			"them:\nsee 'assay stations confirm --help'.")
	}
	return nil
}

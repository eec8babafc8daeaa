package node

import (
	"context"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/internal/server/ingest"
)

// openRelay lets the journal write through other nodes while this one is far from the shared database.
func (n *Node) openRelay() {
	if n.journal == nil {
		return
	}
	relay := cluster.NewRelay(n.version, n.members.Members, n.transport)
	n.journal.SetRelay(relay.Send)
	n.onClose(func(ctx context.Context) error {
		n.journal.SetRelay(nil)
		return relay.Close(ctx)
	})
}

// peerWriter returns what writes for nodes that are far from the shared database, or nil if there is none.
func (n *Node) peerWriter() ingest.PeerWriter {
	if n.journal == nil {
		return nil
	}
	return n.journal
}

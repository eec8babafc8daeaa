package cluster

import (
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Member is another node, as gossip knows it.
type Member struct {
	Name     string   // node.name, the same after a restart
	ID       string   // ULID of the process; changes with each restart
	Store    string   // ID of the node's store; survives restarts
	GRPC     string   // host:port for peers and cameras
	HTTP     string   // host:port for browsers
	Version  string   // program version
	Protocol int      // see inspection.Protocol
	Database string   // ID of the shared database; empty if unknown
	Timeline Timeline // the highest of that database that the node knows; zero if unknown
	// Verified is true if the server at GRPC proved its identity. All other fields are unverified gossip.
	Verified       bool
	Draining       bool            // the node is stopping and accepts no new frames
	Ready          ReadySet        // the recipes and models that are ready there
	Load           inspection.Load // latest reported load; zero before the first report
	Devices        DeviceSet       // as of that report
	LoadReceivedAt time.Time       // zero before the first report
}

// endpoint is a node name and address, the pair that a handshake verifies.
type endpoint struct{ name, address string }

func (m Member) endpoint() endpoint { return endpoint{m.Name, m.GRPC} }

// incompatibility returns why m cannot work with peer, and the remedy, or "" if it can. Program versions may differ.
func (m Member) incompatibility(peer Member) string {
	switch {
	case peer.Protocol != m.Protocol:
		return fmt.Sprintf(
			"node %q (version %q) has protocol %d and this one %d, so they do not work together: upgrade the older one",
			peer.Name,
			peer.Version,
			peer.Protocol,
			m.Protocol,
		)
	case peer.Database != m.Database && peer.Database != "" && m.Database != "":
		return fmt.Sprintf(
			"node %q records in another database than this one, so they do not work together: "+
				"give all nodes the same record.url",
			peer.Name,
		)
	}
	return ""
}

package cluster

import (
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Member is another node, as gossip knows it.
type Member struct {
	Name     string // node.name, the same after a restart
	ID       string // ULID of this start: two Members with one ID are the same process
	Store    string // ID of its store: two starts of one node have the same
	GRPC     string // host:port for peers and cameras
	HTTP     string // host:port for people and their browsers
	Version  string // of its program
	Protocol int    // see inspection.Protocol
	Database string // ID of its shared database; empty: not known
	// the server at GRPC proved that it is this node. Everything else here is only what gossip claims
	Verified bool
	Draining bool            // it is about to stop: it answers what it has, and wants nothing new
	Ready    Ready           // which frames it can judge
	Load     inspection.Load // what it said of itself last, about once a second; zero before the first time
	Heard    time.Time       // when Load came; zero before the first time
}

// endpoint is what a handshake proves: that this node answers at this address.
type endpoint struct{ name, address string }

func (m Member) endpoint() endpoint { return endpoint{m.Name, m.GRPC} }

// mismatch says why m cannot work with o, and what to do; empty: it can. Program versions may differ.
func (m Member) mismatch(o Member) string {
	switch {
	case o.Protocol != m.Protocol:
		return fmt.Sprintf(
			"node %q (version %q) has protocol %d and this one %d, so they do not work together: upgrade the older one",
			o.Name,
			o.Version,
			o.Protocol,
			m.Protocol,
		)
	case o.Database != m.Database && o.Database != "" && m.Database != "":
		return fmt.Sprintf(
			"node %q records in another database than this one, so they do not work together: "+
				"give all nodes the same record.url",
			o.Name,
		)
	}
	return ""
}

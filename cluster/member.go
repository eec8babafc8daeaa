package cluster

import (
	"net"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Member describes another node, as reported by gossip.
type Member struct {
	Name     string // Name is the node's setting node.name. It stays the same after a restart.
	ID       string // ULID of the process; changes with each restart
	Store    string // ID of the node's store; survives restarts
	GRPC     string // host:port for peers and cameras
	HTTP     string // host:port for browsers
	PeerHost string // PeerHost, if set, replaces the host part of GRPC when other nodes dial this node.
	Version  string // program version
	// Protocol is the node's inspection.Protocol version. Nodes work together only if their versions are equal.
	Protocol int
	Database string // ID of the shared database; empty if unknown
	// FencingToken is the highest fencing token that the node has seen, or zero if unknown. A database failover raises
	// the token.
	FencingToken FencingToken
	// Verified is true if the node has proved its name and gRPC address in a TLS handshake. The other fields come from
	// gossip and are not checked.
	Verified       bool
	Draining       bool            // the node is stopping and accepts no new frames
	Ready          ReadySet        // the recipes and models that are ready on the node
	Load           inspection.Load // latest reported load; zero before the first report
	Devices        DeviceSet       // Devices lists the node's CPU and GPUs with their state, as last reported.
	LoadReceivedAt time.Time       // when the latest load report arrived; zero before the first
}

// endpoint identifies a peer for a TLS connection. The connection goes to dialed (host:port), and the peer's
// certificate is verified against name and the host of its advertised address.
type endpoint struct{ name, address, dialed string }

func (m Member) endpoint() endpoint { return endpoint{m.Name, m.GRPC, m.peerAddress()} }

// peerAddress returns the host:port at which other nodes call the member.
func (m Member) peerAddress() string {
	host, port, err := net.SplitHostPort(m.GRPC)
	// Do not replace a loopback address with PeerHost. Cameras connect to loopback addresses without TLS, so this node
	// has to dial that exact address to verify who is listening.
	if err != nil || m.PeerHost == "" || host == "localhost" || net.ParseIP(host).IsLoopback() {
		return m.GRPC
	}
	return net.JoinHostPort(m.PeerHost, port)
}

// incompatibility returns the zero Problem if the two nodes can work together. Otherwise it returns a warning
// that explains the problem and how to fix it. A difference in program version alone is not a problem.
func (m Member) incompatibility(peer Member) inspection.Problem {
	switch {
	case peer.Protocol != m.Protocol:
		return inspection.Problemf(
			"NODE_OTHER_PROTOCOL",
			"node %q (version %q) has protocol %d and this one %d, so they do not work together: upgrade the older one",
			peer.Name, peer.Version, peer.Protocol, m.Protocol,
		).With("node", peer.Name)
	case peer.Database != m.Database && peer.Database != "" && m.Database != "":
		return inspection.Problemf(
			"NODE_OTHER_DATABASE",
			"node %q records in another database than this one, so they do not work together: "+
				"give all nodes the same record.url",
			peer.Name,
		).With("node", peer.Name)
	}
	return inspection.Problem{}
}

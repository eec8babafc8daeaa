package node

import (
	"context"
	"errors"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/control"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// armingCluster returns the dependencies that package arming needs for station leases, or nil without a shared
// database.
func (n *Node) armingCluster() *arming.Cluster {
	if n.journal == nil {
		return nil
	}
	return &arming.Cluster{
		Leases:  n.journal.Stations(),
		Cameras: n.cameras.ListByStation,
		Address: n.peerAddress,
		AskPeers: func(ctx context.Context) []inspection.LeaseChange {
			if n.peers == nil {
				return nil
			}
			return n.peers.LeaseChanges(ctx)
		},
	}
}

// peerAddress returns the named node's gRPC address, or "" if the node is unknown, unverified or shutting down.
func (n *Node) peerAddress(name string) string {
	if n.members == nil {
		return ""
	}
	for _, m := range n.members.Members() {
		if m.Name == name && m.Verified && !m.Draining {
			return m.GRPC
		}
	}
	return ""
}

func (n *Node) stationRouter() control.Router {
	return control.Router{
		Stations:   n.stations,
		Interlock:  n.checkForController,
		Handshakes: func() control.Handshakes { return n.plc },
		Trigger: func(ctx context.Context, line, station string) error {
			return n.server.Agents().TriggerStation(ctx, line, station, n.cameras.ListByStation(line, station).All())
		},
		Connect: func(node string) (grpc.ClientConnInterface, error) {
			if n.peers == nil {
				return nil, errors.New("this node has no listen.cluster")
			}
			return n.peers.Connect(node)
		},
	}
}

// serveModbus handles a PLC's Modbus request that another node has forwarded. It implements api.ModbusServer. Using
// n.plc is safe, because the field is set before the server takes calls.
func (n *Node) serveModbus(via string, req *assayv1.ForwardModbusRequest) ([]byte, error) {
	return n.plc.ServeForwarded(via, req)
}

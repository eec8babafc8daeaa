package bridge

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection/syncutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// probeTimeout bounds the question to a node that the bridge does not use yet.
const probeTimeout = 2 * time.Second

var errMoved = errors.New("the station is served by another node now")

// nodeLink is the connection that the bridge uses.
type nodeLink struct {
	*grpc.ClientConn
	addr  string
	inUse context.Context // ends when the bridge moves to another node
	leave context.CancelFunc
}

func newNodeLink(conn *grpc.ClientConn, addr string) *nodeLink {
	l := &nodeLink{ClientConn: conn, addr: addr}
	l.inUse, l.leave = context.WithCancel(context.Background())
	return l
}

// followHolder moves the bridge to the node that holds its station, or to any other while its own does not answer.
func (b *Bridge) followHolder(ctx context.Context) {
	first := b.node.Load() // its connection is the caller's
	closeOwn := func(l *nodeLink) {
		if l != first {
			_ = l.Close()
		}
	}
	defer func() { closeOwn(b.node.Load()) }()
	var peers []string
	for pause := time.Duration(0); syncutil.Sleep(ctx, pause); pause = pollInterval {
		current := b.node.Load()
		holder, named, err := b.askHolder(ctx, current.ClientConn, b.cfg.NodeTimeout)
		if err == nil {
			if len(named) > 0 { // a node that is cut off loses its peers
				peers = named
			}
			b.term.Store(holder.GetTerm())
			if holder == nil || holder.GetConfirmed() {
				continue
			}
		}
		addrs := slices.Concat(b.cfg.Nodes, peers)
		if holder.GetAddress() != "" {
			addrs = []string{holder.GetAddress()}
		}
		slices.Sort(addrs)
		addrs = slices.DeleteFunc(slices.Compact(addrs), func(addr string) bool {
			return addr == current.addr
		})
		if next := b.findNode(ctx, addrs, err == nil); next != nil {
			b.log.Info("moving to another node", "from", current.addr, "to", next.addr)
			b.node.Store(next)
			current.leave()
			closeOwn(current)
		}
	}
}

// findNode returns a link to the first node that answers, and holds the station if that is required; or nil. It also
// tries any holder that a node names.
func (b *Bridge) findNode(ctx context.Context, addrs []string, needsLease bool) *nodeLink {
	for i := 0; i < len(addrs); i++ {
		addr := addrs[i]
		conn, err := b.cfg.Dial(addr)
		if err != nil {
			continue
		}
		holder, _, err := b.askHolder(ctx, conn, probeTimeout)
		if err == nil && (holder.GetConfirmed() || !needsLease) {
			b.term.Store(holder.GetTerm())
			return newNodeLink(conn, addr)
		}
		_ = conn.Close()
		if named := holder.GetAddress(); named != "" && !slices.Contains(addrs, named) {
			addrs = append(addrs, named)
		}
	}
	return nil
}

// askHolder returns what a node knows of the station's holder, and the addresses of the other nodes. The holder is nil
// if the node does not share the station.
func (b *Bridge) askHolder(
	ctx context.Context,
	conn *grpc.ClientConn,
	timeout time.Duration,
) (_ *assayv1.StationHolder, peers []string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	resp, err := assayv1.NewStationServiceClient(conn).ListHolders(ctx, &assayv1.ListHoldersRequest{})
	for _, h := range resp.GetHolders() {
		if h.GetLine() == b.cfg.Line && h.GetStation() == b.cfg.Station {
			return h, resp.GetPeers(), nil
		}
	}
	return nil, resp.GetPeers(), err
}

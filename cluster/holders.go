package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const holdersTimeout = time.Second

// Connect returns a connection to the named node. The connection is shared, so the caller must not close it.
func (p *Peers) Connect(node string) (grpc.ClientConnInterface, error) {
	members := p.liveMembers()
	i := slices.IndexFunc(members, func(m Member) bool { return m.Name == node })
	if i < 0 {
		return nil, errors.New("it is not in the cluster now")
	}
	return p.conns.get(members[i])
}

// LeaseChanges asks the other nodes which node currently runs each station, and since when. Only the fields Line,
// Station, Node and Since are set in the results. Nodes that do not answer within a second are skipped.
func (p *Peers) LeaseChanges(ctx context.Context) []inspection.LeaseChange {
	ctx, cancel := context.WithTimeout(ctx, holdersTimeout)
	defer cancel()
	members := p.liveMembers()
	changes := make([][]inspection.LeaseChange, len(members))
	var calls sync.WaitGroup
	for i, m := range members {
		calls.Go(func() {
			conn, err := p.conns.get(m)
			if err != nil {
				return
			}
			resp, _ := assayv1.NewStationServiceClient(conn).ListHolders(ctx, &assayv1.ListHoldersRequest{})
			for _, h := range resp.GetHolders() {
				changes[i] = append(changes[i], inspection.LeaseChange{
					Line:    h.GetLine(),
					Station: h.GetStation(),
					Node:    h.GetNode(),
					Since:   inspection.Instant(h.GetTerm()),
				})
			}
		})
	}
	calls.Wait()
	return slices.Concat(changes...)
}

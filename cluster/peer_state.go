package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// hearingTimeout is how long a node may take to answer from its memory. One that takes longer counts as not heard.
const hearingTimeout = time.Second

// askAll calls ask for all members at once, and returns when each call has.
func (p *Peers) askAll(members []Member, ask func(i int, peer assayv1.PeerServiceClient)) {
	var calls sync.WaitGroup
	for i, m := range members {
		if conn, err := p.conns.get(m); err == nil {
			calls.Go(func() { ask(i, assayv1.NewPeerServiceClient(conn)) })
		}
	}
	calls.Wait()
}

// DatabaseContacts asks the other nodes whether they have the shared database. It calls heard with each answer as that
// arrives, also concurrently, and returns within a second. A contact may have lasted longer than reported.
func (p *Peers) DatabaseContacts(ctx context.Context, heard func(inspection.DatabaseContact)) {
	ctx, cancel := context.WithTimeout(ctx, hearingTimeout)
	defer cancel()
	asked := time.Now()
	p.askAll(p.liveMembers(), func(_ int, peer assayv1.PeerServiceClient) {
		if resp, err := peer.GetDatabaseContact(ctx, &assayv1.GetDatabaseContactRequest{}); err == nil {
			heard(inspection.DatabaseContact{
				Last:   asked.Add(-resp.GetAge().AsDuration()),
				Length: resp.GetLength().AsDuration(),
			})
		}
	})
}

// Unrecorded returns when another node last received a frame of a serial that the record lacks, or the zero time. It
// waits for the codes in the station's frames there. A node that is not heard within a second is left out, so that it
// stops no line. ErrNotReady: a node was heard, but its answer did not follow.
func (p *Peers) Unrecorded(ctx context.Context, line, station, serial string) (time.Time, error) {
	req := &assayv1.FindUnrecordedRequest{Line: line, Station: station, Serial: serial}
	members := p.liveMembers()
	received := make([]time.Time, len(members))
	errs := make([]error, len(members))
	p.askAll(members, func(i int, peer assayv1.PeerServiceClient) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		silent := time.AfterFunc(hearingTimeout, cancel)
		stream, err := peer.FindUnrecorded(ctx, req)
		if err == nil {
			_, err = stream.Recv()
		}
		if silent.Stop(); err != nil {
			return
		}
		resp, err := stream.Recv()
		if err != nil {
			errs[i] = fmt.Errorf("%w: node %s may still be reading a code at this station (%s): ask again",
				inspection.ErrNotReady, members[i].Name, status.Convert(err).Message())
		} else if resp.GetAge() != nil {
			received[i] = time.Now().Add(-resp.GetAge().AsDuration())
		}
	})
	return slices.MaxFunc(append(received, time.Time{}), time.Time.Compare), errors.Join(errs...)
}

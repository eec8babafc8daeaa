package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	clocksApart = 5 * time.Second // more than that is refused; with answerFor it stays within inspection.ClockMargin for any two nodes
	collections = 5               // how often the nodes are asked until nothing changes between two times
)

// run is the state of a part at a node.
type run struct {
	id       inspection.ResultID
	revision uint64
}

// LatestRun returns the run of a serial at a station that counts, joined from what all nodes have, or ErrNotFound. ErrNotReady names the
// nodes that may have frames of the part and do not answer for it.
func (r *Results) LatestRun(ctx context.Context, line, station, serial string) (inspection.Part, error) {
	// A frame may go from one node to another while they are asked, and be seen at neither. Two answers that are the same are the state
	// between them.
	var before map[string]run
	for range collections {
		parts, at, err := r.collect(ctx, line, station, serial)
		switch {
		case err != nil:
			return inspection.Part{}, err
		case before == nil || !maps.Equal(at, before):
			before = at
		case len(parts) == 0:
			return inspection.Part{}, inspection.ErrNotFound
		default:
			return inspection.JoinRuns(parts), nil
		}
	}
	return inspection.Part{}, fmt.Errorf("%w: the part changes while the nodes are asked for it: ask again", inspection.ErrNotReady)
}

// Meet lets a store note which stores the members have, before it answers for a part: one that has lost its data says that it has no picture.
// ErrNotReady while two members have one name.
func Meet(ctx context.Context, members []Member, store interface {
	Met(ctx context.Context, node, store string) error
},
) error {
	for _, o := range members {
		if !sole(members, o) {
			return fmt.Errorf("%w: two nodes are called %s, or one began anew with an empty data directory: ask again, and see 'assay cluster'", inspection.ErrNotReady, o.Name)
		}
		if err := store.Met(ctx, o.Name, o.Store); err != nil {
			return err
		}
	}
	return nil
}

// collect asks each node once.
func (r *Results) collect(ctx context.Context, line, station, serial string) (parts []inspection.Part, at map[string]run, err error) {
	at = map[string]run{}
	if err := Meet(ctx, r.others.Members(), r.store); err != nil {
		return nil, nil, err
	}
	own, err := r.store.LatestRun(ctx, line, station, serial)
	switch {
	case err == nil:
		parts, at[r.name] = append(parts, own), run{own.ID, own.Revision}
	case !errors.Is(err, inspection.ErrNotFound):
		return nil, nil, err
	}
	var mu sync.Mutex
	err = r.askAll(ctx, func(ctx context.Context, o Member, conn *grpc.ClientConn) error {
		sent := time.Now()
		resp, err := assayv1.NewPartServiceClient(conn).MayPass(ctx, &assayv1.MayPassRequest{Serial: serial, Line: line, Station: station, ThisNode: true})
		if err == nil {
			err = clocksAgree(sent, resp.GetAnswered().AsTime(), time.Now())
		}
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		if m := resp.GetPart(); m != nil {
			p := proto.ToPart(m)
			p.Restored = resp.GetRefusal() == string(inspection.RefusalRestored)
			p.ClockSet = proto.ToDuration(resp.GetClockSet())
			parts, at[o.Name] = append(parts, p), run{p.ID, p.Revision}
		}
		return nil
	})
	return parts, at, err
}

// clocksAgree reports a clock by which runs of two nodes cannot be put in order.
func clocksAgree(sent, theirs, received time.Time) error {
	if theirs.Before(sent.Add(-clocksApart)) || theirs.After(received.Add(clocksApart)) {
		return fmt.Errorf("its clock says %s, and here it is %s: set both by NTP", theirs.Format(time.RFC3339), received.UTC().Format(time.RFC3339))
	}
	return nil
}

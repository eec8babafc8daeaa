package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Part returns the part of a frame from the node that recorded it. ErrNotReady where one that may have it does not answer.
func (r *Results) Part(ctx context.Context, id inspection.ResultID) (inspection.Part, error) {
	p, _, err := r.findPart(ctx, id)
	return p, err
}

// findPart returns a part and the member that has it; nil: this node does.
func (r *Results) findPart(ctx context.Context, id inspection.ResultID) (inspection.Part, *Member, error) {
	own, err := r.store.Part(ctx, id)
	if err == nil && len(own.Views) > 0 || err != nil && !errors.Is(err, inspection.ErrNotFound) {
		return own, nil, err
	}
	var mu sync.Mutex
	var found inspection.Part
	var at *Member
	missing := r.ask(ctx, func(ctx context.Context, o Member, conn *grpc.ClientConn) error {
		resp, err := assayv1.NewPartServiceClient(conn).GetPart(ctx, &assayv1.GetPartRequest{Id: string(id), ThisNode: true})
		if err != nil || len(resp.GetPart().GetViews()) == 0 { // another node lists its frames
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		found, at = proto.ToPart(resp.GetPart()), &o
		return nil
	})
	switch {
	case at != nil:
		return found, at, nil
	case len(missing) > 0:
		return own, nil, fmt.Errorf("%w: this node has no such part, and %s, which may have it, does not answer: ask again later", inspection.ErrNotReady, strings.Join(missing, ", "))
	}
	return own, nil, fmt.Errorf("part of result %s: %w", id, inspection.ErrNotFound)
}

// ListParts returns a page of the parts of all nodes, the newest run first. Missing names the nodes that did not answer.
func (r *Results) ListParts(ctx context.Context, q inspection.PartQuery) (inspection.PartPage, error) {
	all := pages[inspection.Part]{limit: q.Limit, place: func(p inspection.Part) inspection.Place {
		return inspection.Place{Received: p.First, Node: p.Node, Number: p.Number}
	}}
	err := all.gather(ctx, r, func() ([]inspection.Part, bool, error) {
		page, err := r.store.ListParts(ctx, q)
		return page.Parts, page.Next != "", err
	}, func(ctx context.Context, conn *grpc.ClientConn) ([]inspection.Part, bool, error) {
		resp, err := assayv1.NewPartServiceClient(conn).ListParts(ctx, &assayv1.ListPartsRequest{
			Filter: proto.FromPartQuery(q), PageSize: int32(q.Limit), Cursor: q.Cursor, ThisNode: true,
		})
		return toParts(resp.GetParts()), resp.GetNextCursor() != "", err
	})
	if err != nil {
		return inspection.PartPage{}, err
	}
	page := inspection.PartPage{Parts: all.items, Missing: all.missing}
	if all.more {
		page.Next = q.After(all.last())
	}
	return page, nil
}

func toParts(ms []*assayv1.Part) []inspection.Part {
	parts := make([]inspection.Part, len(ms))
	for i, m := range ms {
		parts[i] = proto.ToPart(m)
	}
	return parts
}

// SetSerial states the serial of a part that was measured without one, at the node that has it. Other nodes may have frames of its run, or
// get some yet, and all are told. Where one does not answer, that is ErrNotReady, and the part may not pass until the call is sent again.
func (r *Results) SetSerial(ctx context.Context, id inspection.ResultID, serial string) (inspection.Part, error) {
	p, at, err := r.findPart(ctx, id)
	if err != nil {
		return inspection.Part{}, err
	}
	if err := r.setRunSerial(ctx, p, serial); err != nil {
		return inspection.Part{}, err
	}
	if at == nil {
		return r.store.SetSerial(ctx, id, serial)
	}
	conn, err := r.conns.to(*at)
	if err != nil {
		return inspection.Part{}, err
	}
	resp, err := assayv1.NewPartServiceClient(conn).SetSerial(ctx, &assayv1.SetSerialRequest{Id: string(id), Serial: serial, ThisNode: true})
	if err != nil {
		return inspection.Part{}, answered(at.Name, err)
	}
	return proto.ToPart(resp.GetPart()), nil
}

// setRunSerial tells all nodes the serial of a part's run, where the part had none, or has it from a call that did not reach all.
func (r *Results) setRunSerial(ctx context.Context, p inspection.Part, serial string) error {
	run := inspection.RunKey{Line: p.Line, Station: p.Station, RunID: p.RunID}
	if p.RunID == "" || p.Serial != "" && p.Serial != serial {
		return nil
	}
	if p.Serial == serial {
		if _, err := r.LatestRun(ctx, p.Line, p.Station, serial); !errors.Is(err, inspection.ErrNotReady) {
			return err
		}
	}
	if err := r.store.BeginRunSerial(ctx, run, serial); err != nil {
		return err
	}
	if err := r.askAll(ctx, func(ctx context.Context, _ Member, conn *grpc.ClientConn) error {
		_, err := assayv1.NewPeerServiceClient(conn).SetRunSerial(ctx, &assayv1.SetRunSerialRequest{Line: run.Line, Station: run.Station, RunId: run.RunID, Serial: serial})
		return err
	}); err != nil {
		return err
	}
	return r.store.SetRunSerial(ctx, run, serial)
}

// DisposePart says words of each frame of a part, at every node that has some. ErrNotReady where one that may have some does not answer.
func (r *Results) DisposePart(ctx context.Context, id inspection.ResultID, words ...inspection.Disposition) (inspection.Part, error) {
	shares, err := r.shares(ctx, id)
	if err != nil {
		return inspection.Part{}, err
	}
	var parts []inspection.Part
	var refused error
	// Each store counts its own revisions, and a joined part shows that of its first share. The others get none.
	slices.SortStableFunc(shares, func(a, b inspection.Part) int { return a.First.Compare(b.First) })
	words = slices.Clone(words)
	for _, s := range shares {
		p, err := r.disposeAt(ctx, s, words)
		for i := range words {
			words[i].Revision = 0
		}
		switch {
		case errors.Is(err, inspection.ErrRefused): // it has no picture of the part, and another one may
			refused = err
		case err != nil:
			return inspection.Part{}, err
		default:
			parts = append(parts, p)
		}
	}
	if len(parts) == 0 {
		return inspection.Part{}, refused
	}
	return inspection.JoinRuns(parts), nil
}

func (r *Results) disposeAt(ctx context.Context, p inspection.Part, words []inspection.Disposition) (inspection.Part, error) {
	if p.Node == r.name {
		return r.store.DisposePart(ctx, p.ID, words...)
	}
	members := r.others.Members()
	at := slices.IndexFunc(members, func(o Member) bool { return o.Name == p.Node })
	if at < 0 {
		return inspection.Part{}, fmt.Errorf("%w: node %s, which has frames of the part, is gone: ask again later", inspection.ErrNotReady, p.Node)
	}
	conn, err := r.conns.to(members[at])
	if err != nil {
		return inspection.Part{}, err
	}
	req := &assayv1.DisposePartRequest{Id: string(p.ID), ThisNode: true}
	req.Operator, req.Words = proto.FromWords(words)
	resp, err := assayv1.NewPartServiceClient(conn).DisposePart(ctx, req)
	if err != nil {
		return inspection.Part{}, answered(p.Node, err)
	}
	return proto.ToPart(resp.GetPart()), nil
}

// shares returns what the nodes have of a part.
func (r *Results) shares(ctx context.Context, id inspection.ResultID) ([]inspection.Part, error) {
	p, _, err := r.findPart(ctx, id)
	if err != nil || p.Serial == "" && p.RunID == "" { // a frame alone
		return []inspection.Part{p}, err
	}
	q := inspection.PartQuery{Line: p.Line, Station: p.Station, Serial: p.Serial}
	if p.Serial == "" {
		q.RunID = p.RunID
	}
	page, err := r.ListParts(ctx, q)
	if err != nil {
		return nil, err
	}
	if len(page.Missing) > 0 {
		return nil, fmt.Errorf("%w: nodes that may have frames of the part do not answer: %s: say it again later", inspection.ErrNotReady, strings.Join(page.Missing, ", "))
	}
	others := slices.DeleteFunc(page.Parts, func(o inspection.Part) bool { return o.Serial != p.Serial || !o.SameRun(p) || o.Node == p.Node })
	return append(others, p), nil
}

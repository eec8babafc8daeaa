package server

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func (g *partService) SetSerial(ctx context.Context, r *assayv1.SetSerialRequest) (*assayv1.SetSerialResponse, error) {
	resp, err := g.srv.setSerial(ctx, r, peerOf(ctx))
	if err != nil {
		return nil, g.srv.fail(ctx, "SetSerial", err)
	}
	return resp, nil
}

func (g *partService) DisposePart(
	ctx context.Context,
	r *assayv1.RecordPartDispositionsRequest,
) (*assayv1.RecordPartDispositionsResponse, error) {
	resp, err := g.srv.disposePart(ctx, r)
	if err != nil {
		return nil, g.srv.fail(ctx, "RecordPartDispositions", err)
	}
	return resp, nil
}

func (s *Server) setSerial(
	ctx context.Context,
	r *assayv1.SetSerialRequest,
	from string,
) (*assayv1.SetSerialResponse, error) {
	id := inspection.ResultID(r.GetId())
	serial := inspection.CleanName(r.GetSerial())
	if err := validID(id); err != nil {
		return nil, err
	}
	if serial == "" {
		return nil, fmt.Errorf("%w: serial is empty: give the one that is on the part", inspection.ErrInvalid)
	}
	if err := inspection.ValidName("serial", serial); err != nil {
		return nil, err
	}
	p, err := s.deps.Parts.SetSerial(ctx, id, serial)
	if err != nil {
		return nil, err // it already names the part
	}
	s.log.InfoContext(ctx, "a serial was bound to a part", "part", string(p.ID), "serial", serial, "peer", from)
	return &assayv1.SetSerialResponse{Part: proto.FromPart(p)}, nil
}

func (s *Server) disposePart(
	ctx context.Context,
	r *assayv1.RecordPartDispositionsRequest,
) (*assayv1.RecordPartDispositionsResponse, error) {
	id := inspection.ResultID(r.GetId())
	if err := validID(id); err != nil {
		return nil, err
	}
	dispositions, err := parseDispositions(ctx, r.GetOperator(), r.GetDispositions())
	if err != nil {
		return nil, err
	}
	p, err := s.deps.Parts.DisposePart(ctx, id, dispositions...)
	if err != nil {
		return nil, err // as above
	}
	return &assayv1.RecordPartDispositionsResponse{Part: proto.FromPart(p)}, nil
}

package api

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// SetSerial implements assayv1.PartServiceServer.
func (s *PartService) SetSerial(
	ctx context.Context,
	r *assayv1.SetSerialRequest,
) (*assayv1.SetSerialResponse, error) {
	id := inspection.ResultID(r.GetId())
	serial := inspection.CleanName(r.GetSerial())
	if err := ValidateID(id); err != nil {
		return nil, err
	}
	if serial == "" {
		return nil, fmt.Errorf("%w: serial is empty: give the one that is on the part", inspection.ErrInvalid)
	}
	if err := inspection.ValidName("serial", serial); err != nil {
		return nil, err
	}
	run, err := s.Parts.SetSerial(ctx, id, serial)
	if err != nil {
		return nil, err // the error already identifies the part
	}
	s.Log.InfoContext(
		ctx,
		"a serial was bound to a part",
		"part",
		string(run.ID),
		"serial",
		serial,
		"peer",
		transport.PeerAddress(ctx),
	)
	return &assayv1.SetSerialResponse{Part: proto.FromPart(run)}, nil
}

// RecordPartDispositions implements assayv1.PartServiceServer.
func (s *PartService) RecordPartDispositions(
	ctx context.Context,
	r *assayv1.RecordPartDispositionsRequest,
) (*assayv1.RecordPartDispositionsResponse, error) {
	id := inspection.ResultID(r.GetId())
	if err := ValidateID(id); err != nil {
		return nil, err
	}
	dispositions, err := parseDispositions(ctx, r.GetOperator(), r.GetDispositions())
	if err != nil {
		return nil, err
	}
	run, err := s.Parts.DisposePart(ctx, id, dispositions...)
	if err != nil {
		return nil, err // the error already identifies the part
	}
	return &assayv1.RecordPartDispositionsResponse{Part: proto.FromPart(run)}, nil
}

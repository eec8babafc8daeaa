package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// PushModel implements assayv1.ModelServiceServer.
func (s *ModelService) PushModel(
	stream grpc.ClientStreamingServer[assayv1.PushModelRequest, assayv1.PushModelResponse],
) error {
	resp, err := s.push(stream)
	switch _, ended := status.FromError(err); {
	case err != nil && ended: // The error came from the stream and is already a gRPC status.
		return err
	case err != nil:
		return s.Errors.Status(stream.Context(), "PushModel", err)
	}
	return stream.SendAndClose(resp)
}

func (s *ModelService) push(
	stream grpc.ClientStreamingServer[assayv1.PushModelRequest, assayv1.PushModelResponse],
) (resp *assayv1.PushModelResponse, err error) {
	first, err := stream.Recv()
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	header := first.GetHeader()
	if header == nil {
		return nil, fmt.Errorf("%w: the first message must be the header, which names the version",
			inspection.ErrInvalid)
	}
	by, err := versionChange(stream.Context(), header)
	if err != nil {
		return nil, err
	}
	return s.addVersion(stream.Context(), by, func(up inspection.ModelUpload) error { return receiveFiles(stream, up) })
}

// addVersion stores a new model version. The argument `by` names the model, the version and the author. The callback
// `write` supplies the files.
func (s *ModelService) addVersion(
	ctx context.Context,
	by inspection.Activation,
	write func(inspection.ModelUpload) error,
) (*assayv1.PushModelResponse, error) {
	what := fmt.Sprintf("push model %s@%s", by.Model, by.To)
	up, err := s.Versions.BeginUpload(by)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	defer func() {
		if err := up.Close(); err != nil {
			s.Log.WarnContext(ctx, "cannot clean up an upload; the next start removes it", "error", err)
		}
	}()
	if err := write(up); err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	ref, existed, err := up.Commit(ctx)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	s.Log.InfoContext(ctx, "model version is pushed",
		"model", ref.Name, "version", ref.Version, "digest", ref.Digest, "existed", existed)
	return &assayv1.PushModelResponse{Model: proto.FromModelRef(ref), Existed: existed}, nil
}

// versionRequest is a request to add or remove a model version.
type versionRequest interface {
	GetName() string
	GetVersion() string
	GetBy() string
	GetReason() string
}

// versionChange validates a request to add or remove a model version. It returns the model, version, author and reason
// in the form that the Versions interface takes.
func versionChange(ctx context.Context, r versionRequest) (inspection.Activation, error) {
	by := inspection.Activation{
		Model:  r.GetName(),
		To:     r.GetVersion(),
		By:     cmp.Or(AuthorName(ctx, r.GetBy()), "a local caller"),
		Reason: r.GetReason(),
	}
	return by, errors.Join(ValidateVersion(by.Model, by.To), ValidateAuthor(by.By, by.Reason))
}

// receiveFiles reads the files of an upload until the stream ends.
func receiveFiles(
	stream grpc.ClientStreamingServer[assayv1.PushModelRequest, assayv1.PushModelResponse],
	up inspection.ModelUpload,
) error {
	for {
		m, err := stream.Recv()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		switch m := m.GetMessage().(type) {
		case *assayv1.PushModelRequest_File:
			err = up.File(m.File.GetName(), m.File.GetSize(), m.File.GetSha256())
		case *assayv1.PushModelRequest_Chunk:
			_, err = up.Write(m.Chunk)
		default:
			err = fmt.Errorf("%w: after the header come files and their bytes", inspection.ErrInvalid)
		}
		if err != nil {
			return err
		}
	}
}

// RemoveModel implements assayv1.ModelServiceServer.
func (s *ModelService) RemoveModel(
	ctx context.Context,
	r *assayv1.RemoveModelRequest,
) (*assayv1.RemoveModelResponse, error) {
	by, err := versionChange(ctx, r)
	if err != nil {
		return nil, err
	}
	if err := s.Versions.RemoveModel(ctx, by); err != nil {
		return nil, fmt.Errorf("remove model %s@%s: %w", by.Model, by.To, err)
	}
	return &assayv1.RemoveModelResponse{}, nil
}

// ValidateVersion is like ValidateName, but rejects an empty version.
func ValidateVersion(name, version string) error {
	if version == "" {
		return fmt.Errorf("%w: version is empty: write NAME@VERSION", inspection.ErrInvalid)
	}
	return ValidateName(name, version)
}

package testutil

import (
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// ReleaseModel saves a model version, such as "tiny@2", as a draft, and releases that draft in the name of "ann".
func ReleaseModel(
	ctx context.Context,
	conn grpc.ClientConnInterface,
	version string,
) (*assayv1.ReleaseDraftResponse, error) {
	drafts := assayv1.NewDraftServiceClient(conn)
	stream, err := drafts.SaveDraft(ctx)
	if err == nil {
		err = stream.Send(&assayv1.SaveDraftRequest{Models: []string{version}, By: "ann"})
	}
	if err != nil && !errors.Is(err, io.EOF) { // After EOF, CloseAndRecv returns the real error.
		return nil, err
	}
	saved, err := stream.CloseAndRecv()
	if err != nil {
		return nil, err
	}
	req := &assayv1.ReleaseDraftRequest{Id: saved.GetDraft().GetId(), By: "ann", Reason: "a test"}
	return drafts.ReleaseDraft(ctx, req)
}

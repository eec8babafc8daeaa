package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// AwaitStatus polls a node that may still be starting, until its status suffices or the duration `wait` has passed. It
// returns the last status.
func (a *App) AwaitStatus(
	cmd *cobra.Command,
	wait time.Duration,
	suffices func(*assayv1.GetStatusResponse) bool,
) (*assayv1.GetStatusResponse, error) {
	const pause = 250 * time.Millisecond
	for end := time.Now().Add(wait); ; {
		s, err := a.getStatus(cmd.Context())
		starting := err == nil && !suffices(s) || status.Code(err) == codes.Unavailable
		if !starting || !time.Now().Before(end) {
			if err != nil {
				return nil, a.WrapError("get status", err)
			}
			return s, nil
		}
		select {
		case <-cmd.Context().Done():
			return nil, cmd.Context().Err()
		case <-time.After(pause):
		}
		// The node may have created its control socket while we waited, so choose again which address to call.
		if err := a.ChooseNode(cmd, cmd.Flag("as").Value.String()); err != nil {
			return nil, err
		}
	}
}

func (a *App) getStatus(ctx context.Context) (*assayv1.GetStatusResponse, error) {
	conn, err := a.Dial()
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	ctx, cancel := CallContext(ctx)
	defer cancel()
	return assayv1.NewNodeServiceClient(conn).GetStatus(ctx, &assayv1.GetStatusRequest{})
}

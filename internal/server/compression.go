package server

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding/gzip" // The import registers gzip. gRPC limits the size of what a call unpacks to.
	"google.golang.org/grpc/status"
)

// anonymousUnpacking lets only one compressed request without a credential be read at a time. The bytes that such a
// caller may send unpack to a thousand times as much.
var anonymousUnpacking = make(chan struct{}, 1)

// readAnonymous reads the request of a call that has no quota.
func readAnonymous(ctx context.Context, m any, read func(any) error) error {
	stream, ok := grpc.ServerTransportStreamFromContext(ctx).(interface{ RecvCompress() string })
	if !ok || stream.RecvCompress() != gzip.Name {
		return read(m)
	}
	select {
	case anonymousUnpacking <- struct{}{}:
		defer func() { <-anonymousUnpacking }()
		return read(m)
	case <-ctx.Done():
		return status.FromContextError(ctx.Err()).Err()
	}
}

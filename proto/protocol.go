package proto

import (
	"context"
	"strconv"
	"strings"

	"google.golang.org/grpc/metadata"
)

const protocolHeader = "assay-protocol"

// WithProtocol returns a context whose calls state a protocol; see inspection.Protocol.
func WithProtocol(ctx context.Context, protocol int) context.Context {
	return metadata.AppendToOutgoingContext(ctx, protocolHeader, strconv.Itoa(protocol))
}

// ProtocolOf returns the protocol that an incoming call states; 0: none.
func ProtocolOf(ctx context.Context) int {
	protocol, _ := strconv.Atoi(strings.Join(metadata.ValueFromIncomingContext(ctx, protocolHeader), ","))
	return protocol
}

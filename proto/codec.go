package proto

import (
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"

	"github.com/assay-vision/assay/inspection"
)

// Codec is gRPC's protobuf codec with one more message: an *Upstream is sent without a copy of its image, and
// received with one. Everything else goes through the standard codec, and the wire is plain protobuf in both
// directions.
type Codec struct {
	standard   encoding.CodecV2
	maxMessage int
	images     bufferPool
}

var _ encoding.CodecV2 = (*Codec)(nil)

// NewCodec returns a codec that refuses to unmarshal any message but an *Upstream beyond maxMessage bytes; 0 means no
// limit. gRPC knows one limit for a whole server, and images need a large one.
func NewCodec(maxMessage int) *Codec {
	return &Codec{standard: encoding.GetCodecV2(proto.Name), maxMessage: maxMessage}
}

// Name is the standard codec's, so that each end may use either codec.
func (c *Codec) Name() string { return proto.Name }

// Marshal implements encoding.CodecV2.
func (c *Codec) Marshal(v any) (mem.BufferSlice, error) {
	u, ok := v.(*Upstream)
	switch {
	case !ok:
		return c.standard.Marshal(v)
	case u.Msg == nil:
		return nil, fmt.Errorf("proto: an Upstream has no Msg")
	case u.Image.Len() == 0:
		return c.standard.Marshal(u.Msg)
	}
	return u.marshal()
}

// A largeMessage may be as large as an Upstream, because it bounds what its bytes can expand to.
type largeMessage interface{ CheckWire([]byte) error }

// Unmarshal implements encoding.CodecV2.
func (c *Codec) Unmarshal(data mem.BufferSlice, v any) error {
	if u, ok := v.(*Upstream); ok {
		return u.unmarshal(data, &c.images)
	}
	if m, ok := v.(largeMessage); ok {
		whole := data.MaterializeToBuffer(&c.images)
		defer whole.Free()
		if err := m.CheckWire(whole.ReadOnlyData()); err != nil {
			return err
		}
		return c.standard.Unmarshal(mem.BufferSlice{whole}, v)
	}
	if n := data.Len(); c.maxMessage > 0 && n > c.maxMessage {
		return fmt.Errorf("%w: a message of %d bytes: at most %d are allowed", inspection.ErrInvalid, n, c.maxMessage)
	}
	return c.standard.Unmarshal(data, v)
}

// Windows of HTTP/2 flow control. Both are set, because setting one turns gRPC's dynamic window off for both. A
// stream's holds one large frame; a connection's holds two, so that one stream that waits does not stop the others.
const (
	streamWindow     = 8 << 20
	connectionWindow = 16 << 20
	frameBuffer      = 256 << 10 // for image traffic; pooled, and released while idle
	replyBuffer      = 32 << 10  // for replies
)

// maxReply is the largest message that a client takes: a page of a thousand results with all their candidates.
const maxReply = 64 << 20

// ServerOptions make a gRPC server take Upstream messages of at most maxUpstream bytes, and every other message of at
// most maxMessage bytes.
func ServerOptions(maxUpstream, maxMessage int) []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.ForceServerCodecV2(NewCodec(maxMessage)),
		grpc.MaxRecvMsgSize(maxUpstream),
		experimental.BufferPool(&bufferPool{}),
		grpc.InitialWindowSize(streamWindow), grpc.InitialConnWindowSize(connectionWindow),
		grpc.ReadBufferSize(frameBuffer), grpc.WriteBufferSize(replyBuffer),
	}
}

// DialOptions make a gRPC client send Upstream messages without copying their images. The node announces the size limit
// in Welcome, so the client sets no limit of its own.
func DialOptions() []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(NewCodec(0)), grpc.MaxCallRecvMsgSize(maxReply)),
		experimental.WithBufferPool(&bufferPool{}),
		grpc.WithReadBufferSize(replyBuffer), grpc.WithWriteBufferSize(frameBuffer),
	}
}

// Connect dials a node, in plaintext unless opts include transport credentials. It ignores HTTPS_PROXY, which on a
// plant PC usually names the office's Internet proxy. Pass grpc.WithContextDialer to use another route.
func Connect(addr string, opts ...grpc.DialOption) (*grpc.ClientConn, error) {
	own := []grpc.DialOption{grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy()}
	conn, err := grpc.NewClient(addr, append(own, opts...)...)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", addr, err)
	}
	return conn, nil
}

// ConnectAny is Connect to the first of the addresses that answers.
func ConnectAny(addrs []string, opts ...grpc.DialOption) (*grpc.ClientConn, error) {
	if len(addrs) == 1 {
		return Connect(addrs[0], opts...)
	}
	var state resolver.State
	for _, addr := range addrs {
		state.Addresses = append(state.Addresses, resolver.Address{Addr: addr, ServerName: addr})
	}
	list := manual.NewBuilderWithScheme("assay-nodes")
	list.InitialState(state)
	return Connect(list.Scheme()+":///nodes", append([]grpc.DialOption{grpc.WithResolvers(list)}, opts...)...)
}

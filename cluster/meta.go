package cluster

import (
	"fmt"
	"net"
	"strings"
	"unicode/utf8"

	"github.com/hashicorp/memberlist"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// gossipName returns a node's name in memberlist. The name includes an ID that changes at each restart. Without the ID,
// memberlist would refuse a node for up to a minute after a restart on a new port.
func gossipName(name, id string) string { return name + "/" + id }

// encodeMeta encodes a node's metadata for gossip, and fails if the result is too large for memberlist. The field
// m.Ready has a fixed size, so loading more recipes cannot cause that failure.
func encodeMeta(m Member) ([]byte, error) {
	b, err := pb.Marshal(&assayv1.MemberMeta{
		Store:    m.Store,
		Grpc:     m.GRPC,
		Http:     withoutHostOf(m.GRPC, m.HTTP),
		Version:  m.Version,
		Protocol: uint32(m.Protocol),
		Draining: m.Draining,
		Ready:    m.Ready[:],
		Database: m.Database,
		Timeline: m.FencingToken.encode(),
		PeerHost: m.PeerHost,
	})
	if err != nil {
		return nil, fmt.Errorf("encode this node's gossip metadata: %w", err)
	}
	if over := len(b) - memberlist.MetaMaxSize; over > 0 {
		return nil, fmt.Errorf(
			"%w: a node's gossip metadata is limited to %d bytes, "+
				"and the addresses %s and %s with version %s are %d too long: "+
				"give a shorter one in cluster.advertise or listen.public_host",
			inspection.ErrInvalid,
			memberlist.MetaMaxSize,
			m.GRPC,
			m.HTTP,
			m.Version,
			over,
		)
	}
	return b, nil
}

// withoutHostOf returns address as ":port" if its host is that of `other`, and otherwise unchanged. A load balancer's
// name is too long to be sent twice.
func withoutHostOf(other, address string) string {
	if host, _, err := net.SplitHostPort(other); err == nil && address == withHost(address, host) {
		return withHost(address, "")
	}
	return address
}

// decodeMember parses another node's name and metadata, and reports whether they are valid. It does not retain meta.
func decodeMember(name string, meta []byte) (Member, bool) {
	cut := strings.LastIndexByte(name, '/')
	if cut < 1 || len(name)-cut-1 != idBytes || !utf8.ValidString(name) {
		return Member{}, false
	}
	var m assayv1.MemberMeta
	if pb.Unmarshal(meta, &m) != nil || m.GetStore() == "" {
		return Member{}, false
	}
	got := Member{
		Name:         name[:cut],
		ID:           name[cut+1:],
		Store:        m.GetStore(),
		GRPC:         m.GetGrpc(),
		HTTP:         m.GetHttp(),
		Version:      m.GetVersion(),
		Protocol:     int(m.GetProtocol()),
		Draining:     m.GetDraining(),
		Database:     m.GetDatabase(),
		FencingToken: decodeFencingToken(m.GetTimeline()),
		PeerHost:     m.GetPeerHost(),
	}
	if strings.HasPrefix(got.HTTP, ":") {
		host, _, _ := net.SplitHostPort(got.GRPC)
		got.HTTP = withHost(got.HTTP, host)
	}
	// Ready is a Bloom filter of fixed size. Leave it empty if the other node sent a different size.
	if len(m.GetReady()) == readyBytes {
		got.Ready = ReadySet(m.GetReady())
	}
	return got, true
}

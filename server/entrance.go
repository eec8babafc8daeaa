package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/user"
	"strconv"

	"google.golang.org/grpc/credentials"

	"github.com/assay-vision/assay/access"
	"github.com/assay-vision/assay/access/certs"
	"github.com/assay-vision/assay/inspection"
)

// entrance is where a connection came in. It decides whether who calls must prove who he is. His address never does:
// behind a proxy, or a container's NAT, every stranger is 127.0.0.1.
type entrance uint8

const (
	network     entrance = iota // TLS, and a credential for each call
	local                       // a loopback port or listen.socket: who is on this machine
	control                     // control.sock, which only the node's own user and root can open
	localOrPeer                 // the loopback port of a node in a cluster: local in plain text, network over TLS
)

// gate marks the connections of a listener with its entrance.
type gate struct {
	net.Listener
	entrance entrance
}

type visit struct {
	net.Conn
	entrance entrance
}

func (g gate) Accept() (net.Conn, error) {
	conn, err := g.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return visit{conn, g.entrance}, nil
}

// visitor is what a connection by itself says of who calls: a stranger where only a key can tell.
type visitor struct {
	access.Principal
	valid context.Context // ends with his certificate; nil: he showed none
	conn  *meteredConn    // of a gRPC call; nil: a local one
}

// AuthType implements credentials.AuthInfo.
func (visitor) AuthType() string { return "assay" }

// doorkeeper shakes hands by the entrance of a connection, because one gRPC server serves them all.
type doorkeeper struct {
	credentials.TransportCredentials // TLS, and what a server never needs
	certificates                     Certificates
}

// ServerHandshake implements credentials.TransportCredentials.
func (d doorkeeper) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	v, ok := conn.(visit)
	if !ok {
		return nil, nil, errors.New("a connection came in by no known entrance")
	}
	switch v.entrance {
	case local:
		return v.Conn, visitor{Principal: access.Principal{Role: access.Local}}, nil
	case control:
		who, err := userOf(v.Conn)
		return v.Conn, visitor{Principal: who}, err
	case localOrPeer:
		first := make([]byte, 1)
		if _, err := io.ReadFull(v.Conn, first); err != nil {
			return nil, nil, err
		}
		if v.Conn = (&peekedConn{v.Conn, first}); first[0] != tlsHandshakeRecord {
			return v.Conn, visitor{Principal: access.Principal{Role: access.Local}}, nil
		}
	case network:
	}
	secured, info, err := d.TransportCredentials.ServerHandshake(v.Conn)
	if err != nil {
		return nil, nil, err
	}
	tlsInfo, _ := info.(credentials.TLSInfo)
	who, err := certified(d.certificates, tlsInfo.State)
	who.conn, _ = v.Conn.(*meteredConn)
	who.conn.promote(who.valid)
	return secured, who, err
}

// tlsHandshakeRecord is the first byte that a TLS client sends. Plain HTTP/2 begins with "PRI".
const tlsHandshakeRecord = 0x16

// peekedConn replays bytes that were read to tell the protocol.
type peekedConn struct {
	net.Conn
	peeked []byte
}

func (c *peekedConn) Read(p []byte) (int, error) {
	if len(c.peeked) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.peeked)
	c.peeked = c.peeked[n:]
	return n, nil
}

// Clone implements credentials.TransportCredentials.
func (d doorkeeper) Clone() credentials.TransportCredentials {
	return doorkeeper{d.TransportCredentials.Clone(), d.certificates}
}

// certified returns whose certificate a client showed: a stranger where it showed none.
func certified(by Certificates, state tls.ConnectionState) (visitor, error) {
	who, found, err := certs.Identity(state)
	if err != nil || !found {
		return visitor{}, err
	}
	return visitor{Principal: who, valid: by.Valid(state)}, nil
}

// userOf returns the user at the other end of control.sock, who is an admin because the socket's mode let him in.
func userOf(conn net.Conn) (access.Principal, error) {
	uid, err := peerUID(conn)
	if err != nil {
		return access.Principal{}, fmt.Errorf("control.sock: who calls cannot be told: %w", err)
	}
	if uid != 0 && int(uid) != os.Geteuid() { // somebody changed the socket's mode
		return access.Principal{}, fmt.Errorf("control.sock: user %d calls: it is for the node's own user and root", uid)
	}
	name := strconv.FormatUint(uint64(uid), 10)
	if u, err := user.LookupId(name); err == nil {
		name = u.Username
	}
	return access.Principal{Name: name, Role: access.Admin}, nil
}

// identify returns who calls, by a connection and a key that may have come with the call, and a context that ends when
// he may no longer: nil where nothing ends.
func (s *Server) identify(by visitor, authorization string) (access.Principal, context.Context, error) {
	if authorization == "" {
		return by.Principal, by.valid, nil
	}
	key, ok := access.ParseAuthorization(authorization)
	if !ok {
		return access.Principal{}, nil, fmt.Errorf("%w: the header authorization is neither \"Bearer KEY\" nor Basic with the key as the password", inspection.ErrUnauthenticated)
	}
	return s.deps.Access.Identify(key)
}

// permit returns the context of a call with who calls in it, as identify said, or why he may not make it.
func permit(ctx context.Context, r rule, who access.Principal, err error) (context.Context, error) {
	if r.right != access.Anybody { // where anybody may call, a wrong key is as good as none
		if err == nil {
			err = r.check(who)
		}
		if err != nil {
			return ctx, err
		}
	}
	return access.With(ctx, who), nil
}

// until returns a context that ends with ctx, or with the reason for which valid does.
func until(ctx, valid context.Context) context.Context {
	ctx, end := context.WithCancelCause(ctx)
	forget := context.AfterFunc(valid, func() { end(context.Cause(valid)) })
	context.AfterFunc(ctx, func() { forget() })
	return ctx
}

// refused returns why a call was ended before its time, or nil: its key was revoked, or expired.
func refused(ctx context.Context) error {
	if cause := context.Cause(ctx); errors.Is(cause, inspection.ErrUnauthenticated) {
		return cause
	}
	return nil
}

package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/user"
	"strconv"

	"google.golang.org/grpc/credentials"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/access/certs"
	"github.com/assay-vision/assay/internal/server/apierror"
)

// Authenticator authenticates keys and sessions; see package access.
type Authenticator interface {
	// IdentifyKey returns the identity to which an API key belongs, or ErrUnauthenticated for an unknown key. The
	// returned context is cancelled when the key expires or is revoked, and context.Cause gives the reason.
	IdentifyKey(key string) (access.Principal, context.Context, error)
	// LogIn starts a session and returns its token and principal, or ErrUnauthenticated. LogOut ends the session.
	LogIn(ctx context.Context, from, name, password string) (token string, who access.Principal, err error)
	LogOut(ctx context.Context, token string)
	// ChangePassword replaces the password and ends the account's sessions. It returns ErrUnauthenticated if the old
	// password is wrong, and ErrInvalid if the new password is not acceptable.
	ChangePassword(ctx context.Context, from, name, oldPassword, newPassword string) error
	// IdentifySession is like IdentifyKey, but takes a session token.
	IdentifySession(ctx context.Context, token string) (access.Principal, context.Context, error)
}

// TLSProvider provides the node's TLS identity; see package certs.
type TLSProvider interface {
	// ServerTLSConfig returns a TLS configuration that always uses the current certificates.
	ServerTLSConfig() *tls.Config
	// WatchValidity returns a context that is cancelled when the client's certificate expires or is revoked. The reason
	// is available from context.Cause.
	WatchValidity(state tls.ConnectionState) context.Context
}

// authenticator finds out who makes a call.
type authenticator struct {
	credentials Authenticator
	tls         TLSProvider // tls is nil if the node does not use TLS.
	errs        *apierror.Reporter
	audit       inspection.Auditor
	log         *slog.Logger
	calendar    func() stats.Calendar

	proxy  ProxyConfig
	groups func() []access.Group
	visits visits
}

// listenerKind determines whether a connection must authenticate. The remote address is not used for this decision,
// because behind a proxy or a container's NAT every client appears as 127.0.0.1.
type listenerKind uint8

const (
	networkListener  listenerKind = iota // networkListener requires TLS, and a credential for each call.
	loopbackListener                     // loopbackListener is a loopback port. Its callers are trusted as local.
	// cameraSocketListener is the Unix socket named by the setting listen.socket. Members of the socket's Unix group
	// may send frames, but need a key for anything else.
	cameraSocketListener
	// controlSocketListener is the admin socket, control.sock. Only root and the user who runs the node can open it.
	controlSocketListener
	// loopbackOrPeerListener is the loopback port of a cluster node. Plain-text callers are treated as local, and TLS
	// callers must authenticate.
	loopbackOrPeerListener
	// agentListener is the loopback port for the node's own camera agent, and requires a key for each call. It has no
	// TLS, because a plant's own certificate does not name a loopback address.
	agentListener
)

// cameraSocketName is the user name given to callers that connect to the cameras' Unix socket (listen.socket) without
// an API key.
const cameraSocketName = "a caller of listen.socket without a key"

// taggedListener tags each connection with the kind of its listener.
type taggedListener struct {
	net.Listener
	kind listenerKind
}

type taggedConn struct {
	net.Conn
	kind listenerKind
}

func (l taggedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return taggedConn{conn, l.kind}, nil
}

// connIdentity is who the caller is according to the connection itself, for example its client certificate. If the
// connection proves nothing, the identity is anonymous and the caller has to send an API key.
type connIdentity struct {
	access.Principal
	// valid is cancelled when the client certificate becomes invalid. It is nil if there is no certificate.
	valid context.Context
	conn  *meteredConn // conn is the network connection of a gRPC call. It is nil for local callers.
}

// AuthType implements credentials.AuthInfo.
func (connIdentity) AuthType() string { return "assay" }

// handshaker chooses how to authenticate a new gRPC connection, depending on which listener accepted it. The choice is
// made per connection because all listeners share one gRPC server.
type handshaker struct {
	// The embedded credentials perform the TLS handshake. They also supply the interface's client methods, which are
	// unused.
	credentials.TransportCredentials
	certificates TLSProvider
}

// ServerHandshake implements credentials.TransportCredentials.
func (h handshaker) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	tagged, ok := conn.(taggedConn)
	if !ok {
		return nil, nil, errors.New("a connection came from an unknown listener")
	}
	switch tagged.kind {
	case loopbackListener:
		return tagged.Conn, connIdentity{Principal: access.Principal{Role: access.Local}}, nil
	case cameraSocketListener:
		return tagged.Conn, connIdentity{Principal: access.Principal{Name: cameraSocketName, Role: access.Camera}}, nil
	case controlSocketListener:
		who, err := identifySocketUser(tagged.Conn)
		return tagged.Conn, connIdentity{Principal: who}, err
	case loopbackOrPeerListener:
		first := make([]byte, 1)
		if _, err := io.ReadFull(tagged.Conn, first); err != nil {
			return nil, nil, err
		}
		tagged.Conn = &peekedConn{tagged.Conn, first}
		if first[0] != tlsHandshakeRecord {
			return tagged.Conn, connIdentity{Principal: access.Principal{Role: access.Local}}, nil
		}
	case agentListener:
		return tagged.Conn, connIdentity{}, nil
	case networkListener:
	}
	secured, info, err := h.TransportCredentials.ServerHandshake(tagged.Conn)
	if err != nil {
		return nil, nil, err
	}
	tlsInfo, _ := info.(credentials.TLSInfo)
	who, err := certIdentity(h.certificates, tlsInfo.State)
	who.conn, _ = tagged.Conn.(*meteredConn)
	who.conn.promote(who.valid)
	return secured, who, err
}

// tlsHandshakeRecord is the first byte that a TLS client sends. Plain HTTP/2 begins with "PRI".
const tlsHandshakeRecord = 0x16

// peekedConn replays bytes that were read to detect the protocol.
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
func (h handshaker) Clone() credentials.TransportCredentials {
	return handshaker{h.TransportCredentials.Clone(), h.certificates}
}

// certIdentity returns the identity in the client certificate, or an anonymous one if there is none.
func certIdentity(source TLSProvider, state tls.ConnectionState) (connIdentity, error) {
	who, found, err := certs.Identity(state)
	if err != nil || !found {
		return connIdentity{}, err
	}
	return connIdentity{Principal: who, valid: source.WatchValidity(state)}, nil
}

// identifySocketUser returns the Unix user who has connected to control.sock. That user gets the admin role, because
// only root and the user who runs the node can open the socket.
func identifySocketUser(conn net.Conn) (access.Principal, error) {
	uid, err := peerUID(conn)
	if err != nil {
		return access.Principal{}, fmt.Errorf("control.sock: cannot identify the caller: %w", err)
	}
	// Accept only root and the node's own user, in case someone has loosened the socket's permissions.
	if uid != 0 && int(uid) != os.Geteuid() {
		return access.Principal{}, fmt.Errorf(
			"control.sock: user %d is refused: the socket is for the node's own user and root", uid,
		)
	}
	name := strconv.FormatUint(uint64(uid), 10)
	if u, err := user.LookupId(name); err == nil {
		name = u.Username
	}
	return access.Principal{Name: name, Role: access.Admin}, nil
}

// identify authenticates a call by the API key in the authorization header. Without that header, it uses the
// connection's identity. The returned context is cancelled when the credential becomes invalid. The context is nil if
// the caller has no credential.
func (a *authenticator) identify(source connIdentity, authorization string) (access.Principal, context.Context, error) {
	if authorization == "" {
		return source.Principal, source.valid, nil
	}
	key, ok := access.ParseAuthorization(authorization)
	if !ok {
		return access.Principal{}, nil, fmt.Errorf(
			"%w: the header authorization is neither \"Bearer KEY\" nor Basic with the key as the password",
			inspection.ErrUnauthenticated,
		)
	}
	return a.credentials.IdentifyKey(key)
}

// identifyConn returns the identity established by an HTTP request's connection.
func (a *authenticator) identifyConn(r *http.Request) connIdentity {
	if r.TLS == nil {
		return connIdentity{Principal: access.Principal{Role: access.Local}}
	}
	who, err := certIdentity(a.tls, *r.TLS)
	if err != nil {
		a.log.DebugContext(r.Context(), "a client certificate has no valid identity", "error", err)
	}
	return who
}

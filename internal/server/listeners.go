package server

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"syscall"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto/shm"
)

// listeners are the open ports and sockets of a server.
type listeners struct {
	grpc    net.Listener
	sockets []net.Listener // Unix sockets that gRPC is served on too
	agent   net.Listener   // agent is nil without Config.AgentPort.
	http    net.Listener
	// shared receives images from local cameras through shared memory. It is nil unless listen.socket is set.
	shared *shm.Server
}

// openListeners opens the configured ports and sockets.
func openListeners(cfg Config, deps Deps) (*listeners, error) {
	for _, address := range []string{cfg.GRPCAddress, cfg.HTTPAddress} {
		if cfg.RequiresAuth(address) && deps.Certificates == nil {
			return nil, fmt.Errorf("%w: server.Deps.Certificates is nil, and %s wants TLS: fill it in",
				inspection.ErrInvalid, address)
		}
	}

	l := &listeners{}
	if err := l.open(cfg); err != nil {
		return nil, errors.Join(err, l.close())
	}
	l.openSharedMemory(cfg, deps.Log)

	anonymous := newAnonymousBudget(deps.Metrics)
	switch {
	case cfg.RequiresAuth(cfg.GRPCAddress):
		l.grpc = taggedListener{meteredListener{l.grpc, anonymous}, networkListener}
	case deps.LocalPeers != nil:
		l.grpc = taggedListener{l.grpc, loopbackOrPeerListener}
	default:
		l.grpc = taggedListener{l.grpc, loopbackListener}
	}
	if cfg.RequiresAuth(cfg.HTTPAddress) {
		l.http = meteredListener{l.http, anonymous}
	}
	return l, nil
}

func (l *listeners) open(cfg Config) (err error) {
	if l.grpc, err = listen("grpc", cfg.GRPCAddress); err != nil {
		return err
	}
	if l.http, err = listen("http", cfg.HTTPAddress); err != nil {
		return err
	}
	if cfg.AgentPort {
		lis, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return fmt.Errorf("open a port for the camera agent: %w", err)
		}
		l.agent = taggedListener{lis, agentListener}
	}

	sockets := []struct {
		setting, path string
		mode          os.FileMode
		kind          listenerKind
	}{
		{"listen.socket", cfg.Socket, 0o660, cameraSocketListener},
		{"node.data_dir", cfg.Control, 0o600, controlSocketListener},
	}
	for _, socket := range sockets {
		if socket.path == "" {
			continue
		}
		lis, err := listenSocket(socket.setting, socket.path, socket.mode)
		if err != nil {
			return err
		}
		l.sockets = append(l.sockets, taggedListener{lis, socket.kind})
	}
	return nil
}

// openSharedMemory opens the shared-memory socket next to listen.socket. A failure is only logged, because cameras can
// fall back to gRPC.
func (l *listeners) openSharedMemory(cfg Config, log *slog.Logger) {
	if cfg.Socket == "" {
		return
	}
	lis, err := listenSocket("listen.socket", shm.SocketPath(cfg.Socket), 0o660)
	if socket, ok := lis.(*net.UnixListener); ok {
		l.shared = shm.NewServer(socket, cfg.MaxFrameBytes, log)
		return
	}
	log.Warn("shared memory is off; cameras on this host send their images by gRPC", "err", err)
}

// forGRPC returns all listeners that gRPC is served on.
func (l *listeners) forGRPC() []net.Listener {
	all := append([]net.Listener{l.grpc}, l.sockets...)
	if l.agent != nil {
		all = append(all, l.agent)
	}
	return all
}

// AgentAddr returns the address of the port that Config.AgentPort has opened.
func (s *Server) AgentAddr() string { return s.listeners.agent.Addr().String() }

// close closes all listeners, ignoring any that the gRPC or HTTP server has already closed.
func (l *listeners) close() (err error) {
	l.shared.Close()
	for _, lis := range append(l.forGRPC(), l.http) {
		if lis == nil {
			continue
		}
		if closeErr := lis.Close(); closeErr != nil && !errors.Is(closeErr, net.ErrClosed) {
			err = errors.Join(err, closeErr)
		}
	}
	return err
}

// listenSocket listens on a Unix socket. It replaces a leftover socket file, but fails if another process is still
// listening there. The argument field is the name of the setting to mention in errors.
func listenSocket(field, path string, mode os.FileMode) (net.Listener, error) {
	lis, err := net.Listen("unix", path)
	if errors.Is(err, syscall.EADDRINUSE) {
		if conn, dialErr := net.Dial("unix", path); dialErr == nil {
			_ = conn.Close()
			return nil, fmt.Errorf(
				"listen on socket %s: it is in use: is another node running? Stop it, or give another path in %s",
				path, field,
			)
		}
		info, statErr := os.Lstat(path)
		if statErr != nil || info.Mode().Type() != os.ModeSocket {
			return nil, fmt.Errorf(
				"listen on socket %s: the file is not a socket: remove it, or give another path in %s", path, field,
			)
		}
		if err := os.Remove(path); err != nil {
			return nil, fmt.Errorf("remove the stale socket: %w", err)
		}
		lis, err = net.Listen("unix", path)
	}
	if err != nil {
		return nil, fmt.Errorf("listen on the socket of %s: %w", field, err)
	}
	if err := os.Chmod(path, mode); err != nil {
		return nil, errors.Join(fmt.Errorf("set the socket's permissions: %w", err), lis.Close())
	}
	return lis, nil
}

// listen opens a TCP port. If the port is in use, the error suggests a remedy.
func listen(what, address string) (net.Listener, error) {
	lis, err := net.Listen("tcp", address)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("listen for %s on %s: the port is in use: is another node running? "+
			"Stop it (`ss -ltnp` shows which program has the port), or give another port in listen.%s",
			what, address, what)
	case err != nil:
		return nil, fmt.Errorf("listen for %s: %w", what, err)
	}
	return lis, nil
}

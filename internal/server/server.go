package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"

	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
)

// Server serves a node's gRPC and HTTP APIs. New opens the listeners, and Serve handles requests. A Server is safe for
// concurrent use.
type Server struct {
	listeners *listeners
	grpc      *grpc.Server
	http      *http.Server
	routes    []string // every registered gRPC method and HTTP pattern
	drain     *transport.Drain
	viewer    *api.Viewer
	endpoints api.Endpoints
	agents    *api.AgentService
}

// New validates cfg, listens on both addresses and returns a server that is ready to Serve. The caller must call Close,
// even if it never calls Serve.
func New(cfg Config, deps Deps, features ...api.Feature) (*Server, error) {
	if err := cmp.Or(cfg.Validate(), deps.validate()); err != nil {
		return nil, err
	}
	deps.applyDefaults()
	deps.scopeToLines()

	lis, err := openListeners(cfg, deps)
	if err != nil {
		return nil, err
	}
	s := assemble(cfg, deps, lis, features)
	if err := checkRules(s.routes); err != nil {
		return nil, errors.Join(err, lis.close())
	}
	return s, nil
}

// assemble builds the services and wraps them in authentication, quotas and panic recovery.
func assemble(cfg Config, deps Deps, lis *listeners, features []api.Feature) *Server {
	drain := transport.NewDrain()
	errs := apierror.NewReporter(deps.Log, deps.Metrics, countDenials(deps.Audit))
	waiting := &api.WaitingBoards{}
	env := &api.Env{
		MaxImageBytes: int64(cfg.MaxFrameBytes),
		MaxPixels:     cfg.MaxPixels,
		Audit:         deps.Audit,
		Behind:        deps.NodesBehind,
		Drain:         drain,
		Errors:        errs,
		Viewer:        api.NewViewer(cfg.MaxPixels, drain.Started(), errs, deps.Log),
	}
	w := &wiring{
		Host:      api.Host{Env: env, Catalog: deps.Catalog},
		cfg:       cfg,
		deps:      deps,
		endpoints: endpoints(cfg, deps.Certificates, lis),
		shared:    lis.shared,
		waiting:   waiting,
		readiness: api.NewReadiness(deps.Status, deps.ReadyFlags, waiting, drain, cfg.PollInterval),
	}
	w.readiness.Fresh = deps.Catalog.Fresh

	authn := &authenticator{
		credentials: deps.Access,
		tls:         deps.Certificates,
		errs:        errs,
		audit:       deps.Audit,
		log:         deps.Log,
		proxy:       cfg.Proxy,
		groups:      deps.SSOGroups,
		calendar:    deps.Calendar,
	}
	authz := newAuthorizer(authn, deps.AwaitsTakeover, errs, deps.Metrics)
	limits := newLimiter(cfg, errs, deps.Metrics)
	services := w.services()
	w.Agents = w.agents
	if deps.Served != nil {
		inference := w.inferenceService()
		authz.admitInfer = inference.Admit
		services = append(services, inference)
	}

	mux := &router{authz: authz, limits: limits, mux: http.NewServeMux()}
	grpcServer := registrar{
		Server: newGRPCServer(cfg, deps, authz, recovery{errs}),
		http:   mux,
		limits: limits,
		errs:   errs,
	}
	for _, service := range services {
		service.Register(grpcServer, mux)
	}
	host := w.Host
	host.GRPC = grpcServer
	host.HTTP = mux
	for _, f := range features {
		f.Mount(&host)
	}
	reflection.Register(grpcServer)
	authn.routeSessions(mux)
	w.routeFirstAdmin(mux)
	w.routeBuiltins(mux)

	return &Server{
		listeners: lis,
		grpc:      grpcServer.Server,
		http:      newHTTPServer(cfg, deps, mux, recovery{errs}),
		routes:    append(grpcMethods(grpcServer.Server), mux.patterns...),
		drain:     drain,
		viewer:    w.Viewer,
		endpoints: w.endpoints,
		agents:    w.agents,
	}
}

// ClientAddresses returns the gRPC and HTTP addresses at which clients can reach this node. These addresses are written
// to the clients' credential files.
func (s *Server) ClientAddresses() (grpc, http []string) {
	return s.endpoints.ClientAddresses()
}

// endpoints says how clients reach the listeners.
func endpoints(cfg Config, issuer api.Issuer, lis *listeners) api.Endpoints {
	e := api.Endpoints{
		GRPC:       lis.grpc.Addr().String(),
		HTTP:       lis.http.Addr().String(),
		Hosts:      cfg.Hosts,
		PublicHost: cfg.PublicHost,
		PlainGRPC:  !cfg.RequiresAuth(cfg.GRPCAddress),
	}
	if cfg.RequiresAuth(cfg.GRPCAddress) || cfg.RequiresAuth(cfg.HTTPAddress) {
		e.TrustedCAs = issuer.TrustAnchors
	}
	return e
}

// newGRPCServer returns a gRPC server with per-connection limits, and with keepalives that detect a dead camera within
// 30 s.
func newGRPCServer(cfg Config, deps Deps, authz *authorizer, recovery recovery) *grpc.Server {
	creds := handshaker{insecure.NewCredentials(), deps.LocalPeers}
	if cfg.RequiresAuth(cfg.GRPCAddress) {
		creds.certificates = deps.Certificates
	}
	if creds.certificates != nil {
		creds.TransportCredentials = credentials.NewTLS(
			withHandshakeDenials(creds.certificates.ServerTLSConfig(), authz.errs),
		)
	}

	options := []grpc.ServerOption{
		grpc.Creds(creds),
		grpc.InTapHandle(recovery.wrapTap(authz.admit)),
		grpc.ChainUnaryInterceptor(recovery.interceptUnary, withStatus(authz.errs), withReason),
		grpc.ChainStreamInterceptor(recovery.interceptStream, cancelWithCredential),
		grpc.MaxConcurrentStreams(uint32(cfg.MaxStreams)),
		grpc.MaxHeaderListSize(16 << 10),
		grpc.ConnectionTimeout(10 * time.Second),
		grpc.WaitForHandlers(true), // Close waits for all handlers
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 20 * time.Second, Timeout: 10 * time.Second}),
		grpc.KeepaliveEnforcementPolicy(
			keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true},
		),
	}
	return grpc.NewServer(append(proto.ServerOptions(cfg.MaxFrameBytes, MaxMessageBytes), options...)...)
}

// grpcMethods returns the full name of every gRPC method.
func grpcMethods(server *grpc.Server) (names []string) {
	for service, info := range server.GetServiceInfo() {
		for _, method := range info.Methods {
			names = append(names, "/"+service+"/"+method.Name)
		}
	}
	return names
}

// GRPCAddr returns the actual address of the gRPC listener.
func (s *Server) GRPCAddr() string { return s.listeners.grpc.Addr().String() }

// HTTPAddr returns the actual address of the HTTP listener.
func (s *Server) HTTPAddr() string { return s.listeners.http.Addr().String() }

// serveHTTP serves the HTTP port, over TLS if it requires authentication.
func (s *Server) serveHTTP() error {
	if s.http.TLSConfig == nil {
		return s.http.Serve(s.listeners.http)
	}
	return s.http.ServeTLS(s.listeners.http, "", "")
}

// Serve handles requests until Close is called, and then returns nil. If a listener fails, Serve returns the error, and
// the caller must still call Close.
func (s *Server) Serve() error {
	g, ctx := errgroup.WithContext(context.Background())
	for _, lis := range s.listeners.forGRPC() {
		g.Go(func() error {
			if err := s.grpc.Serve(lis); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
				return fmt.Errorf("serve grpc: %w", err)
			}
			return nil
		})
	}
	g.Go(func() error {
		if err := s.serveHTTP(); err != nil && !errors.Is(err, http.ErrServerClosed) {
			return fmt.Errorf("serve http: %w", err)
		}
		return nil
	})
	g.Go(func() error { // If one listener fails, stop serving on all the others.
		select {
		case <-s.drain.Started():
		case <-ctx.Done():
			s.grpc.Stop()
			return s.http.Close()
		}
		return nil
	})
	return g.Wait()
}

// Close shuts the server down gracefully. It stops accepting frames, answers the frames already accepted, and ends
// streams with UNAVAILABLE. If ctx ends first, the remaining calls are aborted. Close is idempotent.
func (s *Server) Close(ctx context.Context) error {
	s.drain.Start()
	stopped := make(chan struct{})
	go func() {
		s.grpc.GracefulStop()
		close(stopped)
	}()
	select {
	case <-stopped:
	case <-ctx.Done():
		s.grpc.Stop()
		<-stopped
	}
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(fmt.Errorf("close http: %w", err), s.http.Close())
	}
	s.drain.Wait()
	s.viewer.Wait()
	return errors.Join(err, s.listeners.close()) // the listeners are still open if Serve was never called
}

// Agents returns the service to which camera agents (the programs that capture images) connect on this node.
func (s *Server) Agents() *api.AgentService { return s.agents }

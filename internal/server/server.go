package server

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	healthgrpc "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/frozen"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	inferencepb "github.com/assay-vision/assay/proto/inference"
	"github.com/assay-vision/assay/proto/shm"
)

// Server listens from New on; Serve answers. It is safe for concurrent use.
type Server struct {
	cfg     Config
	deps    Deps
	log     *slog.Logger
	metrics *metrics
	budget  *byteBudget
	started time.Time
	shared  *shm.Server // nil without listen.socket

	grpc         quotaServer
	http         *http.Server
	grpcListener net.Listener
	sockets      []net.Listener // Unix sockets that gRPC is served on too
	httpListener net.Listener
	rights       map[string]rule // by the call

	anonymous  anonymousBudget
	quotas     quotas
	nodeStatus *cached[inspection.NodeStatus] // it reads the database and all metrics
	waiting    waitingBoards
	flags      flagsCache
	viewer     *viewer

	streams  atomic.Int64 // camera streams that said Hello
	inFlight atomic.Int64 // frames without an answer
	repeats  *frozen.History

	inferCalls atomic.Int64 // see admitInfer
	inferBytes byteCounter  // see chargeInfer

	noteSlots chan struct{} // semaphore for the Announced and Dropped messages of all streams that are being recorded
	rangeSlot chan struct{} // the same for a Dropped of several frames

	draining  chan struct{} // closed when Close begins
	drainOnce sync.Once
	tasks     sync.WaitGroup // goroutines that may outlive the call that started them
}

// errDraining ends streams of a node that shuts down, so that their cameras go elsewhere.
var errDraining = status.Error(codes.Unavailable, "the node is shutting down: go to another address")

// New validates cfg, listens on both addresses and returns a server that is ready to Serve. Close must be called, also
// when Serve never was.
func New(cfg Config, deps Deps) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if err := deps.complete(); err != nil {
		return nil, err
	}
	s := &Server{
		cfg:      cfg,
		deps:     deps,
		log:      deps.Log,
		budget:   newByteBudget(cfg.InFlightBytes),
		started:  time.Now(),
		draining: make(chan struct{}),
		rights:   rules.rights(),
		repeats:  frozen.NewHistory(),
	}
	if err := s.listen(); err != nil {
		return nil, errors.Join(err, s.closeListeners())
	}
	s.viewer = newViewer(cfg.MaxPixels, s.log, s.draining)
	s.metrics = newMetrics(deps.Registerer, func() float64 {
		return float64(s.budget.inUse())
	})
	s.anonymous.evicted = s.metrics.evicted
	s.nodeStatus = newCached[inspection.NodeStatus](cfg.PollInterval)
	s.noteSlots = make(chan struct{}, maxNodeNotes)
	s.rangeSlot = make(chan struct{}, 1)
	options := append(proto.ServerOptions(cfg.MaxFrameBytes, MaxMessageBytes), s.transport()...)
	s.grpc = quotaServer{grpc.NewServer(options...), s}
	s.register()
	routes, patterns := s.routes()
	if err := s.checkRules(patterns); err != nil {
		return nil, errors.Join(err, s.closeListeners())
	}
	s.http = &http.Server{
		Handler:           routes,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       10 * time.Second,
		WriteTimeout:      2 * time.Minute, // an image of the largest size over a slow link
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    32 << 10,
		ErrorLog:          log.New(&sampledLog{log: s.log}, "", 0),
		ConnContext:       withConn,
		// a frame's buffer is allocated before its bytes arrive
		HTTP2: &http.HTTP2Config{MaxReadFrameSize: 16 << 10},
	}
	s.listenSharedMemory()
	return s, nil
}

// listen opens what the configuration names.
func (s *Server) listen() (err error) {
	for _, address := range []string{s.cfg.GRPCAddress, s.cfg.HTTPAddress} {
		if s.cfg.RequiresAuth(address) && s.deps.Certificates == nil {
			return fmt.Errorf(
				"%w: server.Deps.Certificates is nil, and %s wants TLS: fill it in",
				inspection.ErrInvalid,
				address,
			)
		}
	}
	if s.grpcListener, err = listen("grpc", s.cfg.GRPCAddress); err != nil {
		return err
	}
	if s.httpListener, err = listen("http", s.cfg.HTTPAddress); err != nil {
		return err
	}
	for _, socket := range []struct {
		field, path string
		mode        os.FileMode
		entrance    listenerKind
	}{{"listen.socket", s.cfg.Socket, 0o660, cameraSocket}, {"node.data_dir", s.cfg.Control, 0o600, control}} {
		if socket.path == "" {
			continue
		}
		lis, err := listenSocket(socket.field, socket.path, socket.mode)
		if err != nil {
			return err
		}
		s.sockets = append(s.sockets, taggedListener{lis, socket.entrance})
	}
	return nil
}

// transport bounds what one connection may do, and finds out within half a minute that a camera is gone.
func (s *Server) transport() []grpc.ServerOption {
	creds := handshaker{insecure.NewCredentials(), s.deps.LocalPeers}
	if s.cfg.RequiresAuth(s.cfg.GRPCAddress) {
		creds.certificates = s.deps.Certificates
	}
	if creds.certificates != nil {
		creds.TransportCredentials = credentials.NewTLS(creds.certificates.Server())
	}
	return []grpc.ServerOption{
		grpc.Creds(creds),
		grpc.InTapHandle(s.guardAdmit),
		grpc.UnaryInterceptor(s.guardUnary),
		grpc.ChainStreamInterceptor(s.guardStream, endsWithCredential),
		grpc.MaxConcurrentStreams(uint32(s.cfg.MaxStreams)),
		grpc.MaxHeaderListSize(16 << 10),
		grpc.ConnectionTimeout(10 * time.Second),
		grpc.WaitForHandlers(true), // Close waits for all handlers
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 20 * time.Second, Timeout: 10 * time.Second}),
		grpc.KeepaliveEnforcementPolicy(
			keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true},
		),
	}
}

func (s *Server) register() {
	assayv1.RegisterInspectionServiceServer(s.grpc, &inspectionService{srv: s})
	assayv1.RegisterResultServiceServer(s.grpc, &resultService{srv: s})
	assayv1.RegisterPartServiceServer(s.grpc, &partService{srv: s})
	assayv1.RegisterJobServiceServer(s.grpc, &jobService{srv: s})
	assayv1.RegisterStationServiceServer(s.grpc, &stationService{srv: s})
	assayv1.RegisterModelServiceServer(s.grpc, &modelService{srv: s})
	assayv1.RegisterRecipeServiceServer(s.grpc, &recipeService{srv: s})
	assayv1.RegisterAlarmServiceServer(s.grpc, &alarmService{srv: s})
	assayv1.RegisterNodeServiceServer(s.grpc, &nodeService{srv: s})
	if s.deps.Products != nil {
		assayv1.RegisterProductServiceServer(s.grpc, &productService{srv: s})
	}
	if s.deps.Thresholds != nil {
		assayv1.RegisterThresholdServiceServer(s.grpc, &thresholdService{srv: s})
	}
	if s.deps.Exporter != nil {
		assayv1.RegisterExportServiceServer(s.grpc, &exportService{srv: s})
	}
	if s.deps.Peer != nil {
		assayv1.RegisterPeerServiceServer(s.grpc, &peerService{srv: s})
	}
	assayv1.RegisterClusterServiceServer(s.grpc, &clusterService{srv: s})
	assayv1.RegisterConveyorServiceServer(s.grpc, &conveyorService{srv: s})
	assayv1.RegisterAccessServiceServer(s.grpc, &accessService{srv: s})
	assayv1.RegisterCertificateServiceServer(s.grpc, &certificateService{srv: s})
	if s.deps.Served != nil {
		inferencepb.RegisterGRPCInferenceServiceServer(s.grpc, &inferenceService{srv: s})
	}
	healthgrpc.RegisterHealthServer(s.grpc, &healthService{srv: s})
	reflection.Register(s.grpc)
}

// GRPCAddr returns the address on which gRPC listens, with the port that was taken.
func (s *Server) GRPCAddr() string { return s.grpcListener.Addr().String() }

// HTTPAddr returns the address on which HTTP listens, with the port that was taken.
func (s *Server) HTTPAddr() string { return s.httpListener.Addr().String() }

func (s *Server) grpcListeners() []net.Listener {
	lis, by := s.grpcListener, local
	if s.cfg.RequiresAuth(s.cfg.GRPCAddress) {
		lis = meteredListener{lis, &s.anonymous}
		by = network
	} else if s.deps.LocalPeers != nil {
		by = localOrPeer
	}
	return append([]net.Listener{taggedListener{lis, by}}, s.sockets...)
}

// serveHTTP serves the HTTP port, over TLS if it requires authentication.
func (s *Server) serveHTTP() error {
	if !s.cfg.RequiresAuth(s.cfg.HTTPAddress) {
		return s.http.Serve(s.httpListener)
	}
	s.http.TLSConfig = s.deps.Certificates.Server()
	return s.http.ServeTLS(meteredListener{s.httpListener, &s.anonymous}, "", "")
}

// closeListeners closes those that are open. A server that served has closed them itself.
func (s *Server) closeListeners() (err error) {
	for _, lis := range append([]net.Listener{s.grpcListener, s.httpListener}, s.sockets...) {
		if lis == nil {
			continue
		}
		if cerr := lis.Close(); cerr != nil && !errors.Is(cerr, net.ErrClosed) {
			err = errors.Join(err, cerr)
		}
	}
	return err
}

// Serve answers until Close, then returns nil; or until a listener fails, then Close is still to be called.
func (s *Server) Serve() error {
	g, ctx := errgroup.WithContext(context.Background())
	for _, lis := range s.grpcListeners() {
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
	g.Go(func() error { // a failed listener stops the others
		select {
		case <-s.draining:
		case <-ctx.Done():
			s.grpc.Stop()
			return s.http.Close()
		}
		return nil
	})
	return g.Wait()
}

// Close stops accepting frames, answers the accepted ones, and ends streams with UNAVAILABLE. If ctx ends first, it
// aborts the rest. It is idempotent.
func (s *Server) Close(ctx context.Context) error {
	s.drainOnce.Do(func() { close(s.draining) })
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
	s.tasks.Wait()
	s.shared.Close()
	s.viewer.wait()
	return errors.Join(err, s.closeListeners()) // one that never served does not own its listeners yet
}

// untilDrained returns a context that ends when ctx does or when Close begins.
func (s *Server) untilDrained(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	s.tasks.Go(func() {
		select {
		case <-s.draining:
			cancel(errDraining)
		case <-ctx.Done():
		}
	})
	return ctx, func() { cancel(context.Canceled) }
}

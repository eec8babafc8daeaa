package ingest

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/frozen"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/cameras"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/proto/shm"
)

// Pipeline judges and records frames (see package pipeline). Each method is called with the context of the camera's
// stream. Cancelling that context makes the method return, but a frame that was already accepted is still processed.
type Pipeline interface {
	// Inspect judges a frame, and always answers by the job's deadline. If the recipe is unknown (nil) or the image is
	// invalid, the frame is recorded as UNDETERMINED. An error means that there is no answer and nothing was recorded.
	// To use the image buffer after returning, an implementation must take its own reference to the buffer.
	Inspect(ctx context.Context, job inspection.Job) (inspection.Answer, error)
	// Announce records a fallback verdict that the camera itself gave to the production line, for example because the
	// node answered too late. It returns nil once the record is durable.
	Announce(ctx context.Context, key inspection.FrameKey, a inspection.Announcement, simulated bool) error
	// RecordGap records frames that the camera dropped. It returns nil once the record is durable.
	RecordGap(ctx context.Context, g inspection.Gap) error
}

// Catalog provides the node's recipes. Returned values are read-only.
type Catalog interface {
	// Resolve returns a recipe's current revision and model version. If the error is ErrUnknownRecipe, the recipe is
	// nil. If the error is ErrUnknownModel or ErrNotReady, the recipe is still returned, so that the caller can use the
	// recipe's fallback verdict.
	Resolve(recipe string) (*inspection.Recipe, inspection.ModelRef, error)
	// Recipes returns the current revision of every recipe, sorted by name.
	Recipes() []inspection.RecipeStatus
	// Need starts loading the recipe, if it exists. It must not block.
	Need(recipe string)
}

// JobOrders tracks each station's job order, which says what recipe and production lot the station is working on.
type JobOrders interface {
	// Order returns a station's current job order, or the zero value.
	Order(line, station string) inspection.JobOrder
	// OrderAt returns the job order that was in effect when an image was taken (see inspection.OrderAt). It is called
	// for every frame.
	OrderAt(
		line, station string,
		c inspection.Capture,
		stated string,
	) (order inspection.JobOrder, orderUncertainty string)
	// Changed returns a channel that is closed when any station's job order next changes. To avoid missing a change,
	// call Changed before Order.
	Changed() <-chan struct{}
}

// Cluster reports the nodes that a camera may fail over to.
type Cluster interface {
	// Members returns this node first, followed by the other live nodes sorted by name.
	Members() []inspection.MemberStatus
	// Changed returns a channel that is closed when the list of members next changes. Changes in a member's load do not
	// count. To avoid missing a change, call Changed before Members.
	Changed() <-chan struct{}
}

// Parts reads the recorded runs of parts.
type Parts interface {
	// GetRun returns the run that a result belongs to, or ErrNotFound.
	GetRun(ctx context.Context, id inspection.ResultID) (trace.Run, error)
}

// Statistics collects answer latencies.
type Statistics interface {
	// ObserveAnswer records an answer's latency. It must not block.
	ObserveAnswer(job inspection.Job, a inspection.Answer)
}

// Stamp sets a frame's Calibration and LocalTime. It must not block. The recipe may be nil.
type Stamp func(*inspection.Frame, *inspection.Recipe)

// Config sets the limits of camera streams. server.Config documents the fields.
type Config struct {
	Node          string
	MaxFrameBytes int
	MaxPixels     int64
	Credits       int
	HelloTimeout  time.Duration
}

// Deps are the dependencies of an InspectionService.
type Deps struct {
	Pipeline   Pipeline
	Belts      Belts // If Belts is nil, every request for boxes fails.
	Catalog    Catalog
	JobOrders  JobOrders
	Modes      Modes // If Modes is nil, no station is in setup mode.
	Cluster    Cluster
	Parts      Parts
	Interlock  interlock.CheckFunc
	Statistics Statistics // may be nil
	// Recording reports whether the node can store results. It must not block.
	Recording func() readiness.RecordingStatus
	// AdmitCall returns an error if a unary call that began to arrive at the given time must not be judged; see
	// store.Journal.AdmitCall. It is nil on a standalone node.
	AdmitCall func(began time.Time) error
	Stamp     Stamp // may be nil
	Cameras   *cameras.Registry
	// Stations tracks the stations at which a PLC announces each part. It may be nil if there are none.
	Stations     *arming.Stations
	SharedMemory *shm.Server // If SharedMemory is nil, cameras can send images only over gRPC.
	Credits      Credits     // If Credits is nil, every stream keeps Config.Credits.
	Budget       *Budget
	Drain        *transport.Drain
	Errors       *apierror.Reporter
	Log          *slog.Logger
}

// InspectionService serves the streams of cameras, and unary calls that inspect one image.
type InspectionService struct {
	assayv1.UnsafeInspectionServiceServer
	cfg     Config
	deps    Deps
	metrics *metrics
	repeats *frozen.History
	// callRepeats is like repeats, but for unary calls. Each call is a session of its own, so in a shared History the
	// calls would evict the streams' sessions.
	callRepeats *frozen.History
	callBuffers mem.BufferPool // callBuffers provides the memory for the requests of unary calls.

	streams  atomic.Int64 // number of open streams that have sent Hello
	inFlight atomic.Int64 // inFlight counts the frames that have not been answered yet.

	// reportSlots is a semaphore shared by all streams. It limits how many camera reports (of fallback verdicts or
	// dropped frames) are written at once.
	reportSlots chan struct{}
	// rangeSlot is a semaphore that allows only one range of dropped frames to be written at a time.
	rangeSlot chan struct{}
}

// NewInspectionService returns an InspectionService, and registers its metrics with reg.
func NewInspectionService(cfg Config, deps Deps, reg prometheus.Registerer) *InspectionService {
	return &InspectionService{
		cfg:         cfg,
		deps:        deps,
		metrics:     newMetrics(reg),
		repeats:     frozen.NewHistory(),
		callRepeats: frozen.NewHistory(),
		callBuffers: proto.NewImagePool(),
		reportSlots: make(chan struct{}, maxNodeReports),
		rangeSlot:   make(chan struct{}, 1),
	}
}

// Register adds the service to the gRPC server, and its route to the HTTP server.
func (s *InspectionService) Register(server grpc.ServiceRegistrar, mux transport.Router) {
	server.RegisterService(withUnreadRequests(assayv1.InspectionService_ServiceDesc), s)
	mux.HandleFunc("POST /v1/inspect", s.serveInspect)
}

// OpenStreams returns how many cameras are connected.
func (s *InspectionService) OpenStreams() int64 { return s.streams.Load() }

// FramesInFlight returns how many frames have no answer yet.
func (s *InspectionService) FramesInFlight() int64 { return s.inFlight.Load() }

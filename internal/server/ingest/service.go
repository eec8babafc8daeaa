package ingest

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/frozen"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/cameras"
	"github.com/assay-vision/assay/internal/server/transport"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/proto/shm"
)

// Pipeline judges and records frames; see package pipeline. Each ctx is the stream's: cancelling it ends the wait,
// never an accepted job.
type Pipeline interface {
	// Inspect answers in time whatever happens to the job. A nil job.Recipe means that the node has none of that name,
	// and an image may have failed Validate: both have an identity and are recorded as UNDETERMINED. An error means
	// that there is no answer and nothing was recorded. The image bytes are lent for the call; take a reference to keep
	// them.
	Inspect(ctx context.Context, job inspection.Job) (inspection.Answer, error)
	// Announce records a fallback verdict that the camera signalled; nil means that it is on disk.
	Announce(ctx context.Context, key inspection.FrameKey, a inspection.Announcement, simulated bool) error
	// Drop records frames that the camera dropped; nil means that it is on disk.
	Drop(ctx context.Context, d inspection.Drop) error
}

// Catalog provides the node's recipes. Returned values are read-only.
type Catalog interface {
	// Resolve returns a recipe's current revision and the model version that it names now. ErrUnknownRecipe comes with
	// a nil recipe. Any other error (ErrUnknownModel, ErrNotReady) comes with the recipe, whose fallback then answers.
	Resolve(recipe string) (*inspection.Recipe, inspection.ModelRef, error)
	// Recipes returns every recipe at its current revision, by name.
	Recipes() []inspection.RecipeStatus
	// Need has a recipe loaded, if it is known. It must not wait.
	Need(recipe string)
}

// JobOrders tracks each station's job order.
type JobOrders interface {
	// Order returns a station's current job order, or the zero value.
	Order(line, station string) inspection.JobOrder
	// OrderAt returns the order in effect when an image was taken, see inspection.OrderAt. It is called for every
	// frame.
	OrderAt(
		line, station string,
		c inspection.Capture,
		stated string,
	) (order inspection.JobOrder, orderUncertainty string)
	// Changed returns a channel that is closed at the next change of any order. Call it before Order.
	Changed() <-chan struct{}
}

// Cluster reports the nodes that a camera may fail over to.
type Cluster interface {
	// Members returns this node, then the others that are alive, by name.
	Members() []inspection.MemberStatus
	// Changed returns a channel that is closed at the next change of the members, other than their load. Call it before
	// Members.
	Changed() <-chan struct{}
}

// Statistics counts answer times.
type Statistics interface {
	// ObserveAnswer counts an answer's time. It must not wait.
	ObserveAnswer(job inspection.Job, a inspection.Answer)
}

// Stamp sets the Calibration and the LocalTime of a frame. It must not wait. The recipe may be nil.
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
	Pipeline     Pipeline
	Catalog      Catalog
	JobOrders    JobOrders
	Modes        Modes // nil: no station is in setup mode
	Cluster      Cluster
	Statistics   Statistics                       // may be nil
	Recording    func() readiness.RecordingStatus // must not wait
	Stamp        Stamp                            // may be nil
	Cameras      *cameras.Registry
	Stations     *arming.Stations // nil: no station is armed
	SharedMemory *shm.Server      // nil: images come by gRPC only
	Budget       *Budget
	Drain        *transport.Drain
	Errors       *apierror.Reporter
	Log          *slog.Logger
}

// InspectionService serves the streams of cameras.
type InspectionService struct {
	assayv1.UnsafeInspectionServiceServer
	cfg     Config
	deps    Deps
	metrics *metrics
	repeats *frozen.History

	streams  atomic.Int64 // open ones that sent Hello
	inFlight atomic.Int64 // frames without an answer

	reportSlots chan struct{} // semaphore for the Announced and Dropped messages of all streams that are being recorded
	rangeSlot   chan struct{} // the same for a Dropped of several frames
}

// NewInspectionService returns a service whose metrics are in reg.
func NewInspectionService(cfg Config, deps Deps, reg prometheus.Registerer) *InspectionService {
	return &InspectionService{
		cfg:         cfg,
		deps:        deps,
		metrics:     newMetrics(reg),
		repeats:     frozen.NewHistory(),
		reportSlots: make(chan struct{}, maxNodeReports),
		rangeSlot:   make(chan struct{}, 1),
	}
}

// Register adds the service.
func (s *InspectionService) Register(server grpc.ServiceRegistrar, _ transport.Router) {
	assayv1.RegisterInspectionServiceServer(server, s)
}

// OpenStreams returns how many cameras are connected.
func (s *InspectionService) OpenStreams() int64 { return s.streams.Load() }

// FramesInFlight returns how many frames have no answer yet.
func (s *InspectionService) FramesInFlight() int64 { return s.inFlight.Load() }

package server

import (
	"context"
	"net/http"
	"net/http/pprof"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/apidocs"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/ingest"
	"github.com/assay-vision/assay/internal/server/oip"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto/shm"
)

// service is a gRPC service with its HTTP routes. Either may be missing.
type service interface {
	Register(grpc.ServiceRegistrar, transport.Router)
}

// wiring builds the services, and gives each what it needs. It lives only while New runs.
type wiring struct {
	cfg       Config
	deps      Deps
	endpoints api.Endpoints
	shared    *shm.Server
	drain     *transport.Drain
	errs      *apierror.Reporter
	viewer    *api.Viewer
	waiting   *api.WaitingBoards
	readiness *api.Readiness
	agents    *api.AgentService // set by services
}

// services returns all services but the Open Inference Protocol.
func (w *wiring) services() []service {
	budget := ingest.NewBudget(w.cfg.InFlightBytes, w.deps.Registerer)
	frames := w.inspectionService(budget)
	models := &api.ModelService{
		Behind:   w.deps.NodesBehind,
		Catalog:  w.deps.Catalog,
		Versions: w.deps.Versions,
		Errors:   w.errs,
		Log:      w.deps.Log,

		MaxUploadBytes: w.cfg.MaxModelBytes,
	}
	jobs := &api.JobService{
		JobOrders: w.deps.JobOrders,
		Catalog:   w.deps.Catalog,
		Cameras:   w.deps.Cameras,
	}
	w.agents = &api.AgentService{
		Node:    w.cfg.Node,
		Cluster: w.deps.Cluster,
		Connect: w.deps.Stations.Connect,
		InSetup: w.deps.InSetup,
		Audit:   w.deps.Audit,
		Drain:   w.drain,
		Errors:  w.errs,
	}

	all := []service{
		frames,
		models,
		jobs,
		&api.StationService{
			Router:  new(w.deps.Stations),
			Modbus:  w.deps.Modbus,
			Cluster: w.deps.Cluster,
			Drain:   w.drain,
			Errors:  w.errs,
		},
		w.agents,
		&api.ConveyorService{Waiting: w.waiting},
	}
	if w.deps.Directory != nil {
		all = append(all, &api.SetupService{
			Stations:  w.deps.Directory,
			JobOrders: w.deps.JobOrders,
			Router:    new(w.deps.Stations),
		})
	}
	if w.deps.PeerEngine != nil {
		deps := ingest.PeerDeps{
			Writer: w.deps.PeerWriter,
			Engine: w.deps.PeerEngine,
			Models: w.deps.PeerModels,
			State:  w.deps.PeerState,
			Budget: budget,
			Drain:  w.drain,
			Errors: w.errs,
		}
		all = append(all, ingest.NewPeerService(w.cfg.Node, deps, w.deps.Registerer))
	}
	return slices.Concat(all, w.recipeServices(jobs), w.recordServices(), w.adminServices(frames))
}

func (w *wiring) inspectionService(budget *ingest.Budget) *ingest.InspectionService {
	cfg := ingest.Config{
		Node:          w.cfg.Node,
		MaxFrameBytes: w.cfg.MaxFrameBytes,
		MaxPixels:     w.cfg.MaxPixels,
		Credits:       w.cfg.Credits,
		HelloTimeout:  w.cfg.HelloTimeout,
	}
	deps := ingest.Deps{
		Pipeline:     w.deps.Pipeline,
		Catalog:      w.deps.Catalog,
		JobOrders:    w.deps.JobOrders,
		Cluster:      w.deps.Cluster,
		Modes:        w.deps.Modes,
		Statistics:   w.deps.Statistics,
		Recording:    w.deps.Recording,
		Cameras:      w.deps.Cameras,
		Stations:     w.deps.Stations.Stations,
		SharedMemory: w.shared,
		Budget:       budget,
		Drain:        w.drain,
		Errors:       w.errs,
		Log:          w.deps.Log,
	}
	return ingest.NewInspectionService(cfg, deps, w.deps.Registerer)
}

// recipeServices show, teach and tune recipes.
func (w *wiring) recipeServices(jobs *api.JobService) []service {
	all := []service{
		&api.RecipeService{
			Behind:  w.deps.NodesBehind,
			Catalog: w.deps.Catalog,
			Viewer:  w.viewer,
			Drain:   w.drain,
			Errors:  w.errs,
		},
	}
	if w.deps.Drafts != nil {
		all = append(all, &api.DraftService{
			Behind:   w.deps.NodesBehind,
			Drafts:   w.deps.Drafts,
			Versions: w.deps.Versions,
			Drain:    w.drain,
			Errors:   w.errs,
		})
	}
	if w.deps.Replays != nil {
		all = append(all, &api.ReplayService{
			Replays:   w.deps.Replays,
			Viewer:    w.viewer,
			Drain:     w.drain,
			Errors:    w.errs,
			MaxPixels: w.cfg.MaxPixels,
		})
	}
	if w.deps.Products != nil {
		all = append(all, &api.ProductService{
			Behind:        w.deps.NodesBehind,
			Products:      w.deps.Products,
			Jobs:          jobs,
			MaxImageBytes: int64(w.cfg.MaxFrameBytes),
			Drain:         w.drain,
			Errors:        w.errs,
		})
	}
	if w.deps.Trials != nil {
		all = append(all, &api.TrialService{
			Trials:        w.deps.Trials,
			MaxImageBytes: int64(w.cfg.MaxFrameBytes),
			Drain:         w.drain,
			Errors:        w.errs,
		})
	}
	if w.deps.TestSets != nil {
		all = append(all, &api.TestSetService{
			Sets:          w.deps.TestSets,
			Catalog:       w.deps.Catalog,
			MaxImageBytes: int64(w.cfg.MaxFrameBytes),
			MaxPixels:     w.cfg.MaxPixels,
			Viewer:        w.viewer,
			Drain:         w.drain,
			Errors:        w.errs,
		})
	}
	if w.deps.Thresholds != nil {
		all = append(all, &api.ThresholdService{
			Behind:     w.deps.NodesBehind,
			Thresholds: w.deps.Thresholds,
			Drain:      w.drain,
		})
	}
	return all
}

// recordServices serve results and parts.
func (w *wiring) recordServices() []service {
	all := []service{
		&api.ResultService{
			Node:      w.cfg.Node,
			Results:   w.deps.Results,
			Images:    w.deps.Images,
			MaxPixels: w.cfg.MaxPixels,
			Taught:    w.deps.Taught,
			Catalog:   w.deps.Catalog,
			Viewer:    w.viewer,
			Drain:     w.drain,
			Errors:    w.errs,
		},
		&api.PartService{
			Parts:          w.deps.Parts,
			Details:        w.deps.Details,
			Results:        w.deps.Results,
			Catalog:        w.deps.Catalog,
			Deliveries:     w.deps.Deliveries,
			RestoreWaivers: w.deps.RestoreWaivers,
			Drain:          w.drain,
			Errors:         w.errs,
			Audit:          w.deps.Audit,
			Log:            w.deps.Log,
		},
		&api.StatsService{
			Statistics: w.deps.Statistics,
			Calendar:   w.deps.Calendar,
			Errors:     w.errs,
		},
	}
	if w.deps.Queue != nil {
		all = append(all, &api.QueueService{
			Node:      w.cfg.Node,
			Queue:     w.deps.Queue,
			Results:   w.deps.Results,
			Readiness: w.readiness,
			Drain:     w.drain,
			Errors:    w.errs,
			Log:       w.deps.Log,
		})
	}
	if w.deps.Challenges != nil {
		all = append(all, &api.ChallengeService{Challenges: w.deps.Challenges})
	}
	if w.deps.Containments != nil {
		all = append(all, &api.ContainmentService{Containments: w.deps.Containments})
	}
	if w.deps.Exporter != nil {
		all = append(all, &api.ExportService{
			Exporter: w.deps.Exporter,
			Drain:    w.drain,
			Errors:   w.errs,
		})
	}
	return all
}

// adminServices monitor and administer the node.
func (w *wiring) adminServices(load api.CameraLoad) []service {
	members := &api.ClusterService{
		Cluster: w.deps.Cluster,
		Leases:  w.deps.Leases,
		Audit:   w.deps.Audit,
	}
	all := []service{
		&api.HealthService{
			Readiness:    w.readiness,
			Catalog:      w.deps.Catalog,
			Started:      w.deps.Started,
			PollInterval: w.cfg.PollInterval,
			Drain:        w.drain,
			Errors:       w.errs,
		},
		&api.NodeService{
			Node:      w.cfg.Node,
			Started:   time.Now(),
			Readiness: w.readiness,
			Load:      load,
			Stations:  w.deps.Stations.Stations,
			Alarms:    w.deps.Alarms,
			Members:   members,
			Peers:     w.deps.Cluster,
		},
		&api.AlarmService{Alarms: w.deps.Alarms},
		members,
		&api.AccessService{
			Credentials: w.deps.Access,
			Node:        w.cfg.Node,
			Cluster:     w.deps.Cluster,
			Endpoints:   w.endpoints,
			Audit:       w.deps.Audit,
		},
		&api.CertificateService{
			Issuer: w.deps.Certificates,
			Audit:  w.deps.Audit,
		},
		&api.AuditService{Log: w.deps.Audit, Drain: w.drain, Errors: w.errs},
	}
	if w.deps.Settings != nil {
		all = append(all, &api.SettingsService{Settings: w.deps.Settings, Behind: w.deps.NodesBehind})
	}
	return all
}

func (w *wiring) inferenceService() *oip.Service {
	readiness := w.readiness
	return &oip.Service{
		Models: w.deps.Served,
		Version: func(ctx context.Context) string {
			return readiness.Status(ctx).Version
		},
		MaxRequestBytes:  int64(w.cfg.MaxFrameBytes),
		MaxInFlightBytes: w.cfg.InFlightBytes,
		Drain:            w.drain,
		Errors:           w.errs,
	}
}

// routeBuiltins adds the routes that belong to no service: metrics, the pages and the profiler.
func (w *wiring) routeBuiltins(mux *router) {
	readiness := prometheus.NewRegistry()
	readiness.MustRegister(api.ReadinessCollector{Readiness: w.readiness, Catalog: w.deps.Catalog})
	mux.Handle(
		"GET /metrics",
		promhttp.HandlerFor(prometheus.Gatherers{w.deps.Gatherer, readiness}, promhttp.HandlerOpts{
			ErrorHandling: promhttp.ContinueOnError, // a broken disk must not hide the metrics that report it
		}),
	)

	mux.HandleFunc("GET /openapi.yaml", apidocs.ServeDescription)
	mux.HandleFunc("GET /docs/", apidocs.ServePage)
	if w.deps.Page != nil {
		mux.Handle("GET /", withPagePolicy(w.deps.Page))
		mux.Handle("GET /v1/", http.NotFoundHandler()) // unknown API paths must not serve the page
	}
	if w.cfg.Pprof {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index) // and every profile that has a name
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
}

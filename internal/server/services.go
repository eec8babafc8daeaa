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
	"github.com/assay-vision/assay/internal/server/ingest"
	"github.com/assay-vision/assay/internal/server/oip"
	"github.com/assay-vision/assay/internal/server/transport"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/proto/shm"
)

// service is a part of the API that registers gRPC methods, HTTP routes or both.
type service interface {
	Register(grpc.ServiceRegistrar, transport.Router)
}

// wiring builds the services and passes them their dependencies. It is used only while New runs.
type wiring struct {
	api.Host // Host starts out incomplete. The method wiring.services sets its remaining fields.

	cfg       Config
	deps      Deps
	endpoints api.Endpoints
	shared    *shm.Server
	waiting   *api.WaitingBoards
	readiness *api.Readiness
	agents    *api.AgentService // agents is set by the method wiring.services.
}

// services builds and returns the API services. The Open Inference Protocol service is built separately, by
// inferenceService.
func (w *wiring) services() []service {
	budget := ingest.NewBudget(w.cfg.InFlightBytes, w.deps.Metrics)
	frames := w.inspectionService(budget)
	models := &api.ModelService{
		Env:            w.Env,
		Catalog:        w.deps.Catalog,
		Versions:       w.deps.Versions,
		Log:            w.deps.Log,
		MaxUploadBytes: w.cfg.MaxModelBytes,
	}
	w.Jobs = &api.JobService{
		JobOrders: w.deps.JobOrders,
		Catalog:   w.deps.Catalog,
		Cameras:   w.deps.Cameras,
	}
	w.agents = &api.AgentService{
		Env:     w.Env,
		Node:    w.cfg.Node,
		Cluster: w.deps.Cluster,
		Connect: w.deps.Stations.Connect,
	}

	if w.deps.Modes != nil {
		w.agents.InSetup = w.deps.Modes.InSetup
	}
	all := []service{
		frames,
		models,
		w.Jobs,
		&api.RecipeService{Env: w.Env, Catalog: w.Catalog},
		&api.StationService{
			Env:     w.Env,
			Router:  new(w.deps.Stations),
			Modbus:  w.deps.Modbus,
			Cluster: w.deps.Cluster,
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
			Models: w.deps.Versions,
			State:  w.deps.PeerState,
			Budget: budget,
			Drain:  w.Drain,
			Errors: w.Errors,
		}
		all = append(all, ingest.NewPeerService(w.cfg.Node, deps, w.deps.Metrics))
	}
	return slices.Concat(all, w.recordServices(), w.adminServices(frames))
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
		Parts:        w.deps.Stored,
		Interlock:    w.deps.Interlock,
		Modes:        w.deps.Modes,
		Statistics:   w.deps.Statistics,
		Recording:    w.deps.Recording,
		AdmitCall:    w.deps.AdmitCall,
		Cameras:      w.deps.Cameras,
		Stations:     w.deps.Stations.Stations,
		SharedMemory: w.shared,
		Credits:      w.deps.Credits,
		Stamp:        w.deps.Stamp,
		Belts:        w.deps.Belts,
		Budget:       budget,
		Drain:        w.Drain,
		Errors:       w.Errors,
		Log:          w.deps.Log,
	}
	return ingest.NewInspectionService(cfg, deps, w.deps.Metrics)
}

// recordServices returns the services for results and parts.
func (w *wiring) recordServices() []service {
	w.Record = &api.ResultService{
		Env:     w.Env,
		Node:    w.cfg.Node,
		Results: w.deps.Results,
		Images:  w.deps.Images,
		Catalog: w.deps.Catalog,
	}
	all := []service{
		w.Record,
		&api.PartService{
			Env:       w.Env,
			Parts:     w.deps.Parts,
			Interlock: w.deps.Interlock,
			Details:   w.deps.Details,
			Results:   w.deps.Stored,
			Catalog:   w.deps.Catalog,
			Log:       w.deps.Log,
		},
		&api.StatsService{Env: w.Env, Statistics: w.deps.Statistics, Calendar: w.deps.Calendar},
	}
	if w.deps.Queue != nil {
		all = append(all, &api.QueueService{
			Env:       w.Env,
			Node:      w.cfg.Node,
			Queue:     w.deps.Queue,
			Results:   w.deps.Results,
			Readiness: w.readiness,
			Log:       w.deps.Log,
		})
	}
	if w.deps.Challenges != nil {
		all = append(all, &api.ChallengeService{Challenges: w.deps.Challenges})
	}
	if w.deps.Exporter != nil {
		all = append(all, &api.ExportService{Env: w.Env, Exporter: w.deps.Exporter})
	}
	return all
}

// adminServices returns the services that monitor and administer the node.
func (w *wiring) adminServices(load api.CameraLoad) []service {
	members := &api.ClusterService{Env: w.Env, Cluster: w.deps.Cluster, Leases: w.deps.Leases}
	w.Node = &api.NodeService{
		Node:      w.cfg.Node,
		Started:   time.Now(),
		Readiness: w.readiness,
		Load:      load,
		Stations:  w.deps.Stations.Stations,
		// Report no alarms by default. An api.Feature may replace this function.
		Alarms:  func(context.Context) []*assayv1.Alarm { return nil },
		Members: members,
		Peers:   w.deps.Cluster,
	}
	all := []service{
		&api.HealthService{
			Env:          w.Env,
			Readiness:    w.readiness,
			Catalog:      w.deps.Catalog,
			Started:      w.deps.Started,
			PollInterval: w.cfg.PollInterval,
		},
		w.Node,
		members,
		&api.AccessService{
			Env:         w.Env,
			Credentials: w.deps.Access,
			Node:        w.cfg.Node,
			Cluster:     w.deps.Cluster,
			Endpoints:   w.endpoints,
		},
		&api.CertificateService{Env: w.Env, Issuer: w.deps.Certificates},
		&api.AuditService{Env: w.Env, Log: w.deps.Audit},
	}
	if w.deps.Settings != nil {
		all = append(all, &api.SettingsService{Env: w.Env, Settings: w.deps.Settings})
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
		Drain:            w.Drain,
		Errors:           w.Errors,
	}
}

// routeBuiltins adds the routes that belong to no service: metrics, the pages and the profiler.
func (w *wiring) routeBuiltins(mux *router) {
	readiness := prometheus.NewRegistry()
	readiness.MustRegister(api.ReadinessCollector{Readiness: w.readiness, Catalog: w.deps.Catalog})
	mux.Handle(
		"GET /metrics",
		promhttp.HandlerFor(prometheus.Gatherers{w.deps.Metrics, readiness}, promhttp.HandlerOpts{
			// Serve the remaining metrics if one collector fails. Otherwise a broken disk could hide the metrics that
			// reveal the failure.
			ErrorHandling: promhttp.ContinueOnError,
		}),
	)

	mux.HandleFunc("GET /openapi.yaml", apidocs.ServeDescription)
	mux.HandleFunc("GET /docs/", apidocs.ServePage)
	if w.deps.Page != nil {
		mux.Handle("GET /", withPagePolicy(w.deps.Page))
		// Answer unknown API paths with 404 instead of the web console.
		mux.Handle("GET /v1/", http.NotFoundHandler())
	}
	if w.cfg.Pprof {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index) // also serves named profiles, such as heap
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
}

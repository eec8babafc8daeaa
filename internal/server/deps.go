package server

import (
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/line/control"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/cameras"
	"github.com/assay-vision/assay/internal/server/ingest"
	"github.com/assay-vision/assay/internal/server/oip"
)

// Catalog provides the node's recipes and models.
type Catalog interface {
	ingest.Catalog
	api.RecipeCatalog
	api.ModelCatalog
	// Fresh reports whether no recipe has ever been created. It must not block.
	Fresh() bool
}

// Versions manages model versions and serves them to other nodes.
type Versions interface {
	api.Versions
	ingest.Models
}

// Modes reports which stations are in setup mode.
type Modes interface {
	ingest.Modes
	InSetup(line, station string) bool // InSetup reports whether a station is in setup mode. It must not block.
}

// JobOrders tracks which recipe and production lot each station is working on.
type JobOrders interface {
	ingest.JobOrders
	api.JobOrders
}

// Cluster reports cluster membership.
type Cluster interface {
	ingest.Cluster
	api.Cluster
	api.Directory
	api.Peers
}

// Stored reads results and runs.
type Stored interface {
	api.Results
	api.Parts
}

// Statistics keeps production statistics.
type Statistics interface {
	ingest.Statistics
	api.Statistics
}

// Access authenticates callers and manages their credentials.
type Access interface {
	Authenticator
	api.Credentials
}

// Certificates provides the node's TLS identity and issues client certificates.
type Certificates interface {
	TLSProvider
	api.Issuer
}

// Deps contains the dependencies that New passes to the services. A field is optional if its comment says that it can
// be nil. Page, Log and Metrics are optional too, and Certificates is needed only for TLS.
type Deps struct {
	// The following fields are used to receive and inspect frames.
	Pipeline   ingest.Pipeline
	Belts      ingest.Belts      // Belts serves the cameras over a belt. It may be nil.
	Stamp      ingest.Stamp      // Stamp sets each frame's calibration and local time. It may be nil.
	Credits    ingest.Credits    // If Credits is nil, every stream keeps Config.Credits.
	PeerEngine ingest.Engine     // nil if this node accepts no frames from other nodes
	PeerWriter ingest.PeerWriter // nil if this node stores no results on behalf of other nodes
	// PeerState lets other nodes query this node's in-memory state. It is required if PeerEngine is set.
	PeerState ingest.PeerState

	NodesBehind api.NodesBehind
	Cameras     *cameras.Registry // if nil, the server creates its own registry
	// Stations routes a PLC's inspection requests to the right station. The zero value disables such requests.
	Stations  control.Router
	Modbus    api.ModbusServer // handles Modbus requests that other nodes forward; may be nil
	JobOrders JobOrders
	Modes     Modes                // If Modes is nil, no station is in setup mode.
	Directory api.StationDirectory // Directory lists the stations. If it is nil, the SetupService is disabled.

	// Recipes and models.
	Catalog  Catalog
	Versions Versions
	// Served provides the models for the Open Inference Protocol API. If it is nil, that API is disabled.
	Served oip.Models

	Settings api.Settings // If Settings is nil, the API for plant-wide settings is disabled.

	// The following fields give access to recorded inspections.
	Results api.Results
	Images  api.Images
	Parts   api.Parts
	// Stored is like Results and Parts, but need not say whether a part is stopped, which takes further queries. The
	// interlock and the cameras' calls read from it. If it is nil, they read from Results and Parts.
	Stored    Stored
	Interlock interlock.CheckFunc
	Details   api.PartDetails // If Details is nil, parts are returned without details such as their defects.
	// Queue contains the results that await an operator's review. If it is nil, operators cannot claim results or
	// decide in bulk, and the event stream is disabled.
	Queue      api.Queue
	Exporter   api.Exporter // If Exporter is nil, the export API is disabled.
	Statistics Statistics   // may be nil
	// Calendar returns the time zone and work shifts for statistics. Nil means UTC, with one shift a day.
	Calendar func() stats.Calendar

	// Challenges manages the challenges. If it is nil, the ChallengeService is disabled.
	Challenges api.Challenges

	// The following fields report the health of the node and the cluster.
	Status api.Status
	// Started answers /startedz and must not block. If it is nil, the node is always reported as started.
	Started func() bool
	// Recording reports whether the node can store results. It must not block. If it is nil, storing is assumed to
	// work.
	Recording func() readiness.RecordingStatus
	// AdmitCall refuses unary calls while a node of a cluster has no lease. It must not block, and may be nil.
	AdmitCall func(began time.Time) error
	// ReadyFlags returns the readiness of the stations in use, and must not block. It may be nil.
	ReadyFlags func() []readiness.StationStatus
	// Cluster is required even on a standalone node, which counts as a cluster with one member.
	Cluster Cluster
	// Leases reports which nodes may have results that have not reached the shared database yet. It may be nil.
	Leases api.Leases

	// The following fields provide authentication, auditing and TLS.
	Access Access
	// AwaitsTakeover reports whether the node was restored and has not taken over, so that credentials may only read
	// and inspect. It must not block, and may be nil.
	AwaitsTakeover func() bool
	// FirstAdmin handles the one-time link that creates the first account. If it is nil, there is no such link.
	FirstAdmin *access.FirstAdmin
	Audit      Audit
	// SSOGroups returns the setting sso.groups, which maps single sign-on groups to roles. It is required if
	// Config.Proxy.Networks is set.
	SSOGroups    func() []access.Group
	Certificates Certificates
	// LocalPeers lets other nodes use TLS on an otherwise plain-text loopback gRPC port. It may be nil.
	LocalPeers TLSProvider

	Page    http.Handler // serves every path outside the API
	Log     *slog.Logger
	Metrics *prometheus.Registry // Metrics is the registry that is served at /metrics.
}

// validate returns an error for the first required dependency that is missing.
func (d *Deps) validate() error {
	for _, dep := range [...]struct {
		name    string
		missing bool
	}{
		{"Pipeline", d.Pipeline == nil},
		{"Catalog", d.Catalog == nil},
		{"Versions", d.Versions == nil},
		{"Results", d.Results == nil},
		{"Parts", d.Parts == nil},
		{"Interlock", d.Interlock == nil},
		{"JobOrders", d.JobOrders == nil},
		{"Images", d.Images == nil},
		{"Status", d.Status == nil},
		{"Cluster", d.Cluster == nil},
		{"Access", d.Access == nil},
		{"Audit", d.Audit == nil},
	} {
		if dep.missing {
			return fmt.Errorf("%w: server.Deps.%s is nil: fill it in", inspection.ErrInvalid, dep.name)
		}
	}
	return nil
}

func (d *Deps) applyDefaults() {
	if d.Cameras == nil {
		d.Cameras = cameras.NewRegistry(nil, time.Now)
	}
	if d.Recording == nil {
		d.Recording = func() readiness.RecordingStatus {
			return readiness.RecordingStatus{}
		}
	}
	if d.Started == nil {
		d.Started = func() bool { return true }
	}
	if d.AwaitsTakeover == nil {
		d.AwaitsTakeover = func() bool { return false }
	}
	if d.Calendar == nil {
		d.Calendar = func() stats.Calendar { return stats.Calendar{} }
	}
	if d.ReadyFlags == nil {
		d.ReadyFlags = func() []readiness.StationStatus { return nil }
	}
	if d.Log == nil {
		d.Log = slog.New(slog.DiscardHandler)
	}
	if d.Metrics == nil {
		d.Metrics = prometheus.NewRegistry()
	}
}

type resultsAndParts struct {
	api.Results
	api.Parts
}

// scopeToLines wraps Images, Stored, Results and Parts, so that callers can access only the production lines that their
// credential allows.
func (d *Deps) scopeToLines() {
	if d.Stored == nil {
		d.Stored = resultsAndParts{d.Results, d.Parts}
	}
	d.Images = api.ScopeImages(d.Images, d.Stored)
	d.Stored = resultsAndParts{api.ScopeResults(d.Stored), api.ScopeParts(d.Stored)}
	d.Results = api.ScopeResults(d.Results)
	d.Parts = api.ScopeParts(d.Parts)
}

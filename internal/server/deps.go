package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/server/cameras"
)

// Desk judges and records frames; see package custody. Each ctx is the stream's: cancelling it ends the wait, never an
// accepted job.
type Desk interface {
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

// Peer judges frames forwarded by other nodes. It neither records them nor forwards them again.
type Peer interface {
	inspection.Inspector
	// Prepared returns the recipe and the model that are ready here under two digests, or ErrNotReady.
	Prepared(recipe, model string) (*inspection.Recipe, inspection.ModelRef, error)
	// Forecast estimates the latency of a frame that arrives now.
	Forecast(job inspection.Job) inspection.Forecast
}

// Catalog provides the node's recipes and models. Returned values are read-only.
type Catalog interface {
	// Resolve returns a recipe's current revision and the model version that it names now. ErrUnknownRecipe comes with
	// a nil recipe. Any other error (ErrUnknownModel, ErrNotReady) comes with the recipe, whose fallback then answers.
	Resolve(recipe string) (*inspection.Recipe, inspection.ModelRef, error)
	// Recipes returns every recipe at its current revision, by name.
	Recipes() []inspection.RecipeStatus
	// Problems lists the rejected files in the recipe directory, each with the reason.
	Problems() []string
	// Recipe returns one revision and its text as imported; revision 0 is the current one. ErrNotFound or
	// ErrUnknownRecipe.
	Recipe(ctx context.Context, name string, revision int) (inspection.RecipeStatus, string, error)
	// Template returns the image under a reference key of a revision; revision 0 is the current one. ErrNotFound or
	// ErrUnknownRecipe.
	Template(ctx context.Context, name string, revision int, key string) (inspection.Template, error)
	// Models returns every version of every model, by name and version.
	Models() []inspection.ModelStatus
	// Model returns one version and its manifest's text; an empty version is the active one. ErrNotFound or
	// ErrUnknownModel.
	Model(name, version string) (inspection.ModelStatus, string, error)
	// ProfileModel returns a version's performance profile; an empty version is the active one. It measures now if
	// there is no profile or again is set. ErrNotFound, ErrUnknownModel, or ErrOverloaded if the node is busy.
	ProfileModel(ctx context.Context, name, version string, again bool) (inspection.ModelProfile, error)
}

// Versions uploads, activates and removes model versions. by.Model and by.To name the target; By, Peer and Reason go
// into the audit trail. For errors see proto/assay/v1/models.proto.
type Versions interface {
	// BeginUpload starts the upload of a version.
	BeginUpload(name, version string) (inspection.ModelUpload, error)
	// Activate makes by.To the active version; changed is false if it had already been activated. ctx ends the attempt.
	Activate(ctx context.Context, by inspection.Activation) (done inspection.Activation, changed bool, err error)
	// Rollback activates the version that was active before.
	Rollback(ctx context.Context, by inspection.Activation) (inspection.Activation, error)
	// RemoveModel removes an unused version.
	RemoveModel(ctx context.Context, name, version string) error
	// Activations returns the history of a model, or of all models for "", newest first.
	Activations(name string) []inspection.Activation
}

// Results queries results and records operator dispositions.
type Results interface {
	// Get returns one result, or ErrNotFound.
	Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error)
	// List returns a page. A cursor that is not of this query is ErrInvalid.
	List(ctx context.Context, q inspection.Query) (inspection.Page, error)
	// Dispose timestamps and records dispositions, atomically and idempotently, and returns the updated result.
	// ErrNotFound, ErrInvalid, or ErrExists if an id belongs to a different disposition.
	Dispose(
		ctx context.Context,
		id inspection.ResultID,
		dispositions ...inspection.Disposition,
	) (inspection.Result, error)
	// Watch calls send for every change after a cursor ("": from now on, "0": from the beginning) until ctx ends or
	// send fails. A watcher that lags too far ends with ErrOverloaded, a cursor that cannot be read with ErrInvalid.
	// The query's page and order do not matter.
	Watch(
		ctx context.Context,
		after string,
		q inspection.Query,
		send func(r inspection.Result, cursor string) error,
	) error
}

// Parts queries parts, and records late serials and dispositions.
type Parts interface {
	// Part returns the part that a frame belongs to, by the frame's result id, or ErrNotFound.
	Part(ctx context.Context, id inspection.ResultID) (inspection.Part, error)
	// LatestRun returns the run of a serial at a station that counts, as it is committed now, or ErrNotFound.
	// ErrNotReady where another node may know a later one and does not answer.
	LatestRun(ctx context.Context, line, station, serial string) (inspection.Part, error)
	// ListParts returns a page. A cursor that is not of this query is ErrInvalid.
	ListParts(ctx context.Context, q inspection.PartQuery) (inspection.PartPage, error)
	// PartsAfter returns the parts that changed after a cursor, in the order of their changes, and the cursor to resume
	// from. It waits up to c.Wait for the first change.
	PartsAfter(ctx context.Context, c inspection.PartChanges, q inspection.PartQuery) (inspection.PartPage, error)
	// SetSerial sets the serial of a part that was measured without one. ErrNotFound, or ErrExists where it has another
	// one.
	SetSerial(ctx context.Context, id inspection.ResultID, serial string) (inspection.Part, error)
	// RecordPartDispositions applies Results.Dispose to each frame of a part.
	DisposePart(
		ctx context.Context,
		id inspection.ResultID,
		dispositions ...inspection.Disposition,
	) (inspection.Part, error)
	// Repair records a repair on the given lines, or on all, and returns the runs that decide at the stations
	// concerned. ErrInvalid, ErrNotFound for a serial without a run, or ErrExists if its id belongs to a different
	// repair.
	Repair(ctx context.Context, r inspection.Repair, lines ...string) ([]inspection.Part, error)
}

// JobOrders tracks each station's job order.
type JobOrders interface {
	// Order returns a station's current job order, or the zero value.
	Order(line, station string) inspection.JobOrder
	// OrderAt returns the order in effect when an image was taken, see inspection.OrderAt. It is called for every
	// frame.
	OrderAt(line, station string, c inspection.Capture, stated string) (order inspection.JobOrder, doubt string)
	// Changed returns a channel that is closed at the next change of any order. Call it before Order.
	Changed() <-chan struct{}
	// SetOrder records a job order and applies it.
	SetOrder(ctx context.Context, o inspection.JobOrder) (inspection.JobOrder, error)
	// OrdersOf returns the job orders of a station, the latest first, at most limit.
	OrdersOf(ctx context.Context, line, station string, limit int) ([]inspection.JobOrder, error)
}

// Deliveries reports on consumers and replays them.
type Deliveries interface {
	Deliveries(ctx context.Context) ([]inspection.DeliveryStatus, error)
	// Replay resends the parts with a frame at or after from. ErrNotFound for an unknown consumer.
	Replay(ctx context.Context, name string, from time.Time) error
}

// Images opens the images of results.
type Images interface {
	// Open returns the bytes as received. ErrNotFound when there are none: for a known result, the info's State then
	// shows whether the image is pending or gone.
	Open(ctx context.Context, id inspection.ResultID) (io.ReadSeekCloser, inspection.ImageInfo, error)
}

// Status reports the node's health.
type Status interface {
	Status(ctx context.Context) inspection.NodeStatus
}

// Cluster reports cluster membership.
type Cluster interface {
	// Members returns this node, then the others that are alive, by name.
	Members() []inspection.MemberStatus
	// Changed returns a channel that is closed at the next change of the members, other than their load. Call it before
	// Members.
	Changed() <-chan struct{}
	// Warnings lists membership problems, each with its remedy.
	Warnings() []string
	// Admission returns what a new node needs to join. ErrRefused on a standalone node.
	Admission() (inspection.JoinSecrets, error)
	// Compare returns each member's ready recipes, such as "board by pcb-pair@2", and the differences between members,
	// each with its remedy.
	Compare(ctx context.Context) (ready map[string][]string, differences []string)
}

// Access authenticates callers and manages their credentials; see package access.
type Access interface {
	// Identify returns a key's principal, and a context that is cancelled with a cause when the key expires or is
	// revoked. ErrUnauthenticated for an unknown key.
	Identify(key string) (access.Principal, context.Context, error)
	// Create makes a key and returns it. ErrExists where its name has one, ErrInvalid.
	Create(ctx context.Context, by string, p access.Principal, expires time.Time) (string, error)
	// Revoke revokes a key and cancels the calls that use it. ErrNotFound.
	Revoke(ctx context.Context, by, name string) error
	// Keys returns all keys by name, without their secrets.
	Keys() []access.Key
	// LogIn returns the token of a session and its principal, or ErrUnauthenticated. LogOut ends it.
	LogIn(ctx context.Context, from, name, password string) (token string, who access.Principal, err error)
	LogOut(token string)
	// Session is Identify for a session token.
	Session(token string) (access.Principal, context.Context, error)
	// AddAccount creates a login. ErrExists where the name has an account, ErrInvalid.
	AddAccount(ctx context.Context, by string, who access.Principal, password string) error
	// RemoveAccount removes an account and ends its sessions. ErrNotFound.
	RemoveAccount(ctx context.Context, by, name string) error
	// Accounts returns all accounts by name, without their secrets.
	Accounts() []access.Account
	// Invite returns a single-use join key and its expiry. Redeem consumes it by principal name, and reports whether it
	// was unused.
	Invite() (key string, expires time.Time)
	Redeem(name string) bool
}

// Certificates provides the node's TLS identity; see package certs.
type Certificates interface {
	// Server returns a TLS configuration that always uses the current certificates.
	Server() *tls.Config
	// Valid returns a context that is cancelled with a cause when the client's certificate expires or is revoked.
	Valid(state tls.ConnectionState) context.Context
	// Trust returns the CA certificates that verify this node, as PEM.
	Trust() []byte
	Issuer
}

// Deps are the server's dependencies. Certificates is needed only for TLS. Page, Log, Registerer, Gatherer and the
// fields that document nil are optional.
type Deps struct {
	Leases       Leases            // may be nil
	Cameras      *cameras.Registry // nil: a private registry
	Stations     *arming.Stations  // nil: no station is armed
	Desk         Desk
	Recording    func() inspection.RecordingStatus // must not wait; nil: the node always records
	ReadyFlags   func() []inspection.StationStatus // of the stations in use; must not wait; nil: there are none
	Catalog      Catalog
	Versions     Versions
	Products     Products   // nil: the node does not teach
	Thresholds   Thresholds // nil: no scores are shown
	Exporter     Exporter   // nil: nothing is exported
	Results      Results
	Queue        Queue        // nil: no claims, bulk decisions or event stream
	TypicalImage TypicalImage // nil: no model has one
	Parts        Parts
	Deliveries   Deliveries
	Alarms       Alarms
	Releases     Releases // nil: no part is ever held
	JobOrders    JobOrders
	Images       Images
	Statistics   Statistics // may be nil
	Calendar     stats.Calendar
	Status       Status
	Cluster      Cluster // a standalone node is a cluster of one
	Access       Access
	Certificates Certificates
	LocalPeers   Certificates // for nodes that call a plain loopback gRPC port over TLS; nil: there are none
	Page         http.Handler // serves every path outside the API
	Peer         Peer         // nil: other nodes send no frames
	Served       Served       // nil: no Open Inference Protocol
	Log          *slog.Logger
	Registerer   prometheus.Registerer
	Gatherer     prometheus.Gatherer // what /metrics shows
}

func (d *Deps) complete() error {
	if d.Cameras == nil {
		d.Cameras = cameras.NewRegistry(nil, time.Now)
	}
	for _, dep := range [...]struct {
		name    string
		missing bool
	}{
		{"Desk", d.Desk == nil},
		{"Catalog", d.Catalog == nil},
		{"Versions", d.Versions == nil},
		{"Results", d.Results == nil},
		{"Parts", d.Parts == nil},
		{"Deliveries", d.Deliveries == nil},
		{"JobOrders", d.JobOrders == nil},
		{"Images", d.Images == nil},
		{"Status", d.Status == nil},
		{"Cluster", d.Cluster == nil},
		{"Alarms", d.Alarms == nil},
		{"Access", d.Access == nil},
	} {
		if dep.missing {
			return fmt.Errorf("%w: server.Deps.%s is nil: fill it in", inspection.ErrInvalid, dep.name)
		}
	}
	all := scopedResults{d.Results}
	d.Results = all
	d.Images = scopedImages{d.Images, all}
	d.Parts = scopedParts{d.Parts}
	if d.Recording == nil {
		d.Recording = func() inspection.RecordingStatus {
			return inspection.RecordingStatus{}
		}
	}
	if d.ReadyFlags == nil {
		d.ReadyFlags = func() []inspection.StationStatus { return nil }
	}
	if d.Log == nil {
		d.Log = slog.New(slog.DiscardHandler)
	}
	if d.Registerer == nil {
		d.Registerer = prometheus.NewRegistry()
	}
	if d.Gatherer == nil {
		d.Gatherer = prometheus.NewRegistry()
	}
	return nil
}

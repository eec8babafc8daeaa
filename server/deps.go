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

	"github.com/assay-vision/assay/access"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/server/cameras"
)

// Desk takes frames into custody. The ctx of each call is the stream's: its end stops the waiting, never an accepted
// job.
type Desk interface {
	// Inspect answers in time whatever happens to the job. A nil job.Recipe means that the node has none of that name,
	// and an image may have failed Validate: both have an identity and are recorded as UNDETERMINED. An error means
	// that there is no answer and nothing was recorded. The image bytes are lent for the call; whoever needs them
	// longer takes a reference.
	Inspect(ctx context.Context, job inspection.Job) (inspection.Answer, error)
	// Announce records what the camera itself told the gate; nil means that it is on disk.
	Announce(ctx context.Context, key inspection.FrameKey, a inspection.Announcement, simulated bool) error
	// Drop records frames that the camera gave up; nil means that it is on disk.
	Drop(ctx context.Context, d inspection.Drop) error
}

// Peer serves other nodes. It judges their frames by the engine alone, because the node that sent one records it, and
// none is sent on twice.
type Peer interface {
	inspection.Inspector
	// Prepared returns the recipe and the model that are ready here under two digests, or ErrNotReady.
	Prepared(recipe, model string) (*inspection.Recipe, inspection.ModelRef, error)
	// Forecast says when a frame would be judged if it came now.
	Forecast(job inspection.Job) inspection.Forecast
}

// Catalog knows the node's recipes and models. What it returns is read-only.
type Catalog interface {
	// Resolve returns a recipe's current revision and the model version that it names now. ErrUnknownRecipe comes with
	// a nil recipe. Any other error (ErrUnknownModel, ErrNotReady) comes with the recipe, whose fallback then answers.
	Resolve(recipe string) (*inspection.Recipe, inspection.ModelRef, error)
	// Recipes returns every recipe at its current revision, by name.
	Recipes() []RecipeStatus
	// Problems returns what stands in the directory of recipes and is not taken, each with the reason.
	Problems() []string
	// Recipe returns one revision and its text as imported; revision 0 is the current one. ErrNotFound or
	// ErrUnknownRecipe.
	Recipe(ctx context.Context, name string, revision int) (RecipeStatus, string, error)
	// Template returns the picture under a reference key of a revision; revision 0 is the current one. ErrNotFound or
	// ErrUnknownRecipe.
	Template(ctx context.Context, name string, revision int, key string) (inspection.Template, error)
	// Models returns every version of every model, by name and version.
	Models() []ModelStatus
	// Model returns one version and its manifest's text; an empty version is the active one. ErrNotFound or
	// ErrUnknownModel.
	Model(name, version string) (ModelStatus, string, error)
	// ProfileModel returns how a version was measured here; an empty version is the active one. What was not measured
	// yet, or with again anything, is measured now. ErrNotFound, ErrUnknownModel, or ErrOverloaded where others need
	// the node.
	ProfileModel(ctx context.Context, name, version string, again bool) (ModelProfile, error)
}

// Versions brings model versions in, into force and out. by.Model names the model, and by.To the version where there is
// one to name; By, Peer and Reason go into the record. Errors are those of the calls on the wire, see
// proto/assay/v1/models.proto.
type Versions interface {
	// BeginUpload begins to bring in a version.
	BeginUpload(name, version string) (Upload, error)
	// Activate makes by.To the active version; changed is false where it was by record already. ctx ends the attempt.
	Activate(ctx context.Context, by Activation) (done Activation, changed bool, err error)
	// Rollback activates the version that was active before.
	Rollback(ctx context.Context, by Activation) (Activation, error)
	// RemoveModel removes a version that nobody needs.
	RemoveModel(ctx context.Context, name, version string) error
	// Activations returns the record of a model, or with "" of all, the latest first.
	Activations(name string) []Activation
}

// Upload is a version that is being brought in: its files one after another, each begun by File. Close must be called,
// and leaves nothing of what was not committed.
type Upload interface {
	io.Writer
	File(name string, size int64, sha256 string) error
	Commit() (ref inspection.ModelRef, existed bool, err error)
	Close() error
}

// Activation is one recorded change of the active version of a model.
type Activation struct {
	Model, Act, From, To, Digest string
	At                           time.Time
	By, Peer, Reason             string
}

// ModelProfile is how a model version was measured on this node, and how it runs.
type ModelProfile struct {
	Model      inspection.ModelRef
	Device     string
	Surface    []ProfilePoint
	Throughput ProfilePoint
	Idle       *ProfilePoint // nil: a frame that comes alone runs as any other
	Measured   time.Time
	Took       time.Duration
	Cached     bool // from an earlier start
	Complete   bool
	Loaded     bool // by a plan; the fields below are known
	Waits      bool // until it is loaded next, it runs in another way than was chosen
	DriftRatio float64
	Drifted    bool
	Narrow     RunEstimate // runs by one thread
	Wide       RunEstimate // runs by all threads
	Refused    []string    // graphs that were not measured, each with the reason and the remedy
}

// ProfilePoint is one way to run a model, and how long a run took.
type ProfilePoint struct {
	Variant                 string
	Threads, Callers, Batch int
	Median, P99             time.Duration
	Rate                    float64 // samples per second of all callers
	Runs                    int
}

// RunEstimate is what runs take now.
type RunEstimate struct {
	Runs      int
	Mean, P99 time.Duration
}

// RecipeStatus is a recipe and how it stands on this node.
type RecipeStatus struct {
	Recipe *inspection.Recipe
	Model  inspection.ModelRef // what its selector names now
	Ready  bool                // its model is warm: frames are judged
	// its first model is being loaded; neither ready nor loading: somebody must act on Message
	Loading  bool
	Message  string // why not ready, or what is wrong with a newer file that was not taken
	Imported time.Time
}

// ModelState says where a model version stands. The zero value is not stated.
type ModelState uint8

// The states, with the numbers of the wire.
const (
	ModelUnspecified ModelState = iota
	ModelUnloaded
	ModelLoading
	ModelReady
	ModelFailed
)

// ModelStatus is a model version and how it stands on this node.
type ModelStatus struct {
	Ref             inspection.ModelRef
	Task            string // detect, classify, anomaly, segment
	Description     string
	Labels          []string
	Inputs          []ModelInput
	Decoder         string
	BatchSizes      []int
	Active          bool
	State           ModelState
	Message         string   // why it failed, or which execution provider fell back and why
	Provider        string   // what it runs on: cpu, cuda:0, ...
	ProvidersWanted []string // what the manifest asked for, in order
}

// ModelInput is one input tensor of a model.
type ModelInput struct {
	Name, Layout, Type      string // Layout: NCHW or NHWC; Type: float32 or uint8
	Width, Height, Channels int
}

// Results reads what was recorded, and records what people say of it.
type Results interface {
	// Get returns one result, or ErrNotFound.
	Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error)
	// List returns a page. A cursor that is not of this query is ErrInvalid.
	List(ctx context.Context, q inspection.Query) (inspection.Page, error)
	// Dispose records words of people, all or none, each once however often it comes, with the time of now, and returns
	// the result with them. ErrNotFound, ErrInvalid, or ErrExists where the id of a word is taken by another one.
	Dispose(ctx context.Context, id inspection.ResultID, words ...inspection.Disposition) (inspection.Result, error)
	// Watch calls send for every change after a cursor ("": from now on, "0": from the beginning) until ctx ends or
	// send fails. A watcher that lags too far ends with ErrOverloaded, a cursor that cannot be read with ErrInvalid.
	// The query's page and order do not matter.
	Watch(ctx context.Context, after string, q inspection.Query, send func(r inspection.Result, cursor string) error) error
}

// Parts reads what became of parts, and records what was read or said of them later.
type Parts interface {
	// Part returns the part that a frame belongs to, by the frame's result id, or ErrNotFound.
	Part(ctx context.Context, id inspection.ResultID) (inspection.Part, error)
	// LatestRun returns the run of a serial at a station that counts, as it is committed now, or ErrNotFound.
	// ErrNotReady where another node may know a later one and does not answer.
	LatestRun(ctx context.Context, line, station, serial string) (inspection.Part, error)
	// ListParts returns a page. A cursor that is not of this query is ErrInvalid.
	ListParts(ctx context.Context, q inspection.PartQuery) (inspection.PartPage, error)
	// PartsAfter returns the parts that changed after a cursor, in the order of their changes, and the cursor that goes
	// on after them. It waits for the first one as long as it is told, and then returns none.
	PartsAfter(ctx context.Context, c inspection.PartChanges, q inspection.PartQuery) (inspection.PartPage, error)
	// SetSerial states the serial of a part that was measured without one. ErrNotFound, or ErrExists where it has
	// another one.
	SetSerial(ctx context.Context, id inspection.ResultID, serial string) (inspection.Part, error)
	// DisposePart says words of each frame of a part, as Results.Dispose does of one.
	DisposePart(ctx context.Context, id inspection.ResultID, words ...inspection.Disposition) (inspection.Part, error)
}

// JobOrders knows what each station works on.
type JobOrders interface {
	// Order returns the job order that holds for a station now; the zero one where there is none.
	Order(line, station string) inspection.JobOrder
	// OrderAt returns the one that held when an image was taken, see inspection.OrderAt. Each frame asks.
	OrderAt(line, station string, c inspection.Capture) (order inspection.JobOrder, doubt string)
	// Changed returns a channel that is closed at the next change of any. Take it before Order.
	Changed() <-chan struct{}
	// SetOrder records a job order and puts it into force.
	SetOrder(ctx context.Context, o inspection.JobOrder) (inspection.JobOrder, error)
	// OrdersOf returns the job orders of a station, the latest first, at most limit.
	OrdersOf(ctx context.Context, line, station string, limit int) ([]inspection.JobOrder, error)
}

// Deliveries knows who is told of parts.
type Deliveries interface {
	Deliveries(ctx context.Context) ([]Delivery, error)
	// Replay sends parts again that had a frame at a time or later. ErrNotFound where nobody has the name.
	Replay(ctx context.Context, name string, from time.Time) error
}

// Delivery is how far one who is told of parts is.
type Delivery struct {
	Name, URL    string
	Behind       int       // parts that it has still to hear of
	FailingSince time.Time // zero: it takes what it is sent
	LastError    string
	Refused      int // states of parts that it refused to take
	Latest       []RefusedPart
}

// RefusedPart is a state of a part that was refused.
type RefusedPart struct {
	Part     inspection.ResultID
	Revision uint64
	Error    string
	At       time.Time
}

// Images opens the images of results.
type Images interface {
	// Open returns the bytes as received. ErrNotFound when there are none: then the info's State says whether they are
	// still to come or gone, where the result is known.
	Open(ctx context.Context, id inspection.ResultID) (io.ReadSeekCloser, inspection.ImageInfo, error)
}

// Status tells how the node is.
type Status interface {
	Status(ctx context.Context) NodeStatus
}

// NodeStatus is how the node is now. The server adds what it knows itself: name, uptime, streams, frames in flight.
type NodeStatus struct {
	Version        string
	Ready          bool     // frames that are taken are judged and recorded
	Reasons        []string // why not ready
	Warnings       []string // each thing that is not as it was configured, with the next step
	Storage        Storage
	Frames         map[string]uint64 // since start, by outcome: pass, fail, review, undetermined
	DeadlineMisses uint64
	Libraries      map[string]string // version by name
}

// Storage is how the data directory is. Sizes are in bytes.
type Storage struct {
	Directory   string
	Free, Used  uint64
	ImageBudget uint64
	ImageBytes  uint64
	Images      map[string]uint64 // by image state
	Results     uint64
	DaysLeft    *float64 // until the budget is used; nil when that cannot be told yet
	Full        bool     // nothing can be recorded now
}

// Cluster knows the nodes that judge together.
type Cluster interface {
	// Members returns this node, then the others that are alive, by name.
	Members() []Member
	// Changed returns a channel that is closed at the next change of the members, their load apart. Take it before
	// Members.
	Changed() <-chan struct{}
	// Warnings says what keeps nodes apart, each with the next step.
	Warnings() []string
	// Admission returns what a new node needs to be one of them. ErrRefused where this node has no cluster.
	Admission() (Admission, error)
	// Compare asks the members which recipes they can judge and by which models, such as "board by pcb-pair@2", and
	// says in what they differ, each with the next step. ready is by their names.
	Compare(ctx context.Context) (ready map[string][]string, differences []string)
}

// Admission is what a node of the cluster has and others have not.
type Admission struct {
	CA      []byte   // with its private key, as PEM
	Keys    []byte   // of gossip, as the file has them
	Cluster string   // its name
	Join    []string // host:port of gossip

	RecordURL      string // of the shared database
	RecordPassword []byte // as the file has it
}

// Member is a node of the cluster.
type Member struct {
	Name, Version string
	GRPC, HTTP    string // host:port under which cameras and people reach it
	Verified      bool   // it proved that it is a node: only then are cameras given its address
	Draining      bool   // it takes nothing new
	Load          Load
	Heard         time.Time // when Load came; zero: never
}

// Load is how busy a node is.
type Load struct {
	Waiting, InFlight, Threads int
	Wait                       time.Duration // for a frame that comes now
}

// Access knows who may call. access.Registry is one.
type Access interface {
	// Identify returns whose key it is, and a context that ends with the key, for the reason that its cause says.
	// ErrUnauthenticated where it is none.
	Identify(key string) (access.Principal, context.Context, error)
	// Create makes a key and returns it. ErrExists where its name has one, ErrInvalid.
	Create(ctx context.Context, by string, p access.Principal, expires time.Time) (string, error)
	// Revoke ends a key and the calls that go by it. ErrNotFound.
	Revoke(ctx context.Context, by, name string) error
	// Keys returns all keys by name, without their secrets.
	Keys() []access.Key
	// LogIn returns the token of a session and who it is for, or ErrUnauthenticated. LogOut ends it.
	LogIn(ctx context.Context, from, name, password string) (token string, who access.Principal, err error)
	LogOut(token string)
	// Session returns who logged in, as Identify does.
	Session(token string) (access.Principal, context.Context, error)
	// AddAccount lets a person log in. ErrExists where the name has an account, ErrInvalid.
	AddAccount(ctx context.Context, by string, who access.Principal, password string) error
	// RemoveAccount ends an account and its sessions. ErrNotFound.
	RemoveAccount(ctx context.Context, by, name string) error
	// Accounts returns all accounts by name, without their secrets.
	Accounts() []access.Account
	// Invite returns a key by which one new node may join, until a time. Redeem uses it up, by the name of who came
	// with it, and reports whether it was still to be used.
	Invite() (key string, expires time.Time)
	Redeem(name string) bool
}

// Certificates are what this node proves by who it is. certs.Manager has them.
type Certificates interface {
	// Server returns how to take calls over TLS, always by the certificates that are in force.
	Server() *tls.Config
	// Valid returns a context that ends, for the reason that its cause says, with the certificate that a client showed.
	Valid(state tls.ConnectionState) context.Context
	// Trust returns the certificates by which clients know this node, as PEM.
	Trust() []byte
	Issuer
}

// Recording is what cameras choose a node by; see Welcome in inspection.proto.
type Recording struct{ DiskRefuses, DatabaseAway bool }

// Deps are the rooms behind the door. All are required but Certificates, Page, Log, Registerer and Gatherer: without
// them other machines cannot call, and there is no page for people, no log, and no metrics.
type Deps struct {
	Leases       Leases            // may be nil
	Cameras      *cameras.Registry // nil: one that nobody else looks at
	Desk         Desk
	Recording    func() Recording // must not wait; nil: the node always records
	Catalog      Catalog
	Versions     Versions
	Results      Results
	Parts        Parts
	Deliveries   Deliveries
	Releases     Releases // nil: no part is ever held
	JobOrders    JobOrders
	Images       Images
	Status       Status
	Cluster      Cluster // a node alone is one of its own
	Access       Access
	Certificates Certificates
	LocalPeers   Certificates // for nodes that call a plain loopback gRPC port over TLS; nil: there are none
	Page         http.Handler // what a browser gets at every path that is not the API's
	Peer         Peer         // nil: other nodes send no frames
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
		{"Desk", d.Desk == nil}, {"Catalog", d.Catalog == nil}, {"Versions", d.Versions == nil}, {"Results", d.Results == nil}, {"Parts", d.Parts == nil}, {"Deliveries", d.Deliveries == nil}, {"JobOrders", d.JobOrders == nil}, {"Images", d.Images == nil}, {"Status", d.Status == nil}, {"Cluster", d.Cluster == nil},
		{"Access", d.Access == nil},
	} {
		if dep.missing {
			return fmt.Errorf("%w: server.Deps.%s is nil: fill it in", inspection.ErrInvalid, dep.name)
		}
	}
	all := linesOfResults{d.Results}
	d.Results, d.Images, d.Parts = all, linesOfImages{d.Images, all}, linesOfParts{d.Parts}
	if d.Recording == nil {
		d.Recording = func() Recording { return Recording{} }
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

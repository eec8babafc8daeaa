package node

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

// Config is a node's whole configuration. Load applies a file, the environment and --set on top of Default. The doc
// tags are the reference: `assayd config` prints them beside the effective values.
type Config struct {
	Node      NodeConfig      `koanf:"node" doc:"The node's name and data directory."`
	Record    RecordConfig    `koanf:"record" doc:"The shared PostgreSQL database, used instead of SQLite."`
	Listen    ListenConfig    `koanf:"listen" doc:"Listen addresses."`
	Access    AccessConfig    `koanf:"access" doc:"Authentication."`
	TLS       TLSConfig       `koanf:"tls" doc:"The node's certificate. By default the node creates a CA and a certificate in the data directory."`
	Limits    LimitsConfig    `koanf:"limits" doc:"Limits on client requests."`
	Models    ModelsConfig    `koanf:"models" doc:"The model repository and the runtime."`
	Recipes   RecipesConfig   `koanf:"recipes" doc:"The products' settings."`
	Inference InferenceConfig `koanf:"inference" doc:"Inference threads, queueing and batching."`
	Pipeline  PipelineConfig  `koanf:"pipeline" doc:"Admission and recording of frames."`
	Images    ImagesConfig    `koanf:"images" doc:"Image retention."`
	Retention RetentionConfig `koanf:"retention" doc:"Result retention."`
	Arming    ArmingConfig    `koanf:"arming" doc:"Stations at which a PLC or assay hermes announces each part."`
	PLC       PLCConfig       `koanf:"plc" doc:"Modbus TCP and text interfaces for PLCs."`
	Alarms    AlarmsConfig    `koanf:"alarms" doc:"Alarms about stations, disks and consumers."`
	Parts     PartsConfig     `koanf:"parts" doc:"How frames are grouped into parts."`
	Stats     StatsConfig     `koanf:"stats" doc:"Shifts, for the statistics and the line view."`
	Delivery  DeliveryConfig  `koanf:"delivery" doc:"Notifications about parts."`
	Cluster   ClusterConfig   `koanf:"cluster" doc:"Cluster membership."`
	Log       LogConfig       `koanf:"log" doc:"Logging to standard error."`
}

// NodeConfig names the node.
type NodeConfig struct {
	Name    string `koanf:"name" doc:"Name in results, logs and status. Empty: the host's name."`
	DataDir string `koanf:"data_dir" doc:"Directory of the database and the images, created if missing. Use a local disk, never a network share."`
}

// ListenConfig says where the node listens.
type ListenConfig struct {
	GRPC    string   `koanf:"grpc" doc:"host:port for cameras, MES and the command line. Port 0: any free one."`
	Socket  string   `koanf:"socket" doc:"Path of an additional Unix socket for gRPC, the fastest transport for cameras on the same host (address unix:///path). A caller without a key has the role camera there. Empty: none."`
	HTTP    string   `koanf:"http" doc:"host:port for the review page, the REST API, /healthz, /readyz and /metrics. Port 0: any free one."`
	Hosts   []string `koanf:"hosts" doc:"Host names that HTTP clients may use besides localhost and IP addresses: [node1, node1.plant]. Other names get status 421, to prevent DNS rebinding. Empty: none."`
	Cluster string   `koanf:"cluster" doc:"host:port for gossip among nodes, UDP and TCP. Port 0: any free one. Empty: port 7072 on the host of listen.grpc if cluster.join is set; otherwise the node runs standalone."`
	Pprof   bool     `koanf:"pprof" doc:"Serve Go profiles under /debug/pprof/ on the HTTP port, for go tool pprof."`
}

// AccessConfig configures authentication.
type AccessConfig struct {
	Require      string `koanf:"require" doc:"network: ports that other machines can reach require TLS and a credential, loopback ports do not. always: loopback ports require them too."`
	AdminKeyFile string `koanf:"admin_key_file" doc:"File with an admin key, for containers. The key is valid while it is in the file. Create one with openssl rand -base64 32. Empty: none; the node's own user is an admin through control.sock in the data directory."`
}

// TLSConfig names the user's own PEM files. They are reloaded when they change.
type TLSConfig struct {
	Cert     string `koanf:"cert" doc:"The node's certificate, followed by any intermediates (PEM). Empty: the node creates one for its names, its addresses and listen.hosts."`
	Key      string `koanf:"key" doc:"Its private key."`
	ClientCA string `koanf:"client_ca" doc:"CA certificates that verify the certificates of clients and other nodes. Empty: the node's own CA."`

	MinVersion string `koanf:"min_version" doc:"Oldest TLS version that clients may use: 1.3, or 1.2 for Windows Server 2019 and older PLCs. 1.2 is limited to ECDHE with AES-GCM or ChaCha20, and status warns of it."`
}

// LimitsConfig limits client requests.
type LimitsConfig struct {
	FrameBytes    Bytes `koanf:"frame_bytes" doc:"Largest message of a camera's stream, in bytes (KiB, MiB and GiB are understood). Announced to the camera, which does not send more."`
	FramePixels   int   `koanf:"frame_pixels" doc:"Maximum pixels per image, checked from its header before decoding."`
	StreamCredits int   `koanf:"stream_credits" doc:"Frames that one stream may have in flight."`
	InFlightBytes Bytes `koanf:"in_flight_bytes" doc:"Maximum image bytes in flight over all streams; beyond it the node applies back-pressure to the credentials that hold more than an equal share. Only complete frames count: each stream may buffer up to frame_bytes more."`
	Streams       int   `koanf:"streams" doc:"Streams that one connection may open."`

	CredentialStreams int   `koanf:"credential_streams" doc:"Calls that one credential may have open, on all connections together. It may have as many again of those that a line waits for, such as camera streams and the interlock. Local callers without a credential count as one."`
	CredentialBytes   Bytes `koanf:"credential_bytes" doc:"Bytes of the requests that one credential may have open, without frames. A further request is refused."`
}

// ModelsConfig says where models come from and what runs them.
type ModelsConfig struct {
	Dir               string `koanf:"dir" doc:"Model repository: <dir>/<name>/<version>/model.onnx and model.yaml. It takes precedence over the built-in models, and stores pushed versions. Empty: models in the data directory."`
	UploadBytes       Bytes  `koanf:"upload_bytes" doc:"Largest model version that may be pushed, all its files together."`
	OnMissingProvider string `koanf:"on_missing_provider" doc:"What to do when a model's execution provider (cuda, tensorrt, openvino) is unavailable. fallback: warn and use the next one, finally the CPU. refuse: do not load the model."`
	OnnxRuntime       string `koanf:"onnxruntime" doc:"Path of libonnxruntime. Empty: $ASSAY_ONNXRUNTIME_LIB, then beside the program, then the system's loader."`

	Serve []string `koanf:"serve" doc:"Models that Triton and KServe clients may run on tensors, as name or name@version: [pcb-pair]. Empty: none."`
}

// RecipesConfig says where recipes come from.
type RecipesConfig struct {
	Dir       string        `koanf:"dir" doc:"Directory of recipe files (*.yaml). Empty: none."`
	ScanEvery time.Duration `koanf:"scan_every" doc:"How often the directory is scanned for changes. 0: only at start."`
}

// InferenceConfig configures the inference engine.
type InferenceConfig struct {
	Threads       int           `koanf:"threads" doc:"Native threads that decode or infer at the same time. 0: one for each core that the process may use."`
	Queue         int           `koanf:"queue" doc:"Frames that may wait for a thread; beyond it a frame is answered at once with reason OVERLOADED."`
	MaxBatchDelay time.Duration `koanf:"max_batch_delay" doc:"How long a batch may wait to be filled. 0: no wait; a batch takes the frames already queued."`
	Measure       time.Duration `koanf:"measure" doc:"Time limit for profiling a model when it is first loaded on this machine, to find its fastest configuration. 0: no profiling; one thread per frame."`
}

// PipelineConfig limits the admission and recording of frames.
type PipelineConfig struct {
	InFlight       int `koanf:"in_flight" doc:"Maximum frames being judged or recorded at the same time; beyond it a frame is answered at once with reason OVERLOADED."`
	PoisonAttempts int `koanf:"poison_attempts" doc:"The delivery attempt, counted from 1, at which a frame that was never answered is no longer judged (reason POISON)."`
	CommitGroup    int `koanf:"commit_group" doc:"Maximum frames per commit."`
}

// ImagesConfig configures image retention.
type ImagesConfig struct {
	Budget        Bytes `koanf:"budget" doc:"Disk space for images, in bytes. Beyond it PASS images are deleted first, then unreviewed ones, then reviewed ones. 0: only min_free applies."`
	MinFree       Bytes `koanf:"min_free" doc:"Free bytes to leave on the data disk for the database. Below it images are deleted, and new ones are not written. 0: none."`
	PassDays      int   `koanf:"pass_days" doc:"Days to keep images of PASS frames (recipes say which are kept at all). 0: until the budget is used."`
	Days          int   `koanf:"days" doc:"Days to keep all other images. 0: until the budget is used."`
	KeepSimulated bool  `koanf:"keep_simulated" doc:"Keep images of simulated frames as if they were real. false: discard them."`

	Bucket                string `koanf:"bucket" doc:"S3-compatible bucket that also gets the images of called and undecided parts, and keeps them for images.days: https://s3.plant/bucket/prefix. Empty: none."`
	BucketCredentialsFile string `koanf:"bucket_credentials_file" doc:"File with the bucket's access key and secret key, one per line. Empty: none."`
}

// PartsConfig says how frames become parts.
type PartsConfig struct {
	NoRead          []string `koanf:"no_read" doc:"What your code readers send for a code that they could not read, besides the usual texts such as NoRead, ERROR and ?. Case and punctuation do not matter. Such a frame has no serial."`
	MaxRuns         int      `koanf:"max_runs" doc:"How many runs a serial may have at one station within 10 minutes. Beyond that it is treated as a reader's error text: the interlock refuses it, and status warns. 0: any number."`
	MaxRetests      int      `koanf:"max_retests" doc:"How many retests may clear a called defect without a recorded repair. Each must be taken at least 10 s after the run before it. A retest never clears an operator's rejection or a hold. 0: every defect needs a repair or a false call."`
	CarrierStations []string `koanf:"carrier_stations" doc:"Stations, each as LINE/STATION, whose serials are the ids of reusable carriers. There each run is a new part, so a bad part passes if it is measured again until an image is good."`
	SharedStations  []string `koanf:"shared_stations" doc:"Stations, each as LINE/STATION, at which several cameras take the same view on purpose. There a PASS of one camera replaces an earlier FAIL of another."`
}

func (c PartsConfig) validate(p *problems) {
	p.require(
		c.MaxRuns >= 0 && c.MaxRuns <= 1000,
		"parts.max_runs",
		"is %d: give 1 to 1000, or 0 for any number",
		c.MaxRuns,
	)
	p.require(c.MaxRetests >= 0 && c.MaxRetests <= 10, "parts.max_retests", "is %d: give 0 to 10", c.MaxRetests)
	const noLine = "%q names no line: write it like line-1/station-1"
	for _, s := range c.CarrierStations {
		p.require(strings.Contains(s, "/"), "parts.carrier_stations", noLine, s)
	}
	for _, s := range c.SharedStations {
		p.require(strings.Contains(s, "/"), "parts.shared_stations", noLine, s)
	}
}

// ClusterConfig configures cluster membership.
type ClusterConfig struct {
	Join      []string `koanf:"join" doc:"Gossip addresses (listen.cluster) of the nodes, as host:port. Use the same list on every node; it may include the node itself. Empty: the node contacts no others, but they may contact it."`
	Name      string   `koanf:"name" doc:"Name of the cluster, the same on every node. Nodes of other clusters are ignored."`
	Advertise string   `koanf:"advertise" doc:"Host, or host:port of the gossip, under which the other nodes and their cameras reach this one. Empty: the host that listen.* name, or the machine's private address."`
	KeyFile   string   `koanf:"key_file" doc:"File with the key that encrypts gossip, the same on every node: create one with openssl rand -base64 32. With several lines, the first key encrypts and all decrypt. Empty: plain text, which is refused unless all nodes are on this machine."`

	LocalCAFile string `koanf:"local_ca_file" doc:"CA by which nodes whose listen.grpc is plain loopback authenticate each other. The first node creates it, with mode 0600. Empty: assay/local-ca.pem in the user's configuration directory (~/.config)."`
}

// LogConfig says what is logged.
type LogConfig struct {
	Level  string `koanf:"level" doc:"debug, info, warn or error."`
	Format string `koanf:"format" doc:"text: human-readable lines. json: one object per entry, for log collectors."`
}

// Default returns the configuration for a single machine.
func Default() Config {
	return Config{
		Node: NodeConfig{DataDir: "assay-data"},
		Listen: ListenConfig{
			GRPC:  "127.0.0.1:7070",
			HTTP:  "127.0.0.1:7071",
			Hosts: []string{},
		},
		Access: AccessConfig{Require: "network"},
		TLS:    TLSConfig{MinVersion: "1.3"},
		Limits: LimitsConfig{
			FrameBytes:        64 << 20,
			FramePixels:       128 << 20,
			StreamCredits:     8,
			InFlightBytes:     256 << 20,
			Streams:           1024,
			CredentialStreams: 1024,
			CredentialBytes:   256 << 20,
		},
		Models: ModelsConfig{
			OnMissingProvider: "fallback",
			UploadBytes:       512 << 20,
			Serve:             []string{},
		},
		Recipes:   RecipesConfig{ScanEvery: 2 * time.Second},
		Inference: InferenceConfig{Queue: 1024, Measure: 3 * time.Second},
		Pipeline: PipelineConfig{
			InFlight:       4096,
			PoisonAttempts: 3,
			CommitGroup:    256,
		},
		Alarms: AlarmsConfig{Rules: List[AlarmRule]{}, ClearAfter: 30 * time.Second},
		Images: ImagesConfig{
			Budget:   50 << 30,
			MinFree:  512 << 20,
			PassDays: 7,
			Days:     90,
		},
		Arming: ArmingConfig{
			Stations: []string{},
			Timeout:  5 * time.Second,
			Settle:   time.Second,
		},
		PLC: defaultPLC(),
		Parts: PartsConfig{
			NoRead:          []string{},
			MaxRuns:         8,
			CarrierStations: []string{},
			SharedStations:  []string{},
		},
		Delivery: DeliveryConfig{List[WebhookConfig]{}, List[MQTTConfig]{}, List[CFXConfig]{}, List[FilesConfig]{}},
		Cluster:  ClusterConfig{Join: []string{}, Name: "assay"},
		Stats:    StatsConfig{Shifts: []string{"06:00", "14:00", "22:00"}},
		Log:      LogConfig{Level: "info", Format: "text"},
	}
}

// Validate names every field that cannot work, with the remedy.
func (c Config) Validate() error {
	var p problems
	p.require(c.Node.DataDir != "", "node.data_dir", "is empty: name a directory on a local disk")
	p.require(
		isHostPort(c.Listen.GRPC),
		"listen.grpc",
		"%q is not host:port: write it like 127.0.0.1:7070",
		c.Listen.GRPC,
	)
	p.require(
		isHostPort(c.Listen.HTTP),
		"listen.http",
		"%q is not host:port: write it like 127.0.0.1:7071",
		c.Listen.HTTP,
	)
	p.require(
		c.Access.Require == "network" || c.Access.Require == "always",
		"access.require",
		"%q: give network or always",
		c.Access.Require,
	)
	p.require(
		c.TLS.MinVersion == "1.2" || c.TLS.MinVersion == "1.3",
		"tls.min_version",
		"%q: give 1.3 or 1.2",
		c.TLS.MinVersion,
	)
	p.require(
		(c.TLS.Cert == "") == (c.TLS.Key == ""),
		"tls.cert",
		"and tls.key require each other: set both, or neither",
	)
	p.require(
		c.Limits.FrameBytes >= 1<<10 && c.Limits.FrameBytes <= 1<<30,
		"limits.frame_bytes",
		"%v: give 1KiB to 1GiB",
		c.Limits.FrameBytes,
	)
	p.require(c.Limits.FramePixels > 0, "limits.frame_pixels", "%d: give at least 1", c.Limits.FramePixels)
	p.require(
		c.Limits.StreamCredits > 0 && c.Limits.StreamCredits <= 1<<16,
		"limits.stream_credits",
		"%d: give 1 to 65536",
		c.Limits.StreamCredits,
	)
	p.require(
		c.Limits.InFlightBytes >= c.Limits.FrameBytes,
		"limits.in_flight_bytes",
		"%v is less than limits.frame_bytes %v: one frame must fit",
		c.Limits.InFlightBytes,
		c.Limits.FrameBytes,
	)
	p.require(c.Limits.Streams > 0, "limits.streams", "%d: give at least 1", c.Limits.Streams)
	p.require(c.Limits.CredentialStreams > 0, "limits.credential_streams",
		"%d: give at least 1", c.Limits.CredentialStreams)
	p.require(c.Limits.CredentialBytes >= 1<<20, "limits.credential_bytes",
		"%v: give at least 1MiB", c.Limits.CredentialBytes)
	p.require(
		c.Models.OnMissingProvider == "fallback" || c.Models.OnMissingProvider == "refuse",
		"models.on_missing_provider",
		"%q: give fallback or refuse",
		c.Models.OnMissingProvider,
	)
	p.require(c.Models.UploadBytes >= 1<<10, "models.upload_bytes", "%v: give at least 1KiB", c.Models.UploadBytes)
	p.require(c.Recipes.ScanEvery >= 0, "recipes.scan_every", "%v is negative: give 0 or more", c.Recipes.ScanEvery)
	p.require(c.Inference.Threads >= 0, "inference.threads", "%d is negative: give 0 or more", c.Inference.Threads)
	p.require(c.Inference.Queue > 0, "inference.queue", "%d: give at least 1", c.Inference.Queue)
	p.require(
		c.Inference.MaxBatchDelay >= 0,
		"inference.max_batch_delay",
		"%v is negative: give 0 or more",
		c.Inference.MaxBatchDelay,
	)
	p.require(c.Inference.Measure >= 0, "inference.measure", "%v is negative: give 0 or more", c.Inference.Measure)
	p.require(c.Pipeline.InFlight > 0, "pipeline.in_flight", "%d: give at least 1", c.Pipeline.InFlight)
	p.require(
		c.Pipeline.PoisonAttempts > 1,
		"pipeline.poison_attempts",
		"%d: give at least 2, or a frame would never be judged",
		c.Pipeline.PoisonAttempts,
	)
	p.require(c.Pipeline.CommitGroup > 0, "pipeline.commit_group", "%d: give at least 1", c.Pipeline.CommitGroup)
	p.require(c.Images.Budget >= 0 && c.Images.MinFree >= 0, "images.budget", "and min_free must not be negative")
	p.require(c.Images.PassDays >= 0 && c.Images.Days >= 0, "images.days", "and pass_days must not be negative")
	c.Parts.validate(&p)
	c.validateArming(&p)
	c.PLC.validate(&p)
	c.validateAlarms(&p)
	c.validateCluster(&p)
	c.Stats.validate(&p)
	c.validateRecord(&p)
	c.validateRetention(&p)
	p.require(logLevels[c.Log.Level] != nil, "log.level", "%q: give debug, info, warn or error", c.Log.Level)
	p.require(c.Log.Format == "text" || c.Log.Format == "json", "log.format", "%q: give text or json", c.Log.Format)
	return p.err()
}

func isHostPort(s string) bool {
	_, port, err := net.SplitHostPort(s)
	return err == nil && port != ""
}

// checkDirs reports configured directories that are missing. It runs first, so that a typo leaves no data directory
// behind.
func (c Config) checkDirs() error {
	var p problems
	for _, d := range [...]struct{ key, dir, remedy string }{
		{"models.dir", c.Models.Dir, "name the model repository, or leave the key out to use the built-in models"},
		{"recipes.dir", c.Recipes.Dir, "make it, or name the directory that holds the recipe files"},
	} {
		if d.dir == "" {
			continue
		}
		info, err := os.Stat(d.dir)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			p.require(false, d.key, "%s does not exist: %s", d.dir, d.remedy)
		case err != nil:
			p.require(false, d.key, "cannot be accessed: %v: %s", err, d.remedy)
		default:
			p.require(info.IsDir(), d.key, "%s is not a directory: %s", d.dir, d.remedy)
		}
	}
	return p.err()
}

// Name returns the node's name: the configured one, or the host's.
func (c Config) Name() string {
	if c.Node.Name != "" {
		return c.Node.Name
	}
	if h, err := os.Hostname(); err == nil && h != "" {
		return h
	}
	return "assay"
}

// problems collects configuration errors, so that all are reported at once.
type problems []string

func (p *problems) require(ok bool, field, format string, args ...any) {
	if !ok {
		*p = append(*p, field+" "+fmt.Sprintf(format, args...))
	}
}

func (p problems) err() error {
	if len(p) == 0 {
		return nil
	}
	return fmt.Errorf("configuration: %s", strings.Join(p, "; "))
}

// Bytes is a number of bytes that reads and writes as 64MiB, 50GiB or a plain number.
type Bytes int64

// String writes whole binary units where they fit, and the plain number otherwise.
func (b Bytes) String() string {
	for _, u := range []struct {
		size Bytes
		name string
	}{{1 << 40, "TiB"}, {1 << 30, "GiB"}, {1 << 20, "MiB"}, {1 << 10, "KiB"}} {
		if b != 0 && b%u.size == 0 {
			return fmt.Sprintf("%d%s", b/u.size, u.name)
		}
	}
	return fmt.Sprint(int64(b))
}

// MarshalText implements encoding.TextMarshaler.
func (b Bytes) MarshalText() ([]byte, error) { return []byte(b.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (b *Bytes) UnmarshalText(text []byte) error {
	n, err := humanize.ParseBytes(string(text))
	if err != nil || n > 1<<62 {
		return fmt.Errorf("%q is not a size: write a number of bytes, or one with KiB, MiB or GiB", text)
	}
	*b = Bytes(n)
	return nil
}

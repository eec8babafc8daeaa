package config

import "time"

// Config is a node's whole configuration. Load applies a file, the environment and --set on top of Default.
// The field comments here and in plant.go are user documentation: `assayd config` prints them beside the values.
type Config struct {
	// The node's name and data directory.
	Node Node `koanf:"node"`
	// The shared PostgreSQL database, used instead of SQLite.
	Record Record `koanf:"record"`
	// Listen addresses.
	Listen Listen `koanf:"listen"`
	// Authentication.
	Access Access `koanf:"access"`
	// The node's certificate. By default the node creates a CA and a certificate in the data directory.
	TLS TLS `koanf:"tls"`
	// Limits on client requests.
	Limits Limits `koanf:"limits"`
	// The model repository and the runtime.
	Models Models `koanf:"models"`
	// The folder of recipe files.
	Recipes Recipes `koanf:"recipes"`
	// Inference threads, queueing and batching.
	Inference Inference `koanf:"inference"`
	// Limits on accepting frames and on writing their results to the database.
	Pipeline Pipeline `koanf:"pipeline"`
	// Where this node stores images: local disk space and an optional S3 bucket.
	Images Images `koanf:"images"`
	// Modbus TCP and text interfaces for PLCs.
	PLC PLC `koanf:"plc"`
	// Cluster membership.
	Cluster Cluster `koanf:"cluster"`
	// Logging to standard error.
	Log Log `koanf:"log"`

	Plant `koanf:",squash"`

	// Source is where the configuration came from. Only LoadToRun sets it.
	Source Source `koanf:"-"`
}

// Node contains the node's name and data directory.
type Node struct {
	// The node's name, as shown in results, logs and status. Empty: the host's name.
	Name string `koanf:"name"`
	// Directory of the database and the images, created if missing. Use a local disk, never a network share.
	DataDir string `koanf:"data_dir"`
}

// Listen says where the node listens.
type Listen struct {
	// The gRPC address (host:port) to which cameras, the MES and the command line connect. Port 0 picks a free port.
	GRPC string `koanf:"grpc"`
	// Path of an additional Unix socket for gRPC, the fastest transport for cameras on the same host (address
	// unix:///path). On this socket, a caller without a key gets the camera role. Empty: none.
	Socket string `koanf:"socket"`
	// The HTTP address (host:port) of the review page, the REST API, /healthz, /readyz and /metrics. Port 0 picks a
	// free port.
	HTTP string `koanf:"http"`
	// Host names that HTTP clients may use besides localhost and IP addresses: [node1, node1.plant]. Other names get
	// status 421, to prevent DNS rebinding. Empty: none.
	Hosts []string `koanf:"hosts"`
	// The node's public name or address if it is behind NAT, such as a Kubernetes load balancer. Cameras and browsers
	// use this address, but other nodes do not. The node puts the address in the credentials and failover lists that it
	// gives to clients. Leave it empty if there is no NAT.
	PublicHost string `koanf:"public_host"`
	// Addresses or networks of trusted reverse proxies: [127.0.0.1, 10.0.1.0/28]. On the HTTP port, the node accepts
	// the user name, groups and client address that these proxies send. Requires access.proxy.secret_file. Empty: none.
	Proxies []string `koanf:"proxies"`
	// The address (host:port, UDP and TCP) for gossip among nodes. Port 0 picks a free port. If empty, the node runs
	// standalone unless cluster.key_file or cluster.join is set. A cluster member defaults to port 7072 on the host of
	// listen.grpc.
	Cluster string `koanf:"cluster"`
	// Serve Go profiles under /debug/pprof/ on the HTTP port, for go tool pprof.
	Pprof bool `koanf:"pprof"`
}

// Access configures authentication.
type Access struct {
	// Which ports require TLS and a credential. The value `network` protects only the ports that other machines can
	// reach. The value `always` protects loopback ports too.
	Require string `koanf:"require"`
	// A file that contains an admin key, for use in containers. Create the key with openssl rand -base64 32. Removing
	// the key from the file revokes it. Empty: none. The user who runs the node also has admin access through
	// control.sock in the data directory.
	AdminKeyFile string `koanf:"admin_key_file"`
	// Single sign-on through the reverse proxies in listen.proxies. Users get their roles from sso.groups.
	Proxy Proxy `koanf:"proxy"`
}

// Proxy configures how a trusted reverse proxy passes on the authenticated user.
type Proxy struct {
	// A file with the secret that the proxy sends in the header X-Proxy-Secret. Create the secret with openssl rand
	// -base64 32. Every line of the file is accepted as a secret, and edits take effect without a restart. Empty: there
	// is no proxy.
	SecretFile string `koanf:"secret_file"`
	// The header that contains the user's name. A request with this header is refused unless it comes from a trusted
	// proxy.
	UserHeader string `koanf:"user_header"`
	// The header that contains the user's groups. A request with this header is refused unless it comes from a trusted
	// proxy.
	GroupsHeader string `koanf:"groups_header"`
	// The separator between groups in groups_header.
	GroupSeparator string `koanf:"group_separator"`
	// The URL that the console's "Log out" opens, such as /oauth2/sign_out. Empty: users who signed in through the
	// proxy are offered no logout.
	LogoutURL string `koanf:"logout_url"`
}

// TLS configures the certificate and key files (PEM) that the user supplies. The node reloads the files when they
// change.
type TLS struct {
	// A PEM file with the node's certificate, followed by any intermediates. Empty: the node creates a certificate for
	// the machine's names and addresses and for listen.hosts.
	Cert string `koanf:"cert"`
	// The private key for cert.
	Key string `koanf:"key"`
	// CA certificates that verify the certificates of clients and other nodes. Empty: the node's own CA.
	ClientCA string `koanf:"client_ca"`
	// A file with the private key of the node's own CA (ECDSA, PEM). Set this if the key is supplied as a read-only
	// secret. The file is read at start-up. If it has several keys, all are trusted and the first signs new
	// certificates. Empty: certs/ca.pem in the data directory.
	CAKeyFile string `koanf:"ca_key_file"`

	// The oldest TLS version that clients may use: 1.3, or 1.2 for Windows Server 2019 and older PLCs. TLS 1.2 is
	// limited to ECDHE with AES-GCM or ChaCha20, and allowing it adds a warning to the node's status.
	MinVersion string `koanf:"min_version"`
}

// Limits limits client requests.
type Limits struct {
	// The largest message that a camera may send, in bytes (KiB, MiB and GiB are understood). The node announces this
	// limit to each camera.
	FrameBytes Bytes `koanf:"frame_bytes"`
	// Maximum pixels per image, checked from its header before decoding.
	FramePixels int `koanf:"frame_pixels"`
	// The maximum number of unanswered frames on one camera stream. With 0, a stream starts with 8, and a busy stream
	// gets up to 64, depending on the workers, batch sizes and peers that can judge its frames.
	StreamCredits int `koanf:"stream_credits"`
	// The maximum total size of the images being processed, over all streams. Above this limit, the node stops reading
	// from the cameras that use the most. The limit is shared fairly among credentials, and then among each
	// credential's cameras. Only complete frames are counted, so each stream may buffer up to frame_bytes more.
	InFlightBytes Bytes `koanf:"in_flight_bytes"`
	// The maximum number of concurrent gRPC streams on one connection.
	Streams int `koanf:"streams"`

	// The maximum number of open calls per credential, over all connections. Production calls have a separate limit of
	// the same size. Examples are camera streams and asking whether a part may pass. Local callers without a credential
	// share one limit.
	CredentialStreams int `koanf:"credential_streams"`
	// The maximum total size of the open requests per credential, not counting frames. Requests beyond this limit are
	// refused.
	CredentialBytes Bytes `koanf:"credential_bytes"`
}

// Models says where models come from and what runs them.
type Models struct {
	// When the node's resident memory exceeds this limit, it unloads idle recipes, and then those that run only at other
	// nodes. It never unloads the recipes of its own stations, nor those for which another node's line depends on it.
	// 0 means 70 % of the memory of the cgroup or machine.
	MemoryLimit Bytes `koanf:"memory_limit"`
	// A folder of model versions to import when the node starts. Each version consists of model.onnx and model.yaml in
	// <dir>/<name>/<version>. Existing versions are never replaced, and the node does not write to the folder. Empty:
	// none.
	Dir string `koanf:"dir"`
	// The maximum total size of the files in one uploaded model version.
	UploadBytes Bytes `koanf:"upload_bytes"`
	// The devices that run models. With auto, each model is measured on every usable GPU and on the CPU. It then runs
	// on the fastest device that passes the model's self-test (its golden set). Alternatively, list devices in order of
	// preference, such as [cuda:0, webgpu, cpu]. Without a suffix, cuda and openvino select all supported GPUs, and
	// webgpu selects the best adapter. `assayd devices` lists the devices. If a device fails, the CPU takes over even
	// if it is not listed.
	Providers []string `koanf:"providers"`
	// Options of the execution providers, under ONNX Runtime's names. Unknown names and values are refused.
	ProviderOptions ProviderOptions `koanf:"provider_options"`
	// Let WebGPU use an adapter that emulates a GPU on the processor, such as lavapipe. It is far slower than the CPU
	// provider, and serves only for tests.
	AllowSoftwareAdapters bool `koanf:"allow_software_adapters"`
	// The minimum time limit for one inference on a GPU. An inference that exceeds its limit counts as hung, and the
	// CPU takes over.
	RunTimeout time.Duration `koanf:"run_timeout"`
	// The path of libonnxruntime. If empty, the node tries $ASSAY_ONNXRUNTIME_LIB, then the program's folder, then the
	// system's library path.
	OnnxRuntime string `koanf:"onnxruntime"`

	// Models that Triton and KServe clients may run on tensors, as name or name@version: [pcb-pair]. Empty: none.
	Serve []string `koanf:"serve"`
}

// ProviderOptions holds the options of each execution provider.
type ProviderOptions struct {
	// Options for CUDA, such as {use_tf32: 1}. The names are arena_extend_strategy, cudnn_conv_algo_search,
	// cudnn_conv_use_max_workspace, gpu_mem_limit, prefer_nhwc and use_tf32.
	CUDA Options `koanf:"cuda"`
	// Options for WebGPU. The names are enableInt64, preferredLayout and storageBufferCacheMode.
	WebGPU Options `koanf:"webgpu"`
	// Options for OpenVINO. The name precision sets the arithmetic of a GPU, and num_of_threads limits the threads for a
	// lone frame on the CPU.
	OpenVINO Options `koanf:"openvino"`
}

// Recipes configures the folder that the node watches for recipe files.
type Recipes struct {
	// The directory of recipe files (*.yaml). Adding or editing a file creates a new recipe revision for all nodes.
	// Empty: none.
	Dir string `koanf:"dir"`
	// How often the directory is scanned for changes. 0: only at start.
	ScanEvery time.Duration `koanf:"scan_every"`
}

// Inference configures the inference engine.
type Inference struct {
	// The number of native threads that decode images and run models. 0: one thread for each core that the process may
	// use.
	Threads int `koanf:"threads"`
	// The number of frames that may wait for a thread. Further frames are answered at once with reason OVERLOADED.
	Queue int `koanf:"queue"`
	// How long a batch may wait to be filled. 0: no wait; a batch takes the frames already queued.
	MaxBatchDelay time.Duration `koanf:"max_batch_delay"`
	// The time limit for profiling a model to find its fastest configuration. A model is profiled when it is first
	// loaded on this machine. A GPU gets ten times this limit, and a slow model may also take up to ten times as long.
	// 0 turns profiling off. Each frame then uses one thread, and the value auto in models.providers prefers any GPU.
	Measure time.Duration `koanf:"measure"`
}

// Pipeline sets limits on accepting frames and on writing their results to the database.
type Pipeline struct {
	// The maximum number of frames being judged or recorded at the same time. Further frames are answered at once with
	// reason OVERLOADED, unless their line has less than an equal share of the frames in flight.
	InFlight int `koanf:"in_flight"`
	// If a frame is delivered this many times without ever being answered, the node stops trying to judge it and
	// answers with reason POISON.
	PoisonAttempts int `koanf:"poison_attempts"`
	// The maximum number of frames whose results are written in one database transaction.
	CommitGroup int `koanf:"commit_group"`
}

// Images says where images are kept, and how much space they may take.
type Images struct {
	// The disk space that images may use, in bytes. Above this limit, the node deletes PASS images first, and the
	// images of spot checks and defects that wait for review last. 0: only min_free applies.
	Budget Bytes `koanf:"budget"`
	// Free bytes to leave on the data disk, as a reserve for the database and for temporary files. Old images are
	// deleted to keep this much free. Backups, uploads and model training may use the reserve temporarily, except for
	// the last 64 MiB. No images are deleted to make room for those tasks. 0: none.
	MinFree Bytes `koanf:"min_free"`
	// Compress raw and reduced images on disk, losslessly (zstd of the differences between pixels). Because this costs
	// processor time, compression is skipped while many images are waiting to be written. Downloads and the bucket get
	// the uncompressed bytes.
	Compress bool `koanf:"compress"`
	// Keep images of simulated frames as if they were real. false: discard them.
	KeepSimulated bool `koanf:"keep_simulated"`

	// An S3-compatible bucket, such as https://s3.plant/bucket/prefix. It gets a copy of the images of parts that have
	// a reported defect or are undecided. The copies are kept for retention.image_days. Empty: none.
	Bucket string `koanf:"bucket"`
	// File with the bucket's access key and secret key, one per line. Empty: none.
	BucketCredentialsFile string `koanf:"bucket_credentials_file"`
}

// Cluster configures cluster membership.
type Cluster struct {
	// Additional gossip addresses (listen.cluster) to contact, as host:port. The list may include this node. You can
	// normally leave it empty, because nodes find each other through the database.
	Join []string `koanf:"join"`
	// Name of the cluster, the same on every node. Nodes of other clusters are ignored.
	Name string `koanf:"name"`
	// The host at which other nodes and their cameras reach this node, optionally followed by the gossip port. If
	// empty, the node uses the host in its listen settings. Failing that, it uses the local address of its database
	// connection, and finally the machine's private address.
	Advertise string `koanf:"advertise"`
	// File with the key that encrypts gossip, the same on every node: create one with openssl rand -base64 32. With
	// several lines, the first key encrypts and all decrypt. Empty: plain text, which is refused unless all nodes are
	// on this machine.
	KeyFile string `koanf:"key_file"`

	// A file with the CA that nodes on one machine use to authenticate each other. It applies when listen.grpc is a
	// loopback address without TLS. The first node creates the file, with mode 0600. Empty: assay/local-ca.pem in the
	// user's configuration directory (~/.config).
	LocalCAFile string `koanf:"local_ca_file"`
}

// Log says what is logged.
type Log struct {
	// The lowest level that is logged: debug, info, warn or error.
	Level string `koanf:"level"`
	// The log format: text for human-readable lines, or json for log collectors (one object per entry).
	Format string `koanf:"format"`
}

// PLC configures the PLC interfaces.
type PLC struct {
	// Addresses or networks of the PLCs: [10.0.0.20, 10.0.1.0/28]. Required, because these protocols have no login.
	Allow []string `koanf:"allow"`
	// The Modbus TCP server.
	Modbus Modbus `koanf:"modbus"`
	// The text protocol, in which a PLC sends commands as lines of text over TCP.
	Text Text `koanf:"text"`
	// The stations that the separate program assay-enip serves over EtherNet/IP.
	EtherNetIP EtherNetIP `koanf:"ethernet_ip"`
}

// EtherNetIP lists the ports that the EtherNet/IP adapter opens.
type EtherNetIP struct {
	// One entry per station: [{address: 10.0.0.5, line: line-1, station: station-1}].
	Stations List[EtherNetIPStation] `koanf:"stations"`
}

// EtherNetIPStation configures where a PLC reaches one station over EtherNet/IP.
type EtherNetIPStation struct {
	// An IPv4 address of the machine on which assay-enip runs. Required.
	Address string `koanf:"address" json:"address"`
	// A number that distinguishes stations at the same address. It determines the EtherNet/IP assembly instances to
	// enter in the PLC: 100 + unit for input, and 150 + unit for output. Values: 0 to 49. Default: 0.
	Unit int `koanf:"unit" json:"unit,omitempty"`
	// The station's line. Required.
	Line string `koanf:"line" json:"line"`
	// The station's name. Required.
	Station string `koanf:"station" json:"station"`
}

// Modbus configures the Modbus TCP server.
type Modbus struct {
	// The address (host:port) of the Modbus server, usually with port 502. Empty: off.
	Listen string `koanf:"listen"`
	// One unit id per station: [{unit: 1, line: line-1, station: station-1}]. Add byte_order: low_first if the PLC
	// keeps the first character of a string in the low byte (default: high_first), s7_header: true for a Siemens
	// STRING, or logix_header: true for a Logix STRING.
	Stations List[ModbusStation] `koanf:"stations"`
}

// ModbusStation gives a station its unit id, and says how its PLC stores strings.
type ModbusStation struct {
	// The Modbus unit id under which the PLC reaches the station. Required.
	Unit int `koanf:"unit" json:"unit"`
	// The station's line. Required.
	Line string `koanf:"line" json:"line"`
	// The station's name. Required.
	Station string `koanf:"station" json:"station"`

	// Which byte of a register holds the first character of a string. Values: `high_first`, `low_first`. Default:
	// `low_first` with `logix_header`, and otherwise `high_first`.
	ByteOrder string `koanf:"byte_order" json:"byte_order,omitempty"`
	// Strings begin with the two length bytes of a Siemens STRING.
	S7Header bool `koanf:"s7_header" json:"s7_header,omitempty"`
	// Strings begin with the four length bytes of a Rockwell Logix STRING.
	LogixHeader bool `koanf:"logix_header" json:"logix_header,omitempty"`
}

// Text configures the line-based text protocol for PLCs.
type Text struct {
	// One port per station: [{listen: "10.0.0.5:7080", line: line-1, station: station-1}]. Empty: off.
	Stations List[TextStation] `koanf:"stations"`
	// The first reply to the PLC's TRIG command. It tells the PLC to trigger the camera now.
	Armed string `koanf:"armed"`
	// The second reply to the PLC's TRIG command, which gives the inspection's result. Further placeholders: {code}
	// (the verdict's number), {ok} (OK or NG), {defects}, {defect_code}, {defect_number}, {tools} (the tools' PLC bits,
	// as a decimal number), {read_serial}. {values} lists the recipe's plc_values, each after a space, and {value0} to
	// {value7} give one each. A value that was not measured is INVALID.
	Result string `koanf:"result"`
	// The reply to the PLC's ASK command if the part may pass.
	OK string `koanf:"ok"`
	// The reply to the PLC's ASK command if the part may not pass.
	NG string `koanf:"ng"`
	// The reply to the PLC's PRODUCT command, sent once the product's models are loaded and ready. Placeholders:
	// {recipe}, {number}, {lot}.
	Selected string `koanf:"selected"`
	// The reply to the PLC's PRODUCT command if the product cannot be selected. Placeholders: {code} (the status of the
	// selection), {reason}.
	Refused string `koanf:"refused"`
	// Answer to an invalid command.
	Error string `koanf:"error"`
	// The line ending that is appended to each reply.
	LineEnd string `koanf:"line_end"`
}

// TextStation assigns a station the TCP port on which it serves the PLC text protocol.
type TextStation struct {
	// The station's own port. Values: host:port. Required.
	Listen string `koanf:"listen" json:"listen"`
	// The station's line. Required.
	Line string `koanf:"line" json:"line"`
	// The station's name. Required.
	Station string `koanf:"station" json:"station"`
}

// Record configures the PostgreSQL database that the nodes share.
type Record struct {
	// The URL of the PostgreSQL database for results, without a password:
	// postgres://assay@db1/assay?sslmode=verify-full. Verified TLS is required unless the host is a loopback address.
	// Empty: SQLite in the data directory.
	URL string `koanf:"url"`
	// File with the password of the database user, read for each new connection. Empty: none.
	PasswordFile string `koanf:"password_file"`
	// How long the node waits for an unreachable database before it continues alone. This is the TTL of the node's
	// lease in the database. During the wait, cameras get the recipe's fallback verdict. Afterwards, the node saves
	// results in its local journal and answers again. If a node stalls for longer than the TTL, its stations stop
	// during the stall. 0: 2s.
	Lease time.Duration `koanf:"lease"`
	// The disk space for local copies of results that are already in the database. The node keeps these copies in its
	// journal, in case the database must be restored. Allow enough for all results since the database's last backup. 0:
	// 4GiB.
	JournalSize Bytes `koanf:"journal_size"`
}

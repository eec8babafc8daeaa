package inspection

import "time"

// NodeStatus is the node's current state. The server adds name, uptime, streams and frames in flight.
type NodeStatus struct {
	Memory         MemoryStatus
	Version        string
	Ready          bool     // accepted frames are judged and recorded
	Reasons        []string // why not ready
	Warnings       []string // deviations from the configuration, each with its remedy
	Notes          []string // worth knowing, but normal, such as a file that holds an earlier revision
	Storage        StorageStatus
	Frames         map[string]uint64 // since start, by outcome: pass, fail, review, undetermined
	DeadlineMisses uint64
	JudgedBy       map[string]uint64 // the frames of its cameras since start, by node; nil without a cluster
	Libraries      map[string]string // version by name
	Devices        []DeviceStatus
}

// StorageStatus describes the data directory. Sizes are in bytes.
type StorageStatus struct {
	Directory   string
	Shared      bool // the results are in a shared database
	Free, Used  uint64
	ImageBudget uint64
	ImageBytes  uint64
	Images      map[string]uint64 // by image state
	Results     uint64
	DaysLeft    *float64 // until the budget is used; nil when that cannot be estimated yet
	Full        bool     // nothing can be recorded now
}

// RecordingStatus reports whether a node can record. Cameras choose a node by it; see Welcome in inspection.proto.
type RecordingStatus struct {
	DiskFailing  bool
	DatabaseAway bool
	CutOff       bool // another node has the database that this one has lost
}

// MemberStatus is a node of the cluster.
type MemberStatus struct {
	Name, Version string
	GRPC, HTTP    string // advertised host:port
	Verified      bool   // authenticated as a node; only then do cameras get its address
	Draining      bool   // accepts no new work
	Load          Load
	Heard         time.Time      // when Load was received; zero: never
	Devices       []DeviceStatus // of a peer, only ID and State are known
	Ready         []string       // the recipes that it can judge now, such as "board by pcb-pair@2"
}

// JoinSecrets holds the secrets and settings that a joining node receives.
type JoinSecrets struct {
	CA      []byte // with its private key, as PEM
	Keys    []byte // contents of the gossip key file
	Cluster string // its name
	Gossip  string // host:port of the inviting node

	NodeCertificate []byte // that the inviting node presents, as DER

	RecordURL      string // of the shared database, without sslrootcert
	RecordCA       []byte // contents of that file
	RecordID       string // identifies the database
	RecordPassword []byte // contents of the password file
}

// Load is how busy a node's engine is. In a cluster each node gossips its own once a second.
type Load struct {
	Waiting  int           // queued samples; a tiled frame is several
	InFlight int           // frames running or queued, including those from peers
	Threads  int           // native threads that decode or infer
	Wait     time.Duration // queue time of a frame that arrives now; zero until a run was measured
}

// NodeAddresses says where a node of the cluster is reached, each as host:port.
type NodeAddresses struct {
	Name   string   `json:"-"`
	Gossip string   `json:"gossip,omitempty"`
	GRPC   []string `json:"grpc,omitempty"` // for clients, in order of preference
	HTTP   []string `json:"http,omitempty"`
}

// DatabaseContact is the last period in which the shared database answered a node without a break.
type DatabaseContact struct {
	Last   time.Time // its last answer, by the monotonic clock
	Length time.Duration
}

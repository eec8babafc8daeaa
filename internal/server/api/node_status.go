package api

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/capacity"
)

// NodeStatus is the node's current state. The server adds name, uptime, streams and frames in flight.
type NodeStatus struct {
	Memory         inspection.MemoryStatus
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
	Devices        []inspection.DeviceStatus
	Capacity       []capacity.Station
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

package api

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/capacity"
)

// NodeStatus is the node's current state. NodeService.GetStatus reports it, together with the node's name, uptime and
// camera load.
type NodeStatus struct {
	Memory  inspection.MemoryStatus
	Version string
	Ready   bool                 // Ready is true if the node can judge and record frames.
	Reasons []inspection.Problem // Reasons explains why Ready is false.
	// Warnings lists what is not working as configured. Each warning says how to fix the problem.
	Warnings []inspection.Problem
	// Notes are informational messages, for example that a file contains an outdated revision.
	Notes   []string
	Storage StorageStatus
	// Frames counts the frames since the node started. The keys are "pass", "fail", "review" and "undetermined".
	Frames         map[string]uint64
	DeadlineMisses uint64
	JudgedForPeers uint64 // JudgedForPeers counts the frames judged for other nodes, which are not part of Frames.
	// JudgedBy shows where this node's frames were inspected. It maps each node's name to the number of frames judged
	// there since this node started. It is nil outside a cluster.
	JudgedBy  map[string]uint64
	Libraries map[string]string // maps library names to versions
	Devices   []inspection.DeviceStatus
	Capacity  []capacity.Station
}

// StorageStatus describes the data directory. Sizes are in bytes.
type StorageStatus struct {
	Directory   string
	Shared      bool // the results are in a shared database
	Free, Used  uint64
	Total       uint64 // Total is Used plus all other files of the directory.
	ImageBudget uint64
	ImageBytes  uint64
	Images      map[string]uint64 // number of images in each state
	Results     uint64
	// DaysLeft estimates the days until stored images use up ImageBudget. It is nil if there is no estimate.
	DaysLeft *float64
	Full     bool // Full is true if nothing can be recorded for lack of disk space.
}

// JoinSecrets holds the secrets and settings that a joining node receives.
type JoinSecrets struct {
	CA      []byte // the CA's certificate and private key, as PEM
	Keys    []byte // Keys is the content of the key file for gossip, the protocol by which nodes find each other.
	Cluster string // the cluster's name
	Gossip  string // Gossip is the host:port at which the inviting node receives cluster membership messages.

	NodeCertificate []byte // the inviting node's certificate, as DER

	RecordURL string // RecordURL is the URL of the shared database, without the sslrootcert parameter.
	// RecordCA is the CA certificate that verifies the database, taken from the sslrootcert file.
	RecordCA       []byte
	RecordID       string // RecordID is the unique ID of the shared database.
	RecordPassword []byte // RecordPassword is the content of the database's password file.
}

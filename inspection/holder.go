package inspection

// LeaseChange records that a node acquired or gave up a station's lease. Only the lease holder may answer the station's
// PLC. Each record applies until the station's next record. See ADR 0048.
type LeaseChange struct {
	Line    string `json:"Line"`
	Station string `json:"Station"`
	// Since is when the lease changed hands. A station's records are ordered by this field.
	Since Instant `json:"Since"`
	// Node is the lease holder, or empty if the station was given up.
	Node string `json:"Node"`
	// Journal is the ID of the lease holder's journal. If that journal's lease expires, the station can fail over to
	// another node.
	Journal string `json:"Journal"`
	// Abrupt is true if the station failed over from a node whose lease had expired. That node's last requests may not
	// have been recorded.
	Abrupt bool `json:"Abrupt"`

	Own    bool `json:"-"` // Own is true if Journal is this node's own journal.
	Lapsed bool `json:"-"` // Lapsed is true if the journal's lease has expired.
}

// StationHolder says which node has a station's lease, as far as this node knows. The lease holder matches the
// station's images to the requests from its PLC.
type StationHolder struct {
	Line, Station string
	Node          string // the holder's name, or empty if there is none
	// Address is the gRPC host:port of the node that has the lease. It is empty if the address is unknown or the lease
	// has expired.
	Address string
	Since   Instant // Since is when the holder acquired the lease.
	Here    bool    // Here is true if this node has the lease.
	// Confirmed is true if this node has an unexpired lease. No other node can then have taken over the station.
	Confirmed bool
}

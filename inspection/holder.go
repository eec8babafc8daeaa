package inspection

// StationTerm records that a node took an armed station, or gave it up. It lasts until the station's next one. See
// ADR 0063.
type StationTerm struct {
	Line, Station string
	Since         Instant // orders the terms of a station
	Node          string  // empty: the station was given up
	Journal       string  // whose lease the term depends on
	// Abrupt means that the station was taken from a node without a lease, whose last requests may be unknown.
	Abrupt bool

	Own    bool `json:"-"` // Journal is this node's
	Lapsed bool `json:"-"` // Journal has no lease
}

// StationHolder is the node that matches images to the requests of an armed station, as one node knows it.
type StationHolder struct {
	Line, Station string
	Node          string  // empty: none
	Address       string  // host:port of its gRPC port; empty: not known, or the node has lost its lease
	Since         Instant // of its term
	Here          bool    // it is this node
	Confirmed     bool    // it is this node, and its lease proves that no other has taken over
}

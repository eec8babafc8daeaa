// Package eviction chooses which session to close when a server has reached its session limit. The OPC UA, Modbus and
// text servers share this policy, so that a client with many sessions cannot lock out a PLC.
package eviction

import (
	"cmp"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// State ranks a session by how disruptive closing it would be.
type State int

// Sessions are evicted in this order of states, starting with Disconnected.
const (
	// Disconnected means that the session has lost its connection.
	Disconnected State = iota
	Idle
	// Busy means that the session is waiting for an answer.
	Busy
	// Controlling means that the session sent a station's latest command, so it is probably the PLC. Such sessions are
	// evicted last, so that a dashboard at the same address cannot displace an idle PLC.
	Controlling
)

// Candidate describes an open session.
type Candidate[S any] struct {
	Session  S
	Caller   string
	State    State
	LastUsed time.Time
}

// Pick chooses a session to evict from `open`, which must not be empty. The victim comes from the client with the most
// sessions, and `occupied` is how many that client has. Ties are broken by the lowest State, then the oldest LastUsed,
// then the order in `open`.
func Pick[S any](open []Candidate[S]) (victim Candidate[S], occupied int) {
	byCaller := map[string]int{}
	for _, c := range open {
		byCaller[c.Caller]++
	}
	victim = slices.MinFunc(open, func(a, b Candidate[S]) int {
		return cmp.Or(
			cmp.Compare(byCaller[b.Caller], byCaller[a.Caller]),
			cmp.Compare(a.State, b.State),
			a.LastUsed.Compare(b.LastUsed),
		)
	})
	return victim, byCaller[victim.Caller]
}

// Warning returns the user-facing message for an eviction.
func Warning(caller string, occupied int) inspection.Problem {
	return inspection.Problemf("SESSION_LIMIT",
		"the session limit was reached, so one of the %d sessions of %s was closed: "+
			"make that client close or reuse its sessions", occupied, caller).
		With("client", caller)
}

// Package eviction chooses the session that a full server closes to admit a new one. OPC UA, Modbus and text share the
// rule, so that no caller locks a PLC out.
package eviction

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// State says how much a session would be missed.
type State int

// The states, in the order of eviction.
const (
	// Disconnected has outlived its connection.
	Disconnected State = iota
	Idle
	// Busy waits for an answer.
	Busy
	// Controlling gave a station its last command. That tells a quiet PLC from a dashboard on the same address.
	Controlling
)

// Candidate describes an open session.
type Candidate[S any] struct {
	Session  S
	Caller   string
	State    State
	LastUsed time.Time
}

// Pick returns the least recently used idle session of the caller that holds the most, and how many that caller holds.
// If it has no idle one, it loses another. Of equal sessions the first is picked. open must not be empty.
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

// Warning tells a person of an eviction.
func Warning(caller string, occupied int) string {
	return fmt.Sprintf("the session limit was reached, so one of the %d sessions of %s was closed: "+
		"make that client close or reuse its sessions", occupied, caller)
}

package hermes

import "time"

// Place says where a lane's board is.
type Place string

// The places.
const (
	Entering Place = "entering" // on its way into a machine, or stuck on that way
	InPlace  Place = "in place" // under the camera
	Leaving  Place = "leaving"  // on its way to the downstream machine
	Absent   Place = "absent"   // of a hop: upstream does not offer it now
)

// Board is what a lane must remember over a restart. No offer rests on it: the node is always asked again.
type Board struct {
	Available Message   `json:"available"` // as upstream sent it
	Place     Place     `json:"place"`
	RunID     string    `json:"run_id"` // of its inspection; empty: none has begun
	Seen      time.Time `json:"seen"`   // when it was last known to be in place
}

// visit is one stay of a board. A board that comes again has a new one, and so never passes on an old verdict.
type visit struct {
	Board
	inspection int
	node       Ruling    // the node's last answer
	ruling     Ruling    // after the rules
	arrived    time.Time // in place
	undecided  time.Time // when Hold began
}

// Inspection asks the owner of a Lane to have a board inspected, and to report each change with Answer.
type Inspection struct {
	ID     int // 0: none is wanted; end the one that runs
	Serial string
	RunID  string // follow this run; empty: begin a new one
	// Confirm changes when a transport waits for a new query of the interlock.
	Confirm int
}

// Answer is the state of an Inspection.
type Answer struct {
	Ruling
	ID      int
	RunID   string
	Confirm int // Inspection.Confirm as it was before the node was asked
}

// Waiting describes a board that is not offered.
type Waiting struct {
	Serial string
	Reason Reason // empty: no board waits
	Detail string
	Since  time.Time
}

// Board returns a copy of the lane's board, or nil.
func (l *Lane) Board() *Board {
	if l.board == nil {
		return nil
	}
	return new(l.board.Board)
}

// Ruling returns the ruling by which the board is offered.
func (l *Lane) Ruling() Ruling {
	if !l.at(InPlace) {
		return Ruling{}
	}
	return l.board.ruling
}

// Inspection returns the inspection that should be running.
func (l *Lane) Inspection() Inspection {
	if !l.at(InPlace) {
		return Inspection{}
	}
	return Inspection{
		ID:      l.board.inspection,
		Serial:  l.board.Available.Serial(l.cfg.NoRead...),
		RunID:   l.board.RunID,
		Confirm: l.out.confirm,
	}
}

// Answer reports the state of an inspection. Answers of earlier inspections are ignored.
func (l *Lane) Answer(a Answer) {
	v := l.board
	if !l.at(InPlace) || a.ID != v.inspection {
		return
	}
	if a.Reason != WaitNoAnswer || !v.node.allUnitsFailed() {
		v.node = a.Ruling
	}
	v.RunID = a.RunID
	l.out.confirmed = a.Confirm
}

// Waiting returns the board that blocks the lane, if any.
func (l *Lane) Waiting() Waiting {
	v := l.board
	if v == nil {
		return Waiting{}
	}
	w := Waiting{Serial: v.Available.Serial(l.cfg.NoRead...), Since: v.arrived}
	switch {
	case v.Place == Entering && !l.in.active:
		w.Reason = WaitTransport
		w.Detail = "its transport broke off: repeat it from the upstream machine, or " + l.removal()
	case v.Place != InPlace:
		return Waiting{}
	case v.ruling.Quality == Unknown:
		w.Reason = v.ruling.Reason
		w.Detail = v.ruling.Detail
		if w.Reason == WaitWrongSide {
			w.Detail += ": " + l.removal()
		}
	case l.offer() != nil:
		return Waiting{}
	case l.out.takes == Good:
		w.Reason = WaitGoodOnly
		w.Detail = "it failed, and the next machine takes good boards only: review it, or " + l.removal()
	default:
		w.Reason = WaitFailedOnly
		w.Detail = "it is good, and the next machine takes failed boards only: check that machine"
	}
	return w
}

func (l *Lane) removal() string {
	if l.cfg.Machine {
		return "take it out and run 'assay hermes remove'"
	}
	return "take it out"
}

// Remove reports that a person took the board out of a machine. It returns false during a transport.
func (l *Lane) Remove() bool {
	if l.in.active || l.at(Leaving) {
		return false
	}
	l.board = nil
	return true
}

func (l *Lane) at(p Place) bool { return l.board != nil && l.board.Place == p }

// arrive puts the board in place, with no verdict until the node answers.
func (l *Lane) arrive() {
	v := l.board
	if away := l.now.Sub(v.Seen); away < 0 || away >= l.cfg.Resume {
		v.RunID = ""
	}
	v.Place = InPlace
	v.Seen = l.now
	v.arrived = l.now
	v.undecided = l.now
	v.inspection = l.next()
	v.node = Ruling{Reason: WaitNoImage, Detail: "the station is being armed"}
	v.ruling = v.node
}

func (l *Lane) restore(b Board) {
	l.board = &visit{Board: b, arrived: l.now}
	if b.Place == Leaving { // it may be gone, so only a new image counts
		l.board.RunID = ""
	}
	switch {
	case !l.cfg.Machine:
		l.board.Place = Absent
	case b.Place == Absent:
		l.board = nil
	case b.Place != Entering:
		l.arrive()
	}
}

func (l *Lane) decide() {
	if !l.at(InPlace) {
		return
	}
	v := l.board
	v.Seen = l.now
	v.ruling = l.cfg.Decide(v.Available, v.node, l.now.Sub(v.undecided))
	if l.cfg.Decide(v.Available, v.node, -1).Quality != Unknown { // if it loses its verdict, Hold begins anew
		v.undecided = l.now
	}
}

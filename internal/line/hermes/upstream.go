package hermes

import "time"

// retryPause separates a machine's attempts at a transport that fails.
const retryPause = 5 * time.Second

// Motion is what a machine's conveyor should do.
type Motion string

// The motions.
const (
	Still   Motion = ""
	MoveIn  Motion = "in"  // until the board is under the camera
	MoveOut Motion = "out" // until it has left
)

// intake is a machine's transport from upstream.
type intake struct {
	active   bool
	repeated bool     // an earlier attempt may have moved the board
	moved    Transfer // the conveyor's outcome; 0 while it runs
	finished Transfer // upstream's; 0 until it is known
	failedAt time.Time
}

// Motion returns what the conveyor should be doing. Report its end with Moved.
func (l *Lane) Motion() Motion {
	switch {
	case l.in.active && l.in.moved == 0:
		return MoveIn
	case l.cfg.Machine && l.at(Leaving) && l.out.finished == 0:
		return MoveOut
	}
	return Still
}

// Moved reports the end of the current Motion: Complete, or Incomplete if the conveyor failed.
func (l *Lane) Moved(outcome Transfer) {
	switch l.Motion() {
	case MoveIn:
		l.in.moved = outcome
		l.endIntake()
	case MoveOut:
		l.finish(EndTransport(TransportFinished, *l.links[Downstream].Start, outcome))
	case Still:
	}
}

// followUpstream makes the board that upstream offers a hop's board.
func (l *Lane) followUpstream() {
	offered := l.links[Upstream].Board
	switch {
	case l.at(Leaving):
	case offered == nil && l.board != nil:
		l.board.Place = Absent
	case offered != nil && !l.at(InPlace):
		if l.board == nil || !sameBoard(l.board.Available, *offered) {
			l.board = &visit{}
		}
		l.board.Available = *offered
		l.arrive()
	}
}

func sameBoard(a, b Message) bool {
	return a.BoardID() == b.BoardID() && a.Serial() == b.Serial() && a.Int("FlippedBoard") == b.Int("FlippedBoard")
}

// mirrorReady passes MachineReady and its revocation through a hop.
func (l *Lane) mirrorReady() {
	up := l.links[Upstream]
	down := l.links[Downstream]
	switch {
	case !up.AtRest():
	case up.Ready == nil && down.Ready != nil:
		l.send(Upstream, *down.Ready)
	case up.Ready != nil && down.Ready == nil:
		l.send(Upstream, New(RevokeMachineReady))
	}
}

// takeBoard draws a board into a machine whose place is free, or repeats a transport that broke off.
func (l *Lane) takeBoard() {
	up := &l.links[Upstream]
	if !up.AtRest() || l.in.active || l.now.Sub(l.in.failedAt) < retryPause {
		return
	}
	again := l.at(Entering) && up.Board != nil && up.Board.BoardID() == l.board.Available.BoardID()
	if l.board != nil && !again {
		return
	}
	if up.Ready == nil {
		l.send(Upstream, New(MachineReady).WithQuality(Any))
	}
	if up.Board != nil {
		l.board = &visit{Board: Board{Available: *up.Board, Place: Entering}, arrived: l.now}
		l.in = intake{active: true, repeated: again}
		l.send(Upstream, New(StartTransport, "BoardId", up.Board.Get("BoardId")))
	}
}

// finished handles upstream's TransportFinished.
func (l *Lane) finished(m Message) {
	if !l.cfg.Machine {
		l.finish(m)
		return
	}
	l.in.finished = outcomeOf(m)
	l.endIntake()
}

// outcomeOf reads an undefined TransferState as the one that assumes least.
func outcomeOf(m Message) Transfer {
	if t := m.Transfer(); t == NotStarted || t == Complete {
		return t
	}
	return Incomplete
}

// endIntake sends StopTransport once the outcome is known. Complete needs both the conveyor and upstream, because the
// conveyor may be a mere timer.
func (l *Lane) endIntake() {
	outcome := Complete
	switch {
	case !l.in.active:
		return
	case l.in.finished == NotStarted:
		outcome = NotStarted
	case l.in.finished == Incomplete || l.in.moved == Incomplete:
		outcome = Incomplete
	case l.in.finished == 0 || l.in.moved == 0:
		return
	}
	if start := l.links[Upstream].Start; start != nil {
		l.send(Upstream, EndTransport(StopTransport, *start, outcome))
	}
	l.in.active = false
	switch {
	case outcome == Complete:
		l.arrive()
	case outcome == NotStarted && !l.in.repeated:
		l.board = nil
	default:
		l.in.failedAt = l.now
	}
}

func (l *Lane) upstreamLost() {
	if l.in.finished != Complete { // otherwise the board is on our conveyor, which keeps running
		l.in.active = false
	}
}

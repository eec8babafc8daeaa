package hermes

import (
	"slices"
	"time"
)

const (
	// revokePause follows a revocation. A machine's network layer may answer CheckAlive before its control program has
	// acted on the messages ahead of it.
	revokePause = 500 * time.Millisecond
	// takesMemory is how long the FailedBoard of a MachineReady outlasts it. It must end, because some machines choose
	// that value only when they have seen the offer.
	takesMemory = 30 * time.Second
	// readyGrace is how long a failed board waits for the first MachineReady of a connection.
	readyGrace = 2 * time.Second
	maxRevoked = 64
)

// handover is the state of the offer and the transport to downstream.
type handover struct {
	takes      Quality // from the last MachineReady
	takesAt    time.Time
	graceUntil time.Time

	// StartTransport does not say which offer it answers. revoked lists the boards for which it may answer an old one,
	// until the pong with the id barrier proves that downstream has read the revocations.
	revoked    []string
	barrier    string
	pauseUntil time.Time

	pending            bool // a StartTransport waits for the interlock
	confirm, confirmed int
	stopped, finished  Transfer // 0 until known
}

// offer returns the BoardAvailable that should be active, or nil.
func (l *Lane) offer() *Message {
	if l.Ruling().Quality == Unknown {
		return nil
	}
	m := l.cfg.Offer(l.board.Available, l.board.ruling)
	if l.out.takes != Any && l.out.takes != m.Quality() {
		return nil
	}
	return &m
}

// recordReady tracks which boards downstream takes.
func (l *Lane) recordReady() {
	if ready, out := l.links[Downstream].Ready, &l.out; ready != nil {
		out.takes = ready.Quality()
		out.takesAt = l.now
		out.graceUntil = time.Time{}
	} else if l.now.Sub(out.takesAt) >= takesMemory {
		out.takes = Any
	}
}

func (l *Lane) updateOffer() {
	down := &l.links[Downstream]
	out := &l.out
	if !down.AtRest() {
		return
	}
	want := l.offer()
	if down.Board != nil && (want == nil || !want.Equal(*down.Board)) {
		out.revoked = append(out.revoked[max(0, len(out.revoked)-maxRevoked):], down.Board.BoardID())
		out.barrier = ""
		out.pauseUntil = l.now.Add(revokePause)
		l.send(Downstream, New(RevokeBoardAvailable))
	}
	if down.Board != nil || want == nil || l.now.Before(out.pauseUntil) ||
		want.Quality() == Failed && l.now.Before(out.graceUntil) {
		return
	}
	if len(out.revoked) > 0 {
		out.barrier = l.ping(Downstream)
	}
	l.send(Downstream, *want)
}

// startRequested handles StartTransport. No board moves before confirmStart.
func (l *Lane) startRequested(start Message) {
	id := start.BoardID()
	offered := l.links[Downstream].Board
	switch {
	case offered != nil && offered.BoardID() == id && !slices.Contains(l.out.revoked, id):
		l.out.pending, l.out.confirm = true, l.next()
	case id == l.delivered && (l.board == nil || l.board.Available.BoardID() != id):
		// Downstream repeats a transport that had already taken the board from here.
		l.send(Downstream, EndTransport(TransportFinished, start, Complete))
	default:
		l.send(Downstream, EndTransport(TransportFinished, start, NotStarted))
	}
	l.out.revoked = nil // the end of this transport voids all earlier offers
}

// confirmStart lets the board go if an answer that the node gave after StartTransport still supports the offer.
func (l *Lane) confirmStart() {
	down := l.links[Downstream]
	if !l.out.pending {
		return
	}
	switch want := l.offer(); {
	case want == nil || !want.Equal(*down.Board) || down.Stop != nil:
		l.out.pending = false
		l.send(Downstream, EndTransport(TransportFinished, *down.Start, NotStarted))
	case l.out.confirmed == l.out.confirm || l.board.ruling.allUnitsFailed():
		l.out.pending = false
		l.out.stopped = 0
		l.out.finished = 0
		l.board.Place = Leaving
		if !l.cfg.Machine {
			l.send(Upstream, *down.Start)
		}
	}
}

// stopped handles StopTransport.
func (l *Lane) stopped(m Message) {
	if !l.at(Leaving) {
		return
	}
	l.out.stopped = outcomeOf(m)
	if !l.cfg.Machine {
		l.send(Upstream, m)
	}
	if l.Motion() == MoveOut {
		// Our conveyor has run, so the board may have moved even if downstream's has not.
		l.Moved(max(l.out.stopped, Incomplete))
		return
	}
	l.endHandover()
}

// finish sends TransportFinished for a board that is leaving.
func (l *Lane) finish(m Message) {
	l.out.finished = outcomeOf(m)
	l.send(Downstream, m)
	l.endHandover()
}

func (l *Lane) endHandover() {
	switch out := &l.out; {
	case out.stopped == 0 || out.finished == 0:
	case out.stopped == Complete || out.finished == Complete && !l.cfg.Machine:
		l.delivered = l.board.Available.BoardID()
		l.board = nil
	case l.cfg.Machine: // its own Complete may come from a timer, and does not free the place
		out.pauseUntil = l.now.Add(retryPause)
		l.arrive()
	default:
		l.board.Place = Absent
	}
}

func (l *Lane) downstreamLost() {
	l.out.pending = false
	l.out.revoked = nil
	if l.at(Leaving) {
		l.restore(l.board.Board)
	}
}

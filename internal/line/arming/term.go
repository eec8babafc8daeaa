package arming

import (
	"context"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Term is a period in which this node takes the requests of a station. No request outlives its term.
type Term struct {
	// Abrupt means that the node before has failed. The store may lack its last requests.
	Abrupt bool

	since inspection.Instant
	ctx   context.Context
	end   context.CancelFunc
}

// Bind returns a child of ctx that also ends with the term.
func (t *Term) Bind(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(t.ctx, cancel)
	context.AfterFunc(ctx, func() { stop() })
	return ctx, cancel
}

// Term returns the current term, or nil while this node takes no requests for the station.
func (s *Station) Term() *Term {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.term
}

// beginTerm lets the station take requests, unless it does already.
func (s *Station) beginTerm(record inspection.StationTerm) {
	s.step(func(time.Time) {
		if s.term != nil {
			return
		}
		s.term = &Term{Abrupt: record.Abrupt, since: record.Since}
		s.term.ctx, s.term.end = context.WithCancel(context.Background())
		signal(s.termBegan)
	})
}

// endTerm makes the requests that still lack images UNDETERMINED. From then on only the store knows of earlier ones.
func (s *Station) endTerm(why string) {
	s.step(func(now time.Time) {
		if s.term == nil {
			return
		}
		s.term.end()
		s.term = nil
		for _, r := range append(slices.Clone(s.seq.waiting), s.seq.open) {
			if r != nil {
				s.seq.cancel(r, why+" before all images had arrived: inspect the part again", now)
			}
		}
		if s.seq.open != nil { // it is complete, and waits out a fault
			s.seq.close(now)
		}
		s.seq.history = nil
		s.seq.last = nil
		s.requests = nil
	})
}

// NoteAbsence tells the station that the controller of the next request may have been at another node. Without a lease
// that node may have taken over, and may still be armed for an earlier part. So this one arms nothing until such a
// request has timed out.
func (s *Station) NoteAbsence() {
	if s.hasLease() {
		return
	}
	s.step(func(now time.Time) {
		if until := now.Add(2*s.seq.timeout + s.seq.settle); until.After(s.seq.quietUntil) {
			s.seq.quietUntil = until
			s.seq.quietReason = "the node has no lease, and the controller may have left a request at another one: " +
				"see assay status"
		}
	})
}

// watchTerms follows the changes of parts during each term. Another node's station costs the database nothing.
func (s *Station) watchTerms(ctx context.Context) {
	for {
		select {
		case <-s.termBegan:
		case <-ctx.Done():
			return
		}
		if term := s.Term(); term != nil {
			duringLease, cancel := term.Bind(ctx)
			s.watchParts(duringLease)
			cancel()
		}
	}
}

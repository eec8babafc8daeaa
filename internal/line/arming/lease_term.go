package arming

import (
	"context"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// LeaseTerm is one continuous period during which this node has a station's lease and accepts inspection requests. When
// the period ends, unfinished requests are cancelled.
type LeaseTerm struct {
	// Abrupt means that the previous lease holder failed, so its last requests may be missing from the store.
	Abrupt bool

	since inspection.Instant
	ctx   context.Context
	end   context.CancelFunc
}

// Bind returns a child of ctx that is also cancelled when this node stops serving the station.
func (t *LeaseTerm) Bind(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(t.ctx, cancel)
	context.AfterFunc(ctx, func() { stop() })
	return ctx, cancel
}

// LeaseTerm returns the current period in which this node serves the station. It returns nil if the node is not serving
// the station.
func (s *Station) LeaseTerm() *LeaseTerm {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.term
}

// HasLease reports whether this node has served the station without interruption since `term` began, and still has a
// valid lease. If so, no other node can have taken over the station.
func (s *Station) HasLease(term *LeaseTerm) bool {
	return term != nil && s.LeaseTerm() == term && s.hasLease()
}

// beginTerm starts a term. It does nothing if a term is already running.
func (s *Station) beginTerm(record inspection.LeaseChange) {
	s.step(func(time.Time) {
		if s.term != nil {
			return
		}
		s.term = &LeaseTerm{Abrupt: record.Abrupt, since: record.Since}
		s.term.ctx, s.term.end = context.WithCancel(context.Background())
		signal(s.termBegan)
	})
}

// endTerm makes this node stop accepting requests for the station. Parts that are still waiting for images become
// UNDETERMINED. The request history is cleared, so earlier requests can then be found only in the store.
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
		// A request that has already failed may still be open, to absorb surplus images. Close it too.
		if s.seq.open != nil {
			s.seq.close(now)
		}
		s.seq.history = nil
		s.seq.last = nil
		s.requests = nil
	})
}

// NoteAbsence is called when a line controller reconnects. If this node has no valid lease, the controller may
// meanwhile have requested an inspection from another node. Images for that request could be mistaken for those of the
// next part, so NoteAbsence pauses the station until any such request has timed out.
func (s *Station) NoteAbsence() {
	if s.hasLease() {
		return
	}
	s.step(func(now time.Time) {
		if until := now.Add(2*s.seq.timeout + s.seq.settle); until.After(s.seq.quietUntil) {
			s.seq.quietUntil = until
			s.seq.quietReason = "this node does not run the station, and the controller may have left a request at another one: " +
				"see assay status"
		}
	})
}

// watchTerms runs watchParts whenever this node has the station's lease. This avoids database queries for stations that
// another node serves.
func (s *Station) watchTerms(ctx context.Context) {
	for {
		select {
		case <-s.termBegan:
		case <-ctx.Done():
			return
		}
		if term := s.LeaseTerm(); term != nil {
			duringLease, cancel := term.Bind(ctx)
			s.watchRuns(duringLease)
			cancel()
		}
	}
}

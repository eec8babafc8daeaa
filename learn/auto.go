package learn

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/assay-vision/assay/inspection"
)

// autoAuthor stands in manifests and activations in place of a person.
const autoAuthor = "learn: auto"

// A version needs this much evidence to be activated without a person.
const (
	autoDecisions = 10 // since the last attempt: trying after each one would sooner or later win by chance
	autoDefects   = 5  // confirmed and found
	autoPassed    = 10 // frames in the control
)

// attempt is the last automatic attempt on a product.
type attempt struct {
	base      inspection.ModelRef
	decided   map[inspection.ResultID]label
	retracted int
	note      string
}

func (s *Service) lastAttempt(p product) attempt {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.attempts[p.model.Ref.Name]; p.auto && a.base == p.model.Ref {
		return a
	}
	return attempt{base: p.model.Ref}
}

// LearnAutomatically makes one pass over the products whose recipes all say learn: auto. What keeps a version from
// being activated is logged, and shown in inspection.Product.LastAuto.
func (s *Service) LearnAutomatically(ctx context.Context) {
	for _, p := range s.products() {
		name := p.model.Ref.Name
		if !p.auto || !s.leads(ctx, name) {
			continue
		}
		last := s.lastAttempt(p)
		next, err := s.learnAutomatically(ctx, p, last)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			next = last
			next.note = "Automatic learning failed: " + err.Error()
		}
		if next.note != last.note && next.note != "" {
			s.deps.Log.WarnContext(ctx, "automatic learning activated nothing", "model", name, "reason", next.note)
		}
		s.mu.Lock()
		s.attempts[name] = next
		s.mu.Unlock()
	}
}

// leads reports whether this node is the first by name of those that judge a product.
func (s *Service) leads(ctx context.Context, name string) bool {
	return s.deps.Peers == nil ||
		!slices.ContainsFunc(s.deps.Peers.Judging(ctx, name), func(node string) bool { return node < s.deps.Node })
}

func (s *Service) learnAutomatically(ctx context.Context, p product, last attempt) (attempt, error) {
	name, base := p.model.Ref.Name, trainingOf(p.model)
	if history := s.deps.Models.History(name); len(history) > 0 && wentBack(history[0]) {
		last.note = "Automatic learning is paused after a rollback. It resumes when an engineer activates a newer version."
		return last, nil
	}
	frames, err := s.decisions(ctx, p, base)
	if err != nil {
		return last, err
	}
	now, changed := newPlan(base, frames, false), 0
	next := attempt{base: last.base, decided: map[inspection.ResultID]label{}, retracted: now.retracted}
	for _, f := range frames {
		if next.decided[f.id] = f.label; last.decided[f.id] != f.label {
			changed++
		}
	}
	if min(changed, now.fresh.Good+now.fresh.Defective) < autoDecisions && now.retracted <= last.retracted {
		return last, nil
	}
	report, err := s.Learn(ctx, name, autoAuthor)
	if err != nil {
		return last, err
	}
	if next.note = holdBack(report); next.note != "" {
		return next, nil
	}
	// While this waited and trained, somebody may have rolled back or removed learn: auto.
	if p, err = s.product(name); err == nil && p.auto && p.model.Ref == last.base {
		_, err = s.Activate(ctx, inspection.Activation{Model: name, To: report.Version, By: autoAuthor})
	}
	return next, err
}

// wentBack reports whether a person returned to an older version. The same decisions would bring the newer one back.
func wentBack(a inspection.Activation) bool {
	from, _ := strconv.Atoi(a.From) // 0 where none was active
	to, _ := strconv.Atoi(a.To)
	return to < from
}

// holdBack says why a report is not enough for an activation without a person; empty if it is.
func holdBack(r inspection.LearningReport) string {
	switch {
	case r.Outcome != inspection.OutcomeBetter:
		return fmt.Sprintf("The last automatic attempt ended with %q.", r.Outcome)
	case len(r.Outliers) > 0:
		return fmt.Sprintf("Version %s waits for an engineer. It learned outliers as good, perhaps an empty fixture: "+
			"check the results %v.", r.Version, r.Outliers)
	case r.Candidate.Found < autoDefects || r.Passed < autoPassed:
		return fmt.Sprintf("Version %s waits for an engineer. Automatic activation needs %d confirmed defects and "+
			"%d images of passed parts; there are %d and %d.", r.Version, autoDefects, autoPassed, r.Candidate.Found, r.Passed)
	}
	return ""
}

package binding

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// inUseFor is how long a recipe may have run elsewhere since a camera without bindings last used it, for that camera
// still to count as one of the recipe's cameras.
const inUseFor = 30 * 24 * time.Hour

// WouldStop returns the cameras that can pass parts by a recipe's active revision, but would wait for a known part or
// a calibration once a draft of the recipe is released. The names are sorted.
func (s *Service) WouldStop(ctx context.Context, draft *inspection.Recipe) (cameras []string, _ error) {
	p := s.parsed(draft.Name)
	if p.latest == nil || p.digest == inspection.RetiredDigest || !hasConstants(draft) {
		return nil, nil
	}
	users, err := s.unboundUsers(ctx, draft.Name)
	if err != nil {
		return nil, err
	}
	s.lock()
	before := s.ledgerOf(draft.Name)
	s.mu.Unlock()
	after := before.with(users)
	sensors := map[[2]string]string{}
	after.addSensors(sensors)
	for _, key := range slices.SortedFunc(maps.Keys(sensors), comparePairs) {
		o := inspection.Optics{Camera: key[0], Sensor: sensors[key]}
		if !s.withholds(before, p.latest, key[1], o) && s.withholds(after, draft, key[1], o) {
			cameras = append(cameras, o.Camera)
		}
	}
	return slices.Compact(cameras), nil
}

// RecordUsers stores which cameras use a recipe without any constant. Call it before the release of a draft for which
// WouldStop names a camera. Otherwise the draft's constants would bind to whichever camera sends the next frame.
func (s *Service) RecordUsers(ctx context.Context, recipe string) error {
	users, err := s.unboundUsers(ctx, recipe)
	if err != nil || len(users) == 0 {
		return err
	}
	return s.save(ctx, recipe, users, s.author(), "the cameras used the recipe before it had constants")
}

// unboundUsers returns an earlierUse for each camera and view that has lately judged parts by a recipe, although no
// constant is bound to it.
func (s *Service) unboundUsers(ctx context.Context, recipe string) (users ledger, _ error) {
	results, err := s.lastUses(ctx, recipe, sampledResults)
	s.lock()
	bound := s.ledgerOf(recipe).where(func(b binding) bool { return b.Values != "" })
	s.mu.Unlock()
	for _, r := range results {
		user := subject{Camera: r.Frame.Optics().Camera, View: r.Frame.View, Sensor: r.Frame.Sensor}
		isKnown := len(slices.Concat(bound, users).at(user.Camera, user.View)) > 0
		isProduction := !r.Frame.Simulated && r.Primary().Source == inspection.SourceModel
		if !isKnown && isProduction && results[0].Received.Sub(r.Received) < inUseFor {
			users = append(users, binding{subject: user, Origin: earlierUse, At: s.now()})
		}
	}
	return users, err
}

// withholds reports whether a camera's next frame would have an unconfirmed tool, given a ledger and a revision.
func (s *Service) withholds(l ledger, r *inspection.Recipe, view string, o inspection.Optics) bool {
	o.Calibration = s.choose(r, view, o, anyRevision)
	s.lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.assessWith(l, r, view, o), toolState.isWithheld)
}

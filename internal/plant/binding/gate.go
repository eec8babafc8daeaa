package binding

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// inUseFor is how long after its last result a camera still counts as using a recipe. The age is measured against the
// recipe's newest result, not the current time.
const inUseFor = 30 * 24 * time.Hour

// WouldStop returns the sorted names of the cameras that could no longer pass parts if the draft recipe became active.
// Each of these cameras would first need a calibration, or a check with a known good part.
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
	before := s.ledgerFor(p.latest)
	after := s.ledgerFor(draft).with(users)
	s.mu.Unlock()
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

// RecordUsers saves which cameras currently use a recipe. Call it before activating an edit for which WouldStop
// returned any camera.
//
// Such an edit adds camera-specific values, for example a scale. With no cameras on record, the values would be
// accepted without confirmation for the first camera to send a frame.
func (s *Service) RecordUsers(ctx context.Context, recipe string) error {
	users, err := s.unboundUsers(ctx, recipe)
	if err != nil || len(users) == 0 {
		return err
	}
	return s.save(ctx, recipe, users, s.author(), "the cameras used the recipe before it had constants")
}

// unboundUsers returns the cameras that have recently used the recipe in production, but to which none of its
// camera-specific settings (such as a scale) are bound. There is one entry for each camera and view.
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

// withholds reports whether any tool of r would withhold its verdict because its settings are not confirmed for the
// camera in o. It uses the confirmations in l instead of the stored ones.
func (s *Service) withholds(l ledger, r *inspection.Recipe, view string, o inspection.Optics) bool {
	o.Calibration = s.choose(r, view, o, anyRevision)
	s.lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.assessWith(l, r, view, o, ""), toolState.isWithheld)
}

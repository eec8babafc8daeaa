package binding

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// adopt creates missing bindings, by looking up which cameras have used each recipe in the past. Version 0.1.0 made no
// bindings at all, and version 0.2.0 made none for a size in pixels. A crash can also lose a recipe's first bindings.
//
// adopt takes no lock, because Open calls it before the service is shared.
func (s *Service) adopt(ctx context.Context) error {
	for _, name := range s.recipesWithConstants() {
		p := s.parsed(name)
		lacksAll := !p.imported && s.plant.Active(inspection.RevisionBinding, name).Number == 0
		lacksPixels := measuresInPixels(p.latest) &&
			!s.storedLedger(name).has(func(b binding) bool { return isInPixels(b.Values) })
		if !lacksAll && !lacksPixels {
			continue
		}
		results, err := s.lastUses(ctx, name, sampledResults)
		if err != nil {
			return err
		}
		if lacksAll {
			s.claim(name, s.pastBindings(ctx, p.latest, results, false))
		}
		if lacksPixels {
			s.claim(name, s.pastBindings(ctx, p.latest, results, true))
		}
	}
	return nil
}

// measuresInPixels reports whether any tool has a size in pixels. The recipe may be nil.
func measuresInPixels(r *inspection.Recipe) bool {
	return r != nil && slices.ContainsFunc(viewsOf(r), func(view string) bool {
		for _, c := range r.ConstantsOf(view, inspection.Optics{}) {
			if isInPixels(c.Values) {
				return true
			}
		}
		return false
	})
}

// pastBindings binds either the tools in pixels or all other tools to each camera at which such a tool has judged. The
// results must be sorted newest first.
func (s *Service) pastBindings(
	ctx context.Context,
	r *inspection.Recipe,
	results []inspection.Result,
	inPixels bool,
) (found ledger) {
	for _, result := range results {
		f := &result.Frame
		if len(found.at(f.Optics().Camera, f.View)) > 0 || !s.usedConstants(ctx, &result, inPixels) {
			continue
		}
		for _, t := range s.toolsAt(r, f.View, f.Optics()) {
			if isInPixels(t.subject.Values) != inPixels || !s.ranBeforeUpgrade(r, t) {
				continue
			}
			t.subject.Move = 0
			// Version 0.2.0 ran a gauge in pixels also after a restore or a change of the exposure.
			if !inPixels {
				t.subject.RestorePeriod = 0
			}
			if !inPixels && dependsOnLight(t.constants) {
				t.subject.Settings = f.CameraSettings
			}
			found = append(found, s.newBinding(r, t, byUpgrade, f.CameraSerial))
		}
	}
	return found
}

// ranBeforeUpgrade reports whether an earlier version would have let the tool run at its camera.
func (s *Service) ranBeforeUpgrade(r *inspection.Recipe, t toolState) bool {
	if t.subject.TakenFrom != "" {
		return false // Earlier versions knew no origins.
	}
	if !t.constants.Foreign && !(r.Imported && isInPixels(t.subject.Values)) {
		return true
	}
	// An imported gauge in pixels has always needed a known part, but its binding had another form.
	earlier := t.subject
	earlier.Values = "px"
	earlier.Sensor = ""
	earlier.View = namedView(r, earlier.View)
	_, wasBound := s.storedLedger(r.Name).as(r).find(earlier)
	return wasBound
}

// usedConstants reports whether a stored result was judged by a tool in pixels or, if inPixels is false, by a tool with
// other constants. It looks at the recipe revision that produced the result.
func (s *Service) usedConstants(ctx context.Context, result *inspection.Result, inPixels bool) bool {
	j := result.Primary()
	key := inspection.RevisionKey{Kind: inspection.RevisionRecipe, Name: j.Recipe.Name, Number: j.Recipe.Revision}
	revision, err := s.plant.Get(ctx, key)
	if err != nil {
		return false // the frame was not judged with a stored revision
	}
	then, err := recipe.FromRevision(revision)
	if err != nil {
		return false
	}
	for tool, c := range then.ConstantsOf(result.Frame.View, result.Frame.Optics()) {
		if isInPixels(c.Values) == inPixels && hasJudged(regionsOf(then, &j), tool) {
			return true
		}
	}
	return false
}

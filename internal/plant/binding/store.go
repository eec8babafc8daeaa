package binding

import (
	"context"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/store"
)

// lastUses selects the last result of each camera, view and outcome of the recipe $1, the newest first.
const lastUses = `results r WHERE r.n IN (
	SELECT max(n) FROM results WHERE recipe = $1 AND (simulated = 0 OR effective_reason = 'SETUP')
	GROUP BY line, station, camera, view, effective_verdict, effective_reason) ORDER BY r.n DESC`

// adopt binds each recipe without bindings to the cameras at which its tools have judged parts. Only a release that
// knew no bindings leaves such results, or a node that crashed before it could save a first use. Open calls adopt
// before any other goroutine has the service.
func (s *Service) adopt(ctx context.Context) error {
	for _, name := range s.recipesWithConstants() {
		p := s.parsed(name)
		if p.imported || s.plant.Active(inspection.RevisionBinding, name).Number != 0 {
			continue
		}
		var results []inspection.Result
		err := s.store.DB().Queries.Snapshot(ctx, func(q store.Querier) (err error) {
			results, err = store.ReadResults(ctx, q, lastUses, name)
			return err
		})
		if err != nil {
			return err
		}
		for _, result := range results {
			f := &result.Frame
			if len(s.unsaved[name].at(f.Optics().Camera, f.View)) == 0 && s.usedConstants(ctx, &result) {
				s.adoptCamera(p.latest, f)
			}
		}
	}
	return nil
}

// usedConstants reports whether a tool that had constants at the time came to a verdict on a result.
func (s *Service) usedConstants(ctx context.Context, result *inspection.Result) bool {
	j := result.Primary()
	key := inspection.RevisionKey{Kind: inspection.RevisionRecipe, Name: j.Recipe.Name, Number: j.Recipe.Revision}
	revision, err := s.plant.Get(ctx, key)
	if err != nil {
		return false // no revision has judged the frame
	}
	then, err := recipe.FromRevision(revision)
	if err != nil {
		return false
	}
	for tool := range then.ConstantsOf(result.Frame.View, result.Frame.Optics()) {
		if hasJudged(j.Regions, tool) {
			return true
		}
	}
	return false
}

func (s *Service) adoptCamera(r *inspection.Recipe, f *inspection.Frame) {
	constants := r.ConstantsOf(f.View, f.Optics())
	for _, tool := range slices.Sorted(maps.Keys(constants)) {
		if c := constants[tool]; !c.Foreign {
			t := toolState{subject: newSubject(tool, f.View, f.Optics(), c, 0), constants: c}
			s.unsaved[r.Name] = append(s.unsaved[r.Name], s.newBinding(r, t, byUpgrade))
		}
	}
}

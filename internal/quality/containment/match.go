package containment

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/spelling"
)

// maxSimilar is how many similar names a refusal offers.
const maxSimilar = 5

// checkMatches refuses a containment whose names match no part, because its empty list would look like an all-clear.
// `lines` lists the production lines that the caller may access; empty means all. The error wraps ErrRefused.
func (s *Service) checkMatches(ctx context.Context, c Containment, lines []string) error {
	scope := c.Scope
	namesRecipes := len(c.Replays) == 0 && len(scope.Recipes) > 0
	if scope.Line+scope.Station+scope.Lot == "" && !namesRecipes {
		return nil
	}
	if empty, err := s.store.isEmpty(ctx, scope); !empty {
		return err
	}
	// The parts may be in the journal of a node that is away, and the containment must then be there to catch them.
	if away, err := s.awayNodes(ctx); err != nil || len(away) > 0 {
		return err
	}
	// A hold of a station's time range also settles the range that a failed challenge has made suspect. That range may
	// have no part.
	if scope.Line != "" && scope.Station != "" && scope.Lot == "" && len(scope.Recipes) == 0 {
		if produced, err := s.store.HasProduced(ctx, scope.Line, scope.Station); err != nil || produced {
			return err
		}
	}
	known, err := s.store.productions(ctx, lines)
	if err != nil {
		return err
	}
	return &inspection.ProblemError{Kind: inspection.ErrRefused, Problem: explainMismatch(scope, known)}
}

// explainMismatch says why a scope matches no part. It names the first of the scope's names that is unknown, and offers
// the known names that resemble it.
func explainMismatch(scope inspection.ContainmentScope, known []production) inspection.Problem {
	for _, field := range []struct {
		name   string
		wanted []string
		of     func(production) string
	}{
		{"line", []string{scope.Line}, func(p production) string { return p.line }},
		{"station", []string{scope.Station}, func(p production) string { return p.station }},
		{"lot", []string{scope.Lot}, func(p production) string { return p.lot }},
		{"recipe", scope.Recipes, func(p production) string { return p.recipe }},
	} {
		var names []string
		for _, p := range known {
			if name := field.of(p); name != "" {
				names = append(names, name)
			}
		}
		for _, wanted := range field.wanted {
			if wanted != "" && !slices.Contains(names, wanted) {
				return unknownName(field.name, wanted, names)
			}
		}
	}
	return inspection.Problemf("CONTAINMENT_MATCHES_NOTHING",
		"no part matches the recipe, lot, line, station and time range together, so nothing would be examined: "+
			"widen the time range, or leave out a name")
}

func unknownName(field, name string, known []string) inspection.Problem {
	similar := spelling.Similar(name, known)
	similar = similar[:min(len(similar), maxSimilar)]
	for i := range similar {
		similar[i] = strconv.Quote(similar[i]) // The quotes show a stray space.
	}
	remedy := "check the name"
	if len(similar) > 0 {
		remedy = "did you mean " + strings.Join(similar, " or ") + "?"
	}
	return inspection.Problemf("CONTAINMENT_UNKNOWN_NAME",
		"no part has the %s %q, so nothing would be examined: %s", field, name, remedy).
		With("field", field).With("name", name).With("similar", strings.Join(similar, ", "))
}

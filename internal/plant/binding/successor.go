package binding

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// ledgerFor returns the recipe's own bindings, and those that it inherits. The caller must hold mu.
func (s *Service) ledgerFor(r *inspection.Recipe) ledger {
	return slices.Concat(s.inherited(r), s.ledgerOf(r.Name))
}

// inherited returns the bindings of unchanged constants from the recipes that r replaces, directly or indirectly. It
// leaves out the cameras at which r has bindings of its own. The caller must hold mu.
func (s *Service) inherited(r *inspection.Recipe) (all ledger) {
	seen := []string{"", r.Name}
	for name := r.Replaces; !slices.Contains(seen, name); {
		seen = append(seen, name)
		p := s.parsed(name)
		// The constants of an imported recipe come from another plant, even if they look like the predecessor's.
		if p.latest == nil || s.isImported(r) && !s.isImported(p.latest) {
			break
		}
		nearer := slices.Concat(all, s.ledgerOf(r.Name))
		for _, b := range s.ledgerOf(name) {
			if !nearer.has(b.yieldsTo) {
				all = append(all, b.carriedTo(r)...)
			}
		}
		name = p.latest.Replaces
	}
	return all
}

func (s *Service) isImported(r *inspection.Recipe) bool {
	return r.Imported || s.parsed(r.Name).imported
}

// yieldsTo reports whether a successor's own binding takes precedence over the predecessor's binding b. That is so at
// the same camera, and also if the successor has given the same constants to another first camera.
func (b binding) yieldsTo(own binding) bool {
	bothFirst := b.Origin == byFirstUse && own.Origin == byFirstUse && b.Values == own.Values
	return own.Values != "" && own.View == b.View && (own.Camera == b.Camera || bothFirst)
}

// carriedTo returns the entries that a predecessor's binding b contributes to the ledger of the successor r.
func (b binding) carriedTo(r *inspection.Recipe) (entries ledger) {
	if b.Values == "" {
		return nil
	}
	b.recipe = nil
	constants := r.ConstantsOf(b.View, b.optics())
	_, keepsName := constants[b.Tool]
	for _, tool := range slices.Sorted(maps.Keys(constants)) {
		if constants[tool].Values == b.Values && (tool == b.Tool || !keepsName) {
			renamed := b
			renamed.Tool = tool
			entries = append(entries, renamed)
		}
	}
	// If only the scale is unchanged, the entry lets no tool run, but it still says to which camera the scale belongs.
	if len(entries) == 0 && slices.Contains(strings.Split(b.Values, ", "), fmt.Sprintf("%g px/mm", r.Scale(b.View))) {
		return ledger{b}
	}
	return entries
}

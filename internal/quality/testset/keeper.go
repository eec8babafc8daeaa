package testset

import (
	"slices"
	"strings"
	"sync/atomic"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// ReleaseRules says what the recipes demand of test sets. catalog.Catalog implements it. It is asked within
// transactions, so it must answer from memory.
type ReleaseRules interface {
	// Protects reports whether a release rule rests on a recipe's test sets.
	Protects(recipe string) bool
	// Predecessors returns the recipes whose test sets a recipe inherits, the nearest first.
	Predecessors(recipe string) []string
}

// Keeper makes the test sets follow decisions and release rules. The zero value is ready for use.
type Keeper struct {
	// OwnLimit bounds each kind of item in a recipe's own set. Zero means 500 items and 512 MiB.
	OwnLimit Limit

	rules atomic.Pointer[ReleaseRules] // nil: no recipe has a rule or a predecessor
}

// SetReleaseRules makes the test sets follow r, which itself needs the store.
func (k *Keeper) SetReleaseRules(r ReleaseRules) { k.rules.Store(&r) }

// Predecessors is that of ReleaseRules.
func (k *Keeper) Predecessors(recipe string) []string {
	if r := k.rules.Load(); r != nil {
		return (*r).Predecessors(recipe)
	}
	return nil
}

// withInherited returns the name of a set, and those with its label of the recipe's predecessors and of replaces.
func (s SQLStore) withInherited(set string, replaces ...string) []string {
	recipe := inspection.TestSetRecipe(set)
	names := []string{set}
	for _, earlier := range slices.Concat(s.Predecessors(recipe), replaces) {
		names = append(names, earlier+strings.TrimPrefix(set, recipe))
	}
	return names
}

// distinctItems returns each image of some sets once. The label in the last of the sets counts, unless only another
// says that it is defective. So adding an image again hides no inherited defect.
func distinctItems(rows []testItemRow, sets []string) map[string]inspection.TestItem {
	slices.SortFunc(rows, func(a, b testItemRow) int { return slices.Index(sets, a.set) - slices.Index(sets, b.set) })
	items := map[string]inspection.TestItem{}
	for _, r := range rows {
		if r.Kind.Truth() == inspection.TruthDefective || items[r.ID].Kind.Truth() != inspection.TruthDefective {
			items[r.ID] = r.TestItem
		}
	}
	return items
}

// mayWeaken reports whether the transaction's actor may take evidence out of a set. That gets a change past a release
// rule as an override does, so it needs the same role.
func (k *Keeper) mayWeaken(t *store.Tx, set string) bool {
	r := k.rules.Load()
	isAdmin := inspection.ActorOf(t.Context()).Role == inspection.RoleAdmin
	return r == nil || isAdmin || !(*r).Protects(inspection.TestSetRecipe(set))
}

// keepEvidence returns an item's new label with all that the old one demands of a release, and whether it had to add
// anything. A good image may always turn out defective.
func keepEvidence(old, now inspection.TestItem) (_ inspection.TestItem, added bool) {
	switch was := old.Kind.Truth(); {
	case was == inspection.TruthUndecided:
	case now.Kind.Truth() != was && now.Kind.Truth() != inspection.TruthDefective:
		return old, true
	case was == inspection.TruthDefective:
		for _, b := range old.Boxes {
			if !slices.Contains(now.Boxes, b) {
				now.Boxes = append(slices.Clip(now.Boxes), b)
				added = true
			}
		}
		if kept := keepDecided(old.Decided, now.Decided); !kept.Equal(now.Decided) {
			now.Decided = kept
			added = true
		}
		if inspection.IsCodeFault(now.Class) && !inspection.IsCodeFault(old.Class) {
			now.Class = old.Class
			added = true
		}
	}
	return now, added
}

// keepDecided returns the new decisions on a defective image, changed so that each call that counted still counts.
func keepDecided(old, now inspection.DecidedCalls) inspection.DecidedCalls {
	if len(old.Confirmed) == 0 {
		return old
	}
	for _, c := range old.Confirmed {
		if len(now.Confirmed) > 0 && !slices.Contains(now.Confirmed, c) {
			now.Confirmed = append(slices.Clip(now.Confirmed), c)
		}
	}
	now.Cleared = slices.DeleteFunc(slices.Clone(now.Cleared), func(c inspection.Characteristic) bool {
		return slices.Contains(old.Confirmed, c)
	})
	return now
}

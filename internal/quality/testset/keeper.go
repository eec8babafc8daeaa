package testset

import (
	"slices"
	"strings"
	"sync/atomic"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/models"
)

// ReleaseRules provides the recipe settings that affect test sets. catalog.Catalog implements it. Its methods are
// called inside transactions, so they must not access the database.
type ReleaseRules interface {
	// ProtectingRule returns the strictest release rule that depends on the recipe's test sets, or nil. If there is
	// such a rule, only an admin may make those sets easier to pass.
	ProtectingRule(recipe string) *inspection.ReleaseRule
	// Predecessors returns the older recipes that a recipe replaces, starting with its direct predecessor. The recipe
	// inherits their test sets.
	Predecessors(recipe string) []string
}

// Keeper updates test sets when operators label frames good or bad. If a recipe must pass a test set to be released,
// only an admin may make that set easier to pass. The zero value is ready for use.
type Keeper struct {
	// OwnLimit limits the size of each recipe's automatically collected test set. The limit applies separately to each
	// kind of item. Zero means 500 items and 512 MiB.
	OwnLimit Limit

	// rules says which test sets only an admin may weaken, and which inherit from older recipes. It is nil until
	// SetReleaseRules is called, which means that neither applies to any set.
	rules atomic.Pointer[ReleaseRules]
	// isSharedSerial is nil until SetSharedSerials is called.
	isSharedSerial atomic.Pointer[func(inspection.FrameKey, string) bool]
	collector      collector
	// models is nil until SetModels is called.
	models atomic.Pointer[func() []models.Entry]
}

// SetReleaseRules sets the release rules. They cannot be passed at construction, because r itself depends on the store.
func (k *Keeper) SetReleaseRules(r ReleaseRules) { k.rules.Store(&r) }

// SetModels sets the function that lists the model versions, whose learned decisions are not evicted. The function
// must not access the database.
func (k *Keeper) SetModels(list func() []models.Entry) { k.models.Store(&list) }

// Predecessors calls ReleaseRules.Predecessors. It returns nil if no rules are set.
func (k *Keeper) Predecessors(recipe string) []string {
	if r := k.rules.Load(); r != nil {
		return (*r).Predecessors(recipe)
	}
	return nil
}

// withInherited returns the given set's name, followed by the names of the sets that it inherits. For example, if
// recipe "new" replaces recipe "old", then set "new:night" inherits "old:night". The argument `replaces` names further
// recipes to inherit from.
func (s SQLStore) withInherited(set string, replaces ...string) []string {
	recipe := inspection.TestSetRecipe(set)
	names := []string{set}
	for _, earlier := range slices.Concat(s.Predecessors(recipe), replaces) {
		names = append(names, earlier+strings.TrimPrefix(set, recipe))
	}
	return names
}

// distinctItems merges several test sets, keeping one item per ID. Later sets override earlier ones, but never change a
// defective item to a good one. Otherwise, adding an image again could hide a known defect.
func distinctItems(rows []testItemRow, sets []string) map[string]inspection.TestItem {
	slices.SortFunc(rows, func(a, b testItemRow) int { return slices.Index(sets, a.set) - slices.Index(sets, b.set) })
	items := map[string]inspection.TestItem{}
	for _, r := range rows {
		// A successor is tested on the images that it inherits, but is not taught from them.
		if r.set != sets[0] && r.Use != inspection.UseTesting {
			r.Use = items[r.ID].Use
		}
		if r.Kind.Truth() == inspection.TruthDefective || items[r.ID].Kind.Truth() != inspection.TruthDefective {
			items[r.ID] = r.TestItem
		}
	}
	return items
}

// mayWeaken reports whether the current user may remove or relabel items in a test set. If the set is required for
// releasing a recipe, only an admin may. Otherwise anyone could release a bad recipe by deleting the items that it gets
// wrong.
func (k *Keeper) mayWeaken(t *store.Tx, set string) bool {
	return inspection.ActorOf(t.Context()).Role == inspection.RoleAdmin || k.protectingRule(set) == nil
}

func (k *Keeper) protectingRule(set string) *inspection.ReleaseRule {
	if r := k.rules.Load(); r != nil {
		return (*r).ProtectingRule(inspection.TestSetRecipe(set))
	}
	return nil
}

// keepEvidence ensures that relabelling a test image cannot weaken the test. The label may change from good to
// defective, but not the other way, and neither the label nor a known defect may be removed. It returns `now` with any
// such changes reverted, and reports whether there were any.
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

// keepDecided merges the old dispositions on a defective image into the new ones, so that every previously confirmed
// defect stays confirmed.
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

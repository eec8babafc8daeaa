package testset

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/store"
)

// The audit log is the only record of exclusions. Both actions have a recipe as their subject.
const (
	actionExclude = "testset.exclude"
	actionRelease = "testset.release"
	// releaseDetail is the detail of actionRelease. It is read back, so it must not change.
	releaseDetail = "a release has named the exclusions up to entry %d"
	// maxExclusions is how many exclusions of a recipe one release names. The next release names the rest.
	maxExclusions = 1000
)

// Exclusion is an edit of a test set that has taken images out of a count which a release rule limits.
type Exclusion struct {
	Entry      uint64 // Entry is the number of the exclusion's audit entry.
	By, Reason string
	Images     []string // the images' file names, serials or IDs
}

// Exclusions returns the exclusions that no release has named yet, for a recipe and for the recipes that it replaces.
func (s *Service) Exclusions(ctx context.Context, recipe string, replaces ...string) (all []Exclusion, _ error) {
	named, err := s.lastNamed(ctx, recipe)
	if err != nil {
		return nil, err
	}
	for _, name := range append([]string{recipe}, replaces...) {
		namedThere, err := s.lastNamed(ctx, name)
		if err != nil {
			return nil, err
		}
		entries, err := s.store.AuditEntries(ctx, inspection.AuditQuery{
			Action:      actionExclude,
			Subject:     name,
			After:       max(named, namedThere),
			OldestFirst: true,
			Limit:       maxExclusions,
		})
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			images := strings.Split(e.Before, "\n")
			all = append(all, Exclusion{Entry: e.Seq, By: e.Actor.Name, Reason: e.Reason, Images: images})
		}
	}
	return all, nil
}

func (s *Service) lastNamed(ctx context.Context, recipe string) (entry uint64, _ error) {
	query := inspection.AuditQuery{Action: actionRelease, Subject: recipe, Brief: true, Limit: 1}
	found, err := s.store.AuditEntries(ctx, query)
	if len(found) > 0 {
		_, err = fmt.Sscanf(found[0].Detail, releaseDetail, &entry)
	}
	return entry, err
}

// MarkNamed records that a release of the recipe has named its exclusions up to the given audit entry.
func (s *Service) MarkNamed(ctx context.Context, recipe string, entry uint64) error {
	detail := fmt.Sprintf(releaseDetail, entry)
	return s.store.AppendAudit(ctx, inspection.AuditEntry{Action: actionRelease, Subject: recipe, Detail: detail})
}

// itemsByID contains the items that a set has itself, without the inherited items.
type itemsByID = map[string]inspection.TestItem

// findExcluded sets c.excluded. It applies `edit` to a copy of the set, and compares all sets of the recipe before and
// after. It thus also finds indirect exclusions. For example, adding a copy of a test image for teaching moves the test
// image to teaching as well.
//
// Call it before the transaction, because reading large sets would hold up the commits of frames.
func (s SQLStore) findExcluded(ctx context.Context, c *Change, edit func(itemsByID)) error {
	rule := s.protectingRule(c.Set)
	if rule == nil {
		return nil
	}
	recipes := s.withInherited(inspection.TestSetRecipe(c.Set))
	names, err := s.TestSetNames(ctx)
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return !slices.Contains(recipes, inspection.TestSetRecipe(name))
	})
	query := selectTestItems(s.DB().Dialect.InStrings("test_set", "$1"), store.JSONList(append(names, c.Set)))
	rows, err := store.ReadAll(ctx, s.DB().Queries, query)
	if err != nil {
		return err
	}
	before := s.asTested(recipes[0], rows)
	after := s.asTested(recipes[0], editRows(rows, c.Set, edit))
	excluded := itemsByID{}
	for key, old := range before {
		label := old.Kind.Truth()
		isLimited := label == inspection.TruthDefective || label == inspection.TruthGood && rule.MaxFalseCalls < 1
		isLimited = isLimited || len(old.Classes) > 0 && weakens(old, after[key])
		if now := after[key]; isLimited && (now.Kind.Truth() != label || weakens(old, now)) {
			excluded[old.ID] = old
		}
	}
	c.excluded = slices.Collect(maps.Values(excluded))
	return nil
}

// editRows returns a copy of rows in which the named set is edited.
func editRows(rows []testItemRow, set string, edit func(itemsByID)) (edited []testItemRow) {
	items := itemsByID{}
	for _, r := range rows {
		if r.set == set {
			items[r.ID] = r.TestItem
		} else {
			edited = append(edited, r)
		}
	}
	edit(items)
	for _, it := range items {
		edited = append(edited, testItemRow{set, it})
	}
	return edited
}

type itemKey struct{ set, id string }

// asTested returns the items of all of a recipe's sets as the gate sees them. An item of a named set gets the use
// teaching if the recipe's own set has the same part for teaching.
func (s SQLStore) asTested(recipe string, rows []testItemRow) map[itemKey]inspection.TestItem {
	bySet := map[string][]testItemRow{}
	for _, r := range rows {
		name := recipe + strings.TrimPrefix(r.set, inspection.TestSetRecipe(r.set))
		bySet[name] = append(bySet[name], r)
	}
	tested := map[itemKey]inspection.TestItem{}
	taught := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(bySet)) { // The recipe's own set comes first.
		items := slices.Collect(maps.Values(distinctItems(bySet[name], s.withInherited(name))))
		s.joinParts(items)
		for _, it := range items {
			for _, key := range PartKeys(it) {
				if name == recipe {
					taught[key] = it.Use == inspection.UseTeaching
				} else if taught[key] {
					it.Use = inspection.UseTeaching
				}
			}
			tested[itemKey{name, it.ID}] = it
		}
	}
	return tested
}

// audit writes the entry e of a change. If the change is an exclusion, audit also records that for the next release, or
// returns ErrInvalid if the change has no reason.
func (c Change) audit(t *store.Tx, e inspection.AuditEntry) error {
	if len(c.excluded) == 0 {
		return t.Audit(e)
	}
	var names []string
	for _, it := range c.excluded {
		names = append(names, strings.ReplaceAll(cmp.Or(it.File, it.Serial, it.ID), "\n", " "))
	}
	slices.Sort(names)
	if strings.TrimSpace(c.Reason) == "" {
		return fmt.Errorf("%w: this takes images (%d, such as %s) out of a count that the release rule limits: "+
			"%w, which the next release will show", inspection.ErrInvalid, len(names), names[0], apierror.ErrNeedsReason)
	}
	exclusion := testSetEntry(actionExclude, c, c.excluded)
	exclusion.Subject = inspection.TestSetRecipe(c.Set)
	exclusion.Before = strings.Join(names, "\n")
	return t.Audit(exclusion, e)
}

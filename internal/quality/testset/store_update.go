package testset

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/proto"
)

// The limits of one Update.
const (
	maxUpdatedItems = 1000
	maxBoxes        = 32
)

// Update says how to change items. A field with the zero value changes nothing.
type Update struct {
	Truth    inspection.Truth // TruthGood or TruthDefective
	Use      inspection.ImageUse
	SetBoxes bool
	Boxes    []inspection.Box // Boxes replaces each item's boxes if SetBoxes is true.
	// Classes has a class number for some of Recipe's regions, by the region's name. See WithClasses.
	Classes map[string]int
	Recipe  *inspection.Recipe
	// InBulk says that nobody has looked at each image. It is implied if there are several items.
	InBulk bool
	// Objects has classes for some objects of a single item. See WithObjectClasses.
	Objects []ObjectClass
	// PartLabels replaces the boxes of a single item's parts, and ClearPartLabels removes those of each item.
	PartLabels      *inspection.PartLabels
	ClearPartLabels bool
	// Revisions has the Revision that the caller has seen of some items, by their IDs.
	Revisions map[string]string
}

func (u Update) validate(items int) error {
	classes := len(u.Classes) + len(u.Objects)
	changesParts := u.PartLabels != nil || u.ClearPartLabels
	switch {
	case len(u.Objects) > 0 && items != 1, len(u.Objects) > maxLabels:
		return fmt.Errorf("%w: objects have their own places in each image: name one item, and at most %d objects",
			inspection.ErrInvalid, maxLabels)
	case items == 0 || items > maxUpdatedItems:
		return fmt.Errorf("%w: %d items are named: give 1 to %d", inspection.ErrInvalid, items, maxUpdatedItems)
	case u.Truth != "" && u.Truth != inspection.TruthGood && u.Truth != inspection.TruthDefective:
		return fmt.Errorf("%w: the label is %s: give good or defective", inspection.ErrInvalid, u.Truth)
	case u.Truth != "" && classes > 0:
		return fmt.Errorf("%w: the label follows from the classes: give only one of the two", inspection.ErrInvalid)
	case u.Truth == "" && u.Use == "" && !u.SetBoxes && classes == 0 && !changesParts, len(u.Boxes) > 0 && !u.SetBoxes:
		return fmt.Errorf("%w: the change is incomplete: give a label, classes, a use, or boxes with set_boxes",
			inspection.ErrInvalid)
	}
	return errors.Join(u.validateBoxes(), u.validateParts(items))
}

func (u Update) validateParts(items int) error {
	if u.PartLabels != nil && (items != 1 || u.ClearPartLabels) {
		return fmt.Errorf("%w: parts have their own places in each image: "+
			"name one item, and do not also clear its parts", inspection.ErrInvalid)
	}
	return u.PartLabels.Validate()
}

func (u Update) validateBoxes() error {
	isEmpty := func(b inspection.Box) bool { return !(b.W() > 0 && b.H() > 0) || math.IsInf(b.W()*b.H(), 0) }
	if len(u.Boxes) > maxBoxes || slices.ContainsFunc(u.Boxes, isEmpty) {
		return fmt.Errorf("%w: the boxes are not valid: give at most %d, each with x1 < x2 and y1 < y2",
			inspection.ErrInvalid, maxBoxes)
	}
	return nil
}

// withTruth returns the item with another label. What was known about its defects belonged to the old label.
func withTruth(it inspection.TestItem, label inspection.Truth) inspection.TestItem {
	switch {
	case label == it.Kind.Truth():
		return it
	case label == inspection.TruthUndecided:
		it.Kind = inspection.TestUndecided
	case label == inspection.TruthDefective:
		it.Kind = inspection.TestDefect
	case it.Kind == inspection.TestDefect && it.FromProduction():
		it.Kind = inspection.TestFalseCall
	default:
		it.Kind = inspection.TestGood
	}
	if label == inspection.TruthGood {
		it.Classes = withoutFailures(it.Classes)
	}
	it.Class = ""
	it.Boxes = nil
	it.Decided = inspection.DecidedCalls{}
	return it
}

// relabel returns the item with the label, the classes and the boxes of u.
func (u Update) relabel(it inspection.TestItem) (_ inspection.TestItem, err error) {
	if u.Truth != "" {
		it = withTruth(it, u.Truth)
	}
	if len(u.Classes) > 0 {
		if it, err = WithClasses(it, u.Recipe, u.Classes); err != nil {
			return it, err
		}
	}
	if len(u.Objects) > 0 {
		if it, err = WithObjectClasses(it, u.Recipe, u.Objects); err != nil {
			return it, err
		}
	}
	if u.PartLabels != nil || u.ClearPartLabels {
		it.PartLabels = u.PartLabels
	}
	if u.SetBoxes {
		it.Boxes = u.Boxes
	}
	if len(it.Boxes) > 0 && it.Kind.Truth() != inspection.TruthDefective {
		return it, fmt.Errorf("%w: %s is not labelled bad, so it has no defect to mark: label it first",
			inspection.ErrInvalid, it.Name())
	}
	return it, nil
}

// weakens reports whether the change of an item could get a draft past the gate. Teaching an image does, because a
// model finds the defects and passes the good parts that it has learned.
func weakens(old, now inspection.TestItem) bool {
	isLabelled := old.Kind != inspection.TestUndecided || len(old.Classes) > 0
	isRemoved := func(b inspection.Box) bool { return !slices.Contains(now.Boxes, b) }
	return old.Kind.Truth() == inspection.TruthDefective && now.Kind.Truth() != inspection.TruthDefective ||
		slices.ContainsFunc(old.Boxes, isRemoved) || losesClass(old, now) ||
		isLabelled && old.Use != inspection.UseTeaching && now.Use == inspection.UseTeaching
}

// Updated is the outcome of Service.Update.
type Updated struct {
	Changed int
	// LeftOut names the images that did not get the label good, because their parts were judged bad or did not pass.
	LeftOut []string
	// NotPassed has the names of those left-out images that can be confirmed singly, by their IDs.
	NotPassed map[string]string
	// Revisions has the new Revision of each named item that was not left out, by its ID.
	Revisions map[string]string
}

// Update changes items atomically, and writes an audit entry. A new use also applies to the other images of the same
// parts. No result and no disposition changes.
//
// It returns the errors of SQLStore.RemoveTestItems if the change weakens the set, and ErrRefused if an image would be
// labelled good although an operator has judged its part bad. A change in bulk leaves out the images that it would label
// good although their parts did not pass. It returns ErrStale if it would replace labels that the caller has not seen.
func (s *Service) Update(ctx context.Context, c Change, ids []string, u Update) (out Updated, _ error) {
	if err := errors.Join(u.validate(len(ids)), validateUse(c.Set, u.Use)); err != nil {
		return out, err
	}
	// The parts are found outside the transaction, because reading a large set would hold up the commits of frames.
	_, items, err := s.Items(ctx, c.Set)
	inBulk := u.InBulk || len(ids) > 1
	if err == nil {
		ids, out.LeftOut, err = s.confirmable(ctx, items, ids, u)
	}
	if err == nil && inBulk {
		ids, err = s.leaveOutNotPassed(ctx, c.Set, items, ids, u, &out)
	}
	if err != nil {
		return out, err
	}
	moving, err := s.withoutTestCopies(ctx, c.Set, items, ids, u)
	if err != nil {
		return out, err
	}
	moved := movedItems(items, moving, u.Use)
	if err := s.store.findExcluded(ctx, &c, func(items itemsByID) { u.preview(items, ids, moved) }); err != nil {
		return out, err
	}
	affected := slices.AppendSeq(slices.Clone(ids), maps.Keys(moved))
	err = s.store.DB().Transact(ctx, func(t *store.Tx) error {
		rows, err := ownItems(t, c.Set, affected, ids)
		if err != nil {
			return err
		}
		var before, after []inspection.TestItem
		out.Revisions = map[string]string{}
		for _, old := range rows {
			now := old.TestItem
			if slices.Contains(ids, old.ID) {
				if now, err = u.relabelSeen(now); err != nil {
					return err
				}
				out.Revisions[old.ID] = Revision(now)
			}
			if was, moves := moved[old.ID]; moves {
				old.Use = was
				now.Use = u.Use
			}
			if describeLabel(now) != describeLabel(old.TestItem) {
				before = append(before, old.TestItem)
				after = append(after, now)
			}
		}
		out.Changed = len(after)
		return s.store.writeUpdates(t, c, before, after)
	})
	return out, err
}

// preview changes items as Service.Update will change the set.
func (u Update) preview(items itemsByID, ids []string, moved map[string]inspection.ImageUse) {
	for id, it := range items {
		if slices.Contains(ids, id) {
			it, _ = u.relabel(it) // The transaction reports the error.
		}
		if _, moves := moved[id]; moves {
			it.Use = u.Use
		}
		items[id] = it
	}
}

// movedItems returns the present use, by ID, of all items that get the new use if the named items do. Confirming a
// collected copy of a test image does not end the reservation of that image.
func movedItems(items []inspection.TestItem, ids []string, to inspection.ImageUse) map[string]inspection.ImageUse {
	reserved := map[string]bool{}
	for _, it := range items {
		reserved[it.Part] = reserved[it.Part] || it.Use == inspection.UseTesting && it.Kind != inspection.TestUndecided
	}
	moves := map[string]bool{}
	for _, it := range items {
		isCopy := it.Kind == inspection.TestUndecided && reserved[it.Part]
		moves[it.Part] = moves[it.Part] || to != "" && !isCopy && slices.Contains(ids, it.ID)
	}
	moved := map[string]inspection.ImageUse{}
	for _, it := range items {
		if moves[it.Part] {
			moved[it.ID] = it.Use
		}
	}
	return moved
}

// ownItems reads items that a set does not merely inherit. It returns ErrNotFound if one of `required` is missing.
func ownItems(t *store.Tx, set string, ids, required []string) ([]testItemRow, error) {
	terms := "test_set = $1 AND " + t.Dialect().InStrings("id", "$2") + " ORDER BY id"
	rows, err := selectTestItems(terms, set, store.JSONList(ids)).All(t.Context(), t)
	found := map[string]bool{}
	for _, r := range rows {
		found[r.ID] = true
	}
	if at := slices.IndexFunc(required, func(id string) bool { return !found[id] }); at >= 0 && err == nil {
		err = fmt.Errorf("item %.40s of test set %s: %w: if the image is inherited, change it in the earlier product",
			required[at], set, inspection.ErrNotFound)
	}
	return rows, err
}

// writeUpdates replaces each item before[i] with after[i], if the caller may do so.
func (s SQLStore) writeUpdates(t *store.Tx, c Change, before, after []inspection.TestItem) error {
	if len(after) == 0 {
		return nil
	}
	e := testSetEntry("testset.update", c, after)
	e.Before = strings.Join(proto.MapSlice(before, describeLabel), "")
	e.After = strings.Join(proto.MapSlice(after, describeLabel), "")
	for i, old := range before {
		if weakens(old, after[i]) {
			if !s.mayWeaken(t, c.Set) {
				return fmt.Errorf("%w: a release rule depends on %s, so only an admin can call it good, "+
					"change its classes, remove its boxes or teach it: ask one", inspection.ErrForbidden, old.Name())
			}
			e.Override = e.Override || old.Kind.Truth() == inspection.TruthDefective
		}
		if e.Override && strings.TrimSpace(c.Reason) == "" {
			return fmt.Errorf("%w: the bad image %s would protect releases less well after this change: %w",
				inspection.ErrInvalid, old.Name(), apierror.ErrNeedsReason)
		}
		columns, err := labelColumns(after[i])
		if err != nil {
			return err
		}
		columns = append(columns, store.Column{"used_for", string(after[i].Use)}, store.Column{"pinned", true})
		if err := t.Update(
			"test_items",
			columns,
			store.Column{"test_set", c.Set},
			store.Column{"id", old.ID},
		); err != nil {
			return err
		}
	}
	return c.audit(t, e)
}

// describeLabel returns a line for the audit log with all that Update can change.
func describeLabel(it inspection.TestItem) string {
	words := []string{
		fmt.Sprintf("%s %s use=%s boxes=%v", it.Kind, strings.TrimSpace(it.ID+" "+it.File), it.Use, it.Boxes),
	}
	for _, l := range it.Classes {
		words = append(words, fmt.Sprintf("%s=%d:%q fails=%t", l.Region, l.Number, l.Name, l.Fails))
		if l.Object {
			words = append(words, fmt.Sprintf("at=%v", l.Crop))
		}
	}
	if l := it.PartLabels; l != nil {
		words = append(words, fmt.Sprintf("parts=%d:%s", len(l.Boxes), l.Digest()))
	}
	return strings.Join(words, " ") + "\n"
}

func validateUse(set string, use inspection.ImageUse) error {
	switch {
	case !use.Valid():
		return fmt.Errorf("%w: the use is %.40q: give teaching or testing", inspection.ErrInvalid, use)
	case use != "" && inspection.TestSetRecipe(set) != set:
		return fmt.Errorf("%w: only the images of a recipe's own set have a use: leave it out, or name the set %s",
			inspection.ErrInvalid, inspection.TestSetRecipe(set))
	}
	return nil
}

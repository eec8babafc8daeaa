package testset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// resultsPerTransaction is how many results one transaction adds to a test set. It is small, so that the write lock is
// held only briefly.
const resultsPerTransaction = 100

// Service reads and changes test sets. It is safe for concurrent use. All state is in the store, so all nodes see the
// same sets.
type Service struct {
	store  SQLStore
	images Images
}

// New returns a Service. It starts no background work; see CopyImages.
func New(st SQLStore, images Images) *Service {
	return &Service{store: st, images: images}
}

// Items is like Get, but covers all production lines. The argument `replaces` names older recipes whose test items
// should be included too.
func (s *Service) Items(
	ctx context.Context,
	name string,
	replaces ...string,
) (Set, []inspection.TestItem, error) {
	return s.get(ctx, name, nil, replaces)
}

// Get returns a test set and its items. It first copies any pending images into the set. If `lines` is not empty,
// results from other production lines are omitted.
//
// A set without items gives ErrNotFound, unless it is the set that is collected automatically for a recipe.
func (s *Service) Get(
	ctx context.Context,
	name string,
	lines []string,
) (Set, []inspection.TestItem, error) {
	return s.get(ctx, name, lines, nil)
}

func (s *Service) get(
	ctx context.Context,
	name string,
	lines, replaces []string,
) (Set, []inspection.TestItem, error) {
	set, items, err := s.store.TestSet(ctx, name, lines, replaces...)
	var waiting []inspection.ResultID
	for _, it := range items {
		if it.Image.State == inspection.ImagePending {
			waiting = append(waiting, it.Result)
		}
	}
	if len(waiting) > 0 {
		if err = s.CopyImagesOf(ctx, waiting); err == nil {
			set, items, err = s.store.TestSet(ctx, name, lines, replaces...)
		}
	}
	if err == nil && len(items) == 0 && !set.Own() {
		err = fmt.Errorf("test set %s: %w: see 'assay collection list'", name, inspection.ErrNotFound)
	}
	return set, items, err
}

// List returns a recipe's non-empty test sets, sorted by name. An empty recipe name selects all recipes. If `lines` is
// not empty, results from other production lines are not counted.
func (s *Service) List(ctx context.Context, recipe string, lines []string) (sets []Set, _ error) {
	if err := s.CopyImages(ctx); err != nil { // copy first, so that recent items are not shown as missing
		return nil, err
	}
	names, err := s.store.TestSetNames(ctx)
	if err != nil {
		return nil, err
	}
	predecessors := s.store.Predecessors(recipe)
	for i, name := range names {
		if owner := inspection.TestSetRecipe(name); slices.Contains(predecessors, owner) {
			names[i] = recipe + strings.TrimPrefix(name, owner)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if recipe != "" && inspection.TestSetRecipe(name) != recipe {
			continue
		}
		set, items, err := s.store.TestSet(ctx, name, lines)
		if err != nil {
			return nil, err
		}
		if len(items) > 0 {
			sets = append(sets, set)
		}
	}
	return sets, nil
}

// Item returns one item, or ErrNotFound.
func (s *Service) Item(ctx context.Context, set, id string) (inspection.TestItem, error) {
	return s.store.TestItem(ctx, set, id)
}

// AddResults adds results to a set, creating the set if needed. Results without a good/bad label are skipped and
// counted. After an error some results may have been added, and it is safe to retry. It returns ErrInvalid for a bad
// set name, ErrNotFound for an unknown result, and ErrRefused if the set would be too large.
func (s *Service) AddResults(
	ctx context.Context,
	c Change,
	ids []inspection.ResultID,
) (sum Addition, _ error) {
	if err := validateName(c.Set); err != nil {
		return sum, err
	}
	for some := range slices.Chunk(ids, resultsPerTransaction) {
		one, err := s.store.AddTestResults(ctx, c, some)
		if err != nil {
			return sum, err
		}
		sum.Added += one.Added
		sum.Known += one.Known
		sum.NoTruth += one.NoTruth
	}
	return s.finish(ctx, c.Set, sum, ids)
}

// AddMatching is like AddResults, but adds every result that matches q and has a disposition. If q names no recipe, the
// set's recipe is used.
func (s *Service) AddMatching(
	ctx context.Context,
	c Change,
	q inspection.Query,
) (Addition, error) {
	q.Recipe = cmp.Or(q.Recipe, inspection.TestSetRecipe(c.Set))
	q.Decided = true
	q.Limit = resultsPerTransaction
	var ids []inspection.ResultID
	bulk := 0
	for more := true; more; more = q.Cursor != "" {
		page, err := s.store.List(ctx, q)
		if err != nil {
			return Addition{}, err
		}
		for _, r := range page.Results {
			if len(inspection.IndividualDispositions(r.Dispositions)) == 0 {
				bulk++
			} else {
				ids = append(ids, r.ID)
			}
		}
		if len(ids) > MaxPinnedItems {
			return Addition{}, fmt.Errorf("%w: more than %d decided results pass the filter: "+
				"narrow it, for example by time", inspection.ErrRefused, MaxPinnedItems)
		}
		q.Cursor = page.Next
	}
	sum, err := s.AddResults(ctx, c, ids)
	sum.NoTruth += bulk
	return sum, err
}

// AddFiles adds image files with labels supplied by the caller. A file whose Read fails with ErrImage is skipped and
// listed in Addition.Rejected. AddFiles returns the same errors as AddResults, and also ErrDiskFull.
func (s *Service) AddFiles(
	ctx context.Context,
	c Change,
	view, reference string,
	files []inspection.LabelledFile,
) (Addition, error) {
	err := errors.Join(
		validateName(c.Set),
		validateUse(c.Set, c.Use),
		inspection.ValidName("view", view),
		inspection.ValidName("reference", reference),
	)
	if err != nil {
		return Addition{}, err
	}
	var items []inspection.TestItem
	var unreadable []string
	ids := make([]string, len(files))
	for i, f := range files {
		im, err := f.Read()
		if errors.Is(err, inspection.ErrImage) {
			unreadable = append(unreadable, fmt.Sprintf("%s: %v", f.Name, err))
			continue
		}
		it := inspection.TestItem{Kind: inspection.TestGood, Frame: inspection.Frame{View: view, Reference: reference}}
		if err == nil {
			it.Image, err = s.putItemImage(ctx, im)
		}
		if err != nil {
			return Addition{}, fmt.Errorf("%s: %w", f.Name, err)
		}
		it.ID = it.Image.SHA256[:32]
		it.File = cmp.Or(f.Name, it.ID)
		it.Use = c.Use
		it.Serial = f.Serial
		if f.Path != "" {
			it.Paths = []string{f.Path}
		}
		ids[i] = it.ID
		if c.Unlabelled {
			it.Kind = inspection.TestUndecided
		} else if f.Defective {
			it.Kind = inspection.TestDefect
			it.Class = f.Class
			it.Boxes = f.Boxes
		}
		items = append(items, it)
	}
	// Sort defective items first, so that the defective label wins if an image was uploaded with both labels.
	slices.SortStableFunc(items, func(a, b inspection.TestItem) int { return cmp.Compare(a.Kind, b.Kind) })
	if err := s.keepUses(ctx, c, items); err != nil {
		return Addition{}, err
	}
	sum, err := s.store.AddTestFiles(ctx, c, items)
	if err != nil {
		return sum, err
	}
	sum.Items = ids
	sum.Rejected = append(unreadable, sum.Rejected...)
	var stored []inspection.TestItem
	sum.Set, stored, err = s.store.TestSet(ctx, c.Set, nil)
	sum.OtherUse = withOtherUse(items, stored, c.Use)
	return sum, err
}

// withOtherUse returns the names of the added items that did not get the use that was asked for.
func withOtherUse(added, stored []inspection.TestItem, asked inspection.ImageUse) (names []string) {
	uses := map[string]inspection.ImageUse{}
	for _, it := range stored {
		uses[it.ID] = it.Use
	}
	for _, it := range added {
		if asked != "" && uses[it.ID] != asked {
			names = append(names, it.Name())
		}
	}
	return names
}

// AddItems atomically adds existing test items, such as those from another plant.
//
// An item without an ID gets one from its image's hash. Other items keep their IDs, which show whether they were
// uploaded or came from production. That matters because only uploaded defects count as an unbiased test.
// An item from production that is not Pinned stays an operator's decision.
func (s *Service) AddItems(
	ctx context.Context,
	c Change,
	items []inspection.TestItem,
	image func(i int) (inspection.Image, error),
) (Addition, error) {
	// Check that the disk has room for all the images before storing any. Images left by a failed upload are not
	// cleaned up for an hour.
	var size int64
	for i := range items {
		im, _ := image(i) // the next loop reports the error
		size += int64(len(im.Data.Bytes()))
	}
	if err := s.CheckRoom(size); err != nil {
		return Addition{}, err
	}
	items = slices.Clone(items)
	c.decisions = map[string]bool{}
	for i := range items {
		im, err := image(i)
		if err == nil {
			items[i].Image, err = s.putItemImage(ctx, im)
		}
		if err != nil {
			return Addition{}, fmt.Errorf("%s: %w", items[i].Name(), err)
		}
		items[i].ID = cmp.Or(items[i].ID, items[i].Image.SHA256[:32])
		c.decisions[items[i].ID] = items[i].FromProduction() && !items[i].Pinned
	}
	return s.store.AddTestFiles(ctx, c, items)
}

// finish copies the images of added results, and completes the summary.
func (s *Service) finish(
	ctx context.Context,
	name string,
	sum Addition,
	added []inspection.ResultID,
) (_ Addition, err error) {
	if err := s.CopyImagesOf(ctx, added); err != nil {
		return sum, err
	}
	var items []inspection.TestItem
	sum.Set, items, err = s.store.TestSet(ctx, name, nil)
	for _, it := range items {
		if it.Image.State != inspection.ImageKept && slices.Contains(added, it.Result) {
			sum.Missing = append(sum.Missing, it.Name())
		}
	}
	return sum, err
}

// Remove removes items atomically. See SQLStore.RemoveTestItems for the errors.
func (s *Service) Remove(ctx context.Context, c Change, ids []string) (int, error) {
	if len(ids) == 0 {
		return 0, fmt.Errorf("%w: no item is named: give their ids, or delete the whole set", inspection.ErrInvalid)
	}
	return s.store.RemoveTestItems(ctx, c, ids)
}

// Delete removes all items of a test set. If the set is collected automatically from dispositions, it starts to fill
// again.
func (s *Service) Delete(ctx context.Context, c Change) (int, error) {
	return s.store.RemoveTestItems(ctx, c, nil)
}

func validateName(name string) error {
	recipe, label, named := strings.Cut(name, ":")
	if recipe == "" || named && strings.TrimSpace(label) == "" {
		return fmt.Errorf("%w: test set %q: write RECIPE for a recipe's own set, or RECIPE:LABEL",
			inspection.ErrInvalid, name)
	}
	return inspection.ValidName("test set", name)
}

package testset

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// The page uses each file for teaching as soon as a person labels it. The functions of this file keep that from changing
// the use of a test image of the same part, such as an operator's decision on a frame with the same bytes.

// testedParts contains the PartKeys of the labelled images that are not for teaching.
type testedParts map[string]bool

func (p testedParts) contains(it inspection.TestItem) bool {
	return slices.ContainsFunc(PartKeys(it), func(key string) bool { return p[key] })
}

// readTestedParts reads all sets of the recipe whose own set is named `recipe`.
func (s *Service) readTestedParts(ctx context.Context, recipe string) (testedParts, error) {
	names, err := s.store.TestSetNames(ctx)
	if err != nil {
		return nil, err
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return name == recipe || inspection.TestSetRecipe(name) != recipe
	})
	tested := testedParts{}
	for _, name := range append(names, recipe) {
		_, items, err := s.store.TestSet(ctx, name, nil)
		if err != nil {
			return nil, err
		}
		for _, it := range items {
			if it.Kind == inspection.TestUndecided || it.Use == inspection.UseTeaching {
				continue
			}
			for _, key := range PartKeys(it) {
				tested[key] = true
			}
		}
	}
	return tested, nil
}

// keepUses applies Change.KeepUses to the files that are about to be added.
func (s *Service) keepUses(ctx context.Context, c Change, files []inspection.TestItem) error {
	if !c.KeepUses || c.Use != inspection.UseTeaching {
		return nil
	}
	tested, err := s.readTestedParts(ctx, c.Set)
	for i, it := range files {
		if tested.contains(it) {
			files[i].Use = ""
		}
	}
	return err
}

// withoutTestCopies returns those of the IDs that get the use of u. It leaves out each file that would be moved to
// teaching together with its first label, although it shows the same part as a test image.
func (s *Service) withoutTestCopies(
	ctx context.Context,
	set string,
	items []inspection.TestItem,
	ids []string,
	u Update,
) ([]string, error) {
	files := slices.DeleteFunc(slices.Clone(items), func(it inspection.TestItem) bool {
		return it.Kind != inspection.TestUndecided || it.FromProduction() || !slices.Contains(ids, it.ID)
	})
	if u.Truth == "" || u.Use != inspection.UseTeaching || len(files) == 0 {
		return ids, nil
	}
	tested, err := s.readTestedParts(ctx, set)
	moving := slices.Clone(ids)
	for _, file := range files {
		if tested.contains(file) {
			moving = slices.DeleteFunc(moving, func(id string) bool { return id == file.ID })
		}
	}
	return moving, err
}

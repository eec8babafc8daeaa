package learn

import (
	"context"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// badImages identifies the images that are labelled bad in a collection, by their IDs and models.ImageKeys.
type badImages struct {
	all map[string]bool
	// unexplained omits the images whose defects are known from a decision or a training image. The other regions of
	// those images may be good.
	unexplained map[string]bool
}

// contradicts reports whether im is a good training image that the collection calls bad.
func (b badImages) contradicts(im models.TrainingImage) bool {
	keys := b.all
	if im.Region != "" {
		keys = b.unexplained
	}
	return !im.Defective() && hasAny(keys, TrainingKeys(im))
}

// applyBadLabels finds the images that are labelled bad in the collections of p's recipes, and changes the label of
// their frames from good to disputed.
func (s *Service) applyBadLabels(ctx context.Context, p product, t models.Training, frames []frame) (badImages, error) {
	explained := map[string]bool{}
	for _, f := range frames {
		if f.item != nil && f.item.Kind.Truth() == inspection.TruthDefective {
			addKeys(explained, TrainingKeys(f.origin()))
		}
	}
	for _, im := range t.Images {
		if im.Defective() {
			addKeys(explained, TrainingKeys(im))
		}
	}
	bad := badImages{all: map[string]bool{}, unexplained: map[string]bool{}}
	for _, name := range p.recipeNames() {
		_, items, err := s.deps.TestSets.Items(ctx, name)
		if err != nil {
			return bad, err
		}
		for _, it := range items {
			// An item that is not pinned only repeats the operators' decisions.
			if !it.Pinned || it.Kind.Truth() != inspection.TruthDefective {
				continue
			}
			keys := append(models.ImageKeys(it.Image), it.ID)
			addKeys(bad.all, keys)
			if !hasAny(explained, keys) {
				addKeys(bad.unexplained, keys)
			}
		}
	}
	for i, f := range frames {
		if f.label == good && bad.contradicts(f.origin()) {
			frames[i].label = disputed
		}
	}
	return bad, nil
}

func addKeys(set map[string]bool, keys []string) {
	for _, key := range keys {
		set[key] = true
	}
}

// markBadCopies sets judgedBad for the uploaded files that show a part which was judged bad under one of the recipes.
func (s *Service) markBadCopies(ctx context.Context, files []frame, recipes []string) error {
	var items []inspection.TestItem
	for _, f := range files {
		for _, name := range recipes {
			it := *f.item
			it.Frame.Recipe = name
			items = append(items, it)
		}
	}
	bad, err := s.deps.TestSets.ShowBadParts(ctx, items)
	for i, f := range files {
		files[i].judgedBad = bad[f.item.ID]
	}
	return err
}

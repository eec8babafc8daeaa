package teach

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/models"
)

// forgottenDefects returns an objection for each model that e replaces with a version which has lost bad images. These
// are the bad images that the active version has learned, that the collection lacks, and that nobody has withdrawn, as
// after a restore of the database. The gate's replay cannot notice that loss, because it tests only on the collection.
func (s *Service) forgottenDefects(ctx context.Context, e draft.Effect) (problems []inspection.Problem, _ error) {
	for _, ref := range e.Draft.Model.Members() {
		active := e.Active.Model.Members()
		at := slices.IndexFunc(active, func(a inspection.ModelRef) bool { return a.Name == ref.Name })
		// An earlier version is expected to know less, and going back to it must stay quick.
		if at < 0 || active[at] == ref || s.wasActive(ref) {
			continue
		}
		old, errOld := s.deps.Models.Get(ref.Name, active[at].Version)
		next, errNext := s.deps.Models.Get(ref.Name, ref.Version)
		if errOld != nil || errNext != nil {
			continue // The release itself reports a model that is missing.
		}
		lost, err := s.lostDefects(ctx, old, next, append([]string{e.Draft.Recipe.Name}, e.Replaces...))
		if err != nil {
			return nil, err
		}
		if len(lost) > 0 {
			p := inspection.Problemf("GATE_FORGETS_DEFECTS", "would get model %s, which lacks bad images that the "+
				"active version has learned. They are missing from the collection, although nobody has withdrawn them, "+
				"so decide these parts again or add their images, and teach again: %s", ref.Label(), abbreviatedList(lost))
			problems = append(problems, p.With("count", len(lost)).With("images", abbreviatedList(lost)))
		}
	}
	return problems, nil
}

// lostDefects names the bad training images of `old` that neither `next` nor the recipes' collection has, unless
// somebody has withdrawn them.
func (s *Service) lostDefects(ctx context.Context, old, next *models.Model, recipes []string) ([]string, error) {
	lost := slices.DeleteFunc(slices.Clone(old.TrainingImages()), func(im models.TrainingImage) bool {
		return !im.Defective() || slices.ContainsFunc(next.TrainingImages(), func(other models.TrainingImage) bool {
			return other.Defective() && slices.Equal(TrainingKeys(other), TrainingKeys(im))
		})
	})
	if len(lost) == 0 {
		return nil, nil
	}
	l, err := s.readLabels(ctx, recipes, lost)
	if err != nil {
		return nil, err
	}
	present := map[string]bool{}
	for _, it := range l.items {
		isLabelled := it.Kind.Truth() == inspection.TruthDefective || len(it.Classes) > 0
		if isLabelled && it.Image.State != inspection.ImageLost {
			addKeys(present, imageKeys(it))
		}
	}
	lost = slices.DeleteFunc(lost, func(im models.TrainingImage) bool {
		return hasAny(present, TrainingKeys(im)) || l.isWithdrawn(im)
	})
	if len(lost) == 0 {
		return nil, nil
	}
	// A person may remove an image while the model is being trained, and the clocks of two nodes may differ.
	const margin = time.Hour
	taught, _ := time.Parse(time.RFC3339, old.Manifest.Training.At)
	withdrawn, err := s.deps.TestSets.WithdrawnSince(ctx, taught.Add(-margin), recipes)
	return imageNames(lost, func(im models.TrainingImage) bool {
		// A file's ID is the start of its hash, and a training image has a shorter start of that hash as a key.
		return !slices.ContainsFunc(withdrawn, func(id string) bool {
			return slices.ContainsFunc(TrainingKeys(im), func(key string) bool { return strings.HasPrefix(id, key) })
		})
	}), err
}

package teach

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/models"
)

// Forgotten returns an objection for each model that e replaces with one which has lost images. These are the images
// that the active version has learned, that the collection lacks, and that nobody has withdrawn, as after an import or a
// restore of the database. The gate's replay cannot notice that loss, because it tests only on the collection. The
// errors are those of the database.
func (s *Service) Forgotten(ctx context.Context, e draft.Effect) (problems []inspection.Problem, _ error) {
	for _, active := range e.Active.Model.Members() {
		old, err := s.deps.Models.Get(active.Name, active.Version)
		next := s.successors(e, active)
		if err != nil || len(next) == 0 {
			continue // An active version whose files are gone must not block its replacement.
		}
		lost, err := s.lostImages(ctx, old, next, append([]string{e.Draft.Recipe.Name}, e.Replaces...))
		if err != nil {
			return nil, err
		}
		if len(lost) > 0 {
			problems = append(problems, describeLoss(next[0].Ref, lost))
		}
	}
	return problems, nil
}

// successors returns the models with which e replaces an active one. That is another version of the same model, or else
// the taught models that e adds in its place.
func (s *Service) successors(e draft.Effect, active inspection.ModelRef) (next []*models.Model) {
	isKept := slices.ContainsFunc(
		e.Draft.Model.Members(),
		func(m inspection.ModelRef) bool { return m.Name == active.Name },
	)
	for _, ref := range e.Draft.Model.Members() {
		m, err := s.deps.Models.Get(ref.Name, ref.Version)
		// An earlier version is expected to know less, and going back to it must stay quick.
		if err != nil || slices.Contains(e.Active.Model.Members(), ref) || s.wasActive(ref) {
			continue
		}
		if ref.Name == active.Name || !isKept && len(m.TrainingImages()) > 0 {
			next = append(next, m)
		}
	}
	return next
}

// codeForgetsDefects is the code of the objection if all the lost images are bad.
const codeForgetsDefects inspection.ProblemCode = "GATE_FORGETS_DEFECTS"

func describeLoss(next inspection.ModelRef, lost []models.TrainingImage) inspection.Problem {
	areBad := !slices.ContainsFunc(lost, func(im models.TrainingImage) bool { return !im.Defective() })
	what := "images"
	if areBad {
		what = "bad images"
	}
	names := abbreviatedList(imageNames(lost, func(models.TrainingImage) bool { return true }))
	p := inspection.Problemf("GATE_FORGETS_IMAGES",
		"would get model %s, which lacks %s that the active version has learned (%d: %s). They were missing from the "+
			"collection, although nobody has withdrawn them, so add these images or decide their parts again, and teach "+
			"again", next.Label(), what, len(lost), names)
	if areBad {
		p.Code = codeForgetsDefects
	}
	return p.With("count", len(lost)).With("images", names)
}

// lostImages returns one training image of `old` for each image that no model in `next` has learned, and that the
// recipes' collection lacks, unless somebody has withdrawn it.
func (s *Service) lostImages(
	ctx context.Context,
	old *models.Model,
	next []*models.Model,
	recipes []string,
) ([]models.TrainingImage, error) {
	lost := notLearnedBy(next, old.TrainingImages())
	if len(lost) == 0 {
		return nil, nil
	}
	l, err := s.readLabels(ctx, recipes, lost)
	if err != nil {
		return nil, err
	}
	items := map[string][]inspection.TestItem{}
	for _, it := range l.items {
		for _, key := range imageKeys(it) {
			items[key] = append(items[key], it)
		}
	}
	// A person may remove an image while the model is being trained, and the clocks of two nodes may differ.
	const margin = time.Hour
	withdrawn, err := s.deps.TestSets.WithdrawnSince(ctx, taughtAt(old).Add(-margin), recipes)
	return slices.DeleteFunc(lost, func(im models.TrainingImage) bool {
		return l.contradicts(im) || slices.ContainsFunc(TrainingKeys(im), func(key string) bool {
			if at := slices.IndexFunc(
				items[key],
				func(it inspection.TestItem) bool { return standsFor(it, im) },
			); at >= 0 {
				// The gate replays a bad image. Any other image is of no use to a model that was taught before it came back.
				return im.Defective() || !isAddedAfter(items[key][at], next[0])
			}
			// A file's ID is the start of its hash, and a training image has a shorter start of that hash as a key.
			return slices.ContainsFunc(withdrawn, func(id string) bool { return strings.HasPrefix(id, key) })
		})
	}), err
}

// notLearnedBy returns those images that none of the models has learned with the same label. Of the many crops that an
// image may have, it returns one, which is a bad one if there is any.
func notLearnedBy(all []*models.Model, images []models.TrainingImage) (rest []models.TrainingImage) {
	isLearned := map[string]bool{}
	isLearnedAsBad := map[string]bool{}
	for _, m := range all {
		for _, im := range m.TrainingImages() {
			id := fmt.Sprint(TrainingKeys(im))
			isLearned[id] = true
			isLearnedAsBad[id] = isLearnedAsBad[id] || im.Defective()
		}
	}
	index := map[string]int{}
	for _, im := range images {
		id := fmt.Sprint(TrainingKeys(im))
		switch at, isListed := index[id]; {
		case isLearnedAsBad[id], isLearned[id] && !im.Defective():
		case !isListed || len(TrainingKeys(im)) == 0: // The images of an old manifest have no keys.
			index[id] = len(rest)
			rest = append(rest, im)
		case im.Defective():
			rest[at] = im
		}
	}
	return rest
}

// standsFor reports whether an item still has what a model has learned from its image: the pixels, and a label or the
// boxes of its parts.
func standsFor(it inspection.TestItem, im models.TrainingImage) bool {
	switch {
	case it.Image.State == inspection.ImageLost:
		return false
	case im.PartLabels != "":
		return it.PartLabels != nil
	case im.Defective():
		return it.Kind.Truth() == inspection.TruthDefective || len(it.Classes) > 0
	}
	return it.Kind != inspection.TestUndecided || len(it.Classes) > 0
}

// isAddedAfter reports whether a file joined the collection after a model was taught.
func isAddedAfter(it inspection.TestItem, m *models.Model) bool {
	taught := taughtAt(m)
	return !it.FromProduction() && !taught.IsZero() && it.At.Truncate(time.Second).After(taught)
}

// taughtAt returns the second in which a model was taught, or the zero time if its manifest does not say.
func taughtAt(m *models.Model) time.Time {
	at, _ := time.Parse(time.RFC3339, m.Manifest.Training.At)
	return at
}

package teach

import (
	"context"
	"errors"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/models"
)

// maxDecisions is the maximum number of reviewed results that are read per recipe and verdict.
const maxDecisions = 1000

// labels contains what people have said about a product's parts. Teaching, the gate and the warnings all ask it whether
// an image may count as good, so that they cannot disagree.
type labels struct {
	items   []inspection.TestItem // the images of the collections
	results map[inspection.ResultID]inspection.Result
	// bad has an entry for each report that a part is bad, by the part's keys. An entry lists the regions in which the
	// defects were confirmed, and is empty if they may be anywhere.
	bad      map[string][][]inspection.Characteristic
	reserved map[string]bool // reserved has the keys of the parts that are reserved for testing.
}

// readLabels reads the collections and the newest decisions of the recipes, and the results of the given images.
func (s *Service) readLabels(ctx context.Context, recipes []string, images []models.TrainingImage) (*labels, error) {
	l := &labels{
		results:  map[inspection.ResultID]inspection.Result{},
		bad:      map[string][][]inspection.Characteristic{},
		reserved: map[string]bool{},
	}
	verdicts := []inspection.Verdict{inspection.Pass, inspection.Fail, inspection.Review, inspection.Undetermined}
	for _, name := range recipes {
		_, items, err := s.deps.TestSets.Items(ctx, name)
		if err != nil {
			return nil, err
		}
		for _, it := range items {
			l.addItem(it)
		}
		for _, v := range verdicts {
			results, err := s.deps.Results.DecidedResults(ctx, name, v, maxDecisions)
			if err != nil {
				return nil, err
			}
			for _, r := range results {
				l.addResult(r, s.keysOf(r))
			}
		}
	}
	for _, im := range images {
		if _, known := l.results[im.Result]; known || im.Result == "" {
			continue
		}
		if r, err := s.deps.Results.Get(ctx, im.Result); err == nil {
			l.addResult(r, s.keysOf(r))
		} else if !errors.Is(err, inspection.ErrNotFound) {
			return nil, err
		}
	}
	return l, nil
}

// keysOf returns the keys of a result's part. A serial that stands for many parts, such as a carrier's, gives no key.
func (s *Service) keysOf(r inspection.Result) []string {
	if s.deps.IsSharedSerial(r.Frame.Key, r.Frame.Serial) {
		r.Frame.Serial = ""
	}
	return testset.ResultKeys(r)
}

func (l *labels) addItem(it inspection.TestItem) {
	l.items = append(l.items, it)
	keys := testset.PartKeys(it)
	if it.Use == inspection.UseTesting {
		addKeys(l.reserved, keys)
	}
	if it.Pinned { // An engineer labels one image, and may give the part's other views as good.
		keys = imageKeys(it)
	}
	if it.Kind.Truth() == inspection.TruthDefective {
		l.addBad(keys, it.Decided)
	}
}

func (l *labels) addResult(r inspection.Result, keys []string) {
	l.results[r.ID] = r
	if !truth.MayTeachAsGood(r) {
		l.addBad(keys, truth.DecidedCalls(r))
	}
}

func (l *labels) addBad(keys []string, decided inspection.DecidedCalls) {
	for _, key := range keys {
		l.bad[key] = append(l.bad[key], decided.Confirmed)
	}
}

// mayBeBad reports whether somebody has found a defect in the part with the given keys, or has scrapped it. If a region
// is named, defects that were confirmed only in other regions do not count.
func (l *labels) mayBeBad(keys []string, region string) bool {
	isHere := func(c inspection.Characteristic) bool { return c.Region == region }
	for _, key := range keys {
		for _, confirmed := range l.bad[key] {
			if region == "" || len(confirmed) == 0 || slices.ContainsFunc(confirmed, isHere) {
				return true
			}
		}
	}
	return false
}

// isWithdrawn reports whether a training image comes from a decision that has been changed since. A decision that is
// merely missing does not count, because restoring a backup loses decisions and withdraws none.
func (l *labels) isWithdrawn(im models.TrainingImage) bool {
	learned := inspection.TruthGood
	if im.Defective() {
		learned = inspection.TruthDefective
	}
	r := l.results[im.Result]
	isLater := func(d inspection.Disposition) bool { return d.Bulk == "" && !slices.Contains(im.Dispositions, d.ID) }
	return len(im.Operators) > 0 && slices.ContainsFunc(r.Dispositions, isLater) && truth.Of(r).Truth != learned
}

// contradicts reports whether a training image's label no longer holds.
func (l *labels) contradicts(im models.TrainingImage) bool {
	return l.isWithdrawn(im) || !im.Defective() && l.mayBeBad(TrainingKeys(im), im.Region)
}

// Mislabelled returns the reasons why the taught models that e brings must not go into production, although their
// training went well. Operators go on deciding after the teaching, so the gate asks this at the moment of the release.
// The errors are those of the database.
func (s *Service) Mislabelled(ctx context.Context, e draft.Effect) (problems []inspection.Problem, _ error) {
	for _, ref := range e.Draft.Model.Members() {
		m, err := s.deps.Models.Get(ref.Name, ref.Version)
		if err != nil || !learnsDefects(m) || slices.Contains(e.Active.Model.Members(), ref) {
			continue // The release itself reports a model that is missing.
		}
		images := m.TrainingImages()
		l, err := s.readLabels(ctx, append([]string{e.Draft.Recipe.Name}, e.Replaces...), images)
		if err != nil {
			return nil, err
		}
		object := func(p inspection.Problem, isConcerned func(models.TrainingImage) bool) {
			if names := imageNames(images, isConcerned); len(names) > 0 {
				p.Text += ": " + abbreviatedList(names)
				problems = append(problems, p.With("count", len(names)).With("images", abbreviatedList(names)))
			}
		}
		object(inspection.Problemf("GATE_LABELS_CHANGED",
			"would get model %s, which has learned images whose labels were withdrawn or contradicted", ref.Label()),
			l.contradicts)
		// A reservation keeps new versions from learning an image. It does not condemn a version that has run before.
		if e.Active.Recipe != nil && !s.wasActive(ref) {
			object(inspection.Problemf("GATE_LEARNED_TEST_IMAGES",
				"would get model %s, which has learned images that are now reserved for testing", ref.Label()),
				func(im models.TrainingImage) bool { return hasAny(l.reserved, TrainingKeys(im)) })
		}
	}
	return problems, nil
}

// imageNames names the training images that match. A result is named once, however many crops it has.
func imageNames(images []models.TrainingImage, matches func(models.TrainingImage) bool) (names []string) {
	for _, im := range images {
		name := im.File
		if im.Result != "" {
			name = "result " + string(im.Result)
		}
		if matches(im) {
			names = append(names, name)
		}
	}
	return slices.Compact(names)
}

// TrainingKeys returns the keys that a training image shares with testset.PartKeys of the same part.
func TrainingKeys(im models.TrainingImage) []string {
	if im.Result == "" {
		return im.Part
	}
	return append(slices.Clip(im.Part), string(im.Result))
}

// imageKeys returns the keys that identify an item's image, and not the other images of its part.
func imageKeys(it inspection.TestItem) []string { return append(models.ImageKeys(it.Image), it.ID) }

func hasAny(set map[string]bool, keys []string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return set[key] })
}

func addKeys(set map[string]bool, keys []string) {
	for _, key := range keys {
		set[key] = true
	}
}

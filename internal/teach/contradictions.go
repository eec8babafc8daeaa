package teach

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/models"
)

const (
	// After a check that took time t, WatchContradictions pauses for pauseFactor * t. This limits its load, since each
	// check reads many dispositions.
	pauseFactor        = 30
	minPause, maxPause = 2 * time.Second, 5 * time.Minute

	// replacedWatchPeriod is how long to keep checking a model version for mislabelled training images after it is
	// replaced. The version still matters while parts that it passed may be in the factory.
	replacedWatchPeriod = 7 * 24 * time.Hour
	maxPassed           = 1000 // maxPassed limits how many passed frames are read to build one warning.
	maxListed           = 10   // maxListed is the maximum number of images or parts that one warning names.
)

// Warnings returns the warnings from the latest background check, without waiting for a new check. There are two kinds:
//   - A model version was trained on a "good" image whose label was later withdrawn or contradicted. The warning lists
//     the parts that this version passed.
//   - A recipe's thresholds were set before its current model version became active.
func (s *Service) Warnings() []inspection.Problem {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.warnings)
}

// WatchContradictions looks for training images whose label an operator has since contradicted, and reports them
// through Service.Warnings. It checks periodically until ctx ends. After an error, the previous warnings remain.
func (s *Service) WatchContradictions(ctx context.Context) {
	failing := false
	for {
		start := time.Now()
		err := inspection.CatchPanic(func() error { return s.checkContradictions(ctx) })
		if err != nil && !failing && ctx.Err() == nil {
			s.deps.Log.WarnContext(ctx, "training images cannot be checked against later decisions", "error", err)
		}
		failing = err != nil
		if !syncutil.Sleep(ctx, min(max(pauseFactor*time.Since(start), minPause), maxPause)) {
			return
		}
	}
}

func (s *Service) checkContradictions(ctx context.Context) error {
	warnings := s.staleThresholds()
	for _, v := range s.watchedVersions() {
		training := v.model.TrainingImages()
		l, err := s.readLabels(ctx, v.recipeNames(), training)
		if err != nil {
			return err
		}
		isHarmful := func(im models.TrainingImage) bool { return !im.Defective() && l.contradicts(im) }
		if images := imageNames(training, isHarmful); len(images) > 0 {
			text := s.contradictionWarning(ctx, v, images)
			warning := inspection.Problemf("FORMER_MODEL_CONTRADICTED", "%s", text)
			if v.inUse {
				warning = inspection.Problemf("MODEL_CONTRADICTED", "%s", text)
			}
			warning = warning.AtRecipes(v.recipeNames())
			warnings = append(warnings, warning.With("model", v.model.Ref.Name).With("version", v.model.Ref.Version))
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.warnings = warnings
	return nil
}

// watchedVersion is a model version that is monitored for dispositions that contradict its training labels.
type watchedVersion struct {
	product
	inUse bool // inUse is true if a recipe uses this version, and false if the version was recently replaced.
}

// watchedVersions returns the model versions whose training labels need checking. These are the versions that any
// recipe uses, and those that were replaced recently.
func (s *Service) watchedVersions() (watched []watchedVersion) {
	all := s.deps.Catalog.Recipes()
	for _, name := range s.deps.Models.Names() {
		recipes := map[string]*inspection.Recipe{}
		// inUse lists the model versions to check. The value is true for a version that a recipe uses, and false for a
		// recently replaced version.
		inUse := map[string]bool{}
		for _, a := range s.deps.Versions.Activations(name) {
			if a.From != "" && time.Since(a.At) < replacedWatchPeriod {
				inUse[a.From] = false
			}
		}
		for _, r := range all {
			for _, tool := range r.Recipe.ModelTools() {
				if r.Recipe.Tool(tool).Model.Name == name {
					recipes[r.Recipe.Name] = r.Recipe
					inUse[r.Recipe.ModelOf(tool, r.Model).Version] = true
				}
			}
		}
		delete(inUse, "") // the version is empty if a recipe's model is not loaded
		for _, version := range slices.Sorted(maps.Keys(inUse)) {
			// A version that was removed or is broken has no training images to check.
			m, err := s.deps.Models.Get(name, version)
			if err == nil && learnsDefects(m) {
				watched = append(watched, watchedVersion{product{m, recipes}, inUse[version]})
			}
		}
	}
	return watched
}

func (s *Service) contradictionWarning(ctx context.Context, v watchedVersion, images []string) string {
	ref := v.model.Ref
	text := fmt.Sprintf("model %s@%s learned %s as good, and that was since withdrawn or contradicted. ",
		ref.Name, ref.Version, abbreviatedList(images))
	if v.inUse {
		text += "It may pass such defects: restore an earlier release, or teach the product again and release it. "
	} else {
		text += "It has been replaced. "
	}
	list := fmt.Sprintf("'assay results --model %s --model-version %s --verdict PASS'", ref.Name, ref.Version)
	switch passed, complete, err := s.passedParts(ctx, ref); {
	case err != nil:
		return text + "Check the parts that it passed: " + list + " lists them"
	case !complete:
		return text + fmt.Sprintf("Check the parts that it passed, the last being %s; %s lists all",
			abbreviatedList(passed), list)
	case len(passed) > 0:
		return text + fmt.Sprintf("Check the parts that it passed: %s; %s lists them", abbreviatedList(passed), list)
	}
	return text + "No part that it passed is waiting for a check"
}

// passedParts returns the serials of the unreviewed parts that a model version has passed, newest first. A frame
// without a serial is identified by its result ID. The result `complete` is false if the list was truncated.
func (s *Service) passedParts(
	ctx context.Context, ref inspection.ModelRef,
) (serials []string, complete bool, err error) {
	page, err := s.deps.Results.List(ctx, inspection.Query{
		Model:        ref.Name,
		ModelVersion: ref.Version,
		Verdicts:     []inspection.Verdict{inspection.Pass},
		Limit:        maxPassed,
	})
	for _, r := range page.Results {
		serial := cmp.Or(r.Frame.Serial, "result "+string(r.ID))
		if r.Effective.Source == inspection.SourceModel && !slices.Contains(serials, serial) {
			serials = append(serials, serial)
		}
	}
	return serials, page.Next == "", err
}

// abbreviatedList joins the first maxListed names, and says how many more there are.
func abbreviatedList(names []string) string {
	if len(names) <= maxListed {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxListed], ", "), len(names)-maxListed)
}

package teach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// maxGoodSurveyed limits the good images without boxes on which a detector's guards are tried.
const maxGoodSurveyed = 60

// Observer shows what a recipe sees in a frame. It is implemented by inference.Observer.
type Observer interface {
	Observe(ctx context.Context, f inspection.Frame) (inspection.Observation, inspection.Judgement, error)
	Close()
}

// sighting is what a detector of parts has seen in one of its regions of a teaching image.
type sighting struct {
	image    int // image tells the images apart.
	region   string
	seen     inspection.Observation // seen is the observation of the whole frame.
	labelled []inspection.PartBox
	isBad    bool
}

func (s sighting) survey(r *inspection.Recipe) inspection.Survey {
	return r.SurveyOf(s.region, s.seen, s.labelled)
}

// scene returns nil if the detector has not searched the region.
func (s sighting) scene() inspection.Scene {
	output := s.seen.Output
	if s.region != "" {
		output = s.seen.Regions[s.region].Output
	}
	scene, _ := output.(inspection.Scene)
	return scene
}

// surveyed chooses the images on which a detector's guards are tried.
type surveyed struct{ detector }

// chooseImages takes the images that the detector learns, and the newest good or sorted images of the other checks. The
// oldest image comes first.
func (k surveyed) chooseImages(
	r *inspection.Recipe,
	req Request,
	candidates []inspection.TestItem,
) (chosen []inspection.TestItem, notes []string) {
	byAge := func(a, b inspection.TestItem) int { return a.At.Compare(b.At) }
	chosen, _ = k.detector.chooseImages(r, req, candidates)
	good := slices.DeleteFunc(
		slices.SortedStableFunc(slices.Values(candidates), byAge),
		func(it inspection.TestItem) bool {
			isWhole := it.Image.State == inspection.ImageKept && it.Image.Format != inspection.FormatReduced
			isGood := it.Kind.Truth() == inspection.TruthGood && req.choice.exclusion(it) == ""
			return !isWhole || it.PartLabels != nil || !isGood && len(it.Classes) == 0
		},
	)
	chosen = append(chosen, good[max(len(good)-maxGoodSurveyed, 0):]...)
	slices.SortStableFunc(chosen, byAge)
	return chosen, nil
}

// survey runs the named tool's detector of parts on the product's teaching images, exactly as inspection does. The
// request names the images and the versions.
func (s *Service) survey(
	ctx context.Context,
	r *inspection.Recipe,
	tool string,
	req Request,
) (all []sighting, _ error) {
	_, items, err := s.deps.TestSets.Items(ctx, r.Name)
	if err != nil {
		return nil, err
	}
	// A request for a check of the objects names only that check's images, and the finder's own images must pass too.
	isOwn := req.Name == r.Tool(tool).Model.Name
	items = slices.DeleteFunc(slices.Clone(items), func(it inspection.TestItem) bool {
		return len(req.Only) > 0 && !slices.Contains(req.Only, it.ID) && (isOwn || it.PartLabels == nil)
	})
	version := r.Tool(tool).Model
	for _, v := range req.Versions {
		if r.Tool(tool).Model == (inspection.ModelSelector{Name: v.Name}) {
			version = v
		}
	}
	req.Name = version.Name
	if _, err := s.withCollection(ctx, surveyed{detector{r.Tool(tool).Detector}}, r, &req, items, nil); err != nil {
		return nil, err
	}
	observer, err := s.deps.NewObserver(ctx, r.ForSurvey(tool, version))
	if err != nil {
		return nil, fmt.Errorf("try the detector %s on its images: %w", version.Name, err)
	}
	defer observer.Close()
	for i, it := range req.items {
		seen, err := s.observe(ctx, observer, r, it)
		if err != nil {
			return nil, err
		}
		one := sighting{image: i, seen: seen, labelled: cmp.Or(it.PartLabels, &inspection.PartLabels{}).Boxes}
		one.isBad = it.Kind.Truth() == inspection.TruthDefective || req.choice.judgedBad[it.ID]
		for _, one.region = range regionsOf(r, version.Name, it.Frame.View) {
			if one.scene() != nil {
				all = append(all, one)
			}
		}
	}
	return all, nil
}

// observe returns the zero Observation if the recipe cannot judge the image, so that the other images still count.
func (s *Service) observe(
	ctx context.Context, observer Observer, r *inspection.Recipe, it inspection.TestItem,
) (seen inspection.Observation, _ error) {
	im, err := s.deps.TestSets.Image(ctx, it.Image)
	if err == nil {
		frame := inspection.Frame{Recipe: r.Name, View: it.Frame.View, Reference: it.Frame.Reference, Image: im}
		seen, _, err = observer.Observe(ctx, frame)
	}
	if isFaultOfImage(err) || err == nil && seen.Facts == nil {
		return inspection.Observation{}, nil
	}
	if err != nil {
		return seen, err
	}
	size, _ := r.SizeOf(it.Frame.View)
	if size != (inspection.Size{}) && size != (inspection.Size{Width: seen.Facts.Width, Height: seen.Facts.Height}) {
		return inspection.Observation{}, nil
	}
	return seen, nil
}

// isFaultOfImage reports whether an error concerns only one image, which is gone or cannot be judged.
func isFaultOfImage(err error) bool {
	isGone := errors.Is(err, inspection.ErrNotFound) || errors.Is(err, inspection.ErrReduced)
	return err != nil && (isGone || inspection.ReasonFor(err).DecidedByRule())
}

package teach

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/models"
)

// group is a kind of image that has its own share of a teaching. The groups are filled in this order, so that false
// calls never displace the ordinary good images.
type group int

const (
	chosenBad group = iota
	chosenGood
	decidedBad
	// addedGood has the false calls and the spot checks. They are a biased sample, so they never raise the threshold.
	addedGood
)

// groupLimits says how many images of each group one teaching takes, and up to which total of crops.
var groupLimits = [...]struct {
	name          string
	images, crops int
}{
	chosenBad:  {"bad images", 100, models.MaxTrainingImages / 2},
	chosenGood: {"ordinary good images", 300, models.MaxTrainingImages},
	decidedBad: {"defects that operators have confirmed", 100, models.MaxTrainingImages},
	addedGood:  {"false calls and spot checks", 200, models.MaxTrainingImages},
}

// choice contains what withCollection has found out about the images of a collection.
type choice struct {
	labels    *labels
	decisions map[string]decision // decisions has an entry for each chosen image that is a decision, by the item's ID.
	// learned has the keys of the images and parts that the versions to be replaced have learned, and byEngineer has
	// those that came from no decision.
	learned, byEngineer map[string]bool
	// learnedObjects has the boxes of the objects that those versions have learned as good, by their frame.
	learnedObjects map[inspection.ResultID][]inspection.Box
	// learnedDecisions has a training image for each decision that those versions have learned, by its result.
	learnedDecisions map[inspection.ResultID]models.TrainingImage
	// unaccepted has the IDs of the outliers that those versions have learned, but that nobody has accepted.
	unaccepted []string
	// judgedBad has the IDs of the images whose parts an operator has judged bad.
	judgedBad map[string]bool
}

func (c choice) groupOf(it inspection.TestItem) group {
	_, isDecision := c.decisions[it.ID]
	switch isBad := it.Kind.Truth() == inspection.TruthDefective; {
	case isBad && isDecision:
		return decidedBad
	case isBad:
		return chosenBad
	case isDecision || it.Kind == inspection.TestFalseCall:
		return addedGood
	}
	return chosenGood
}

// regions returns the regions of an image that the named model of recipe r learns.
func (c choice) regions(it inspection.TestItem, r *inspection.Recipe, model string) []string {
	if d, isDecision := c.decisions[it.ID]; isDecision {
		return d.regions
	}
	return regionsOf(r, model, it.Frame.View)
}

// choiceAfter returns a choice that knows what the earlier versions of a model have learned.
func (s *Service) choiceAfter(earlier []*models.Model) choice {
	c := choice{decisions: map[string]decision{}, learned: map[string]bool{}, byEngineer: map[string]bool{}}
	c.learnedObjects = map[inspection.ResultID][]inspection.Box{}
	c.learnedDecisions = map[inspection.ResultID]models.TrainingImage{}
	for _, m := range earlier {
		if outliers := m.Manifest.Training.Outliers; len(outliers) > 0 && !s.wasActive(m.Ref) {
			c.unaccepted = append(c.unaccepted, outliers...)
		}
		for _, im := range m.TrainingImages() {
			addKeys(c.learned, TrainingKeys(im))
			if len(im.Operators) == 0 {
				addKeys(c.byEngineer, TrainingKeys(im))
				continue
			}
			c.learnedDecisions[im.Result] = im
			if len(im.Object) > 0 && !im.Defective() {
				c.learnedObjects[im.Result] = append(c.learnedObjects[im.Result], im.ObjectBox())
			}
		}
	}
	return c
}

// withCollection chooses the images of a request from `given`, which belong to the collection of recipe r. It takes the
// images for teaching, those that a version in `earlier` has learned, and the decisions if the request asks for them.
// The notes name what is left out.
func (s *Service) withCollection(
	ctx context.Context,
	kind modelKind,
	r *inspection.Recipe,
	req *Request,
	given []inspection.TestItem,
	earlier []*models.Model,
) (notes []string, err error) {
	c := s.choiceAfter(earlier)
	wanted := slices.DeleteFunc(slices.Clone(given), func(it inspection.TestItem) bool {
		// A recipe is tested on the decisions that it inherits from its predecessor, but is not taught from them.
		isDecided := it.FromProduction() && it.Kind != inspection.TestUndecided && it.Frame.Recipe == r.Name
		return it.Use != inspection.UseTeaching && !hasAny(c.learned, imageKeys(it)) && !(req.Decisions && isDecided)
	})
	var origins []models.TrainingImage
	for _, it := range wanted {
		origins = append(origins, originOf(it))
	}
	if c.labels, err = s.readLabels(ctx, []string{r.Name}, origins); err != nil {
		return nil, err
	}
	// An operator may have judged a part bad after an engineer had confirmed its image.
	if c.judgedBad, err = s.deps.TestSets.ShowBadParts(ctx, wanted); err != nil {
		return nil, err
	}
	leftOut := omissions{}
	wanted = slices.DeleteFunc(wanted, func(it inspection.TestItem) bool {
		isReserved := it.Use == inspection.UseTesting || hasAny(c.labels.reserved, TrainingKeys(originOf(it)))
		if isReserved {
			leftOut.add("the image is reserved for testing", cmp.Or(it.File, it.Serial, it.ID))
		}
		return isReserved
	})
	req.choice = c
	req.items, notes = kind.chooseImages(r, *req, wanted)
	return slices.Concat(leftOut.notes(), notes, lackingImages(earlier, given)), nil
}

// exclusion returns the reason why a surface model must not learn an image, or "".
func (c choice) exclusion(it inspection.TestItem) string {
	switch {
	case it.Kind == inspection.TestUndecided:
		return "the image has no label"
	case it.Kind.Truth() == inspection.TruthDefective:
	case c.judgedBad[it.ID]:
		return "an operator has judged the part bad"
	case c.labels.mayBeBad(TrainingKeys(originOf(it)), ""):
		return "another image of the part is labelled bad"
	}
	return ""
}

// admit adds an image to c.decisions unless an engineer has chosen it. It returns the reason why the image cannot be
// taught as a decision, or "".
func (c choice) admit(it inspection.TestItem, r *inspection.Recipe, model string) string {
	if it.Use == inspection.UseTeaching || hasAny(c.byEngineer, imageKeys(it)) {
		return ""
	}
	d, stands := c.decisionOn(it, r, model)
	if !stands {
		return "no operator's decision stands behind the label, and the image is not chosen for teaching"
	}
	if len(d.regions) == 0 && len(regionsOf(r, model, it.Frame.View)) > 0 {
		return "the decision does not concern a region of this model"
	}
	c.decisions[it.ID] = d
	return ""
}

// chooseTeaching selects the images from which the named model of recipe r is taught. If a group has too many, it takes
// false calls before spot checks, and otherwise the newest. The notes say what was left out.
func (c choice) chooseTeaching(
	items []inspection.TestItem,
	r *inspection.Recipe,
	model string,
) (chosen []inspection.TestItem, notes []string) {
	items = slices.SortedStableFunc(slices.Values(items), func(a, b inspection.TestItem) int {
		byKind := 0
		if c.groupOf(a) == addedGood {
			byKind = cmp.Compare(a.Kind, b.Kind) // "false_call" sorts before "good".
		}
		return cmp.Or(cmp.Compare(c.groupOf(a), c.groupOf(b)), byKind, b.At.Compare(a.At))
	})
	taken := map[group]int{}
	crops := 0
	seen := map[string]bool{}
	leftOut := omissions{}
	for _, it := range items {
		g := c.groupOf(it)
		regions := len(c.regions(it, r, model))
		if regions == 0 {
			continue
		}
		// A reduced image cannot choose the model's input, but it can be learned if that input stays the same.
		_, isDecision := c.decisions[it.ID]
		var why string
		switch limit := groupLimits[g]; {
		case it.Image.State != inspection.ImageKept || it.Image.Format == inspection.FormatReduced && !isDecision:
			why = "the whole image is not kept"
		case inspection.IsCodeFault(it.Class):
			why = "only the code is faulty"
		case testset.HasFailingClass(it) && len(it.Boxes) == 0:
			why = "a region has a failing class, and no defect is marked"
		case seen[it.Image.SHA256]:
			why = "the collection has the same image twice"
		case taken[g] == limit.images || crops+regions > limit.crops:
			why = fmt.Sprintf("a model takes at most %d %s, and %d crops in all",
				limit.images, limit.name, models.MaxTrainingImages)
		default:
			chosen = append(chosen, it)
			taken[g]++
			crops += regions
		}
		seen[it.Image.SHA256] = true
		if why != "" {
			leftOut.add(why, cmp.Or(it.File, it.Serial, it.ID))
		}
	}
	return chosen, leftOut.notes()
}

// lackingImages returns a note for each version that has learned images which are not among `items`. A version keeps
// only shrunken crops, so these images cannot join the collection.
func lackingImages(versions []*models.Model, items []inspection.TestItem) (notes []string) {
	present := map[string]bool{}
	for _, it := range items {
		addKeys(present, imageKeys(it))
	}
	for _, m := range versions {
		isLacking := func(im models.TrainingImage) bool { return !hasAny(present, TrainingKeys(im)) }
		if names := imageNames(m.TrainingImages(), isLacking); len(names) > 0 {
			why := fmt.Sprintf("the collection lacks these images, which %s has learned", m.Ref.Label())
			notes = append(notes, notTaught(why, names))
		}
	}
	return notes
}

func notTaught(why string, names []string) string {
	return fmt.Sprintf("Not taught, because %s: %s", why, abbreviatedList(names))
}

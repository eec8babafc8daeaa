package learn

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

// The most images that one teaching takes from a collection.
const (
	maxCollectionGood = 300
	maxCollectionBad  = 100
)

// Collection returns the items of a recipe's own test set. Assay 0.2.0 stored no use with the images from which a model
// was taught, so such images get inspection.UseTeaching here.
func (s *Service) Collection(ctx context.Context, r *inspection.Recipe) ([]inspection.TestItem, error) {
	_, items, err := s.deps.TestSets.Items(ctx, r.Name)
	first := map[string]bool{}
	for _, selector := range r.Models() {
		m, err := s.deps.Models.Get(selector.Name, selector.Version)
		if err != nil {
			continue // The model is not taught yet.
		}
		for _, im := range m.Manifest.Training.Images {
			for _, key := range TrainingKeys(im) {
				first[key] = first[key] || len(im.Operators) == 0 && !im.Added
			}
		}
	}
	for i, it := range items {
		// The ID of an uploaded file begins with the file's part key.
		isFirst := first[it.ID] ||
			it.Result == "" && hasAny(first, models.ImageKeys(inspection.ImageInfo{SHA256: it.ID}))
		if it.Use == "" && it.Pinned && isFirst {
			items[i].Use = inspection.UseTeaching
		}
	}
	return items, err
}

// TrainingKeys returns the keys that a training image shares with testset.PartKeys of the same part.
func TrainingKeys(im models.TrainingImage) []string {
	if im.Result == "" {
		return im.Part
	}
	return append(slices.Clip(im.Part), string(im.Result))
}

func hasAny(set map[string]bool, keys []string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return set[key] })
}

// markReserved marks the frames whose parts an engineer has reserved for testing one of the recipes. It returns the
// keys of all reserved parts.
func (s *Service) markReserved(ctx context.Context, frames []frame, recipes ...string) (map[string]bool, error) {
	reserved := map[string]bool{}
	for _, name := range recipes {
		_, items, err := s.deps.TestSets.Items(ctx, name)
		if err != nil {
			return nil, err
		}
		for _, it := range items {
			if it.Use != inspection.UseTesting {
				continue
			}
			for _, key := range testset.PartKeys(it) {
				reserved[key] = true
			}
		}
	}
	for i, f := range frames {
		frames[i].reserved = reserved[string(f.ID)] || hasAny(reserved, f.part)
	}
	return reserved, nil
}

// chooseTeaching selects the images from which the named model of recipe r is taught again. If there are too many, it
// takes the newest, and gives the bad images at most half of the crops. The notes say what was left out.
func chooseTeaching(
	items []inspection.TestItem,
	r *inspection.Recipe,
	model string,
) (chosen []inspection.TestItem, notes []string) {
	items = slices.Clone(items)
	// Bad images come first, so that an image with both labels is never taught as good.
	slices.SortStableFunc(items, func(a, b inspection.TestItem) int {
		return cmp.Or(cmp.Compare(a.Kind.Truth(), b.Kind.Truth()), b.At.Compare(a.At))
	})
	room := map[inspection.Truth]int{
		inspection.TruthGood:      maxCollectionGood,
		inspection.TruthDefective: maxCollectionBad,
	}
	maxCrops := map[inspection.Truth]int{
		inspection.TruthGood:      models.MaxTrainingImages,
		inspection.TruthDefective: models.MaxTrainingImages / 2,
	}
	crops := 0
	seen := map[string]bool{}
	leftOut := omissions{}
	for _, it := range items {
		label := it.Kind.Truth()
		regions := len(regionsOf(r, model, it.Frame.View))
		if it.Use != inspection.UseTeaching || label == inspection.TruthUndecided || regions == 0 {
			continue
		}
		var why string
		switch {
		case it.Image.State != inspection.ImageKept || it.Image.Format == inspection.FormatReduced:
			why = "the whole image is not kept"
		case inspection.IsCodeFault(it.Class):
			why = "only the code is faulty"
		case testset.HasFailingClass(it) && len(it.Boxes) == 0:
			why = "a region has a failing class, and no defect is marked"
		case seen[it.Image.SHA256]:
			why = "the collection has the same image twice"
		case room[label] == 0 || crops+regions > maxCrops[label]:
			why = fmt.Sprintf("a model takes at most %d good images, %d bad images and %d crops",
				maxCollectionGood, maxCollectionBad, models.MaxTrainingImages)
		default:
			chosen = append(chosen, it)
			room[label]--
			crops += regions
		}
		seen[it.Image.SHA256] = true
		if why != "" {
			leftOut.add(why, cmp.Or(it.File, it.Serial, it.ID))
		}
	}
	return chosen, leftOut.notes()
}

func notTaught(why string, names []string) string {
	return fmt.Sprintf("Not taught, because %s: %s", why, abbreviatedList(names))
}

// mustStayUnbinned reports whether the next version of a model must keep its full resolution. Speed is not worth the
// loss of a known defect, whose reduced image could not test a model with other sampling.
func (s *Service) mustStayUnbinned(ctx context.Context, r *inspection.Recipe, model string) (bool, error) {
	active, err := s.deps.Models.Get(model, "")
	if isUnbinned := err == nil && active.Manifest.Inputs[0].Decode != models.DecodeBinned; !isUnbinned {
		return false, nil
	}
	_, items, err := s.deps.TestSets.Items(ctx, r.Name)
	return slices.ContainsFunc(items, func(it inspection.TestItem) bool {
		return it.Image.Format == inspection.FormatReduced && it.Kind.Truth() == inspection.TruthDefective
	}), err
}

// withCollection chooses the images of a request from `items`, which belong to the collection of recipe r.
func (s *Service) withCollection(
	ctx context.Context,
	r *inspection.Recipe,
	req *NewProduct,
	items []inspection.TestItem,
) (notes []string, _ error) {
	items = slices.DeleteFunc(items, func(it inspection.TestItem) bool { return it.Use != inspection.UseTeaching })
	// An operator may have judged a part bad after an engineer had confirmed its image.
	judgedBad, err := s.deps.TestSets.ShowBadParts(ctx, items)
	if err != nil {
		return nil, err
	}
	if classesOf(r, req.Name) != nil {
		if req.items, notes = chooseClassified(items, r, judgedBad); len(req.items) == 0 {
			return nil, errNoExamples
		}
		return notes, nil
	}
	var allowed []inspection.TestItem
	var overruled []string
	for _, it := range items {
		if judgedBad[it.ID] && it.Kind.Truth() == inspection.TruthGood {
			overruled = append(overruled, cmp.Or(it.File, it.Serial, it.ID))
		} else {
			allowed = append(allowed, it)
		}
	}
	req.items, notes = chooseTeaching(allowed, r, req.Name)
	if len(overruled) > 0 {
		notes = append(notes, notTaught("an operator has judged the part bad", overruled))
	}
	// False calls do not count, because the threshold must not depend on them alone.
	ordinary := testset.NewSet(r.Name, req.items).Counts[inspection.TestGood]
	if ordinary < minNewImages {
		return nil, refusal("the collection has %d whole images of ordinary good parts for teaching: "+
			"add at least %d, and 20 or more if you can", ordinary, minNewImages)
	}
	return notes, nil
}

// itemSample converts an image of a collection to a frame with the given ID.
func itemSample(it inspection.TestItem, id string) frame {
	it.Frame.Serial = it.Serial
	if it.Class == inspection.ClassWrong { // This says why the image is bad, but it names no defect of the surface.
		it.Class = ""
	}
	f := frame{
		Frame:     worker.Frame{ID: inspection.ResultID(id), View: it.Frame.View, Reference: it.Frame.Reference},
		part:      models.PartKeys(it.Frame, it.Image),
		boxes:     it.Boxes,
		falseCall: it.Kind == inspection.TestFalseCall,
	}
	if it.Result == "" {
		f.file = id
	}
	if it.Kind.Truth() == inspection.TruthDefective {
		f.label = defective
		f.called = it.FromProduction()
		f.class = namedClass([]inspection.Disposition{{Kind: inspection.JudgedBad, Class: it.Class}})
	}
	return f
}

// addThresholds sets out.Changes and out.RejectNotes for recipe r. The thresholds of an earlier version do not fit the
// newly taught out.Model, because each version has its own scale.
func (s *Service) addThresholds(ctx context.Context, r *inspection.Recipe, out *TaughtProduct) error {
	m, err := s.deps.Models.Get(out.Model.Name, out.Model.Version)
	if err != nil || m.Manifest.Sorts() {
		return err
	}
	p := product{model: m, recipes: map[string]*inspection.Recipe{r.Name: r}}
	aboveGood := rejectAt(validationOf(m))
	out.Changes = p.ruleChanges(aboveGood, len(m.Manifest.Labels) > 1)
	out.RejectNotes, err = s.describeRejects(ctx, m, p.newRules(aboveGood, false))
	return err
}

// validationOf returns the held-out scores from a version's manifest, with the images' files as their names.
func validationOf(m *models.Model) (v teach.Validation) {
	for _, im := range m.Manifest.Training.Images {
		if im.HeldOutScore == 0 {
			continue
		}
		v.Scores = append(
			v.Scores,
			teach.HeldOutScore{Name: im.File, Defective: im.Defective(), Score: im.HeldOutScore},
		)
		if im.Defective() {
			v.Defective++
		}
	}
	v.Labelled = v.Parts().BadParts >= teach.MinDefects
	return v
}

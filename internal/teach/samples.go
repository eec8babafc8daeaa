package teach

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
)

// restrict keeps only the images that the request names, if it names any. The notes name the images for teaching that
// the request has passed over, and those of the request that are not for teaching.
func (p Request) restrict(items []inspection.TestItem) (named []inspection.TestItem, notes []string, _ error) {
	if len(p.Only) == 0 {
		return items, nil, nil
	}
	isFound := map[string]bool{}
	for _, id := range p.Only {
		isFound[id] = false
	}
	leftOut := omissions{}
	for _, it := range items {
		_, isNamed := isFound[it.ID]
		if isNamed {
			isFound[it.ID] = true
			named = append(named, it)
		}
		switch isForTeaching := it.Use == inspection.UseTeaching; {
		case isNamed && !isForTeaching:
			leftOut.add("the collection has the image only for testing", it.Name())
		case !isNamed && isForTeaching:
			leftOut.add("the image was in the collection already, and was not given this time", it.Name())
		}
	}
	if at := slices.IndexFunc(p.Only, func(id string) bool { return !isFound[id] }); at >= 0 {
		return nil, nil, fmt.Errorf("%w: the collection has no image %.40q: add it first",
			inspection.ErrInvalid, p.Only[at])
	}
	return named, leftOut.notes(), nil
}

// inTeachingOrder sorts files by their names, and puts recorded frames after them in the order of their capture. A model
// depends on the order of its images, so that order must not depend on when a file was uploaded, or from which folder.
func inTeachingOrder(items []inspection.TestItem) []inspection.TestItem {
	return slices.SortedFunc(slices.Values(items), func(a, b inspection.TestItem) int {
		return cmp.Or(
			cmp.Compare(len(a.Result), len(b.Result)), // A file has no result.
			cmp.Compare(path.Base(a.File), path.Base(b.File)),
			a.Frame.CapturedAt.Compare(b.Frame.CapturedAt),
			cmp.Compare(a.ID, b.ID),
		)
	})
}

// originOf returns the entry that a manifest gets for an image of the collection.
func originOf(it inspection.TestItem) models.TrainingImage {
	it.Frame.Serial = it.Serial
	im := models.TrainingImage{
		Result:  it.Result,
		Part:    models.PartKeys(it.Frame, it.Image),
		Defects: models.CornersOf(it.Boxes),
		Bad:     it.Kind.Truth() == inspection.TruthDefective,
	}
	// ClassWrong says why the image is bad, but it names no defect of the surface.
	class := strings.TrimSpace(it.Class)
	if class != unnamedClass && class != inspection.ClassWrong && models.CheckLabels("", []string{class}) == nil {
		im.Class = class
	}
	return im
}

// addExamples adds a training example to the task for each of req.items, or for each of its regions that the model
// learns. It also records which images show the same physical part. The returned Source loads the images.
func (s *Service) addExamples(t *worker.TrainTask, req Request) worker.Source {
	images := map[string]inspection.ImageInfo{}
	parts := partGroups{}
	for i, it := range req.items {
		name := it.Name()
		for n := 2; images[name].SHA256 != ""; n++ { // Files from different folders may have the same name.
			name = fmt.Sprintf("%s (%d)", it.Name(), n)
		}
		images[name] = it.Image
		e := worker.Example{Origin: originOf(it), Image: i}
		e.Frame = worker.Frame{ID: inspection.ResultID(name), View: it.Frame.View, Reference: it.Frame.Reference}
		e.Selected = e.Origin.Bad && it.FromProduction()
		e.Origin.Added = req.choice.groupOf(it) == addedGood
		e.Origin.Operators = req.choice.decisions[it.ID].operators
		e.Origin.Dispositions = req.choice.decisions[it.ID].dispositions
		parts.join(name, e.Origin.Part)
		regions := []string{""}
		if t.For != nil {
			e.Recipe = t.For.Name
			regions = req.choice.regions(it, t.For, t.Model)
		}
		for _, e.Region = range regions {
			e.Origin.Region = e.Region
			t.New = append(t.New, e)
		}
	}
	t.Parts = map[string]string{}
	for _, e := range t.New {
		t.Parts[e.Key()] = parts.find(string(e.ID))
	}
	return func(ctx context.Context, name string) (inspection.Image, error) {
		return s.deps.TestSets.Image(ctx, images[name])
	}
}

// partGroups groups the names and the keys that belong to one physical part (union-find).
type partGroups map[string]string

func (p partGroups) find(key string) string {
	for p[key] != "" {
		key = p[key]
	}
	return key
}

// join puts a name and all keys into one group.
func (p partGroups) join(name string, keys []string) {
	for _, key := range keys {
		if a, b := p.find(name), p.find(key); a != b {
			p[a] = b
		}
	}
}

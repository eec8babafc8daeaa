package teach

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
)

// modelKind contains the steps of teaching that differ between the kinds of model. Service.Teach calls the methods in
// the order of this list. To add a kind, implement modelKind, return it from kindOf, and let the worker train it.
type modelKind interface {
	// check refuses a request that this kind cannot serve, before any image is read.
	check(s *Service, r *inspection.Recipe, req Request) error
	// inherit fills in the options that req leaves unset from the version that is replaced.
	inherit(s *Service, r *inspection.Recipe, req *Request) error
	// chooseImages returns those of the candidates that the model learns, and notes that name the others. No
	// candidate is reserved for testing.
	chooseImages(r *inspection.Recipe, req Request, candidates []inspection.TestItem) ([]inspection.TestItem, []string)
	// checkEnough refuses a request whose chosen images cannot give a model.
	checkEnough(req Request) error
	// train trains the model from req.items, and reports on it. It stores nothing.
	train(ctx context.Context, s *Service, r *inspection.Recipe, req Request) (Taught, worker.Trained, error)
}

// kindOf returns the kind of the named model of recipe r.
func kindOf(r *inspection.Recipe, model string) modelKind {
	if classes := classesOf(r, model); classes != nil {
		return classifier{classes}
	}
	if use := detectorUseOf(r, model); use != "" {
		return detector{use}
	}
	return surface{}
}

// objectRules says which objects are examples, for a kind of model that can check each object of a region.
type objectRules interface {
	// isBad reports whether an example comes from a bad image, of which only the marked objects are taught.
	isBad(e worker.Example) bool
	// isTypical reports whether an example's objects count for the size of the crops and the number of objects.
	isTypical(e worker.Example) bool
	// maxArea returns the area, in square pixels, above which a blob counts as several objects. The argument has the
	// areas of the typical objects.
	maxArea(areas []float64) float64
	// wantedObjects returns a test for the objects of an image that somebody has vouched for, by their index in boxes.
	wantedObjects(c *objectChoice, whole worker.Example, boxes []inspection.Box) func(int) bool
}

// checkTeachable returns an error if the recipe uses tiles, if the model was trained outside Assay, or if another
// recipe also uses the model. The function isSameKind reports whether an existing version has the kind that is taught.
func (s *Service) checkTeachable(r *inspection.Recipe, name string, isSameKind func(*models.Model) bool) error {
	const remedy = "give the model a new name in this recipe"
	if r.Tiling != (inspection.Tiling{}) {
		return refusal("the recipe cuts frames into tiles: remove `tiling`, and divide a region instead")
	}
	if m, err := s.deps.Models.Get(name, ""); err == nil && len(m.TrainingImages()) == 0 {
		return refusal("model %s was not made by teaching: %s", name, remedy)
	} else if err == nil && !isSameKind(m) {
		return refusal("model %s was taught for another kind of check: %s", name, remedy)
	}
	for _, other := range s.deps.Catalog.Recipes() {
		if other.Recipe.Name != r.Name && slices.Contains(other.Recipe.Models(), inspection.ModelSelector{Name: name}) {
			return refusal("recipe %s uses model %s too: %s", other.Recipe.Name, name, remedy)
		}
	}
	return nil
}

package collectioncmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli/upload"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach/layout"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// sortingRegion returns the region whose classifier sorts the objects of the recipe's taught finder.
func (t *teaching) sortingRegion() (_ inspection.Region, isFound bool) {
	if t.recipe == nil {
		return inspection.Region{}, false
	}
	for _, g := range t.recipe.Regions {
		if g.Each != nil && t.recipe.Tool(g.Tool).Classifier != nil &&
			slices.Contains(t.detectorTools(), t.recipe.FinderOf(g).Tool) {
			return g, true
		}
	}
	return inspection.Region{}, false
}

// chooseObjectClasses reports whether the classes of the boxes are meant for a classifier of each object, and not for
// the detector. If so, it adds that classifier to the choices for a new product.
func (t *teaching) chooseObjectClasses(
	boxed layout.Set,
	choices *assayv1.ProposeRecipeRequest,
) (sorts bool, err error) {
	if t.recipe == nil && t.classes {
		if len(boxed.Classes()) < inspection.MinSortClasses {
			return false, fmt.Errorf(
				"%w: the boxes have only one class, so there is nothing to sort: leave out --classes",
				usage.Err,
			)
		}
		choices.Each = "kind"
		choices.Classes, err = t.chosenClasses(boxed.Classes())
		return true, err
	}
	g, isSorted := t.sortingRegion()
	if !isSorted && t.classes {
		return false, fmt.Errorf("%w: %s sorts no objects: leave out --classes, or choose another --name",
			usage.Err, t.recipe.Name)
	}
	if !isSorted {
		return false, nil
	}
	classifier := t.recipe.Tool(g.Tool).Classifier
	for _, name := range boxed.Classes() {
		if _, known := classifier.ByName(name); !known && t.classes {
			return false, fmt.Errorf("%w: recipe %s has no class %q: rename it in the labels, or add the class under "+
				"sort in the recipe's file and give that with --recipe", usage.Err, t.recipe.Name, name)
		} else if !known {
			return false, nil
		}
	}
	return true, nil
}

// finderClass returns the one class that a finder learns for the objects of a classifier's classes. An object is counted
// for its finder's class too, so that class must have another name.
func finderClass(classes []string) string {
	name := "part"
	for slices.Contains(classes, name) {
		name = "any_" + name
	}
	return name
}

// labelObjects gives each object of the uploaded images the class of its box.
func (t *teaching) labelObjects(ctx context.Context, uploaded []upload.File) error {
	g, _ := t.sortingRegion()
	for _, f := range uploaded {
		req := &assayv1.UpdateTestItemsRequest{Items: []string{f.Item}, Yaml: t.recipeText}
		for _, b := range f.Image.Boxes {
			class, _ := t.recipe.Tool(g.Tool).Classifier.ByName(b.Class)
			req.ObjectClasses = append(req.ObjectClasses,
				&assayv1.ObjectClass{Region: g.Name, Box: proto.FromBox(b.Box), Number: proto.FromInt(class.Number)})
		}
		if len(req.ObjectClasses) == 0 {
			continue
		}
		if _, err := t.update(ctx, req); err != nil {
			return fmt.Errorf("%s: %w", f.Image.Name, err)
		}
	}
	return nil
}

package learn

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
)

// notAdded is the note for an error of addToTestSet.
const notAdded = "The images were not added to the test set, so add them yourself: %v"

// addToTestSet adds the learned images of a teaching to a recipe's own test set, where the gate protects their defects.
// It returns a note for each image that the set already has under the other label.
//
// Images that teaching has left out are not added, because an empty fixture is no good part.
func (s *Service) addToTestSet(
	ctx context.Context,
	recipe string,
	req NewProduct,
	like inspection.Frame,
	screened []worker.ScreenedImage,
) (notes []string, _ error) {
	frames, images, err := s.samples(ctx, req, like)
	if err != nil {
		return nil, err
	}
	var items []inspection.TestItem
	for i, f := range frames {
		if !slices.ContainsFunc(screened, func(im worker.ScreenedImage) bool { return im.Image == i && im.Learned }) {
			continue
		}
		it := inspection.TestItem{Kind: inspection.TestGood, File: f.file, Frame: like, Boxes: f.boxes}
		if f.label == defective {
			it.Kind = inspection.TestDefect
		}
		if f.file == "" {
			r, err := s.deps.Results.Get(ctx, f.ID)
			if err != nil {
				return nil, err
			}
			it.ID = string(r.ID)
			it.Result = r.ID
			it.Frame = r.Frame
		}
		items = append(items, it)
	}
	change := testset.Change{Set: recipe, By: req.By, Reason: "model " + req.Name + " was taught from these images"}
	added, err := s.deps.TestSets.AddItems(ctx, change, items, func(i int) (inspection.Image, error) {
		return images(ctx, items[i].Name())
	})
	return added.Rejected, err
}

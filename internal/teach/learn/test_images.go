package learn

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
)

// notAdded is the note shown to the user if addToTestSet fails.
const notAdded = "The images were not added to the test set, so add them yourself: %v"

// addToTestSet adds the training images to the recipe's test set. It returns a note for each conflicting label, such as
// a good image that the test set already lists as defective.
func (s *Service) addToTestSet(
	ctx context.Context,
	recipe string,
	req NewProduct,
	like inspection.Frame,
	screened []worker.ScreenedImage,
) (notes []string, _ error) {
	req.items = nil // The test set has these images already.
	frames, images, err := s.samples(ctx, req, like)
	if err != nil {
		return nil, err
	}
	var items []inspection.TestItem
	for i, f := range frames {
		if !joinsTestSet(screened, i) {
			continue
		}
		it := inspection.TestItem{Kind: inspection.TestGood, File: f.file, Frame: like, Boxes: f.boxes}
		it.Use = inspection.UseTeaching
		if at := slices.IndexFunc(req.Labels, func(l SampleLabel) bool { return l.Image == i }); at >= 0 {
			it.Serial = req.Labels[at].Serial
		}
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
			it.Serial = r.Frame.Serial
		}
		items = append(items, it)
	}
	change := testset.Change{Set: recipe, By: req.By, Reason: "model " + req.Name + " was taught from these images"}
	added, err := s.deps.TestSets.AddItems(ctx, change, items, func(i int) (inspection.Image, error) {
		return images(ctx, items[i].Name())
	})
	return added.Rejected, err
}

// joinsTestSet reports whether an image should be added to the test set. At least one of its crops has to have been
// used for training. If training excluded a crop that was labelled good, the image is left out, because that crop may
// really show a defect or a missing part.
func joinsTestSet(screened []worker.ScreenedImage, index int) (learned bool) {
	for _, crop := range screened {
		if crop.Image != index {
			continue
		}
		if !crop.Learned && !crop.Defective {
			return false
		}
		learned = learned || crop.Learned
	}
	return learned
}

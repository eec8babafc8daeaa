package replay

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"log/slog"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
)

// knownDefectsWait is how long KnownDefects waits for each read. It is short, because the recipe's frames wait too.
const knownDefectsWait = 3 * time.Second

// KnownDefects reads the confirmed defects of a product, on which the engine tests its accelerators. It asks no other
// node, writes nothing and takes no lock of the catalog, so it may run while the catalog loads a recipe.
type KnownDefects struct {
	Store testset.SQLStore
	// Images has the images that the test set has not copied yet. It must not ask other nodes.
	Images testset.Images
	// Calibration returns the calibration with which a recipe judges a recorded frame.
	Calibration func(*inspection.Recipe, *inspection.Frame) int
	Log         *slog.Logger
}

// Frames yields the defective images on which the release gate tests r, as the frames that a replay would judge. The
// classes take turns, so the first few frames show different defects. Each image is read only when it is asked for, and
// is skipped if this node cannot read it. The sequence ends early if the database does not answer.
func (k KnownDefects) Frames(ctx context.Context, r *inspection.Recipe) iter.Seq[inspection.Frame] {
	return func(yield func(inspection.Frame) bool) {
		if err := k.each(ctx, r, yield); err != nil && ctx.Err() == nil {
			k.Log.Warn("the known defects cannot be read, so accelerators are not tested on all of them",
				"recipe", r.Name, "error", err)
		}
	}
}

func (k KnownDefects) each(ctx context.Context, r *inspection.Recipe, yield func(inspection.Frame) bool) error {
	items, err := k.defectiveItems(ctx, r)
	if err != nil {
		return err
	}
	for _, it := range alternateClasses(items) {
		image, err := k.read(ctx, it)
		if errors.Is(err, inspection.ErrNotFound) || errors.Is(err, inspection.ErrImage) {
			continue
		}
		if err != nil {
			return err
		}
		im := ImageOfItem(it)
		frame := im.frame(r.Name, image)
		frame.Calibration = k.Calibration(r, &frame)
		if !yield(frame) {
			break
		}
	}
	return nil
}

func (k KnownDefects) defectiveItems(ctx context.Context, r *inspection.Recipe) ([]inspection.TestItem, error) {
	ctx, cancel := context.WithTimeout(ctx, knownDefectsWait)
	defer cancel()
	// The store knows only the predecessors of a released recipe, so add those that a draft names.
	var replaces []string
	if r.Replaces != "" {
		replaces = append([]string{r.Replaces}, k.Store.Predecessors(r.Replaces)...)
	}
	_, items, err := k.Store.TestSet(ctx, r.Name, nil, replaces...)
	return slices.DeleteFunc(items, func(it inspection.TestItem) bool {
		return it.Kind.Truth() != inspection.TruthDefective || it.Image.State == inspection.ImageLost
	}), err
}

// read returns the image of an item. The error wraps ErrNotFound or ErrImage if only this image is unavailable.
func (k KnownDefects) read(ctx context.Context, it inspection.TestItem) (inspection.Image, error) {
	ctx, cancel := context.WithTimeout(ctx, knownDefectsWait)
	defer cancel()
	if it.Image.State == inspection.ImageKept {
		data, err := k.Store.TestImage(ctx, it.Image.SHA256)
		return testset.ImageOf(it.Image, data), err
	}
	image, err := testset.NonWaitingReaderOf(k.Images)(ctx, it.Result)
	if err != nil && ctx.Err() == nil { // The image is on another node, or is still being written.
		err = inspection.ErrNotFound
	}
	return image, err
}

// alternateClasses returns the first item of each class, then the second of each, and so on. Faults of barcodes come
// last, because no model finds them.
func alternateClasses(items []inspection.TestItem) []inspection.TestItem {
	turns := map[string]int{} // by item ID
	seen := map[string]int{}  // by class
	for _, it := range items {
		turns[it.ID] = seen[it.Class]
		seen[it.Class]++
		if inspection.IsCodeFault(it.Class) {
			turns[it.ID] += len(items)
		}
	}
	slices.SortStableFunc(items, func(a, b inspection.TestItem) int { return cmp.Compare(turns[a.ID], turns[b.ID]) })
	return items
}

package worker

import (
	"context"

	"github.com/assay-vision/assay/inspection"
)

// FoundObjects contains the objects that a finder has found for one region of a frame.
type FoundObjects struct {
	// Objects includes the objects that are not taught, because they are painted out in their neighbours' crops.
	Objects []inspection.Object
	Frame   inspection.Size // Frame is the size of the frame.
	Problem string          // Problem says why the finder could not search the frame.
}

// WholeRegion returns f without its object.
func (f Frame) WholeRegion() Frame {
	f.Object = 0
	return f
}

// ObjectOf returns the object that f names, and the size of its frame.
func (t *TrainTask) ObjectOf(f Frame) (inspection.Object, inspection.Size) {
	found := t.Objects[f.WholeRegion().Key()]
	return found.Objects[f.Object-1], found.Frame
}

// cutObjects crops all objects of a region from a frame, and stores their positions in t.placements.
func (t *TrainTask) cutObjects(
	ctx context.Context, r *inspection.Recipe, f Frame, images Source,
) (map[string]inspection.Image, error) {
	found := t.Objects[f.Key()]
	im, err := images(ctx, string(f.ID))
	if err != nil {
		return nil, err
	}
	rule := t.regionOf(f).Each
	crops, err := t.cuts.cutter(r).ObjectCrops(im, rule, found.Objects)
	if err != nil {
		return nil, err
	}
	t.cuts.mu.Lock()
	defer t.cuts.mu.Unlock()
	byKey := map[string]inspection.Image{}
	for i, crop := range crops {
		f.Object = i + 1
		area, pose := rule.CropOf(found.Objects[i], found.Frame)
		t.placements[f.Key()] = placement{pose, area}
		byKey[f.Key()] = crop
	}
	return byKey, nil
}

// cropsToScore returns what a model sees of f. That is f itself, unless its region stands for each object.
func (t *TrainTask) cropsToScore(f Frame) (crops []Frame) {
	if t.regionOf(f).Each == nil {
		return []Frame{f}
	}
	for i, o := range t.Objects[f.Key()].Objects {
		if f.Object = i + 1; !o.AtBorder {
			crops = append(crops, f)
		}
	}
	return crops
}

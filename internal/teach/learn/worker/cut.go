package worker

import (
	"context"
	"fmt"
	"image"
	"slices"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// cut returns what the model sees of an example's image, and the example's boxes in px of that. Every new training
// image passes through it. An error leaves the example out.
func (t *TrainTask) cut(ctx context.Context, e Example, images Source) (inspection.Image, []inspection.Box, error) {
	im, err := images(ctx, string(e.ID))
	boxes := models.Boxes(e.Origin.Defects)
	r := t.Recipes[e.Recipe]
	if err != nil || r == nil || e.Region == "" && !seesWholeTemplate(r) {
		return im, boxes, err
	}
	var areas []image.Rectangle // none: the whole template
	var origin image.Point
	if e.Region != "" {
		at := slices.IndexFunc(r.Regions, func(g inspection.Region) bool { return g.Name == e.Region })
		if at < 0 {
			return im, nil, fmt.Errorf("%w: recipe %s has no region %s", inspection.ErrInvalid, r.Name, e.Region)
		}
		areas = append(areas, r.Regions[at].Rect())
		origin = areas[0].Min
	}
	cutter, err := t.cutter(r)
	if err != nil {
		return im, nil, err
	}
	key := inspection.Frame{View: e.View, Reference: e.Reference}.ReferenceKey()
	crops, pose, err := cutter.Crops(im, key, areas...)
	if err != nil {
		return im, nil, err
	}
	size, err := imaging.ReadHeader(crops[0], imaging.Limits{})
	area := image.Rect(0, 0, size.Width, size.Height).Add(origin)
	if t.placements == nil {
		t.placements = map[string]placement{}
	}
	t.placements[e.Key()] = placement{pose, area}
	return crops[0], boxesInCrop(boxes, pose, area), err
}

// seesWholeTemplate reports whether a recipe without tools shows its model the upright part. With tiling, only files
// are learned, and these are tiles already.
func seesWholeTemplate(r *inspection.Recipe) bool {
	return r.Reference.Align == inspection.AlignRigid && r.Tiling == (inspection.Tiling{})
}

// boxesInCrop maps boxes of the frame into an area of the template, and drops those outside it.
func boxesInCrop(boxes []inspection.Box, pose inspection.Pose, area image.Rectangle) (inside []inspection.Box) {
	crop := inspection.BoxOf(area)
	for _, b := range boxes {
		b = pose.BoxToTemplate(b)
		b = inspection.Box{
			X1: max(b.X1, crop.X1) - crop.X1,
			Y1: max(b.Y1, crop.Y1) - crop.Y1,
			X2: min(b.X2, crop.X2) - crop.X1,
			Y2: min(b.Y2, crop.Y2) - crop.Y1,
		}
		if b.W() > 0 && b.H() > 0 {
			inside = append(inside, b)
		}
	}
	return inside
}

// cutter returns a recipe's cutter, which keeps its prepared templates until closeCutters.
func (t *TrainTask) cutter(r *inspection.Recipe) (*locate.Cutter, error) {
	if c := t.cutters[r.Name]; c != nil {
		return c, nil
	}
	c, err := locate.NewCutter(r.Reference)
	if err != nil {
		return nil, err
	}
	if t.cutters == nil {
		t.cutters = map[string]*locate.Cutter{}
	}
	t.cutters[r.Name] = c
	return c, nil
}

func (t *TrainTask) closeCutters() {
	for _, c := range t.cutters {
		c.Close()
	}
	t.cutters = nil
}

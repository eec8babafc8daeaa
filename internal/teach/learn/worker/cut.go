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

// cut crops an example's image to the area that the model sees, and maps the defect boxes into the crop. It is applied
// to every new training image. If it fails, the example is skipped.
func (t *TrainTask) cut(ctx context.Context, e Example, images Source) (inspection.Image, []inspection.Box, error) {
	boxes := models.Boxes(e.Origin.Defects)
	r := t.Recipes[e.Recipe]
	if r == nil || e.Region == "" && !seesWholeTemplate(r) {
		im, err := images(ctx, string(e.ID))
		return im, boxes, err
	}
	if _, isCut := t.lastCrops[e.Frame]; !isCut {
		if err := t.cutFrame(ctx, r, e.Frame, images); err != nil {
			return inspection.Image{}, nil, err
		}
	}
	p := t.placements[e.Key()]
	return t.lastCrops[e.Frame], boxesInCrop(boxes, p.pose, p.area), nil
}

// cutFrame crops a region from a frame, storing the image in t.lastCrops and its position in t.placements. If the
// region belongs to a grid, the grid's other regions are cropped too. This avoids fetching and decoding the frame once
// per region.
func (t *TrainTask) cutFrame(ctx context.Context, r *inspection.Recipe, f Frame, images Source) error {
	im, err := images(ctx, string(f.ID))
	if err != nil {
		return err
	}
	own := t.regionOf(f)
	if own.Name != f.Region {
		return fmt.Errorf("%w: recipe %s has no region %s", inspection.ErrInvalid, r.Name, f.Region)
	}
	isCell := func(g inspection.Region) bool { return inspection.CellOf(g.Name) != inspection.Cell{} }
	var names []string
	var areas []image.Rectangle // If areas stays empty, the whole part is cropped as one image.
	for _, g := range r.Regions {
		if g.Name == own.Name || g.Tool == own.Tool && g.View == own.View && isCell(own) && isCell(g) {
			names = append(names, g.Name)
			areas = append(areas, g.Rect())
		}
	}
	cutter, err := t.cutter(r)
	if err != nil {
		return err
	}
	key := inspection.Frame{View: f.View, Reference: f.Reference}.ReferenceKey()
	crops, pose, err := cutter.SurfaceCrops(im, key, r.PaintsFor(own.Tool), areas...)
	if err != nil {
		return err
	}
	if t.placements == nil {
		t.placements = map[string]placement{}
	}
	t.lastCrops = map[Frame]inspection.Image{}
	for i, crop := range crops {
		size, err := imaging.ReadHeader(crop, imaging.Limits{})
		if err != nil {
			return err
		}
		area := image.Rect(0, 0, size.Width, size.Height)
		if len(areas) > 0 {
			f.Region = names[i]
			area = area.Add(areas[i].Min)
		}
		t.placements[f.Key()] = placement{pose, area}
		t.lastCrops[f] = crop
	}
	return nil
}

// regionOf looks up f.Region in the frame's recipe. It returns the zero value if there is no such region.
func (t *TrainTask) regionOf(f Frame) inspection.Region {
	if r := t.Recipes[f.Recipe]; r != nil {
		if at := slices.IndexFunc(r.Regions, func(g inspection.Region) bool { return g.Name == f.Region }); at >= 0 {
			return r.Regions[at]
		}
	}
	return inspection.Region{}
}

// seesWholeTemplate reports whether the recipe crops each frame to the whole located part, in which case training
// images need the same crop. It is false for a tiled recipe, whose training images are already cut into tiles.
func seesWholeTemplate(r *inspection.Recipe) bool {
	return r.Reference.Align.Locates() && r.Tiling == (inspection.Tiling{})
}

// boxesInCrop converts boxes from frame coordinates to the coordinates of a cropped image. Boxes are clipped to the
// crop, and dropped if they lie outside it.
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

// cutter returns the Cutter that locates and crops parts for recipe r. It is cached until closeCutters is called.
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

package worker

import (
	"context"
	"fmt"
	"image"
	"slices"
	"sync"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
)

// cutState is shared by the goroutines that crop a task's images.
type cutState struct {
	cache   *diskcache.Cache
	mu      sync.Mutex               // mu also guards TrainTask.placements.
	cutters map[string]*train.Cutter // cutters has one Cutter for each recipe name.
	// recent contains the latest frames. All regions of a grid are cropped together, so that a frame is not fetched and
	// decoded once per region.
	recent []frameCrops
}

// frameCrops contains the crops of one frame, by Frame.Key. They are computed on first use.
type frameCrops struct {
	first Frame // first names the frame, and the first of the regions.
	crops func() (map[string]inspection.Image, error)
}

// cut crops an example's image to the area that the model sees, and maps the defect boxes into the crop. If it
// fails, the example is skipped. It is safe for concurrent use.
func (t *TrainTask) cut(ctx context.Context, e Example, images Source) (inspection.Image, []inspection.Box, error) {
	boxes := models.Boxes(e.Origin.Defects)
	r := t.Recipes[e.Recipe]
	if r == nil || e.Region == "" && !r.Reference.Align.Locates() {
		im, err := images(ctx, string(e.ID))
		return im, boxes, err
	}
	cut, err := t.cropsOf(ctx, r, e.Frame, images)
	if err != nil {
		return inspection.Image{}, nil, err
	}
	crops, err := cut.crops()
	if err != nil {
		return inspection.Image{}, nil, err
	}
	t.cuts.mu.Lock()
	defer t.cuts.mu.Unlock()
	p := t.placements[e.Key()]
	return crops[e.Key()], boxesInCrop(boxes, p.pose, p.area), nil
}

// cropsOf returns the crops of f's region and, if the region belongs to a grid, of the grid's other regions. For an
// object, it returns the crops of all objects of its region.
func (t *TrainTask) cropsOf(ctx context.Context, r *inspection.Recipe, f Frame, images Source) (frameCrops, error) {
	f = f.WholeRegion()
	own := t.regionOf(f)
	if own.Name != f.Region {
		return frameCrops{}, fmt.Errorf("%w: recipe %s has no region %s", inspection.ErrInvalid, r.Name, f.Region)
	}
	isCell := func(g inspection.Region) bool { return inspection.CellOf(g.Name) != inspection.Cell{} }
	var regions []inspection.Region
	for _, g := range r.Regions {
		if g.Name == own.Name || g.Tool == own.Tool && g.View == own.View && isCell(own) && isCell(g) {
			regions = append(regions, g)
			f.Region = regions[0].Name
		}
	}
	s := t.cuts
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := slices.IndexFunc(s.recent, func(c frameCrops) bool { return c.first == f }); at >= 0 {
		return s.recent[at], nil
	}
	if len(s.recent) == parallel.ReadAhead {
		s.recent = slices.Delete(s.recent, 0, 1)
	}
	cut := frameCrops{f, sync.OnceValues(func() (map[string]inspection.Image, error) {
		if own.Each != nil {
			return t.cutObjects(ctx, r, f, images)
		}
		return t.cutFrame(ctx, r, f, regions, images)
	})}
	s.recent = append(s.recent, cut)
	return cut, nil
}

// cutFrame crops regions of one tool from a frame, and stores their positions in t.placements. Without regions, the
// whole part is cropped as one image.
func (t *TrainTask) cutFrame(
	ctx context.Context, r *inspection.Recipe, f Frame, regions []inspection.Region, images Source,
) (map[string]inspection.Image, error) {
	im, err := images(ctx, string(f.ID))
	if err != nil {
		return nil, err
	}
	var areas []image.Rectangle
	for _, g := range regions {
		areas = append(areas, g.Rect())
	}
	key := inspection.Frame{View: f.View, Reference: f.Reference}.ReferenceKey()
	crops, pose, err := t.cuts.cutter(r).SurfaceCrops(im, key, r.PaintsFor(t.regionOf(f).Tool), areas...)
	if err != nil {
		return nil, err
	}
	t.cuts.mu.Lock()
	defer t.cuts.mu.Unlock()
	byKey := map[string]inspection.Image{}
	for i, crop := range crops {
		size, err := imaging.ReadHeader(crop, imaging.Limits{})
		if err != nil {
			return nil, err
		}
		area := image.Rect(0, 0, size.Width, size.Height)
		if len(areas) > 0 {
			f.Region = regions[i].Name
			area = area.Add(areas[i].Min)
		}
		t.placements[f.Key()] = placement{pose, area}
		byKey[f.Key()] = crop
	}
	return byKey, nil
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

// cutter returns the Cutter that locates and crops parts for recipe r. It is kept until close is called.
func (s *cutState) cutter(r *inspection.Recipe) *train.Cutter {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cutters[r.Name] == nil {
		s.cutters[r.Name] = train.NewCutter(r.Reference, s.cache)
	}
	return s.cutters[r.Name]
}

func (s *cutState) close() {
	for _, c := range s.cutters {
		c.Close()
	}
}

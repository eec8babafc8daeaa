package teach

import (
	"context"
	"fmt"
	"math"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/teach/worker"
)

// maxCorners is the maximum number of corners of a part's outline in Request.Outline.
const maxCorners = 100

// ignoredRegions returns the regions that a new product's recipe excludes from inspection: the boxes in p.Ignore, and
// everything outside p.Outline. The argument is the size of a frame.
func (p Request) ignoredRegions(size inspection.Size) (regions []inspection.Region) {
	add := func(name string, i int, polygon inspection.Polygon) {
		name = fmt.Sprintf("%s-%d", name, i+1)
		regions = append(regions, inspection.Region{Name: name, Exclude: true, Polygon: polygon})
	}
	for i, b := range p.Ignore {
		add("ignored", i, b.Polygon())
	}
	for i, piece := range train.Outside(p.Outline, size) {
		add("background", i, piece)
	}
	return regions
}

// blindBoxes returns the image areas that p's model should ignore. The frame `first` is used only to find the image
// size.
func (p Request) blindBoxes(
	ctx context.Context,
	first worker.Frame,
	images worker.Source,
) ([]inspection.Box, error) {
	if len(p.Outline) == 0 {
		return p.Ignore, nil
	}
	im, err := images(ctx, string(first.ID))
	if err != nil {
		return nil, err
	}
	h, err := imaging.ReadHeader(im, imaging.Limits{})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", first.ID, err)
	}
	size := inspection.Size{Width: h.Width, Height: h.Height}
	hull := inspection.ConvexHull(p.Outline)
	b := hull.Bounds()
	if len(hull) > maxCorners || math.Abs(hull.Area()) < 1 || b.X2 > float64(h.Width) || b.Y2 > float64(h.Height) {
		return nil, fmt.Errorf("%w: the outline is not a valid area: give 3 to %d corners within %s",
			inspection.ErrInvalid, maxCorners, size)
	}
	r := &inspection.Recipe{Regions: p.ignoredRegions(size)}
	r.Image.Size = map[string]inspection.Size{"*": size}
	return train.BlindBoxes(r, size), nil
}

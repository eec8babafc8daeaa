package train

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
)

// mask converts the boxes in req.Ignore into a pixel mask for the model's input. It fails if the boxes reach outside
// the frame or cover all of it.
func (m *Model) mask(req Request) (graph.Mask, error) {
	if len(req.Ignore) == 0 {
		return nil, nil
	}
	if len(m.Frames) != 1 {
		return nil, fmt.Errorf("%w: the images have %d sizes, but regions need one: give images of one size",
			inspection.ErrInvalid, len(m.Frames))
	}
	frame := m.Frames[0]
	for i, b := range req.Ignore {
		if b.X1 < 0 || b.Y1 < 0 || b.X2 > float64(frame.Width) || b.Y2 > float64(frame.Height) {
			return nil, fmt.Errorf("%w: region %d reaches outside the image: keep it within %s",
				inspection.ErrInvalid, i+1, frame)
		}
	}
	mask := graph.NewMask(m.Size, frame, req.Ignore)
	if !slices.Contains(mask, 1) {
		return nil, fmt.Errorf("%w: the regions to ignore cover the whole image, so every part would pass: "+
			"mark only what differs from part to part", inspection.ErrInvalid)
	}
	return mask, nil
}

package train

import (
	"context"
	"errors"
	"image"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// DefectImage is an image of a bad part.
type DefectImage struct {
	Name  string
	Image inspection.Image
	// Boxes marks the confirmed defects, in pixels of Image. If it is empty, the defect may be anywhere.
	Boxes []inspection.Box
	Class string // Class names the kind of defect. It is empty if nobody has classified the defect.
	// Part optionally identifies the physical part, so that cross-validation keeps the part's images together.
	Part string
	Cell string // Cell names the cell that Image shows, if the inspected region is divided into a grid of cells.
	// Selected is true if the part comes from production. The defects that a model has found there tend to be easy to
	// find, so they are not a fair test of the new model.
	Selected bool
	// IsObject is true if Image shows one of several loose objects. It then counts as a bad part of its own, although
	// cross-validation holds it out together with the other objects of its Part.
	IsObject bool
}

// LearnedDefect is a DefectImage resized to the model's input.
type LearnedDefect struct {
	Name    string
	Resized *image.NRGBA
	Boxes   []inspection.Box // Boxes marks the confirmed defects, in pixels of the resized image.
	Class   string
	Part    string
	// Selected and IsObject are as in DefectImage.
	Selected, IsObject bool
	// Score is the trained model's anomaly score for this image. Below 0.5, the model misses the defect.
	Score float64
	// Guess is where the model locates the defect, in px of the original image.
	Guess inspection.Box
	peak  inspection.Box // peak is the same box as Guess, in coordinates from 0 to 1 within the resized image.
	given inspection.Size
}

// Boxes returns the number of defect boxes marked in the training images. The boxes affect detection only if the model
// has a defect head.
func (m *Model) Boxes() (n int) {
	for _, d := range m.Defects {
		n += len(d.Boxes)
	}
	return n
}

// loadDefects decodes and resizes the images of bad parts, and adds them to m.Defects. Unusable images are listed in
// m.Skipped.
func (m *Model) loadDefects(ctx context.Context, l *loader, images []DefectImage) error {
	for _, d := range images {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		switch learned, err := m.loadDefect(l, d); {
		case errors.Is(err, inspection.ErrUnavailable):
			return err
		case err != nil:
			m.Skipped = append(m.Skipped, SkippedImage{d.Name, err})
		default:
			m.Defects = append(m.Defects, learned)
		}
	}
	return nil
}

func (m *Model) loadDefect(l *loader, d DefectImage) (LearnedDefect, error) {
	im, err := l.load(d.Image, d.Cell)
	if err == nil {
		err = l.checkDuplicate(d.Name, im.resized)
	}
	if err != nil {
		return LearnedDefect{}, err
	}
	if d.Class != "" {
		if err := models.CheckLabels("its class", []string{d.Class}); err != nil {
			return LearnedDefect{}, err
		}
	}
	out := LearnedDefect{Name: d.Name, Resized: im.resized, Class: d.Class, Part: d.Part, Selected: d.Selected}
	out.IsObject = d.IsObject
	out.given = inspection.Size{Width: im.facts.Width, Height: im.facts.Height}
	w := float64(m.Size.Width)
	h := float64(m.Size.Height)
	x := w / float64(im.facts.Width)
	y := h / float64(im.facts.Height)
	for _, b := range d.Boxes {
		b = inspection.Box{
			X1: max(b.X1*x, 0),
			Y1: max(b.Y1*y, 0),
			X2: min(b.X2*x, w),
			Y2: min(b.Y2*y, h),
		}
		if len(m.Size.PatchesIn(b)) == 0 {
			return out, errors.New("a box is empty or outside the image: give boxes in px of the image")
		}
		out.Boxes = append(out.Boxes, b)
	}
	return out, nil
}

//go:build gocv_specific_modules

package imaging

import (
	"fmt"
	"image"
	"math"

	"github.com/assay-vision/assay/inspection"
)

// FillTile is like Fill for one tile of p, given in frame pixels. The same tile is cut from the template after applying
// shift. The returned placement is relative to the tile.
//
// p must have been decoded at full scale. It is only read, so several workers may fill tiles from it concurrently.
// Errors wrap inspection.ErrImage if a size is wrong, or ErrInvalid if the tile is not within p.
func (w *Worker) FillTile(
	dst []byte,
	spec Spec,
	p *Image,
	tile image.Rectangle,
	t *Template,
	shift Shift,
) (inspection.Placement, error) {
	if p.w != p.frameW || p.h != p.frameH || tile.Empty() || !tile.In(image.Rect(0, 0, p.w, p.h)) {
		return inspection.Placement{}, fmt.Errorf("%w: tile %v of a frame of %d x %d px that was decoded as %d x %d",
			inspection.ErrInvalid, tile, p.frameW, p.frameH, p.w, p.h)
	}
	if len(dst) != spec.SampleBytes() || !p.serves(spec) {
		return inspection.Placement{}, fmt.Errorf("fill tile: slot of %d bytes and %d channels, want %d and %d",
			len(dst), p.c, spec.SampleBytes(), spec.Colour.Components())
	}
	place, err := spec.Place(tile.Dx(), tile.Dy())
	if err != nil {
		return place, err
	}
	if err := cutTile(&w.tile, p, tile); err != nil {
		return place, fmt.Errorf("fill tile: %w", err)
	}
	frame, err := w.fit(&w.boxed, &w.fitted, spec, &w.tile)
	if err != nil {
		return place, fmt.Errorf("fill tile: %w", err)
	}
	var reference *Image
	if spec.NeedsReference() {
		if reference, err = w.referenceTile(t, spec, p, tile, shift); err != nil {
			return place, err
		}
	}
	fillSample(dst, spec, frame, reference)
	padWithMean(dst, spec, place, tile.Size())
	return place, nil
}

// referenceTile returns a tile of the template, shifted to line up with frame p and resized to the model's input size.
func (w *Worker) referenceTile(t *Template, spec Spec, p *Image, tile image.Rectangle, shift Shift) (*Image, error) {
	if t == nil {
		return nil, fmt.Errorf("%w: the model compares with a template, and none was given", inspection.ErrInvalid)
	}
	if err := t.CheckSize(p); err != nil {
		return nil, err
	}
	rounded := image.Pt(int(math.Round(shift.X)), int(math.Round(shift.Y)))
	if err := cutTile(&w.tileRef, &t.full, tile.Sub(rounded)); err != nil {
		return nil, fmt.Errorf("fill tile: %w", err)
	}
	fillGapFromFrame(&w.tileRef, p, tile.Min, rounded)
	return w.fit(&w.fittedRef, &w.fitted, spec, &w.tileRef)
}

// cutTile copies a rectangle of p into dst.
func cutTile(dst, p *Image, tile image.Rectangle) error {
	if err := dst.allocate(tile.Dx(), tile.Dy(), p.c); err != nil {
		return err
	}
	dst.rgb = p.rgb
	cropReplicate(dst, p, tile.Min)
	return nil
}

// cropReplicate copies a rectangle of src into dst. The rectangle has the size of dst and starts at the point `from`.
// Where it extends beyond src, the nearest border pixel is repeated.
func cropReplicate(dst, src *Image, from image.Point) {
	// left is the number of columns in dst that fall outside the left edge of src.
	left := min(max(-from.X, 0), dst.w)
	// right is the first column in dst that falls outside the right edge of src.
	right := max(min(src.w-from.X, dst.w), left)
	first := min(max(from.X+left, 0), src.w-1) * src.c // offset of the first byte to copy from a src row
	for y := range dst.h {
		srcY := min(max(from.Y+y, 0), src.h-1)
		line := src.buf[srcY*src.w*src.c:][:src.w*src.c]
		out := dst.buf[y*dst.w*dst.c:][:dst.w*dst.c]
		copy(out[left*src.c:right*src.c], line[first:])
		for x := range left {
			copy(out[x*src.c:], line[:src.c])
		}
		for x := right; x < dst.w; x++ {
			copy(out[x*src.c:(x+1)*src.c], line[(src.w-1)*src.c:])
		}
	}
}

package tiling

import (
	"fmt"
	"image"

	"github.com/assay-vision/assay/inspection"
)

// MaxTiles bounds the tiles of one image: one of 128 Mpx in tiles of 640 px that share 128 has about 500.
const MaxTiles = 4096

// Grid is an image cut into tiles.
type Grid struct {
	Width, Height int               // of the image, px
	Tiles         []image.Rectangle // row by row; they cover the image, and none leaves it
}

// Fits reports whether an image of w x h px needs no cutting.
func Fits(t inspection.Tiling, w, h int) bool {
	return t == (inspection.Tiling{}) || w <= t.Width && h <= t.Height
}

// NewGrid covers an image of w x h px with the fewest tiles that overlap by at least t.Overlap px. They are spread
// evenly, so spare room widens all overlaps. A side shorter than a tile gets one tile of that length. The error wraps
// inspection.ErrImageTooLarge if more than MaxTiles are needed.
func NewGrid(t inspection.Tiling, w, h int) (Grid, error) {
	across := tileCount(w, t.Width, t.Overlap)
	down := tileCount(h, t.Height, t.Overlap)
	if across > MaxTiles/down {
		return Grid{}, fmt.Errorf(
			"%w: %d x %d px in tiles of %d x %d that share %d px make %d x %d of them, at most %d are taken: "+
				"enlarge tiling.size in the recipe",
			inspection.ErrImageTooLarge,
			w,
			h,
			t.Width,
			t.Height,
			t.Overlap,
			across,
			down,
			MaxTiles,
		)
	}
	g := Grid{
		Width:  w,
		Height: h,
		Tiles:  make([]image.Rectangle, 0, across*down),
	}
	for j := range down {
		y0, y1 := tileSpan(j, down, h, t.Height)
		for i := range across {
			x0, x1 := tileSpan(i, across, w, t.Width)
			g.Tiles = append(g.Tiles, image.Rect(x0, y0, x1, y1))
		}
	}
	return g, nil
}

// tileCount returns how many tiles of a size cover a length.
func tileCount(length, size, overlap int) int {
	if length <= size {
		return 1
	}
	return (length - overlap + size - overlap - 1) / (size - overlap)
}

// tileSpan returns the range of the i-th of n tiles. Rounding to whole pixels never reduces the overlap below the
// minimum, because size minus overlap is a whole number.
func tileSpan(i, n, length, size int) (from, to int) {
	if n == 1 {
		return 0, length
	}
	from = i * (length - size) / (n - 1)
	return from, from + size
}

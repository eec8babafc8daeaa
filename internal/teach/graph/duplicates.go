package graph

import (
	"image"
	"math"

	"gonum.org/v1/gonum/floats"

	"github.com/assay-vision/assay/inference/parallel"
)

const (
	// thumbnailSide is the approximate side length, in pixels, at which images are compared. The value of maxResidual
	// was tuned for this size.
	thumbnailSide = 96
	blockSide     = 8 // side of a compared block, in thumbnail pixels
	// blockBorder skips the outermost pixels, which may show different things if the images are shifted.
	blockBorder = 3
	// Two images count as near-duplicates if their RMS difference is within maxResidual grey levels in every block. See
	// README.md.
	maxResidual = 0.8
	// duplicateWindow is how many preceding images are searched for a duplicate. A short window is enough, because
	// duplicates are usually taken one after another.
	duplicateWindow = 40
)

// NearDuplicateIndices returns the indices of the images that seem to be repeat shots of the same physical part,
// differing only in sensor noise, exposure and a shift of about a pixel. All images must have the same size.
//
// It compares pixels rather than neural network features, which cannot tell a repeat shot from a very similar part.
func NearDuplicateIndices(images []*image.NRGBA) map[int]bool {
	thumbnails := parallel.Map(images, newThumbnail)
	duplicate := map[int]bool{}
	for i := range images {
		for j := max(i-duplicateWindow, 0); j < i; j++ {
			if (!duplicate[i] || !duplicate[j]) && thumbnails[i].matches(thumbnails[j]) {
				duplicate[i] = true
				duplicate[j] = true
			}
		}
	}
	return duplicate
}

// thumbnail is a small, blurred, grey copy of an image. It is blurred so that its gradient predicts how the pixels
// change under a small shift.
type thumbnail struct {
	w, h int
	pix  []float32
}

func newThumbnail(im *image.NRGBA) thumbnail {
	cell := max(int(math.Round(math.Sqrt(float64(im.Rect.Dx()*im.Rect.Dy()))/thumbnailSide)), 1)
	window := 3 * cell
	t := thumbnail{w: im.Rect.Dx()/cell - 2, h: im.Rect.Dy()/cell - 2}
	t.pix = make([]float32, t.w*t.h)
	columns := make([]int, im.Rect.Dx()) // the sums over the rows of one window
	for y := range t.h {
		clear(columns)
		for dy := range window {
			row := im.Pix[(y*cell+dy)*im.Stride:]
			for x := range columns {
				p := row[4*x : 4*x+3]
				columns[x] += int(p[0]) + int(p[1]) + int(p[2])
			}
		}
		for x := range t.w {
			sum := 0
			for _, column := range columns[x*cell:][:window] {
				sum += column
			}
			t.pix[y*t.w+x] = float32(sum) / float32(3*window*window)
		}
	}
	return t
}

func (t thumbnail) matches(other thumbnail) bool {
	for y := blockBorder; y+blockSide+blockBorder <= t.h; y += blockSide {
		for x := blockBorder; x+blockSide+blockBorder <= t.w; x += blockSide {
			if t.residual(other, x, y, false) > maxResidual {
				return false
			}
		}
	}
	return true
}

// residual returns the RMS difference between two thumbnails in the block at (x, y). Differences in brightness,
// contrast and position are removed first, by a least-squares fit. If one thumbnail was resampled, so are
// differences in sharpness.
func (t thumbnail) residual(other thumbnail, x, y int, resampled bool) float64 {
	both := func(at int) float64 { return float64(t.pix[at] + other.pix[at]) }
	// v[6] is the difference between the thumbnails. It is fitted as a combination of v[0] to v[5], which are the
	// effects of a change in brightness, contrast, x position, y position, and sharpness along x and y.
	var v [7][blockSide * blockSide]float64
	for i := range blockSide * blockSide {
		at := (y+i/blockSide)*t.w + x + i%blockSide
		v[0][i], v[1][i] = 1, both(at)
		v[2][i], v[3][i] = both(at+1)-both(at-1), both(at+t.w)-both(at-t.w)
		if resampled {
			v[4][i] = both(at+1) + both(at-1) - 2*both(at)
			v[5][i] = both(at+t.w) + both(at-t.w) - 2*both(at)
		}
		v[6][i] = float64(t.pix[at] - other.pix[at])
	}
	dot := func(a, b int) float64 { return floats.Dot(v[a][:], v[b][:]) }
	// Subtract from v[6] everything that the other vectors explain, using Gram-Schmidt orthogonalisation.
	for a := range 6 {
		norm := dot(a, a) + 1e-9
		for b := a + 1; b < len(v); b++ {
			share := dot(a, b) / norm
			// Here `share` compensates for a difference in contrast. Limit it to 20 %, or any image could be made to
			// match a blank one.
			if a == 1 && b == len(v)-1 {
				share = min(max(share, -0.2), 0.2)
			}
			floats.AddScaled(v[b][:], -share, v[a][:])
		}
	}
	return math.Sqrt(dot(6, 6) / (blockSide * blockSide))
}

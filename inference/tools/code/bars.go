package code

import (
	"fmt"
	"image"
	"iter"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

const (
	// blockSide is the size in pixels of the square blocks into which an image is divided to find the direction of the
	// bars.
	blockSide = 24
	// minCoherence is how parallel the edges in an image block must be to count as bars. The scale runs from 0 (noise)
	// to 1 (perfect stripes).
	minCoherence = 0.8
	// maxDirections limits how many rotated copies of an image are scanned.
	maxDirections = 3
	// sameDirection is a tolerance in degrees. Barcodes whose angles differ by no more than this can be read in the
	// same scan.
	sameDirection = 2
	// scanPitch is the distance in pixels between scan lines when an image is scanned at an angle.
	scanPitch = 2
)

// placeTolerance is how far the centre of one reading may lie outside another reading of the same barcode, as a
// fraction of the barcode's length. It is two modules of an EAN-13.
const placeTolerance = 0.02

// sighting is one reading of a barcode.
type sighting struct {
	Symbol
	outline inspection.Polygon // outline surrounds the scan lines that gave the reading, in px of the region.
}

// covers reports whether the centre of another sighting lies on this barcode.
func (s sighting) covers(other sighting) bool {
	own, b := s.outline.Bounds(), other.outline.Bounds()
	x, y := (b.X1+b.X2)/2, (b.Y1+b.Y2)/2
	reach := placeTolerance * max(own.W(), own.H())
	centre := inspection.Box{X1: x - reach, Y1: y - reach, X2: x + reach, Y2: y + reach}
	return len(centre.Polygon().Clip(s.outline)) > 0
}

// readBars reads barcodes from the original image, and then from a copy with locally stretched contrast.
//
// The library also scans shrunk copies of a large original. That finds blurred codes, but can distort sharp bars into
// another valid code. A reading at full size therefore overrules a shrunk reading of the same place.
func (l *library) readBars(im *image.Gray, spec *Spec) ([]Symbol, error) {
	blocks := blocksOf(im)
	directions := barDirections(blocks)
	anySize, err := l.scanBars(nil, im, directions, l.options[spec.Format])
	if err != nil {
		return nil, err
	}
	fullSize, err := l.scanBars(nil, stretched(im, blocks), directions, l.fullSizeBars[spec.Format])
	if err != nil {
		return nil, err
	}
	found := distinctSymbols(slices.Concat(anySize, fullSize))
	if codes := spec.normalise(found); len(codes) < 2 {
		return codes, nil
	}
	// The library does not say at which size it has read a code, so scan the original again without shrinking.
	if fullSize, err = l.scanBars(fullSize, im, directions, l.fullSizeBars[spec.Format]); err != nil {
		return nil, err
	}
	fullSize = slices.DeleteFunc(fullSize, func(s sighting) bool { return spec.isFragment(s.Symbol, found) })
	elsewhere := slices.DeleteFunc(anySize, func(s sighting) bool {
		return slices.ContainsFunc(fullSize, func(full sighting) bool { return full.covers(s) })
	})
	return spec.normalise(distinctSymbols(append(fullSize, elsewhere...))), nil
}

// scanBars appends the readings in all variants of an image to `seen`.
func (l *library) scanBars(seen []sighting, im *image.Gray, directions []float64, options uintptr) ([]sighting, error) {
	for variant, toRegion := range barVariants(im, directions) {
		if isTooSmall(variant) {
			continue
		}
		err := l.visitResults(variant, options, func(result uintptr) {
			seen = append(seen, sighting{l.symbol(result), l.Position(result).polygon(1).Map(toRegion)})
		})
		if err != nil {
			return nil, fmt.Errorf("read a code: %w", err)
		}
	}
	return seen, nil
}

func distinctSymbols(seen []sighting) (distinct []Symbol) {
	for _, s := range seen {
		distinct = appendIfNew(distinct, s.Symbol)
	}
	return distinct
}

// transform converts a point in a variant of an image to px of the image itself.
type transform = func(inspection.Point) inspection.Point

// barVariants yields the images in which to look for a barcode. zxing-cpp finds only dark bars, and scans only along
// rows and columns. So besides im, barVariants yields copies rotated to make the bars vertical, and the negative of
// each image.
func barVariants(im *image.Gray, directions []float64) iter.Seq2[*image.Gray, transform] {
	return func(yield func(*image.Gray, transform) bool) {
		same := func(p inspection.Point) inspection.Point { return p }
		if !yield(im, same) || !yield(inverted(im), same) {
			return
		}
		for _, degrees := range directions {
			if math.Abs(math.Remainder(degrees, 90)) <= sameDirection {
				continue
			}
			turned, back := scanLines(im, degrees)
			if !yield(turned, back) || !yield(inverted(turned), back) {
				return
			}
		}
	}
}

// block is a square of an image.
type block struct {
	area image.Rectangle // area is the block's position, relative to the top left corner of the image.
	// degrees and strength describe the block's dominant gradient. The strength is 0 unless the block's edges are
	// parallel.
	degrees, strength float64
	greys             greys
}

// blocksOf divides an image into square blocks, and measures the edge direction and contrast of each. The blocks are in
// row-major order.
func blocksOf(im *image.Gray) (blocks []block) {
	for top := 0; top < im.Rect.Dy(); top += blockSide {
		for left := 0; left < im.Rect.Dx(); left += blockSide {
			b := block{area: image.Rect(left, top, min(left+blockSide, im.Rect.Dx()), min(top+blockSide, im.Rect.Dy()))}
			if b.degrees, b.strength = blockOrientation(im, left+1, top+1); b.strength > 0 {
				b.greys = greysOf(im, b.area)
			}
			blocks = append(blocks, b)
		}
	}
	return blocks
}

// barDirections returns the most promising directions in which to scan across the bars. They are the peaks in a
// histogram of the blocks' orientations. Angles are in degrees, clockwise from the x axis.
func barDirections(blocks []block) (directions []float64) {
	var votes [180]float64
	for _, b := range blocks {
		bin := int(math.Round(b.degrees)) + len(votes)
		// Vote for the neighbouring angles too, with a weight that falls with distance.
		for d := -sameDirection; d <= sameDirection; d++ {
			votes[(bin+d)%len(votes)] += b.strength * (sameDirection + 1 - math.Abs(float64(d)))
		}
	}
	for len(directions) < maxDirections {
		peak := slices.Index(votes[:], slices.Max(votes[:]))
		if votes[peak] == 0 {
			break
		}
		directions = append(directions, float64(peak))
		for d := -2 * sameDirection; d <= 2*sameDirection; d++ {
			votes[(peak+d+len(votes))%len(votes)] = 0
		}
	}
	return directions
}

// blockOrientation returns the dominant gradient direction of a block, from -90 to 90 degrees, and its strength. The
// strength is 0 unless the edges are parallel. It uses the structure tensor of the Scharr gradients at a quarter of the
// pixels.
func blockOrientation(im *image.Gray, left, top int) (degrees, strength float64) {
	var xx, yy, xy int64
	for y := top; y < min(top+blockSide, im.Rect.Dy()-1); y += 2 {
		above, here, below := row(im, y-1), row(im, y), row(im, y+1)
		for x := left; x < min(left+blockSide, len(here)-1); x += 2 {
			falling := int64(below[x+1]) - int64(above[x-1])
			rising := int64(above[x+1]) - int64(below[x-1])
			gx := 3*(falling+rising) + 10*(int64(here[x+1])-int64(here[x-1]))
			gy := 3*(falling-rising) + 10*(int64(below[x])-int64(above[x]))
			xx += gx * gx
			yy += gy * gy
			xy += gx * gy
		}
	}
	anisotropy := math.Hypot(float64(xx-yy), float64(2*xy))
	if anisotropy <= minCoherence*float64(xx+yy) {
		return 0, 0
	}
	return math.Atan2(float64(2*xy), float64(xx-yy)) * 90 / math.Pi, math.Sqrt(anisotropy)
}

// scanLines samples im along parallel lines at the given angle, and returns an image with one row per line. Sampling is
// bilinear. Beyond the edge of im it repeats the border pixels, which extends a barcode's quiet zone.
func scanLines(im *image.Gray, degrees float64) (*image.Gray, transform) {
	sin, cos := math.Sincos(degrees * math.Pi / 180)
	w, h := float64(im.Rect.Dx()), float64(im.Rect.Dy())
	length := w*math.Abs(cos) + h*math.Abs(sin)
	breadth := w*math.Abs(sin) + h*math.Abs(cos)
	out := newGray(int(length), int(breadth/scanPitch))
	source := vision.FromGray(im)
	along := complex(cos, sin)
	at := func(x, line float64) complex128 {
		return complex(w+1, h+1)/2 + along*complex(x-length/2, line*scanPitch-breadth/2)
	}
	levels := make([]float64, out.Rect.Dx())
	for line := range out.Rect.Dy() {
		source.Profile(levels, at(0, float64(line)), along, 1)
		pixels := row(out, line)
		for i, v := range levels {
			pixels[i] = byte(v + 0.5)
		}
	}
	return out, func(p inspection.Point) inspection.Point {
		z := at(p.X, p.Y)
		return inspection.Point{X: real(z), Y: imag(z)}
	}
}

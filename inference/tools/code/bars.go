package code

import (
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

// readBars reads barcodes from the original image, and then from a copy with locally stretched contrast.
//
// The library also scans shrunk copies of a large original. That finds blurred codes, but can distort sharp bars into
// another valid code. A reading at full size therefore overrules a shrunk reading of the same place.
func (l *library) readBars(im *image.Gray, spec *Spec) ([]Symbol, error) {
	blocks := blocksOf(im)
	directions := barDirections(blocks)
	codes, err := l.decodeAll(barVariants(im, directions), l.options[spec.Format])
	if err != nil {
		return nil, err
	}
	sure, err := l.decodeAll(barVariants(stretched(im, blocks), directions), l.fullSizeBars[spec.Format])
	if err != nil {
		return nil, err
	}
	all := slices.Concat(codes, sure)
	if found := spec.normalise(distinctSymbols(all)); len(found) > 1 {
		var kept []sighting
		for _, s := range codes {
			if slices.ContainsFunc(sure, s.hasSameText) {
				kept = append(kept, s)
			} else {
				kept = append(kept, l.recheck(s, spec)...)
			}
		}
		all = slices.Concat(kept, sure)
	}
	return spec.normalise(distinctSymbols(all)), nil
}

// recheck returns the readings at full size of the place where a shrunk copy gave s. It returns s itself if there are
// none, if s is a reading at full size, or after an error.
func (l *library) recheck(s sighting, spec *Spec) []sighting {
	options := l.fullSizeBars[spec.Format]
	// The library does not say at which size it has read a code.
	if whole, err := l.decode(s.variant, options); err != nil || slices.ContainsFunc(whole, s.hasSameText) {
		return []sighting{s}
	}
	// The outline of a code also spans another code that is stuck across it, so every band must be readable.
	var all []sighting
	for _, area := range s.bands() {
		band, _ := s.variant.SubImage(area).(*image.Gray)
		if isTooSmall(band) {
			return []sighting{s}
		}
		band = compact(band)
		there, _ := l.decodeAll(slices.Values([]*image.Gray{band, stretched(band, blocksOf(band))}), options)
		there = slices.DeleteFunc(there, func(o sighting) bool { return spec.isFragment(o.Symbol, []Symbol{s.Symbol}) })
		if len(there) == 0 {
			return []sighting{s}
		}
		all = append(all, there...)
	}
	return all
}

// bands returns the first, the middle and the last tenth of the scan lines that gave a barcode's reading, with room for
// its quiet zones.
func (s sighting) bands() (areas []image.Rectangle) {
	b, start, end := s.outline.Bounds(), s.outline[0], s.outline[1]
	scansColumns := math.Abs(end.Y-start.Y) > math.Abs(end.X-start.X)
	if scansColumns {
		b = inspection.Box{X1: b.Y1, Y1: b.X1, X2: b.Y2, Y2: b.X2}
	}
	height := max(int(b.H())/10, minSide)
	for _, top := range []int{int(b.Y1), (int(b.Y1+b.Y2) - height) / 2, int(b.Y2) - height} {
		area := image.Rect(int(b.X1-b.W()/4), top, int(b.X2+b.W()/4), top+height)
		if scansColumns {
			area = image.Rect(area.Min.Y, area.Min.X, area.Max.Y, area.Max.X)
		}
		areas = append(areas, area.Add(s.variant.Rect.Min))
	}
	return areas
}

// barVariants yields the images in which to look for a barcode. zxing-cpp finds only dark bars, and scans only along
// rows and columns. So besides im, barVariants yields copies rotated to make the bars vertical, and the negative of
// each image.
func barVariants(im *image.Gray, directions []float64) iter.Seq[*image.Gray] {
	return func(yield func(*image.Gray) bool) {
		if !yield(im) || !yield(inverted(im)) {
			return
		}
		for _, degrees := range directions {
			if math.Abs(math.Remainder(degrees, 90)) <= sameDirection {
				continue
			}
			turned := scanLines(im, degrees)
			if !yield(turned) || !yield(inverted(turned)) {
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
func scanLines(im *image.Gray, degrees float64) *image.Gray {
	sin, cos := math.Sincos(degrees * math.Pi / 180)
	w, h := float64(im.Rect.Dx()), float64(im.Rect.Dy())
	length := w*math.Abs(cos) + h*math.Abs(sin)
	breadth := w*math.Abs(sin) + h*math.Abs(cos)
	out := newGray(int(length), int(breadth/scanPitch))
	source := vision.FromGray(im)
	along := complex(cos, sin)
	levels := make([]float64, out.Rect.Dx())
	for line := range out.Rect.Dy() {
		from := complex(w+1, h+1)/2 + along*complex(-length/2, float64(line*scanPitch)-breadth/2)
		source.Profile(levels, from, along, 1)
		pixels := row(out, line)
		for i, v := range levels {
			pixels[i] = byte(v + 0.5)
		}
	}
	return out
}

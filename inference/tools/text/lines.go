package text

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// This file finds the lines of print around a region. A top-hat filter separates the ink from the paper, and
// projection profiles give the slant and the lines (Postl 1986). All lengths are in search pixels.

const (
	minContrast   = 12            // Ink differs from its paper by more than this many grey levels.
	minLineHeight = boxHeight / 4 // A lower band of ink is a rule, a scratch, or one row of a dot font.
	cellWidth     = boxHeight / 2 // about the width of a character
)

// span is a range of x or y.
type span struct{ from, to float64 }

func (s span) middle() float64    { return (s.from + s.to) / 2 }
func (s span) size() float64      { return s.to - s.from }
func (s span) has(v float64) bool { return s.from <= v && v < s.to }

// window is the searched area around a region, and what was found in that area.
type window struct {
	axes
	crop     inspection.Crop
	frame    *vision.Raster
	margin   float64
	corner   complex128     // corner is the position of the top left corner of paper.
	paper    *vision.Raster // paper shows the area without its print.
	grain    float64        // grain is the usual difference between a blank pixel and its value in paper.
	contrast *image.Gray    // contrast is the difference between each pixel and its value in paper.
	level    uint8          // level is the contrast above which a pixel is ink.
	slant    complex128     // slant is the direction of the lines, as a unit vector.
	ink      []complex128   // ink lists the pixels of the print, turned so that the lines are level.
	lines    []span         // lines has the rows of each line in ink, from the top down.
}

// scan finds the lines in an area that has room for the expected neighbours, and for a further line on each side.
func (s search) scan(crop inspection.Crop, quarterTurns int, expected neighbours) *window {
	p, pose := crop.Frame()
	w := &window{
		axes:  axesOf(crop.Region(), pose, quarterTurns),
		crop:  crop,
		frame: &vision.Raster{Pix: p.Bytes, W: p.Width, H: p.Height, Channels: p.Channels, RGB: !p.BGR},
	}
	w.margin = s.margin(w.axes)
	room := func(lines int) float64 {
		rise := w.halfWidth * imag(rotation(s.degrees))
		return s.reach(w.axes) + rise + float64(min(lines, maxNeighbours)+1)*s.link(w.axes)
	}
	half := w.halfWidth + w.margin + boxHeight
	rect := func(b inspection.Box) image.Rectangle { return inspection.Region{Polygon: b.Polygon()}.Rect() }
	area := rect(inspection.Box{X1: -half, Y1: -room(expected.above), X2: half, Y2: room(expected.below)}).
		Intersect(rect(inspection.BoxOf(w.frame.Bounds()).Polygon().Map(w.fromFrame).Bounds()))
	if area.Empty() {
		return w
	}
	w.corner = complex(float64(area.Min.X), float64(area.Min.Y))
	grey, _ := w.sample(w.corner, 1, area.Dx(), area.Dy())
	near := rect(inspection.Box{X1: -w.halfWidth, Y1: -s.reach(w.axes), X2: w.halfWidth, Y2: s.reach(w.axes)})
	w.collectInk(w.threshold(grey, near.Intersect(area).Sub(area.Min)))
	w.straighten(s.degrees)
	w.findLines()
	return w
}

// sample returns an image that starts at `corner`, and in which one pixel to the right is `step`.
func (w *window) sample(corner, step complex128, width, height int) (*vision.Raster, placement) {
	step *= w.step
	p := placement{w.toFrame(corner), step * complex(float64(width), 0), step * complex(0, float64(height))}
	used := inspection.Region{Polygon: inspection.Box{X2: 1, Y2: 1}.Polygon().Map(p.toFrame)}
	w.crop.Uses(used.Rect().Inset(-1).Intersect(w.frame.Bounds()))
	return p.sample(w.frame, width, height), p
}

func (w *window) isInFrame(p complex128) bool {
	p = w.toFrame(p)
	return span{0, float64(w.frame.W)}.has(real(p)) && span{0, float64(w.frame.H)}.has(imag(p))
}

// threshold sets w.paper, and returns the pixels that differ from the paper. Whether the print is dark or light, and
// how strong it is, is measured in the rectangle `near`.
func (w *window) threshold(grey *vision.Raster, near image.Rectangle) vision.Region {
	const radius = boxHeight / 3
	if near.Empty() {
		return nil
	}
	within := func(pixels []byte) (part []byte) {
		for y := near.Min.Y; y < near.Max.Y; y++ {
			part = append(part, pixels[y*grey.W:][near.Min.X:near.Max.X]...)
		}
		return part
	}
	// Most pixels are paper. So the print is light if removing light details leaves the image closer to its median.
	part := &vision.Raster{Pix: within(grey.Pix), W: near.Dx(), H: near.Dy(), Channels: 1}
	residue := func(r *vision.Raster) (sum float64) {
		median := float64(vision.HistogramOf(r.Pix).Quantile(0.5))
		for level, n := range vision.HistogramOf(r.CloseGrey(radius).Pix) {
			sum += n * math.Abs(float64(level)-median)
		}
		return sum
	}
	sign := -1
	if residue(part.Inverted()) < residue(part) {
		sign = 1
		w.paper = grey.Inverted().CloseGrey(radius).Inverted()
	} else {
		w.paper = grey.CloseGrey(radius)
	}
	contrast := image.NewGray(grey.Bounds())
	for i, value := range grey.Pix {
		contrast.Pix[i] = byte(sign * (int(value) - int(w.paper.Pix[i])))
	}
	levels := vision.HistogramOf(within(contrast.Pix))
	w.grain = float64(sign) * float64(levels.Quantile(0.4))
	level, _, _ := levels.Otsu()
	w.contrast = contrast
	w.level = max(level, minContrast)
	return vision.Threshold(contrast, w.level)
}

// collectInk sets w.ink. It leaves out shapes that cannot be characters, such as a can's rim or a printed rule.
func (w *window) collectInk(all vision.Region) {
	for _, shape := range all.Components8() {
		size := shape.Bounds().Size()
		isRule := size.X > 2*boxHeight && shape.Area() < float64(size.X)*boxHeight/8
		if isRule || size.Y > 5*boxHeight/2 {
			continue
		}
		for _, run := range shape {
			for x := run.X1; x < run.X2; x++ {
				if p := w.corner + complex(float64(x)+0.5, float64(run.Y)+0.5); w.isInFrame(p) {
					w.ink = append(w.ink, p)
				}
			}
		}
	}
}

// radius returns a distance from the origin that no ink reaches.
func (w *window) radius() int {
	far := 0.0
	for _, p := range w.ink {
		far = max(far, math.Abs(real(p))+math.Abs(imag(p)))
	}
	return int(far) + 2
}

// straighten turns w.ink by the angle at which the ink near the region is concentrated in the fewest rows.
func (w *window) straighten(maxDegrees float64) {
	radius := w.radius()
	rows := make([]float64, 2*radius+1)
	rise := imag(rotation(maxDegrees))
	near := slices.DeleteFunc(slices.Clone(w.ink), func(p complex128) bool {
		x, y := math.Abs(real(p)), math.Abs(imag(p))
		return x > w.halfWidth+w.margin || y > w.margin+boxHeight+x*rise
	})
	var best, bestScore float64
	try := func(degrees float64) {
		clear(rows)
		back := rotation(-degrees)
		for _, p := range near {
			// A pixel is shared among three rows by a quadratic B-spline. With fewer rows, the angle 0 would win
			// merely because it fits the pixel grid.
			y := imag(p*back) + float64(radius)
			row := int(y)
			f := y - float64(row)
			rows[row-1] += (1 - f) * (1 - f) / 2
			rows[row] += 0.5 + f*(1-f)
			rows[row+1] += f * f / 2
		}
		score := 0.0
		for _, n := range rows {
			score += n * n
		}
		if score > bestScore && math.Abs(degrees) <= maxDegrees {
			best, bestScore = degrees, score
		}
	}
	for degrees := -math.Floor(maxDegrees); degrees <= maxDegrees; degrees++ {
		try(degrees)
	}
	for _, step := range []float64{0.5, -0.5, 0.25, -0.25} {
		try(best + step)
	}
	w.slant = rotation(best)
	back := rotation(-best)
	for i := range w.ink {
		w.ink[i] *= back
	}
}

// findLines sets w.lines. Its profile counts the cells of each row that have any ink. Unlike a count of pixels, this
// number is nearly the same in all rows of a line, whatever the characters are.
func (w *window) findLines() {
	radius := w.radius()
	half := w.halfWidth + w.margin
	cells := int(2*half/cellWidth) + 1
	inked := make([]bool, 2*radius*cells)
	profile := make([]int, 2*radius)
	for _, p := range w.ink {
		row := int(imag(p) + float64(radius))
		if i := row*cells + int((real(p)+half)/cellWidth); math.Abs(real(p)) < half && !inked[i] {
			inked[i] = true
			profile[row]++
		}
	}
	wasThin := false
	for _, band := range peaks(profile, min(2, int(w.halfWidth/cellWidth/2)+1)) {
		band = span{band.from - float64(radius), band.to - float64(radius)}
		isThin := band.size() < minLineHeight
		if last := len(w.lines) - 1; last >= 0 && areOneLine(w.lines[last], band, isThin || wasThin) {
			w.lines[last].to = band.to
		} else {
			w.lines = append(w.lines, band)
		}
		wasThin = isThin
	}
	w.lines = slices.DeleteFunc(w.lines, func(line span) bool {
		return line.size() < minLineHeight || w.extent(line) == span{}
	})
}

// areOneLine reports whether two bands of ink are parted only by the gap between two rows of a dot font. That gap may
// be wider if one of the bands is too thin to be a line.
func areOneLine(upper, lower span, isThin bool) bool {
	gap, height := lower.from-upper.to, lower.to-upper.from
	return height <= boxHeight && (gap <= height/10 || isThin && gap <= boxHeight/8)
}

// peaks returns the full width at half maximum of each peak that is at least `lowest` high, in ascending order. The
// flank of a higher peak does not count, unless the flank is as wide as a line. The profile is overwritten.
func peaks(profile []int, lowest int) (all []span) {
	for top := slices.Max(profile); top >= lowest; top = slices.Max(profile) {
		from := slices.Index(profile, top)
		to := from
		half := max((top+1)/2, lowest)
		for from > 0 && profile[from-1] >= half {
			from--
		}
		for to < len(profile)-1 && profile[to+1] >= half {
			to++
		}
		// A row that is done contains the negated height of its peak.
		beside := -min(profile[max(from-1, 0)], profile[min(to+1, len(profile)-1)])
		if isFlank := 2*top < beside; !isFlank || to-from >= boxHeight/2 {
			all = append(all, span{float64(from), float64(to + 1)})
		}
		for i := from; i <= to; i++ {
			profile[i] = -max(top, beside)
		}
	}
	slices.SortFunc(all, func(a, b span) int { return int(a.from - b.from) })
	return all
}

func (w *window) middles() (all []float64) {
	for _, line := range w.lines {
		all = append(all, line.middle())
	}
	return all
}

// extent returns the columns of those words of a line that reach into the margin around the region. It is zero if the
// line has only specks.
func (w *window) extent(line span) span {
	radius := int(w.halfWidth+w.margin) + boxHeight
	columns := make([]float64, 2*radius)
	for _, p := range w.ink {
		if line.has(imag(p)) && math.Abs(real(p)) < float64(radius-1) {
			columns[int(real(p)+float64(radius))]++
		}
	}
	var all image.Rectangle
	hasInk := func(x int) bool { return columns[x+radius] > 0 }
	for _, word := range runs(image.Rect(-radius, 0, radius, 1), int(line.size()), hasInk) {
		hasStroke := slices.Max(columns[word.Min.X+radius:word.Max.X+radius]) >= 0.4*line.size()
		if hasStroke && float64(max(word.Min.X, -word.Max.X)) < w.halfWidth+w.margin {
			all = all.Union(word)
		}
	}
	return span{float64(all.Min.X), float64(all.Max.X)}
}

// hasFaintLine reports whether the region contains a line of about the given line's size, which was not counted
// because stronger print has raised the threshold. A pack that was printed twice can have such a line.
func (w *window) hasFaintLine(like span) bool {
	faint := *w
	faint.ink = nil
	faint.lines = nil
	level := max(float64(w.level)/4, minContrast) + 2*math.Abs(w.grain)
	faint.collectInk(vision.Threshold(w.contrast, uint8(min(level, float64(w.level)))))
	for i := range faint.ink {
		faint.ink[i] /= w.slant
	}
	faint.ink = slices.DeleteFunc(faint.ink, func(p complex128) bool {
		return slices.ContainsFunc(w.lines, func(l span) bool { return span{l.from - 2, l.to + 2}.has(imag(p)) })
	})
	faint.findLines()
	return slices.ContainsFunc(faint.lines, func(l span) bool {
		return math.Abs(l.middle()) < boxHeight/2 && math.Abs(l.size()/like.size()-1) < 0.3 &&
			faint.extent(l).size() > w.extent(like).size()/2
	})
}

// runsOut reports whether a line has left its region sideways so far that a further character could be out of sight.
func (w *window) runsOut(line span) bool {
	ink := w.extent(line)
	return slices.ContainsFunc([]float64{ink.from, ink.to}, func(end float64) bool {
		excess := math.Abs(end) - w.halfWidth
		next := complex(end+math.Copysign(line.size()/2, end), line.middle())
		return excess > w.margin+boxHeight/2 || excess > 2 && !w.isInFrame(next*w.slant)
	})
}

// cutLine is an upright image of one line, and its place in the frame.
type cutLine struct {
	grey  *image.Gray
	place placement
}

// cut returns the line with the given index, with paper in place of its neighbours. The image is at least as long as
// the region, so that it includes faint characters and large blots, which the search does not take for print.
func (w *window) cut(index int) cutLine {
	line := w.lines[index]
	own := span{math.Inf(-1), math.Inf(1)}
	if index > 0 {
		own.from = (w.lines[index-1].to + line.from) / 2
	}
	if index+1 < len(w.lines) {
		own.to = (line.to + w.lines[index+1].from) / 2
	}
	ink := w.extent(line)
	ink = span{ink.from - line.size()/2, ink.to + line.size()/2}
	length := max(2*w.halfWidth, ink.size())
	left := min(max(-w.halfWidth, ink.to-length), ink.from)
	// Keep the region's height if it suits the line, because a lower image is enlarged more and takes longer to read.
	height := min(max(boxHeight, 1.3*line.size()), 2.4*line.size())
	// Leave the last part of any shrinking to the recogniser's scaler, which smooths better than sample does.
	rows := min(max(int(height*w.scale()), inputHeight), 2*inputHeight)
	corner, step := complex(left, line.middle()-height/2), height/float64(rows)
	im, place := w.sample(corner*w.slant, complex(step, 0)*w.slant, int(length/step)+1, rows)
	for i := range im.Pix {
		level := corner + complex((float64(i%im.W)+0.5)*step, (float64(i/im.W)+0.5)*step)
		if p := level * w.slant; !own.has(imag(level)) || !w.isInFrame(p) {
			im.Pix[i] = byte(min(max(w.paper.At(real(p-w.corner), imag(p-w.corner))+w.grain, 0), math.MaxUint8))
		}
	}
	return cutLine{&image.Gray{Pix: im.Pix, Stride: im.W, Rect: im.Bounds()}, place}
}

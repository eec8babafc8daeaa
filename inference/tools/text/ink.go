package text

import (
	"image"
	"math"
	"slices"
	"strings"
	"unicode"

	"github.com/assay-vision/assay/inspection"
)

// The recogniser reads a character that it does not know, or a blot, as nothing, and is sure of that. So the ink is
// checked too: its vertical projection cuts the line into marks, and each mark must belong to a character that was read.

const (
	// inkShare is the share of the print's contrast from which a pixel is ink.
	inkShare = 0.4
	// maxShading is how fast the paper may darken along the line, as a share of the print's contrast for each px.
	maxShading = 0.01
	// A stray mark has at least these shares of the median character's ink, and of the line's height. Specks have less.
	minStrayInk    = 0.5
	minStrayHeight = 0.5
	// A streak is lower than that. It has at least these shares of a character's ink and, on average, of the line's height.
	minStreakInk       = 1.5
	minStreakThickness = 0.25
	// smallPunctuation cannot explain a mark that has as much ink as a letter.
	smallPunctuation = ".,:;'`-_·•。，、：；"
)

// glyph is a character that was read.
type glyph struct {
	character rune
	x         float64 // about its middle, in px of the scaled line
}

// isRareSign reports whether a character is an arrow, a shape, a CJK bracket or the like. The score ignores these signs,
// and the model resorts to them for what it does not know: it reads a blot as ■, and the Cyrillic Г as 「.
func isRareSign(r rune) bool {
	const firstArrow, firstFullWidth = '←', '！'
	return fold(r) == blank && firstArrow <= r && r < firstFullWidth && !strings.ContainsRune(smallPunctuation, r)
}

// expectsSign reports whether a text has a sign. One bracket stands for all, because the model may read » as 》.
func expectsSign(text string, sign rune) bool {
	isBracket := func(r rune) bool {
		return r == '<' || r == '>' || unicode.In(r, unicode.Ps, unicode.Pe, unicode.Pi, unicode.Pf)
	}
	return strings.ContainsRune(text, sign) || isBracket(sign) && strings.ContainsFunc(text, isBracket)
}

// inkMap says which pixels of the scaled line are ink, column after column.
type inkMap [][inputHeight]bool

// measure returns the number of ink pixels in a rectangle, and their bounds.
func (m inkMap) measure(r image.Rectangle) (ink float64, bounds image.Rectangle) {
	for x := max(r.Min.X, 0); x < min(r.Max.X, len(m)); x++ {
		for y := r.Min.Y; y < r.Max.Y; y++ {
			if m[x][y] {
				ink++
				bounds = bounds.Union(image.Rect(x, y, x+1, y+1))
			}
		}
	}
	return ink, bounds
}

func quantile(values []float64, share float64) float64 {
	return slices.Sorted(slices.Values(values))[int(share*float64(len(values)-1))]
}

// binarise takes the grey levels of paper and ink from the area in which characters were read.
func binarise(line *image.RGBA, read image.Rectangle) inkMap {
	var greys []float64 // column after column
	for x := range line.Rect.Dx() {
		for y := range inputHeight {
			greys = append(greys, float64(line.RGBAAt(x, y).R))
		}
	}
	sorted := slices.Sorted(slices.Values(greys[read.Min.X*inputHeight : read.Max.X*inputHeight]))
	paper := sorted[len(sorted)/2]
	tail := len(sorted) / 50
	contrast := sorted[tail] - paper
	if bright := sorted[len(sorted)-1-tail] - paper; bright > -contrast {
		contrast = bright
	}
	m := make(inkMap, line.Rect.Dx())
	if contrast == 0 {
		return m
	}
	for i, grey := range greys {
		greys[i] = (grey - paper) / contrast // 0 for paper and 1 for ink, whichever is darker
	}
	shade := paperShade(greys, read)
	for i, density := range greys {
		m[i/inputHeight][i%inputHeight] = density > shade[i/inputHeight]+inkShare
	}
	return m
}

// paperShade returns the density of the paper in each column. The paper follows the shading of a curved pack, but not
// the step at a blot that fills whole columns. Only if such columns reach an end of the line, and keep clear of the
// characters, are they the background beyond the label's edge. No ink is looked for there.
func paperShade(densities []float64, read image.Rectangle) (shade []float64) {
	for column := range slices.Chunk(densities, inputHeight) {
		shade = append(shade, max(quantile(column, 0.2), 0))
	}
	filled := runs(image.Rect(0, 0, len(shade), inputHeight), 0, func(x int) bool { return shade[x] > inkShare })
	for x := 1; x < len(shade); x++ {
		shade[x] = min(shade[x], shade[x-1]+maxShading)
	}
	for x := len(shade) - 2; x >= 0; x-- {
		shade[x] = min(shade[x], shade[x+1]+maxShading)
	}
	for _, run := range filled {
		reachesEnd := run.Min.X == 0 || run.Max.X == len(shade)
		if reachesEnd && (!run.Overlaps(read.Inset(-inputHeight/4)) || hasPaperBeside(densities, run)) {
			for x := run.Min.X; x < run.Max.X; x++ {
				shade[x] = math.Inf(1)
			}
		}
	}
	return shade
}

// hasPaperBeside reports whether a margin of bare paper borders on a run of columns, at the middle of the line's height.
func hasPaperBeside(densities []float64, run image.Rectangle) bool {
	const reach, minMargin = 6, 4 // px; the difference allows for a blurred edge
	bare := 0
	for x := max(run.Min.X-reach, 0); x < min(run.Max.X+reach, len(densities)/inputHeight); x++ {
		if slices.Max(densities[x*inputHeight:][inputHeight/4:3*inputHeight/4]) <= inkShare {
			bare++
		}
	}
	return bare >= minMargin
}

// findBand returns the rows of the characters that were read, over the whole line. It erases horizontal rules, which would
// join all marks. strike is around the unbroken rules that run through the middle of the characters.
func (m inkMap) findBand(read image.Rectangle) (band, strike image.Rectangle) {
	var rows []float64 // of each ink pixel
	var unbroken []image.Rectangle
	for y := range inputHeight {
		ink, row := m.measure(image.Rect(read.Min.X, y, read.Max.X, y+1))
		if int(ink) == read.Dx() && read.Dx() > 3*inputHeight/2 { // a shorter rule may be the bar of an H
			unbroken = append(unbroken, row)
		}
		if ink < 0.9*float64(read.Dx()) {
			rows = append(rows, slices.Repeat([]float64{float64(y)}, int(ink))...)
			continue
		}
		for x := range m {
			m[x][y] = false
		}
	}
	if len(rows) == 0 {
		return band, strike
	}
	for _, row := range unbroken {
		if y := float64(row.Min.Y); quantile(rows, 0.3) < y && y < quantile(rows, 0.7) {
			strike = strike.Union(row)
		}
	}
	return image.Rect(0, int(quantile(rows, 0.05)), len(m), int(quantile(rows, 0.95))+1), strike
}

// runs cuts a band into the runs of columns that meet a condition. It bridges up to maxGap other columns.
func runs(band image.Rectangle, maxGap int, meets func(x int) bool) (all []image.Rectangle) {
	for x := band.Min.X; x < band.Max.X; x++ {
		switch {
		case !meets(x):
		case len(all) > 0 && x-all[len(all)-1].Max.X <= maxGap:
			all[len(all)-1].Max.X = x + 1
		default:
			all = append(all, image.Rect(x, band.Min.Y, x+1, band.Max.Y))
		}
	}
	return all
}

// layout is the geometry of a line that was read, in px of the scaled line.
type layout struct {
	inkMap
	glyphs     []glyph         // without spaces
	read, band image.Rectangle // the columns of the glyphs, and their rows
	strike     image.Rectangle // a stroke through all glyphs, or empty
	pitch      float64         // the usual distance from one glyph to the next
	glyphInk   float64         // the ink of the median letter or digit
}

func newLayout(line *image.RGBA, glyphs []glyph) (l layout, ok bool) {
	l.glyphs = slices.DeleteFunc(glyphs, func(g glyph) bool { return unicode.IsSpace(g.character) })
	if len(l.glyphs) == 0 {
		return l, false
	}
	const margin = inputHeight / 4
	l.read = image.Rect(int(l.glyphs[0].x)-margin, 0, int(l.glyphs[len(l.glyphs)-1].x)+margin, inputHeight)
	if l.read = l.read.Intersect(line.Rect); l.read.Empty() {
		return l, false
	}
	l.inkMap = binarise(line, l.read)
	l.band, l.strike = l.findBand(l.read)
	distances := []float64{float64(l.band.Dy())} // which has to do for a single glyph
	for i, g := range l.glyphs[1:] {
		distances = append(distances, g.x-l.glyphs[i].x)
	}
	l.pitch = quantile(distances, 0.5)
	var inks []float64
	for _, g := range l.glyphs {
		if fold(g.character) != blank {
			ink, _ := l.measure(image.Rect(int(g.x-l.pitch/2), l.band.Min.Y, int(g.x+l.pitch/2), l.band.Max.Y))
			inks = append(inks, ink)
		}
	}
	if len(inks) == 0 {
		return l, false
	}
	l.glyphInk = quantile(inks, 0.5)
	return l, true
}

func (l layout) hasInk(x int) bool {
	return slices.Contains(l.inkMap[x][l.band.Min.Y:l.band.Max.Y], true)
}

// isLarge reports whether a mark could be a character, or is a streak.
func (l layout) isLarge(mark image.Rectangle) bool {
	ink, bounds := l.measure(mark)
	height := float64(l.band.Dy())
	isHigh := ink >= minStrayInk*l.glyphInk && float64(bounds.Dy()) >= minStrayHeight*height
	isStreak := ink >= minStreakInk*l.glyphInk && ink/float64(mark.Dx()) >= minStreakThickness*height
	return (isHigh || isStreak) && !l.isFrame(mark)
}

// solidWidth returns the width of a mark without the columns that only a hairline crosses.
func (l layout) solidWidth(mark image.Rectangle) (width float64) {
	for x := mark.Min.X; x < mark.Max.X; x++ {
		if ink, _ := l.measure(image.Rect(x, mark.Min.Y, x+1, mark.Max.Y)); ink > 1 {
			width++
		}
	}
	return width
}

// pairedMarks returns the large marks if each can be given glyphs of its own, in their order, and otherwise nothing.
// In narrow print a glyph can lie on its neighbour's mark, because CTC needs a blank step between equal characters.
// A wide mark takes several glyphs, because characters may touch.
func (l layout) pairedMarks() (paired []image.Rectangle) {
	const step = 8 // px, of the recogniser
	maxLag := 3 * step / 2
	if l.pitch < 1.75*step { // the glyphs do not fit above such small print, and spread beyond its ends
		maxLag = 4 * step
	}
	left := l.glyphs
	for _, mark := range runs(l.band, 0, l.hasInk) {
		if !l.isLarge(mark) {
			continue
		}
		ink, _ := l.measure(mark)
		for uncovered := max(l.solidWidth(mark), 1); uncovered > 0; left = left[1:] {
			if len(left) == 0 || left[0].x > float64(mark.Max.X+maxLag) {
				return nil
			}
			if g := left[0]; g.x >= float64(mark.Min.X-maxLag/2) && canExplain(g.character, ink/l.glyphInk) {
				uncovered -= 1.3 * l.widthOf(g)
			}
		}
		paired = append(paired, mark)
	}
	return paired
}

// unexplainedColumns returns which columns have ink that belongs to no glyph. A glyph explains the marks at its place,
// but no further than a character is wide, because a blot may touch it.
func (l layout) unexplainedColumns() []bool {
	stray := make([]bool, len(l.inkMap))
	for x := range stray {
		stray[x] = l.hasInk(x)
	}
	for _, mark := range runs(l.band, 0, l.hasInk) {
		ink, _ := l.measure(mark)
		middle := float64(mark.Min.X+mark.Max.X) / 2
		for _, g := range l.glyphs {
			width := l.widthOf(g)
			isNear := math.Abs(g.x-middle) <= max(float64(mark.Dx()), width)/2
			if !isNear || !canExplain(g.character, ink/l.glyphInk) && float64(mark.Dx()) < 2*width {
				continue
			}
			for x := mark.Min.X; x < mark.Max.X; x++ {
				stray[x] = stray[x] && math.Abs(float64(x)+0.5-g.x) > 0.75*width
			}
		}
	}
	for _, mark := range l.pairedMarks() {
		clear(stray[mark.Min.X:mark.Max.X])
	}
	return stray
}

// widthOf returns how wide a glyph may be. A pitch that was measured on digits is too small for a W or for Chinese.
func (l layout) widthOf(g glyph) float64 {
	const firstIdeographic = 0x2E80
	if g.character >= firstIdeographic || strings.ContainsRune("MWmw%@", g.character) {
		return max(l.pitch, 1.4*float64(l.band.Dy()))
	}
	return max(l.pitch, 0.7*float64(l.band.Dy()))
}

// canExplain reports whether a character can account for a mark with so many times the ink of a letter. The model may
// read a blot as a full stop, which the score ignores.
func canExplain(character rune, letters float64) bool {
	switch {
	case strings.ContainsRune(smallPunctuation, character):
		return letters < 0.8
	case unicode.Is(unicode.Sm, character): // signs such as + and = have thin strokes
		return letters < 1.5
	}
	return true
}

// isFrame reports whether a mark is the side of a printed frame: thin, and much higher than the characters.
func (l layout) isFrame(mark image.Rectangle) bool {
	_, whole := l.measure(image.Rect(mark.Min.X, 0, mark.Max.X, inputHeight))
	return 3*mark.Dx() <= l.band.Dy() && whole.Dy() >= min(3*l.band.Dy()/2, inputHeight)
}

// findStrayInk returns the box around the marks that are as large as a character, and that no glyph explains. The box
// is in shares of the line's width and height, and zero if there is no such mark. A rare sign explains a mark only if
// the expected text has that sign.
func findStrayInk(line *image.RGBA, glyphs []glyph, expected string) inspection.Box {
	l, ok := newLayout(line, slices.DeleteFunc(glyphs, func(g glyph) bool {
		return isRareSign(g.character) && !expectsSign(expected, g.character)
	}))
	if !ok { // a line in which nothing was read does not pass anyway
		return inspection.Box{}
	}
	stray := l.unexplainedColumns()
	all := l.strike
	dotGap := l.band.Dy() / 6 // between the columns of a dot-matrix character
	for _, mark := range runs(l.band, dotGap, func(x int) bool { return stray[x] }) {
		if l.isLarge(mark) {
			_, bounds := l.measure(mark)
			all = all.Union(bounds)
		}
	}
	b := inspection.BoxOf(all)
	width := float64(line.Rect.Dx())
	return inspection.Box{X1: b.X1 / width, Y1: b.Y1 / inputHeight, X2: b.X2 / width, Y2: b.Y2 / inputHeight}
}

package text

import (
	"image"
	"math"
	"slices"
	"strings"
	"unicode"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// This file looks for ink that belongs to no character. A separate check is needed because the text model skips blots
// and unknown characters without lowering its score. The line is split at its blank columns into patches of ink, called
// marks. Each mark must belong to a character that was read.

const (
	// inkShare is the threshold for ink, as a fraction of the contrast between paper and print.
	inkShare = 0.4
	// maxShading is the largest change in the paper's shade from one pixel to the next, as a fraction of the contrast
	// between ink and paper.
	maxShading = 0.01
	// minStrayInk and minStrayHeight set how large a stray patch of ink must be to get reported. They are fractions of
	// a typical character's ink and of the text's height.
	minStrayInk    = 0.5
	minStrayHeight = 0.5
	// These are the thresholds for reporting a flat, wide streak of stray ink. minStreakInk is its amount of ink,
	// relative to a typical character. minStreakThickness is its mean thickness, relative to the text's height.
	minStreakInk       = 1.5
	minStreakThickness = 0.25
	// smallPunctuation lists the characters that are too small to explain a letter-sized patch of ink.
	smallPunctuation = ".,:;'`-_·•。，、：；"
)

// glyph is a character that was read.
type glyph struct {
	character rune
	x         float64 // x is the approximate centre of the character, in pixels of the model's input image.
}

// isRareSign reports whether r is an arrow, a shape, a CJK bracket or a similar symbol. The model outputs such symbols
// for ink that it does not recognise, for example ■ for a blot or 「 for the Cyrillic Г. They need a separate check,
// because the text comparison ignores symbols.
func isRareSign(r rune) bool {
	const firstArrow, firstFullWidth = '←', '！'
	return fold(r) == blank && firstArrow <= r && r < firstFullWidth && !strings.ContainsRune(smallPunctuation, r)
}

// expectsSign reports whether text contains sign. All brackets are treated as equal, because the model may read » as 》.
func expectsSign(text string, sign rune) bool {
	isBracket := func(r rune) bool {
		return r == '<' || r == '>' || unicode.In(r, unicode.Ps, unicode.Pe, unicode.Pi, unicode.Pf)
	}
	return strings.ContainsRune(text, sign) || isBracket(sign) && strings.ContainsFunc(text, isBracket)
}

// inkMap records which pixels of the model's input image are ink. It is indexed by column and then by row.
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

// binarise classifies each pixel of line as paper or ink. It estimates the grey levels of paper and ink from the
// rectangle `read`, which contains the recognised characters.
func binarise(line *image.RGBA, read image.Rectangle) inkMap {
	var greys []float64 // greys lists the grey levels of the pixels in column-major order.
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
		// Rescale so that paper is 0 and ink is 1, whether the ink is dark or light.
		greys[i] = (grey - paper) / contrast
	}
	shade := paperShade(greys, read)
	for i, density := range greys {
		m[i/inputHeight][i%inputHeight] = density > shade[i/inputHeight]+inkShare
	}
	return m
}

// paperShade estimates the background shade of each pixel column in a line of text, from 0 (paper) to 1 (ink). The
// estimate can change only gradually. It therefore adapts to the shading on a curved pack, but does not mistake an ink
// blot for dark paper.
//
// If the image extends past the edge of the label, the columns there may look like solid ink. Such columns are
// recognised because they lie at either end, away from the characters. They get an infinite shade, so that they never
// count as ink.
func paperShade(densities []float64, read image.Rectangle) (shade []float64) {
	for column := range slices.Chunk(densities, inputHeight) {
		shade = append(shade, max(vision.Lower.Quantile(column, 0.2), 0))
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

// hasPaperBeside reports whether there is blank paper just to the left or right of the rectangle `run`. It looks only
// at the middle half of the text's height.
func hasPaperBeside(densities []float64, run image.Rectangle) bool {
	// Look 6 columns beyond each side, but require only 4 blank columns, because the boundary may be blurred.
	const reach, minMargin = 6, 4
	bare := 0
	for x := max(run.Min.X-reach, 0); x < min(run.Max.X+reach, len(densities)/inputHeight); x++ {
		if slices.Max(densities[x*inputHeight:][inputHeight/4:3*inputHeight/4]) <= inkShare {
			bare++
		}
	}
	return bare >= minMargin
}

// findBand returns the horizontal band that contains the text, and the bounding box of any strike-through lines. It
// also erases all horizontal lines from m, because they would connect the characters.
func (m inkMap) findBand(read image.Rectangle) (band, strike image.Rectangle) {
	var rows []float64 // rows lists the y coordinate of every ink pixel.
	var unbroken []image.Rectangle
	for y := range inputHeight {
		ink, row := m.measure(image.Rect(read.Min.X, y, read.Max.X, y+1))
		// A pixel row that is all ink may be a strike-through. In a very short text, however, it could just be the bar
		// of an H.
		if int(ink) == read.Dx() && read.Dx() > 3*inputHeight/2 {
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
		if y := float64(row.Min.Y); vision.Lower.Quantile(rows, 0.3) < y && y < vision.Lower.Quantile(rows, 0.7) {
			strike = strike.Union(row)
		}
	}
	return image.Rect(
		0,
		int(vision.Lower.Quantile(rows, 0.05)),
		len(m),
		int(vision.Lower.Quantile(rows, 0.95))+1,
	), strike
}

// runs returns a rectangle for each sequence of columns in band for which meets(x) is true. Sequences that are at most
// maxGap columns apart are joined.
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

// layout describes where the characters and the ink are in a line of text. Positions are in pixels of the model's input
// image.
type layout struct {
	inkMap
	glyphs []glyph // glyphs lists the recognised characters, except spaces.
	// The rectangle `read` covers the columns that contain the text, and `band` covers the rows.
	read, band image.Rectangle
	// strike is the bounding box of a line that crosses out the text. It is empty if there is no such line.
	strike   image.Rectangle
	pitch    float64 // the usual distance from one glyph to the next
	glyphInk float64 // glyphInk is the median number of ink pixels in a letter or digit.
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
	// Estimate the character spacing as the median distance between neighbours. A single character has no neighbours,
	// so start the list with the text's height.
	distances := []float64{float64(l.band.Dy())}
	for i, g := range l.glyphs[1:] {
		distances = append(distances, g.x-l.glyphs[i].x)
	}
	l.pitch = vision.Lower.Quantile(distances, 0.5)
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
	l.glyphInk = vision.Lower.Quantile(inks, 0.5)
	return l, true
}

func (l layout) hasInk(x int) bool {
	return slices.Contains(l.inkMap[x][l.band.Min.Y:l.band.Max.Y], true)
}

// isLarge reports whether the ink in the rectangle `mark` is large enough to matter. It must be the size of a
// character, or form a long streak.
func (l layout) isLarge(mark image.Rectangle) bool {
	ink, bounds := l.measure(mark)
	height := float64(l.band.Dy())
	isHigh := ink >= minStrayInk*l.glyphInk && float64(bounds.Dy()) >= minStrayHeight*height
	isStreak := ink >= minStreakInk*l.glyphInk && ink/float64(mark.Dx()) >= minStreakThickness*height
	return (isHigh || isStreak) && !l.isFrame(mark)
}

// solidWidth counts the columns of the rectangle `mark` that contain more than one ink pixel.
func (l layout) solidWidth(mark image.Rectangle) (width float64) {
	for x := mark.Min.X; x < mark.Max.X; x++ {
		if ink, _ := l.measure(image.Rect(x, mark.Min.Y, x+1, mark.Max.Y)); ink > 1 {
			width++
		}
	}
	return width
}

// pairedMarks pairs the large patches of ink with the recognised characters, from left to right. Characters may touch,
// so a wide patch can take several. It returns the patches, or nil if any patch is left without a character.
//
// Pairing by order works better than pairing by position for narrow print. The model has to emit a blank between
// repeated characters, which can push a character's reported position onto the next patch.
func (l layout) pairedMarks() (paired []image.Rectangle) {
	const step = 8 // The model produces one output for every 8 pixel columns.
	maxLag := 3 * step / 2
	// In very narrow print, the character positions that the model reports drift further from the ink, so allow a
	// larger lag.
	if l.pitch < 1.75*step {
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

// unexplainedColumns marks the pixel columns that contain ink from something other than a recognised character. Only
// the ink within about a character's width is attributed to it, so even a blot that touches a character is found.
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

// widthOf returns the largest plausible width of a character. Letters such as W and Chinese characters get extra width,
// because the line's usual spacing may have been measured on narrow digits.
func (l layout) widthOf(g glyph) float64 {
	const firstIdeographic = 0x2E80
	if g.character >= firstIdeographic || strings.ContainsRune("MWmw%@", g.character) {
		return max(l.pitch, 1.4*float64(l.band.Dy()))
	}
	return max(l.pitch, 0.7*float64(l.band.Dy()))
}

// canExplain reports whether a patch of ink is small enough to be the given character. The argument `letters` is the
// patch's amount of ink, where 1 is a typical letter. Without this check, a blot could be read as punctuation and then
// ignored.
func canExplain(character rune, letters float64) bool {
	switch {
	case strings.ContainsRune(smallPunctuation, character):
		return letters < 0.8
	case unicode.Is(unicode.Sm, character): // signs such as + and = have thin strokes
		return letters < 1.5
	}
	return true
}

// isFrame reports whether mark is a vertical line of a printed border around the text. Such a line is thin, and much
// taller than the characters.
func (l layout) isFrame(mark image.Rectangle) bool {
	_, whole := l.measure(image.Rect(mark.Min.X, 0, mark.Max.X, inputHeight))
	return 3*mark.Dx() <= l.band.Dy() && whole.Dy() >= min(3*l.band.Dy()/2, inputHeight)
}

// findStrayInk looks for character-sized patches of ink that belong to no recognised character. It returns the box of
// each patch, in fractions of the line's width and height. A symbol such as ■ (see isRareSign) counts as stray ink
// unless it occurs in the expected text.
func findStrayInk(line *image.RGBA, glyphs []glyph, expected string) (patches []inspection.Box) {
	l, ok := newLayout(line, slices.DeleteFunc(slices.Clone(glyphs), func(g glyph) bool {
		return isRareSign(g.character) && !expectsSign(expected, g.character)
	}))
	if !ok { // No character was recognised, so the text cannot pass, with or without stray ink.
		return nil
	}
	stray := l.unexplainedColumns()
	add := func(patch image.Rectangle) {
		b := inspection.BoxOf(patch)
		width := float64(line.Rect.Dx())
		b = inspection.Box{X1: b.X1 / width, Y1: b.Y1 / inputHeight, X2: b.X2 / width, Y2: b.Y2 / inputHeight}
		patches = append(patches, b)
	}
	if !l.strike.Empty() {
		add(l.strike)
	}
	dotGap := l.band.Dy() / 6 // bridge the gaps between the columns of a dot-matrix character
	for _, mark := range runs(l.band, dotGap, func(x int) bool { return stray[x] }) {
		if l.isLarge(mark) {
			_, bounds := l.measure(mark)
			add(bounds)
		}
	}
	return patches
}

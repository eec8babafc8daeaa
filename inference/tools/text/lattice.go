package text

import (
	"regexp"
	"strings"
	"unicode"

	"github.com/assay-vision/assay/inspection"
)

// blank stands for the text model's output "no character" (the CTC blank). It is negative so that strings.Map drops it.
const blank rune = -1

// fold normalises a character for comparison. Characters that the model confuses, such as O and 0, map to the same
// rune. Spaces and punctuation, which the model often misses, map to blank.
func fold(r rune) rune {
	const fullWidth = '！' - '!'
	if '！' <= r && r <= '～' {
		r -= fullWidth
	}
	switch upper := unicode.ToUpper(r); {
	case !unicode.IsLetter(r) && !unicode.IsNumber(r):
		return blank
	case upper == 'O':
		return '0'
	case upper == 'I':
		return '1'
	default:
		return upper
	}
}

func foldAll(s string) string { return strings.Map(fold, s) }

// alphabet is the set of characters that a model can read. For each character r, it also contains the normalised form
// fold(r).
type alphabet map[rune]bool

// lacks returns the distinct characters in text that the model cannot read. It ignores spaces and punctuation, because
// the tool does not verify them.
func (a alphabet) lacks(text string) (unknown string) {
	for _, r := range text {
		needed := unicode.In(r, unicode.Letter, unicode.Number, unicode.Mark, unicode.Symbol)
		known := a[r] || fold(r) != blank && a[fold(r)]
		if needed && !known && !strings.ContainsRune(unknown, r) {
			unknown += string(r)
		}
	}
	return unknown
}

// pattern is an expected text, normalised by fold, that may contain the wildcards "*" and "#". Literal text such as a
// lot number needs no escaping, because fold removes all punctuation.
type pattern string

// The wildcards of a pattern.
const (
	anyDigit = "#"
	anyText  = "*" // at least one character
)

func literal(text string) pattern { return pattern(foldAll(text)) }

func (p pattern) matches(text string) bool {
	// Apart from wildcards, a pattern contains only letters and digits, so nothing needs escaping.
	expression := strings.NewReplacer(anyDigit, "[0-9]", anyText, ".+").Replace(string(p))
	matches, _ := regexp.MatchString("^"+expression+"$", foldAll(text))
	return matches
}

// lattice is the recogniser's output for one line of text.
type lattice struct {
	glyphs []glyph // glyphs lists the characters of the most likely text, with their positions.
	width  float64 // width is the width of the line in pixels, after scaling for the model.
	// steps[i][r] is the probability of the normalised character r at position i in the line of text, counting from the
	// left.
	steps []map[rune]float64
	best  string // best is the most likely text. It is built from the most likely character at each position.
	// alphabet is the set of characters that the model can read. It must not be modified.
	alphabet alphabet
	// strayInk has a box for each patch of ink outside the recognised characters. The coordinates are fractions of
	// the text line's size, until checker.Run converts them to frame pixels.
	strayInk []inspection.Box
}

// position is the state that lattice.probability keeps for one character of the expected text.
type position struct {
	choices []rune
	// reached[i] is the probability that the OCR model has read the expected text so far, and has just emitted
	// choices[i].
	reached []float64
	// passed is the probability that the text has matched up to this character, and that the model has then emitted a
	// CTC blank (no character).
	passed float64
}

// before returns the probability that the text matches up to p and that `next` can follow. It excludes the case that
// the model has just output `next`, because CTC requires a blank between two equal characters.
func (p position) before(next rune) float64 {
	sum := p.passed
	for i, r := range p.choices {
		if r != next {
			sum += p.reached[i]
		}
	}
	return sum
}

// probability returns the probability that the line shows the given text. It uses the CTC forward algorithm (Graves et
// al. 2006). The wildcard anyDigit is handled with one state for each digit. The wildcard anyText is not supported.
func (l lattice) probability(text pattern) float64 {
	if text == "" {
		return 0
	}
	positions := []position{{passed: 1}}
	for _, r := range text {
		choices := []rune{r}
		if string(r) == anyDigit {
			choices = []rune("0123456789")
		}
		positions = append(positions, position{choices: choices, reached: make([]float64, len(choices))})
	}
	for _, step := range l.steps {
		for i := len(positions) - 1; i >= 0; i-- {
			p := &positions[i]
			p.passed = p.before(blank) * step[blank]
			for k, r := range p.choices {
				p.reached[k] = (p.reached[k] + positions[i-1].before(r)) * step[r]
			}
		}
	}
	return positions[len(positions)-1].before(blank)
}

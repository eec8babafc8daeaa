package text

import (
	"regexp"
	"strings"
	"unicode"

	"github.com/assay-vision/assay/inspection"
)

// blank is CTC's symbol for no character. strings.Map drops it.
const blank rune = -1

// fold maps characters that the model cannot tell apart to one, and those that it often overlooks to blank.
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

// alphabet has the characters of a model's dictionary, both as they are and folded.
type alphabet map[rune]bool

// lacks returns the characters of a text that the model cannot read, each once. Spaces and punctuation are not
// verified, so the model need not know them.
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

// pattern is a folded text that may hold wildcards. Folding drops the wildcards' characters, so a lot cannot hold one.
type pattern string

// The wildcards of a pattern.
const (
	anyDigit = "#"
	anyText  = "*" // at least one character
)

func literal(text string) pattern { return pattern(foldAll(text)) }

func (p pattern) matches(text string) bool {
	// All else is letters and digits, so nothing needs quoting.
	expression := strings.NewReplacer(anyDigit, "[0-9]", anyText, ".+").Replace(string(p))
	matches, _ := regexp.MatchString("^"+expression+"$", foldAll(text))
	return matches
}

// lattice is what the recogniser makes of a line.
type lattice struct {
	glyphs   []glyph            // of the best reading
	width    float64            // of the line, in the px of a glyph
	steps    []map[rune]float64 // from left to right, the probability of each folded character
	best     string             // the likeliest character of each step
	alphabet alphabet           // of the model; read-only
	// strayInk is around ink that no character of best explains, or zero. The recogniser gives it as shares of the
	// line's width and height, and checker.Run converts it to px of the frame.
	strayInk inspection.Box
}

// position is one character of a pattern in the forward algorithm.
type position struct {
	choices []rune
	reached []float64 // for each choice, the probability of the paths that now end on that choice
	passed  float64   // the probability of the paths that now end on a blank after this position
}

// before returns the probability of the paths that may go on with a character at the next position. Only a double
// letter needs a blank in between.
func (p position) before(next rune) float64 {
	sum := p.passed
	for i, r := range p.choices {
		if r != next {
			sum += p.reached[i]
		}
	}
	return sum
}

// probability sums over all paths that spell a pattern without anyText: the forward algorithm of CTC (Graves et al.
// 2006), with ten parallel states for anyDigit.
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

package text

import (
	"regexp"
	"slices"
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

// lacks returns the distinct characters in text that the model cannot read. It ignores spaces and punctuation.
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
//
// Any signs may lie between two characters, unless the pattern has a rule there. A rule is a regular expression in
// angle brackets. For example, `1<\.>5` matches 1.5 but not 15.
type pattern string

// The wildcards of a pattern.
const (
	anyDigit = "#"
	anyText  = "*" // at least one character
)

func literal(text string) pattern { return pattern(foldAll(text)) }

// patternToken matches one character, wildcard or rule of a pattern.
var patternToken = regexp.MustCompile(`<[^>]*>|.`)

// resolve reports whether a text matches the pattern. If so, it returns the pattern with the matching characters in
// place of each anyText. The text must be normalised by foldWithSigns.
func (p pattern) resolve(text string) (_ pattern, matches bool) {
	const anySigns, character = `[^\pL\pN]*`, `[\pL\pN]`
	wildcards := strings.NewReplacer(anyDigit, "[0-9]", anyText, "("+character+"(?:.*"+character+")?)")
	tokens := patternToken.FindAllString(string(p), -1)
	expression, gap := "^", anySigns
	for _, token := range tokens {
		if token[0] == '<' {
			gap = strings.Trim(token, "<>")
			continue
		}
		expression += gap + wildcards.Replace(token)
		gap = anySigns
	}
	compiled, err := regexp.Compile(expression + gap + "$")
	if err != nil { // The pattern is absurdly long.
		return "", false
	}
	groups := compiled.FindStringSubmatch(text)
	if groups == nil {
		return "", false
	}
	for _, group := range groups[1:] {
		tokens[slices.Index(tokens, anyText)] = foldAll(group)
	}
	return pattern(strings.Join(tokens, "")), true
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
	place    placement // place is where the line lies in the frame.
	// notFound says why the search found no line to read. If it is set, only alphabet is valid.
	notFound string
}

// position is one character of the expected text, or the end of that text.
type position struct {
	choices string
	gap     *regexp.Regexp // gap matches the signs that may precede the position. If it is nil, any signs may.
}

func (p position) follows(signs string) bool { return p.gap == nil || p.gap.MatchString(signs) }

func (p pattern) positions() []position {
	all := []position{{}}
	for _, token := range patternToken.FindAllString(string(p), -1) {
		if last := &all[len(all)-1]; token[0] == '<' {
			last.gap = regexp.MustCompile("^" + strings.Trim(token, "<>") + "$")
		} else {
			last.choices = strings.Replace(token, anyDigit, "0123456789", 1)
			all = append(all, position{})
		}
	}
	return all
}

// progress is a state of lattice.probability.
type progress struct {
	matched int    // the number of characters that have been read
	signs   string // the signs that have been read since the last character, if they are verified
	last    rune   // the model's latest output; CTC counts a repeated output only once
}

// probability returns the probability that the line shows the given text. It uses the CTC forward algorithm (Graves et
// al. 2006), and drops the states whose probability is negligible. The wildcard anyText is not supported.
func (l lattice) probability(text pattern) (sum float64) {
	if text == "" {
		return 0
	}
	positions := text.positions()
	states, next := map[progress]float64{{last: blank}: 1}, map[progress]float64{}
	for _, step := range l.steps {
		for s, p := range states {
			s.advance(positions[s.matched], func(to progress) {
				if q := p * step[to.last]; q > negligible/10 {
					next[to] += q
				}
			})
		}
		states, next = next, states
		clear(next)
	}
	for s, p := range states {
		if s.matched == len(positions)-1 && positions[s.matched].follows(s.signs) {
			sum += p
		}
	}
	return sum
}

// advance visits each state that can follow s after one more output of the model.
func (s progress) advance(expected position, visit func(progress)) {
	visit(s)
	change := func(to progress) {
		if to.last != s.last {
			visit(to)
		}
	}
	change(progress{s.matched, s.signs, blank})
	for _, sign := range signs {
		to := progress{matched: s.matched, last: sign}
		if expected.gap != nil {
			to.signs = s.signs + string(sign)
		}
		change(to)
	}
	if expected.follows(s.signs) {
		for _, r := range expected.choices {
			change(progress{matched: s.matched + 1, last: r})
		}
	}
}

package text

import (
	"strings"
	"unicode"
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

// lattice is what the recogniser makes of a line.
type lattice struct {
	steps []map[rune]float64 // from left to right, the probability of each folded character
	best  string             // the likeliest character of each step
}

// probability sums over all paths that spell a text: the forward algorithm of CTC (Graves et al. 2006).
func (l lattice) probability(text string) float64 {
	states := []rune{blank}
	for _, r := range foldAll(text) {
		states = append(states, r, blank)
	}
	if len(states) == 1 {
		return 0
	}
	reached := make([]float64, len(states))
	reached[0] = 1
	for _, step := range l.steps {
		for i := len(states) - 1; i >= 0; i-- {
			if i >= 1 {
				reached[i] += reached[i-1]
			}
			if i >= 2 && states[i] != states[i-2] { // only a double letter needs the blank between
				reached[i] += reached[i-2]
			}
			reached[i] *= step[states[i]]
		}
	}
	return reached[len(states)-1] + reached[len(states)-2]
}

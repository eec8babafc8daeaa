package text

import (
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/assay-vision/assay/inspection/recipe"
)

// alike maps each normalised character that is declared alike with others to the one character that stands for them
// all. That is the digit, if the group has one.
type alike map[rune]rune

func (a alike) of(r rune) rune {
	if to, ok := a[r]; ok {
		return to
	}
	return r
}

// join unites the groups of two normalised characters.
func (a alike) join(x, y rune) {
	keep, drop := min(a.of(x), a.of(y)), max(a.of(x), a.of(y))
	for r, to := range a {
		if to == drop {
			a[r] = keep
		}
	}
	a[keep] = keep
	a[drop] = keep
}

// withAccentsOf returns a copy of a that ignores the accent on each vowel that has one in a month's name. The model is
// unsure which accent it sees, so a flawless MÄR or AOÛT would otherwise go to review.
func (a alike) withAccentsOf(months []string) alike {
	out := alike{}
	maps.Copy(out, a)
	for _, forms := range []string{"AÀÁÂÃÄÅĀĂǍ", "EÈÉÊËĒĖĚ", "IÌÍÎÏĪǏ", "OÒÓÔÕÖŌŐǑ", "UÙÚÛÜŨŪŬŮŰǓ"} {
		if accented := forms[1:]; strings.ContainsAny(strings.Join(months, ""), accented) {
			for _, r := range accented {
				out.join(fold(rune(forms[0])), r)
			}
		}
	}
	return out
}

// parseAlike reads the key alike. The argument months has the names in the tool's dates, or is nil if there are none.
func parseAlike(s recipe.Settings, months []string) alike {
	const example = `write pairs of letters or digits, as in "UV B8"`
	a := alike{}.withAccentsOf(months)
	for pair := range strings.FieldsSeq(strings.ReplaceAll(s.Text("alike", example), ",", " ")) {
		both := []rune(foldAll(pair))
		if len(both) != 2 {
			s.Fail("alike", example, "%.40q is not a pair", pair)
			return nil
		}
		a.join(both[0], both[1])
	}
	// What the recogniser reads as a lower-case l counts as both L and 1, so a chain can lead through these two.
	chained := maps.Clone(a)
	chained.join('L', '1')
	key, remedy := "alike", "remove a pair, and note that O counts as 0, and that I and l count as 1"
	if !s.Has("alike") {
		key, remedy = "month_names", "choose names that differ by more than accents, O and 0, or I, L and 1"
	}
	digits := slices.DeleteFunc(slices.Sorted(maps.Keys(chained)), func(r rune) bool { return !unicode.IsNumber(r) })
	if months == nil { // The fixed text may still name a month.
		for m := time.January; m <= time.December; m++ {
			months = append(months, strings.ToUpper(m.String()[:3]))
		}
	}
	for _, distinct := range [][]string{strings.Split(string(digits), ""), months} {
		seen := map[string]string{}
		for _, text := range distinct {
			folded := strings.Map(chained.of, foldAll(text))
			if other, isTaken := seen[folded]; isTaken {
				s.Fail(key, remedy, "%s and %s would not be told apart, so a wrong date could pass", other, text)
				return nil
			}
			seen[folded] = text
		}
	}
	return a
}

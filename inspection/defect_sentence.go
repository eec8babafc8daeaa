package inspection

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// describeDefects tells the reader of another system what was found, as in "3 defects found, the worst is Deep scratch
// in lid (score 0.955)". The called defects must be sorted, the worst first.
func (r *Recipe) describeDefects(called []Defect) string {
	worst := called[0]
	text := "1 defect found: "
	if len(called) > 1 {
		text = fmt.Sprintf("%d defects found, the worst is ", len(called))
	}
	tool := r.Tool(worst.Tool)
	rule, _ := tool.Rule(worst.Class)
	text += plantName(worst.Class, tool.Faults[tool.FaultOf(worst)].Labels, rule.Labels)
	if worst.Region != "" {
		text += " in " + worst.Region
	}
	// A measurement, a count or a code has the score 1, which tells the reader nothing.
	if worst.Score < 1 {
		text += fmt.Sprintf(" (score %.3f)", worst.Score)
	}
	if worst.Verdict == Review {
		text += ", which a person must review"
	}
	return text
}

// plantName returns the first name that the plant has given to a class, preferably in English. Without such a name, it
// returns the class with spaces in place of underscores.
func plantName(class string, labels ...map[string]string) string {
	for _, byLanguage := range labels {
		if languages := slices.Sorted(maps.Keys(byLanguage)); len(languages) > 0 {
			return cmp.Or(byLanguage["en"], byLanguage[languages[0]])
		}
	}
	return strings.ReplaceAll(class, "_", " ")
}

package collection

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	protobuf "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/proto"
)

// countProposal writes the rules of a taught count into the recipe that teaching returns.
type countProposal struct {
	made     *teach.Taught
	tool     string
	seen     []map[string]int // seen is teach.Guards.Counts.
	confused [][2]string
}

// write gives each new class the count that the images show most often. A rule that exists stays, and so does the absence
// of a rule that somebody has removed. The argument `base` is the version that the new one replaces, or nil.
//
// If most images would not pass these counts, it also offers a wider rule. The counts of a product that is on the line
// get no offer unless there is a new class, because a person has settled them.
func (p countProposal) write(old inspection.Tool, base *models.Model, isUnreleased bool) (err error) {
	report := protobuf.CloneOf(p.made.Detector) // A repeated job shares the report with the first request.
	report.NewCounts = map[string]int32{}
	p.made.Detector = report
	usual := usualCounts(p.seen)
	rules := map[string]inspection.ClassRule{}
	for _, class := range slices.Sorted(maps.Keys(report.GetClasses())) {
		rule, hasRule := old.Classes[class]
		if n := usual[class]; !hasRule && (base == nil || !slices.Contains(base.Manifest.Labels, class)) {
			if p.made.Recipe.YAML, err = recipe.AddCount(p.made.Recipe.YAML, p.tool, class, n); err != nil {
				return fmt.Errorf("%w: the count of class %s cannot be written into the recipe (%s): "+
					"add the rule {expect: %d} under classes, and teach again",
					inspection.ErrRefused, class, err.Error(), n)
			}
			report.NewCounts[class] = proto.FromInt(n)
			rule.Expect = &inspection.Count{Min: n, Max: n}
		}
		if rule.Expect != nil {
			rules[class] = rule
		}
	}
	if len(rules) == 0 || len(p.seen) == 0 || !isUnreleased && len(report.NewCounts) == 0 {
		return nil
	}
	admitted := slices.DeleteFunc(slices.Clone(p.seen), func(counts map[string]int) bool {
		for class, rule := range rules {
			if counts[class] < rule.Expect.Min || counts[class] > rule.Expect.Max {
				return true
			}
		}
		return false
	})
	p.note("The recipe expects %s, which fits %d of the %d images with parts. Change that under expect, or on the "+
		"product's page", listExpected(rules), len(admitted), len(p.seen))
	return p.offer(rules, old.Objects, admitted)
}

// offer writes the wider rule. That is the range of all images if the admitted ones are no majority. Confused classes may
// then share their total in any way.
func (p countProposal) offer(
	rules map[string]inspection.ClassRule, old inspection.DetectorRules, admitted []map[string]int,
) (err error) {
	var reasons, offers []string
	covered := admitted
	if 2*len(admitted) <= len(p.seen) {
		covered = p.seen
		reasons = append(reasons, "no count has a majority")
	}
	if len(p.confused) > 0 {
		reasons = append(reasons, "some classes are confused")
	}
	total := rangeOf(covered, old.OfferedTotal, func(string) bool { return true })
	for _, class := range slices.Sorted(maps.Keys(rules)) {
		rule := rules[class]
		limits := rangeOf(covered, rule.Offered, func(other string) bool { return other == class })
		if slices.ContainsFunc(p.confused, func(pair [2]string) bool { return slices.Contains(pair[:], class) }) {
			limits = inspection.Count{Max: max(total.Max, limits.Max)}
		}
		if limits = union(limits, *rule.Expect); limits != *rule.Expect && err == nil {
			offers = append(offers, fmt.Sprint(limits, " ", class))
			p.made.Recipe.YAML, err = recipe.OfferCount(p.made.Recipe.YAML, p.tool, class, limits)
		}
	}
	if len(offers) == 0 {
		return nil
	}
	accept := "move each value of offered to expect"
	// Without a total, the ranges of several classes could admit an image that has none of them.
	if len(rules) > 1 && old.Total == nil && err == nil {
		offers = append(offers, fmt.Sprint("with a total of ", total))
		accept += ", and rename offered_total to total"
		p.made.Recipe.YAML, err = recipe.OfferTotal(p.made.Recipe.YAML, p.tool, total)
	}
	if err != nil {
		return fmt.Errorf("%w: a wider count cannot be offered in the recipe (%s): remove the keys offered and "+
			"offered_total, and teach again", inspection.ErrRefused, err.Error())
	}
	p.note("Because %s, the recipe also offers a wider rule: %s. An image that only this rule admits gets REVIEW "+
		"until you accept the rule. Do so on the product's page, or %s",
		strings.Join(reasons, " and "), strings.Join(offers, ", "), accept)
	return nil
}

func (p countProposal) note(format string, args ...any) {
	p.made.Notes = append(slices.Clip(p.made.Notes), fmt.Sprintf(format, args...))
}

// usualCounts returns the most common counts, and the first among equally common ones. A range over all images would not
// do, because people also teach from images with a part too few.
func usualCounts(all []map[string]int) map[string]int {
	if len(all) == 0 {
		return nil
	}
	frequency := map[string]int{}
	for _, counts := range all {
		frequency[fmt.Sprint(counts)]++
	}
	return slices.MaxFunc(all, func(a, b map[string]int) int {
		return frequency[fmt.Sprint(a)] - frequency[fmt.Sprint(b)]
	})
}

// rangeOf returns the smallest range that contains each image's sum over the wanted classes, and also the range that is
// offered already, which may be nil.
func rangeOf(all []map[string]int, offered *inspection.Count, isWanted func(class string) bool) inspection.Count {
	limits := *cmp.Or(offered, &inspection.Count{Min: inspection.NoMaximum})
	for _, counts := range all {
		sum := 0
		for class, n := range counts {
			if isWanted(class) {
				sum += n
			}
		}
		limits = union(limits, inspection.Count{Min: sum, Max: sum})
	}
	return limits
}

func union(a, b inspection.Count) inspection.Count {
	return inspection.Count{Min: min(a.Min, b.Min), Max: max(a.Max, b.Max)}
}

// listExpected returns a text such as "exactly 12 bolt, 30 washer".
func listExpected(rules map[string]inspection.ClassRule) string {
	prefix := "exactly "
	var entries []string
	for _, class := range slices.Sorted(maps.Keys(rules)) {
		limits := *rules[class].Expect
		if entries = append(entries, fmt.Sprint(limits, " ", class)); limits.Min != limits.Max {
			prefix = ""
		}
	}
	return prefix + strings.Join(entries, ", ")
}

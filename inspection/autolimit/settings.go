package autolimit

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// ChecksOf returns the tools of a recipe, sorted by name. The argument text is the YAML from which r was parsed.
func ChecksOf(r *inspection.Recipe, text []byte) (checks []Check, _ error) {
	var file struct {
		Tools map[string]map[string]any `yaml:"tools"`
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(r.Tools)) {
		c := Check{Name: name, Checker: r.Tools[name].Checker}
		c.Settings, _ = file.Tools[name][r.Tools[name].Kind].(map[string]any)
		c.Proposed, _ = file.Tools[name]["proposed"].(map[string]any)
		checks = append(checks, c)
	}
	return checks, nil
}

// keysOf returns the keys of a limit that are marked as proposed, and the values of the keys that a person has typed.
func (c Check) keysOf(l Limit) (marked []string, typed map[string]float64) {
	keys := []string{l.Min, l.Max}
	if _, isCentred := numberAt(c.Settings, l.Tolerance); isCentred {
		keys = []string{l.Nominal, l.Tolerance}
	}
	typed = map[string]float64{}
	for _, key := range keys {
		value, isStated := numberAt(c.Settings, key)
		if proposed, isNoted := numberAt(c.Proposed, key); isStated && isNoted && proposed == value {
			marked = append(marked, key)
		} else if isStated {
			typed[key] = value
		}
	}
	return marked, typed
}

// Apply writes the changes of the named tool into its decoded settings.
func (p Proposal) Apply(tool string, settings map[string]any) {
	for _, t := range p.Tools {
		for _, change := range t.Changes {
			if _, set := lookUp(settings, change.Key); t.Name == tool && set != nil {
				set(change.To)
			}
		}
	}
}

func numberAt(settings map[string]any, key string) (float64, bool) {
	value, _ := lookUp(settings, key)
	if whole, ok := value.(int); ok {
		return float64(whole), true
	}
	number, ok := value.(float64)
	return number, ok
}

// lookUp returns the value of a dotted key in decoded YAML, and a function that replaces the value. Both are nil if the
// key's mapping or list does not exist.
func lookUp(settings map[string]any, key string) (value any, set func(float64)) {
	value = settings
	for step := range strings.SplitSeq(key, ".") {
		mapping, isMapping := value.(map[string]any)
		list, _ := value.([]any)
		switch i, err := strconv.Atoi(step); {
		case isMapping:
			value = mapping[step]
			set = func(x float64) { mapping[step] = x }
		case err == nil && i < len(list):
			value = list[i]
			set = func(x float64) { list[i] = x }
		default:
			return nil, nil
		}
	}
	return value, set
}

package autolimit

import (
	"encoding/json"
	"fmt"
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

// mayChange implements Examples.MayChange.
func (c Check) mayChange(key string) bool {
	stated, _ := lookUp(c.Settings, key)
	proposed, _ := lookUp(c.Proposed, key)
	return c.Proposed != nil && fmt.Sprint(stated) == fmt.Sprint(proposed)
}

// patched returns a copy of the check with a candidate's settings, which are marked as proposed. It also returns the
// part of the candidate that changes something. The result is false if that would change what a person has set.
func (c Check) patched(candidate inspection.Proposal) (_ Check, changes map[string]any, allowed bool) {
	// JSON gives the candidate the same types as decoded YAML, such as []any for []float64.
	text, err := json.Marshal(candidate)
	if err != nil || json.Unmarshal(text, &changes) != nil || !c.keepChanges(changes, "") {
		return c, nil, false
	}
	c.Settings = merged(c.Settings, changes)
	c.Proposed = merged(c.Proposed, changes)
	return c, changes, true
}

// keepChanges removes the keys that change nothing from a merge patch, and reports whether the others may change.
func (c Check) keepChanges(patch map[string]any, prefix string) bool {
	for key, value := range patch {
		stated, _ := lookUp(c.Settings, prefix+key)
		nested, isMapping := value.(map[string]any)
		switch {
		case isMapping && !c.keepChanges(nested, prefix+key+"."):
			return false
		case isMapping && len(nested) == 0, !isMapping && fmt.Sprint(value) == fmt.Sprint(stated):
			delete(patch, key)
		case !isMapping && !c.mayChange(prefix+key):
			return false
		}
	}
	return true
}

// merged returns a deep copy of decoded settings with a merge patch applied.
func merged(settings, patch map[string]any) map[string]any {
	out := map[string]any{}
	for key, value := range settings {
		out[key] = cloned(value)
	}
	for key, value := range patch {
		switch value := value.(type) {
		case nil:
			delete(out, key)
		case map[string]any:
			inner, _ := out[key].(map[string]any)
			out[key] = merged(inner, value)
		default:
			out[key] = cloned(value)
		}
	}
	return out
}

// combined returns one merge patch that has the effect of two. Unlike merged, it keeps the keys that a patch removes.
func combined(first, second map[string]any) map[string]any {
	out := map[string]any{}
	maps.Copy(out, first)
	for key, value := range second {
		if nested, isMapping := value.(map[string]any); isMapping {
			inner, _ := out[key].(map[string]any)
			value = combined(inner, nested)
		}
		out[key] = value
	}
	return out
}

func cloned(value any) any {
	switch value := value.(type) {
	case map[string]any:
		return merged(value, nil)
	case []any:
		list := make([]any, len(value))
		for i, element := range value {
			list[i] = cloned(element)
		}
		return list
	}
	return value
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

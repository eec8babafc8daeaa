package inspection

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// KeyAdviser is a Checker with optional keys that make it stricter. Such a key has no default, because a default could
// stop the good parts of an existing recipe. A missing key gives a warning in the node's status but, unlike the risk of
// a RiskReporter, does not block a release.
type KeyAdviser interface {
	// MissingKeys returns the recommended keys that the tool's settings lack.
	MissingKeys() []MissingKey
}

// MissingKey is a recommended recipe key that a tool does not have.
type MissingKey struct {
	Key    string // Key is the key's name in the recipe, such as "two_point".
	Escape string // Escape names what can pass without the key, such as "an oval or tapered part".
}

// MissingKeyWarning returns one warning for all the recommended keys that the recipe's tools lack, or the zero Problem
// if they lack none. Its parameter "missing" lists the keys, separated by commas.
func (r *Recipe) MissingKeyWarning() Problem {
	var keys []MissingKey
	toolsWithout := map[MissingKey][]string{}
	for _, name := range slices.Sorted(maps.Keys(r.Tools)) {
		adviser, ok := r.Tools[name].Checker.(KeyAdviser)
		if !ok {
			continue
		}
		for _, key := range adviser.MissingKeys() {
			if toolsWithout[key] == nil {
				keys = append(keys, key)
			}
			toolsWithout[key] = append(toolsWithout[key], name)
		}
	}
	if len(keys) == 0 {
		return Problem{}
	}
	var reasons, names, allTools []string
	for _, key := range keys {
		names = append(names, key.Key)
		allTools = append(allTools, toolsWithout[key]...)
		tools := strings.Join(toolsWithout[key], ", ")
		reasons = append(reasons, fmt.Sprintf("without %s (tool %s), %s can pass", key.Key, tools, key.Escape))
	}
	slices.Sort(allTools)
	return Problemf(
		"TOOL_KEYS_MISSING",
		"%s: add what is missing in the product's editor",
		strings.Join(reasons, "; "),
	).
		With("missing", strings.Join(names, ",")).
		With("tools", strings.Join(slices.Compact(allTools), ", "))
}

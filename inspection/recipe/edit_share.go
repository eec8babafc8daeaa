package recipe

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// SetReviewShare returns a recipe's YAML with a new review_share. The share is a fraction above 0 and up to 0.5. Like
// SetThresholds, it patches the text, and any error wraps inspection.ErrInvalid or ErrLayout.
func SetReviewShare(text []byte, share float64) ([]byte, error) {
	percent := fmt.Sprintf("%.4g%%", 100*share)
	return setTopLevel(text, "review_share", percent, func(r *inspection.Recipe) {
		r.ReviewShare, _ = parsePercentage(percent)
	})
}

// SetBudget is like SetReviewShare, but sets the budget.
func SetBudget(text []byte, budget time.Duration) ([]byte, error) {
	return setTopLevel(text, "budget", budget.String(), func(r *inspection.Recipe) { r.Budget = budget })
}

// setTopLevel gives a top-level key a value, and checks that the edit changes the recipe exactly as `change` does.
func setTopLevel(text []byte, key, written string, change func(*inspection.Recipe)) ([]byte, error) {
	want := read("the recipe", text)
	if len(want.errs) > 0 {
		return nil, want.errs
	}
	body, _ := inspection.DecodeText(text)
	e := editor{text: string(body), newline: "\n"}
	if strings.Contains(e.text, "\r\n") {
		e.newline = "\r\n"
	}
	root := (&reader{}).document(body)
	if _, value := child(root, key); value != nil {
		e.replaceScalar(value, written)
	} else if root.Style&yaml.FlowStyle != 0 {
		at := e.offset(root.Content[0])
		e.replace(at, at, key+": "+written+", ")
	} else {
		indent := strings.Repeat(" ", root.Column-1)
		e.text = strings.TrimSuffix(e.text, e.newline) + e.newline + indent + key + ": " + written + e.newline
	}
	edited := []byte(e.text)
	change(&want.recipe)
	if got := read("the recipe", edited); len(got.errs) > 0 || !reflect.DeepEqual(got.recipe, want.recipe) {
		return nil, ErrLayout
	}
	return edited, nil
}

// SplitDigest returns two hashes of a recipe's revision. The hash `thresholds` covers review_at, reject_at and
// review_share, and the hash `checks` covers all other keys and the templates. With the same models, revisions that
// agree in `checks` give an image the same scores. Comments and layout affect neither hash.
func SplitDigest(rev inspection.ConfigRevision) (checks, thresholds string) {
	var root map[string]any
	if yaml.Unmarshal(rev.Body, &root) != nil {
		return rev.Digest, rev.Digest
	}
	mapping := func(value any) map[string]any {
		m, _ := value.(map[string]any)
		return m
	}
	taken := map[string]any{"": root["review_share"]}
	delete(root, "review_share")
	owners := map[string]any{"": root}
	maps.Copy(owners, mapping(root["tools"]))
	for tool, owner := range owners {
		for class, rule := range mapping(mapping(owner)["classes"]) {
			for _, key := range []string{"review_at", "reject_at"} {
				taken[inspection.ClassKey(tool, class)+" "+key] = mapping(rule)[key]
				delete(mapping(rule), key)
			}
		}
	}
	templates := map[string]string{}
	for _, a := range rev.Attachments {
		templates[a.Key] = a.Digest
	}
	// Package fmt prints a map in the order of its keys.
	hash := func(values ...any) string { return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%#v", values))) }
	return hash(root, templates), hash(taken)
}

package firstrecipe

import (
	"fmt"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// These rules judge every label of a model in the same way.
const (
	reviewRule = "classes:\n" +
		`  "*": {review_at: 0.5}        # an operator decides; add reject_at once you have seen how defects score` + "\n"
	ignoreRule = "classes:\n  \"*\": {ignore: true}\n"
)

func thresholdRule(reviewAt, rejectAt float64) string {
	return fmt.Sprintf("classes:\n  \"*\": {review_at: %g, reject_at: %g}\n", reviewAt, rejectAt)
}

func fixed(rules string) func(Request) string {
	return func(Request) string { return rules }
}

// importedRules returns the rules of a model that was trained elsewhere. Without a threshold, an operator decides.
func importedRules(req Request) string {
	rules := reviewRule
	if req.Threshold > 0 {
		rules = thresholdRule(req.Threshold, req.Threshold)
	}
	for _, class := range req.Classes {
		if class.Pass {
			rules += fmt.Sprintf("  %q: {ignore: true}\n", class.Name)
		}
	}
	return rules
}

// sortRules returns the classes of a classifier, numbered in their order. The editor begins without any class.
func sortRules(req Request) string {
	if len(req.Classes) == 0 {
		return "sort: []\n"
	}
	var text strings.Builder
	text.WriteString("sort:\n")
	for i, class := range req.Classes {
		fmt.Fprintf(&text, "  - {name: %q, number: %d, pass: %t}\n", class.Name, i+1, class.Pass)
	}
	text.WriteString("unsure: REVIEW\n")
	return text.String()
}

// modelKeys returns the keys of a card's tool, which runs the named model.
func (c Card) modelKeys(model string, req Request) string {
	keys := "model: " + quoted(model) + "\n"
	if c.detector != "" {
		keys += fmt.Sprintf("detector: %s\n", c.detector)
	}
	return keys + c.rules(req)
}

// classForPLC sends the class of a whole image to the PLC, which can then sort the parts.
const classForPLC = "plc_values: [{region: " + inspection.WholeImage + ", value: " + inspection.ValueClassNumber + "}]\n"

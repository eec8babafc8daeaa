package inspection

import (
	"fmt"
	"slices"
)

// RiskReporter is a Checker whose settings can be valid, and yet let a defective part pass. Such settings cannot be
// refused if an earlier release accepted them. Instead, the gate objects to them, and the node's status warns of them.
type RiskReporter interface {
	// Risk says which defective part could pass, and then the remedy. It is empty if the settings are safe.
	Risk() string
}

// Risks returns the risks that the recipe's tools report, sorted. Each begins with the name of its tool.
func (r *Recipe) Risks() (risks []string) {
	for name, tool := range r.Tools {
		if reporter, ok := tool.Checker.(RiskReporter); ok && reporter.Risk() != "" {
			risks = append(risks, fmt.Sprintf("tool %s: %s", name, reporter.Risk()))
		}
	}
	slices.Sort(risks)
	return risks
}

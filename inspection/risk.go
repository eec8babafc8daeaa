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

// MultiValueChecker is a Checker that can fail a region for several values.
type MultiValueChecker interface {
	// MainValue returns the name of the value that the tool is there for, such as diameter.
	MainValue() string
}

// MasterWarnings describes each bad master that names no value although several values could fail it. Such a master
// stays valid, because only its owner knows whether it was made for an oversize or for a burr.
func (r *Recipe) MasterWarnings() (warnings []string) {
	if r.Challenge == nil {
		return nil
	}
	const format = "master %s names no value, so dust on it could hide a tool that misses its defect: " +
		"give it the region and the value that it was made for, for example region: %s, value: %s"
	for _, m := range r.Challenge.Masters {
		for _, g := range r.Regions {
			tool, ok := r.Tools[g.Tool].Checker.(MultiValueChecker)
			canProve := m.Region == g.Name || m.Region == "" && len(r.ModelTools()) == 0
			if ok && canProve && m.Bad && m.Value == "" {
				warnings = append(warnings, fmt.Sprintf(format, m.Serial, g.Name, tool.MainValue()))
				break
			}
		}
	}
	return warnings
}

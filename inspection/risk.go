package inspection

// RiskReporter is a Checker that can warn when its settings could let a defective part pass. A risk blocks the release
// of a changed recipe, and appears as a warning in the node's status. It is not a parse error, because a stored recipe
// must still load, so that its line runs on.
type RiskReporter interface {
	// Risk returns a warning if the settings could let a defective part pass, and the zero Problem otherwise. The
	// warning includes a remedy.
	Risk() Problem
}

// Risks returns the risks that the recipe's tools report, sorted. Each begins with the name of its tool.
func (r *Recipe) Risks() (risks []Problem) {
	for name, tool := range r.Tools {
		risk := tool.Outdated
		if reporter, ok := tool.Checker.(RiskReporter); ok && risk.IsZero() {
			risk = reporter.Risk()
		}
		if !risk.IsZero() {
			risks = append(risks, risk.Prefixed("tool "+name+": ").With("tool", name).With("recipe", r.Name))
		}
	}
	return SortProblems(risks)
}

// MultiValueChecker is a Checker that measures several values, any of which can fail the region.
type MultiValueChecker interface {
	// MainValue returns the name of the tool's main measurement, such as "diameter".
	MainValue() string
}

// ChallengePartWarnings warns about each bad challenge part for which the recipe does not say which measurement must
// fail. Such a part could fail for the wrong reason, such as dust, and hide that the tool misses the real defect. Assay
// cannot guess whether the part is meant to be, say, oversized or burred.
func (r *Recipe) ChallengePartWarnings() (warnings []Problem) {
	if r.Challenge == nil {
		return nil
	}
	const format = "challenge part %s names no value, so dust on it could hide a tool that misses its defect: " +
		"give it the region and the value that it was made for, for example region: %s, value: %s"
	for _, m := range r.Challenge.Parts {
		for _, g := range r.Regions {
			tool, ok := r.Tools[g.Tool].Checker.(MultiValueChecker)
			canProve := m.Region == g.Name || m.Region == "" && len(r.ModelTools()) == 0
			if ok && canProve && m.Bad && m.Value == "" {
				warnings = append(warnings, Problemf("CHALLENGE_PART_WITHOUT_VALUE",
					format, m.Serial, g.Name, tool.MainValue()).
					With("serial", m.Serial))
				break
			}
		}
	}
	return warnings
}

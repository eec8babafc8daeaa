package main

import (
	"fmt"
	"strings"

	"github.com/assay-vision/assay/internal/interlock"
)

func writeInterlock(p *page) {
	p.paragraph("# What stops a part")
	p.paragraph(
		"The interlock applies these rules from top to bottom, and answers with the code of the first rule that " +
			"objects. A part may pass only if no rule objects. [When a part may pass](../explanation/interlock.md) " +
			"explains the idea with examples.",
	)
	p.paragraph("The last column marks the rules that can also keep a camera from getting PASS for a good image.")
	rows := []string{"| code | problem | the part is refused if | remedy | camera too |", "|---|---|---|---|---|"}
	for _, rule := range interlock.Describe() {
		if rule.When == "" || rule.Remedy == "" {
			p.failf("a rule with the code %s lacks its description or its remedy", rule.Code)
		}
		camera := ""
		if rule.Camera {
			camera = "yes"
		}
		rows = append(rows,
			fmt.Sprintf("| `%s` | `%s` | %s | %s | %s |", rule.Code, rule.Problem, rule.When, rule.Remedy, camera))
	}
	p.paragraph("%s", strings.Join(rows, "\n"))
	p.paragraph("The answer's field `refusal` contains the code, and `problem.code` the problem. A finding gives " +
		"`PART_HELD`, `PART_JUDGED_BAD`, `PART_REPAIRED` or `PART_INCOMPLETE` instead of `PART_DEFECTIVE` if it " +
		"needs another remedy. An unknown fact gives `PART_UNCHECKED`.")
	p.paragraph("If a finding or a suspicion comes from another station, the problem's parameters `origin_station` " +
		"and `origin_recipe` name that station and its product. The parameter `may_be_carrier` is present if the " +
		"serial keeps coming back, so that the station may belong in `parts.carrier_stations`.")
	p.paragraph("If a fact that a rule needs is unknown, the part is refused with `IN_DOUBT`. While the database is " +
		"unreachable, the interlock answers with the error `UNAVAILABLE` (HTTP 503). Treat every error as a refusal.")
}

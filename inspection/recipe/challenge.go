package recipe

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

const (
	// DefaultGrace is the default for challenge.grace, the time for which a station may keep running once a challenge
	// is due. If a tenth of challenge.every is shorter, that is the default instead.
	DefaultGrace = 15 * time.Minute

	minEvery, maxEvery = time.Second, 366 * 24 * time.Hour
	maxGrace           = 24 * time.Hour
	maxChallengeParts  = 32
)

// challenge parses the "challenge" section. The regions must have been parsed first.
func (d *recipeParser) challenge() {
	n := d.root.fields["challenge"]
	if n == nil {
		return
	}
	o := d.object(n, "challenge", keysOf[challengeKeys]()...)
	c := &inspection.Challenge{
		Every:       o.duration("every", minEvery, maxEvery),
		Grace:       DefaultGrace,
		StopOverdue: o.choice("overdue", "alarm", "stop") == "stop",
	}
	if o.has("grace") {
		c.Grace = o.duration("grace", 0, maxGrace)
	} else if c.Every > 0 {
		c.Grace = min(DefaultGrace, c.Every/10)
	}
	after := o.list("after")
	for i, n := range after {
		field := fmt.Sprintf("challenge.after[%d]", i)
		event := object{
			reader: d.reader,
			fields: map[string]*yaml.Node{field: n},
		}.choice(field, "changeover", "release")
		c.AfterChangeover = c.AfterChangeover || event == "changeover"
		c.AfterRelease = c.AfterRelease || event == "release"
	}
	if len(after) == 0 {
		o.require("every", "say when a challenge is due, as in every: 8h or after: [changeover, release]")
	}
	if o.require("parts", "list the challenge parts by serial, as in parts: {CHECK-BAD: {verdict: FAIL}}") {
		c.Parts = d.challengeParts(d.object(o.at("parts"), o.name("parts")))
	}
	d.recipe.Challenge = c
}

func (d *recipeParser) challengeParts(parts object) (challengeParts []inspection.ChallengePart) {
	if len(parts.keys) > maxChallengeParts {
		d.fail(parts.node, parts.path, fmt.Sprintf("list at most %d", maxChallengeParts),
			"it has %d parts", len(parts.keys))
		return nil
	}
	faults := len(d.errs)
	for _, serial := range parts.keys {
		path := parts.name(clip(serial))
		clean := strings.TrimSpace(inspection.CleanName(serial))
		if serial == "" || clean != serial || inspection.ValidName("serial", serial) != nil {
			d.fail(parts.at(serial), path, "write it as the scanner reads it", "%q is not a valid serial", clip(serial))
		} else if inspection.IsNoRead(serial, nil) {
			d.fail(parts.at(serial), path, "give the challenge part a serial such as CHECK-BAD",
				"scanners send %q for a code that they cannot read", clip(serial))
		}
		challengeParts = append(
			challengeParts,
			d.challengePart(serial, d.object(parts.at(serial), path, keysOf[challengePartKeys]()...)),
		)
	}
	switch {
	case len(d.errs) > faults || parts.node.Kind != yaml.MappingNode:
	case !slices.ContainsFunc(challengeParts, func(m inspection.ChallengePart) bool { return m.Bad }):
		d.fail(parts.node, parts.path, "add one with verdict: FAIL",
			"no challenge part is bad, so a station that passes everything would pass the challenge")
	}
	return challengeParts
}

func (d *recipeParser) challengePart(serial string, o object) inspection.ChallengePart {
	m := inspection.ChallengePart{Serial: serial, Region: o.text("region"), Value: o.text("value")}
	if !o.require("verdict", "write verdict: PASS for a good part, or verdict: FAIL for a bad one") {
		return m
	}
	if n := o.at("verdict"); strings.EqualFold(n.Value, "REVIEW") {
		d.fail(n, o.name("verdict"), "write FAIL: a call with REVIEW counts too", "a challenge part is good or bad")
		return m
	}
	verdict := o.choice("verdict", "PASS", "FAIL")
	m.Bad = verdict == "FAIL"
	if m.Region == "" {
		if m.Value != "" {
			d.fail(o.at("value"), o.name("value"), "add the key region", "a value belongs to a region")
		}
		return m
	}

	var names []string
	for _, g := range d.recipe.Regions {
		if !g.Exclude {
			names = append(names, g.Name)
		}
	}
	at := o.at("region")
	switch field := o.name("region"); {
	case verdict == "PASS":
		d.fail(at, field, "remove it, or write verdict: FAIL", "a good challenge part must pass in every region")
	case len(names) == 0:
		d.fail(at, field, "remove it, or add it to regions", "the recipe has no region in which defects are called")
	case !slices.Contains(names, m.Region):
		d.fail(at, field, suggest(m.Region, names), "%q is not a region in which defects are called", m.Region)
	}
	return m
}

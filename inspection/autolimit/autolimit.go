// Package autolimit proposes the limits of a recipe's tools from what they have measured on many good parts, and lets
// labelled images choose among the tools' candidates for other settings. It knows no kind of tool. See ADR 0175.
package autolimit

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// MinParts is the smallest number of good parts from which a limit is proposed.
const MinParts = 5

// Adjustable is an inspection.Checker whose limits can be taken from good parts.
type Adjustable interface {
	// AdjustableLimits leaves out what only a person can know, such as an expected count or a size in millimetres.
	AdjustableLimits() []Limit
}

// SetupReader is an Adjustable that has limits on numbers which it does not record, such as a gauge's grey levels.
type SetupReader interface {
	// SetupReadings returns those numbers from the output of Checker.Run. It need not set Reading.Tool.
	SetupReadings(output any) []Reading
}

// Limit describes the range that a tool allows for one quantity.
type Limit struct {
	// Readings names the numbers that must lie within the range.
	Readings []string
	// Min and Max are the recipe keys for the ends of the range, below the key of the tool's kind. Dots separate nested
	// keys and list indices, as in "from.grey_inside.0". A key that the recipe lacks is never added.
	Min, Max string
	// Nominal and Tolerance are the keys of the same range, if the recipe states its middle and half of its width.
	Nominal, Tolerance string

	// Margin is the room for measuring noise, in the unit of the readings. It is always added.
	Margin float64
	// Share is the least room for the scatter of parts and light, as a fraction of a reading.
	Share float64
	// OnlyRoom is true if each reading states all the room that it may have. For example, the shade above a fill level
	// must not be widened until it includes the liquid.
	OnlyRoom bool
	// OutlierShare, unless it is 0, replaces the room in the search for outliers. It is a fraction of a reading.
	OutlierShare float64
	// ZeroIsAbsent is true if a reading near 0 means that the feature is missing, so that it must never pass.
	ZeroIsAbsent bool
	// Lowest and Highest are the ends of the scale, such as 0 and 100 %. If they are equal, the scale has no ends.
	Lowest, Highest float64
	// MaxRatio, unless it is 0, is a number that the upper limit divided by the lower limit must stay below.
	MaxRatio float64
	Decimals int // The limits are rounded outwards to this number of decimals.
	// IsConstant is true if the limit holds only for the camera that took the images. See inspection.ConstantUser.
	IsConstant bool
}

// OtherConstants is listed by a tool that has camera-specific settings besides its limits. For example, a count may
// get its grey levels from a camera's images while its colour still comes from a file, so it must keep that origin.
var OtherConstants = Limit{IsConstant: true}

// Reading is one number that a tool has measured on a part.
type Reading struct {
	Tool, Name string
	Number     float64
	Room       float64 // Room is like Limit.Share, but is in the reading's unit and applies only to this reading.
}

// ReadingsOf returns the readings of one region, from its recorded values and from the output of Checker.Run.
func ReadingsOf(tool string, checker inspection.Checker, values []inspection.Value, output any) (all []Reading) {
	if reader, ok := checker.(SetupReader); ok {
		all = reader.SetupReadings(output)
	}
	for _, v := range values {
		if v.Number != nil {
			all = append(all, Reading{Name: v.Name, Number: *v.Number})
		}
	}
	for i := range all {
		all[i].Tool = tool
	}
	return all
}

// Part contains the readings of one good image, from all of its regions.
type Part struct {
	Readings []Reading
	// Cleared is true if the image is good only because an operator cleared its calls.
	Cleared bool
	// Included is true if the engineer wants the image to count, even if it is cleared or an outlier.
	Included bool
}

// Check is one tool of a recipe, or the recipe's image limits. See ImageCheck.
type Check struct {
	Name    string
	Checker inspection.Checker
	// Settings is the decoded YAML below the key of the tool's kind, and Proposed is that below the key `proposed`. A
	// setting may change only if it has the same value in both.
	Settings, Proposed map[string]any
	// KeepsEdges is true if a person has declined a Choice.Move, so that Fit must not offer another edge.
	KeepsEdges bool

	// These fields are set only for the image limits.
	needs           inspection.ImageNeeds
	markedImageKeys []string
}

// Proposal is the result of Propose.
type Proposal struct {
	Tools    []ToolProposal // Tools has an entry for each tool that has a limit which is marked as proposed.
	Outliers []Outlier      // Outliers also lists the outliers that the engineer has included.
}

// ToolProposal contains the new limits of one tool.
type ToolProposal struct {
	Name    string
	Changes []Change
	// Parts contains the indices of the parts from which the changes come.
	Parts []int
	// TooFew is true if a limit stays as it is, because fewer than MinParts parts have a reading for it.
	TooFew bool
	// Conflicts is true if a limit stays as it is, because its new value would contradict a typed limit,
	// Limit.MaxRatio or Limit.ZeroIsAbsent.
	Conflicts bool
	// TakesConstants is true if a constant now comes from the parts, and KeepsConstants if another one does not.
	TakesConstants, KeepsConstants bool
}

// Change is the new value of one setting. Key is as in Limit.Min.
type Change struct {
	Key string
	To  float64
}

// Outlier is a reading that lies far from those of the other parts.
type Outlier struct {
	Reading
	Part      int     // Part is the index of the part.
	Low, High float64 // Low and High are the range of the other parts.
}

// Propose returns new values for the limits that are still marked as proposed. A part that is cleared, or that is an
// outlier for one of these limits, counts for no limit unless it is included.
func Propose(checks []Check, parts []Part) (p Proposal) {
	counts := make([]bool, len(parts))
	for i, part := range parts {
		counts[i] = !part.Cleared
	}
	for _, c := range checks {
		p.Outliers = append(p.Outliers, c.imageOutliers(parts, counts)...)
		for _, l := range c.limits() {
			if marked, _ := c.keysOf(l); len(marked) > 0 {
				p.Outliers = append(p.Outliers, l.outliers(l.spans(c.Name, parts, counts))...)
			}
		}
	}
	for _, o := range p.Outliers {
		counts[o.Part] = false
	}
	for i, part := range parts {
		counts[i] = counts[i] || part.Included
	}
	for _, c := range checks {
		if tool := c.propose(parts, counts); len(tool.Changes) > 0 || tool.TooFew || tool.Conflicts {
			p.Tools = append(p.Tools, tool)
		}
	}
	return p
}

func (c Check) limits() []Limit {
	if tool, ok := c.Checker.(Adjustable); ok {
		return tool.AdjustableLimits()
	}
	return nil
}

func (c Check) propose(parts []Part, counts []bool) ToolProposal {
	if c.Name == imageCheck {
		return c.proposeImageLimits(parts, counts)
	}
	tool := ToolProposal{Name: c.Name}
	for _, l := range c.limits() {
		marked, typed := c.keysOf(l)
		spans := l.spans(c.Name, parts, counts)
		var changes []Change
		switch {
		case len(marked) == 0:
		case len(spans) < MinParts:
			tool.TooFew = true
		default:
			changes = l.changes(spans, marked, typed)
			tool.Conflicts = tool.Conflicts || len(changes) == 0
		}
		if len(changes) > 0 {
			tool.Changes = append(tool.Changes, changes...)
			for _, s := range spans {
				tool.Parts = append(tool.Parts, s.part)
			}
		}
		if l.IsConstant {
			tool.TakesConstants = tool.TakesConstants || len(changes) > 0
			tool.KeepsConstants = tool.KeepsConstants || len(changes) < len(marked)+len(typed) || l.Readings == nil
		}
	}
	slices.Sort(tool.Parts)
	tool.Parts = slices.Compact(tool.Parts)
	return tool
}

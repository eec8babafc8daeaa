package inspection

import (
	"cmp"
	"slices"
)

// Fault is a way in which a tool fails a part, and to which a recipe can give the plant's own name. See ADR 0071.
type Fault string

// The faults, as a recipe writes them.
const (
	FaultTooLow   Fault = "too_low"   // One of Tool.NamedValues is below its lower limit.
	FaultTooHigh  Fault = "too_high"  // One of Tool.NamedValues is above its upper limit.
	FaultNotFound Fault = "not_found" // The tool has found no edge to measure, or no barcode to read.
	// FaultFull means that a gauge has found no level, because its whole region has the shade of the liquid.
	FaultFull Fault = "full"
	// FaultEmpty means that a gauge has found no level, because its whole region has the shade of the air.
	FaultEmpty Fault = "empty"
)

// FaultName is what a plant calls a Fault. It changes neither the defect's class nor the verdict.
type FaultName struct {
	Code   string            // Code is the plant's defect code, which is recorded as Defect.Code.
	Labels map[string]string // Labels maps a language tag to a display name, such as "Cap missing".
}

// LimitSharer is a Measurer that applies the limits of its main value to further values. For example, a gauge applies
// the limits of a diameter to each two-point size too.
type LimitSharer interface {
	// ValuesWithMainLimits returns the names of the main value and of those further values.
	ValuesWithMainLimits() []string
}

// NamedValues returns the values to which the names for FaultTooLow and FaultTooHigh apply. Unless the tool is a
// LimitSharer, this is only its first number, because a burr must not be called "Diameter too large".
func (t Tool) NamedValues() []string {
	switch checker := t.Checker.(type) {
	case LimitSharer:
		return checker.ValuesWithMainLimits()
	case Measurer:
		names := checker.NumberNames()
		return names[:min(len(names), 1)]
	}
	return nil
}

// FaultOf returns the Fault that one of the tool's defects stands for, or "" if a recipe cannot name that defect.
// A full or empty region counts as FaultNotFound unless the tool has a name for that case.
func (t Tool) FaultOf(d Defect) Fault {
	switch _, hasOwnName := t.Faults[d.Fill]; {
	case hasOwnName:
		return d.Fill
	case d.Class == ClassEdgeNotFound, d.Class == ClassCodeUnread:
		return FaultNotFound
	case !IsLimitClass(d.Class) || !slices.Contains(t.NamedValues(), d.ValueName()):
		return ""
	case d.Class == ClassBelowLimit:
		return FaultTooLow
	}
	return FaultTooHigh
}

// putNamedFaultsFirst sorts equally bad defects so that those with a name come first, in the order of the regions. One
// fault often fails several tools, and the first defect becomes the reason for the lost part. For example, a bottle
// without a cap may also have a wrong level, and the recipe's author decides which of the two counts.
func (c *evaluation) putNamedFaultsFirst(regions []Region) {
	position := func(d Defect) int {
		t := c.recipe.Tools[d.Tool]
		if _, isNamed := t.Faults[t.FaultOf(d)]; !isNamed {
			return len(regions)
		}
		return slices.IndexFunc(regions, func(g Region) bool { return g.Name == d.Region })
	}
	slices.SortStableFunc(c.called, func(a, b Defect) int {
		if order := cmp.Or(cmp.Compare(b.calledRank(), a.calledRank()), cmp.Compare(b.Score, a.Score)); order != 0 {
			return order
		}
		return cmp.Compare(position(a), position(b))
	})
}

package inspection

import "slices"

// IsLimitClass reports whether a defect class means that a measurement is outside its limits.
func IsLimitClass(class string) bool { return class == ClassBelowLimit || class == ClassAboveLimit }

// ValueName returns the name of the measurement that is out of limits, or "" if d is another kind of defect.
func (d Defect) ValueName() string {
	if d.Value == nil {
		return ""
	}
	return d.Value.Name
}

// Kind returns the defect's class. For an out-of-limits measurement, the class does not say what was measured, so Kind
// appends the names of the region and the measurement, as in "above_limit rim/diameter". For a missing edge, Kind
// appends the region, as in "edge_not_found level", and also a known Fill, as in "edge_not_found level/full".
func (d Defect) Kind() string {
	if d.Fill != "" {
		return d.Class + " " + d.Region + "/" + string(d.Fill)
	}
	if d.Class == ClassEdgeNotFound && d.Region != "" {
		return d.Class + " " + d.Region
	}
	if d.Value == nil {
		return d.Class
	}
	return d.Class + " " + d.Region + "/" + d.Value.Name
}

// Characteristic identifies one thing that a recipe checks, such as the value "diameter" in the region "bore". An empty
// Value stands for the region's defects that are not measurements, such as scratches.
type Characteristic struct {
	Region string `json:"region"`
	Value  string `json:"value,omitempty"`
}

// Characteristic returns the region and value name that the defect concerns.
func (d Defect) Characteristic() Characteristic { return Characteristic{d.Region, d.ValueName()} }

// Fails reports whether d, one of j's defects, is a failure of the measurement c. Both the measurement's name and its
// region must match. The region is ignored if j has none named c.Region, because it may have been renamed since c was
// recorded.
func (j *Judgement) Fails(d Defect, c Characteristic) bool {
	hasRegion := slices.ContainsFunc(j.Regions, func(g RegionResult) bool { return g.Name == c.Region })
	return d.ValueName() == c.Value && (d.Region == c.Region || !hasRegion)
}

// DecidedCalls lists which of an image's reported defects operators confirmed or dismissed, by region and measurement
// (ADR 0177). It is zero if the image was only labelled good or bad as a whole, as happens with uploaded files, spot
// checks and recipes without tools.
type DecidedCalls struct {
	// Confirmed lists the regions and measurements that operators confirmed as defective. It is empty if an operator
	// judged the whole part bad or drew a defect by hand, because such a disposition is not tied to one tool.
	Confirmed []Characteristic `json:"confirmed,omitempty"`
	// Cleared lists the regions and measurements whose defects operators dismissed as false alarms. It is set only if
	// Confirmed is empty.
	Cleared []Characteristic `json:"cleared,omitempty"`
}

// IsZero reports whether both lists are empty.
func (c DecidedCalls) IsZero() bool { return len(c.Confirmed)+len(c.Cleared) == 0 }

// Equal reports whether both lists are equal.
func (c DecidedCalls) Equal(o DecidedCalls) bool {
	return slices.Equal(c.Confirmed, o.Confirmed) && slices.Equal(c.Cleared, o.Cleared)
}

// Finds reports whether d, a defect in judgement j, is consistent with what operators found wrong in the image. For
// example, if they confirmed an oversized diameter, reporting a speck of dust does not count as finding it.
func (c DecidedCalls) Finds(j *Judgement, d Defect) bool {
	if len(c.Confirmed) > 0 {
		return slices.ContainsFunc(c.Confirmed, func(k Characteristic) bool { return j.Fails(d, k) })
	}
	// Operators confirmed no particular fault, so d qualifies unless it is a measurement that they dismissed.
	// Dismissing a model's detection rules nothing out, because the same region may also contain the real defect.
	return d.Value == nil || !slices.Contains(c.Cleared, d.Characteristic())
}

// LeavesOpen reports whether all of j's defects are measurements that the operators never ruled on. If so, j may be
// right even though they labelled the image good. For example, an operator who dismissed dust on a ring has said
// nothing about the ring's diameter.
func (c DecidedCalls) LeavesOpen(j *Judgement) bool {
	isDecided := func(d Defect) bool {
		return d.Value == nil || slices.ContainsFunc(c.Cleared, func(k Characteristic) bool { return j.Fails(d, k) })
	}
	return len(c.Cleared) > 0 && len(j.Called()) > 0 && !slices.ContainsFunc(j.Called(), isDecided)
}

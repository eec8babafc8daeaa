package inspection

import "slices"

// IsLimitClass reports whether a class stands for a value outside its limits.
func IsLimitClass(class string) bool { return class == ClassBelowLimit || class == ClassAboveLimit }

// ValueName returns the name of the value that failed, or "" for any other defect.
func (d Defect) ValueName() string {
	if d.Value == nil {
		return ""
	}
	return d.Value.Name
}

// Kind returns the defect's class. For a failed value it adds the region and the value's name, as in
// "above_limit rim/diameter", because the class alone does not tell an oversize from a burr.
func (d Defect) Kind() string {
	if d.Value == nil {
		return d.Class
	}
	return d.Class + " " + d.Region + "/" + d.Value.Name
}

// WithValues returns the judgement with Defect.Value filled in where the record lacks it. Version 0.1.0 called one
// defect for each failed value of a region. Those of one class differ only in their ids, so they get the region's
// failed values in order. The receiver's defects are not changed.
func (j Judgement) WithValues() Judgement {
	lacksValue := func(d Defect) bool { return d.Value == nil && IsLimitClass(d.Class) }
	if !slices.ContainsFunc(j.Called(), lacksValue) {
		return j
	}
	j.Defects = slices.Clone(j.Defects)
	for _, g := range j.Regions {
		for _, v := range g.Values {
			at := slices.IndexFunc(j.Defects, func(d Defect) bool {
				return lacksValue(d) && d.Region == g.Name && d.Class == v.Fault()
			})
			if at >= 0 {
				j.Defects[at].Value = new(v)
			}
		}
	}
	return j
}

// Characteristic names one thing that a recipe checks: a value of a region, or without Value whatever else that
// region's tool calls.
type Characteristic struct {
	Region string `json:"region"`
	Value  string `json:"value,omitempty"`
}

// Characteristic returns what a tool's defect has failed.
func (d Defect) Characteristic() Characteristic { return Characteristic{d.Region, d.ValueName()} }

// Fails reports whether d, one of the judgement's defects, fails a characteristic of an earlier revision. If the
// judgement has no region of that name, the region may have been renamed, and the value's name decides alone.
func (j *Judgement) Fails(d Defect, c Characteristic) bool {
	hasRegion := slices.ContainsFunc(j.Regions, func(g RegionResult) bool { return g.Name == c.Region })
	return d.ValueName() == c.Value && (d.Region == c.Region || !hasRegion)
}

// DecidedCalls says on which characteristics of an image operators have decided (ADR 0117). With the zero value, the
// image's truth holds for all of them, as it does for a file, a spot check, or a recipe without tools.
type DecidedCalls struct {
	// Confirmed lists all that is wrong with the image. It is empty if an operator has rejected the whole part or
	// has drawn a defect, because any tool may find that.
	Confirmed []Characteristic `json:"confirmed,omitempty"`
	// Cleared lists the false calls of an image without Confirmed.
	Cleared []Characteristic `json:"cleared,omitempty"`
}

// IsZero reports whether both lists are empty.
func (c DecidedCalls) IsZero() bool { return len(c.Confirmed)+len(c.Cleared) == 0 }

// Equal reports whether both lists are equal.
func (c DecidedCalls) Equal(o DecidedCalls) bool {
	return slices.Equal(c.Confirmed, o.Confirmed) && slices.Equal(c.Cleared, o.Cleared)
}

// Finds reports whether d, a call of j on a defective image, can be the defect for which the image was rejected. For
// example, dust that fails the deviation does not find a confirmed oversize.
func (c DecidedCalls) Finds(j *Judgement, d Defect) bool {
	if len(c.Confirmed) > 0 {
		return slices.ContainsFunc(c.Confirmed, func(k Characteristic) bool { return j.Fails(d, k) })
	}
	// A model may have a false call and the real defect in one region, but a value fails only once.
	return d.Value == nil || !slices.Contains(c.Cleared, d.Characteristic())
}

// LeavesOpen reports whether j fails a good image only for values that nobody has decided on. That is no known false
// call: the operator who cleared dust on a ring has not measured its diameter.
func (c DecidedCalls) LeavesOpen(j *Judgement) bool {
	isDecided := func(d Defect) bool {
		return d.Value == nil || slices.ContainsFunc(c.Cleared, func(k Characteristic) bool { return j.Fails(d, k) })
	}
	return len(c.Cleared) > 0 && len(j.Called()) > 0 && !slices.ContainsFunc(j.Called(), isDecided)
}

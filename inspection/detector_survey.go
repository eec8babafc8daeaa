package inspection

import "maps"

// Survey is what a taught detector of parts has seen in one region. Teaching fits the DetectorRules to it.
type Survey struct {
	// Counted has the objects that a count checks against its ranges. It is empty for a finder.
	Counted []Object
	Boxes   []Box    // Boxes has all boxes that the detector is sure of, also those that the border cuts.
	Foreign []Object // Foreign has what gives the defect ClassUnknownObject.
	// Labelled has the number of labelled objects that count for each class.
	Labelled map[string]int
}

// SurveyOf measures a frame as Judge does. The region is empty for a recipe without tools. A labelled object is not
// foreign even if the detector has missed it.
func (r *Recipe) SurveyOf(region string, o Observation, labelled []PartBox) (s Survey) {
	c := &evaluation{recipe: r, tool: r.Tool(""), view: o.View, facts: o.Facts, geometryValid: true}
	if region != "" {
		c = c.forRegion(new(r.regionNamed(region)))
		o = o.Regions[region]
	}
	c.evaluateCandidates(o)
	c.suppressOverlaps(o.CrossClassIoU)
	f := c.foreground(o)
	parts := c.detectedParts(o, f)
	for _, p := range parts {
		if reaches(p.Score, FoundScore) {
			s.Boxes = append(s.Boxes, p.Box)
		}
		if c.tool.Detector == DetectorCount && c.isCounted(p) {
			s.Counted = append(s.Counted, p.object)
		}
	}
	explained := c.explainedBoxes(parts)
	s.Labelled = map[string]int{}
	for _, part := range labelled {
		explained = append(explained, part.Box)
		p := c.measurePart(Defect{Class: part.Class, Box: part.Box, Score: 1}, o, nil)
		if c.isCounted(p) {
			s.Labelled[part.Class]++
		}
	}
	s.Foreign = c.foreignObjects(f, explained)
	return s
}

// WithDetectorRules returns a copy of the recipe in which the named tool has other DetectorRules.
func (r *Recipe) WithDetectorRules(name string, rules DetectorRules) *Recipe {
	changed := *r
	if name == "" {
		changed.Objects = rules
		return &changed
	}
	tool := r.Tools[name]
	tool.Objects = rules
	changed.Tools = maps.Clone(r.Tools)
	changed.Tools[name] = tool
	return &changed
}

// ForSurvey returns a copy of the recipe that runs only the named detector of parts, in the given version, and that gives
// it a Scene. The copy has no rule for any class, so it suits a version with other classes too.
func (r *Recipe) ForSurvey(name string, version ModelSelector) *Recipe {
	one := r.WithDetectorRules(name, DetectorRules{Background: &Background{}}).
		onlyRegions(name, "survey/"+name, func(g Region) bool { return g.Tool == name })
	classes := map[string]ClassRule{"*": {Ignore: true}}
	if name == "" {
		one.Model = version
		one.Classes = classes
		return one
	}
	tool := one.Tools[name]
	tool.Model = version
	tool.Classes = classes
	one.Tools[name] = tool
	return one
}

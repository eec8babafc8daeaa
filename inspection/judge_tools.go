package inspection

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// evaluateTools judges each region of the image from the output of the region's tool.
func (c *evaluation) evaluateTools(o Observation) {
	regions := c.recipe.ToolRegions(c.view)
	c.checkView(regions)
	if c.recipe.Reference.Align.Locates() && (c.facts == nil || c.facts.Pose == nil) {
		// The part was not located, so its regions cannot be placed. checkImageFacts has already recorded the problem.
		return
	}
	o.Stated.Lot, o.Marking = c.recipe.expected(o, regions)
	imageIsSound := len(c.refusals) == 0
	var refused []string
	var counted []Defect // Collect the defects of all regions, because max_count applies to a tool's total.
	for i := range regions {
		g := &regions[i]
		part := c.forRegion(g)
		output := o.Regions[g.Name]
		output.PxPerMM = c.scale
		output.Marking = c.recipe.markingOf(g.Name, o.Marking)
		switch {
		// The tool was skipped because the whole image is unusable. c.refusals already says why, so add nothing for
		// this region.
		case !c.geometryValid && len(c.refusals) > 0 && !output.Completed:
			c.regions = append(c.regions, part.regionResult())
			continue
		case !part.checkInFrame(*g):
			part.blameImageSize(c.refusals)
		case output.NotLocated != nil:
			part.refuseByLocator(CauseNotLocated, output.NotLocated)
		case !output.Completed:
			part.refuse(ReasonModelOutput, "tool %s did not finish", g.Tool)
		case g.Each != nil && slices.Contains(refused, g.Each.Of):
			part.refuse(
				firstRefusal(c.refusals).reason,
				"its objects are unknown, because %s was not judged",
				g.Each.Of,
			)
		case g.Each != nil:
			counted = append(counted, part.evaluateObjects(output, o.Regions[g.Each.Of])...)
		default:
			counted = append(counted, part.evaluateOutput(output, o.Stated, imageIsSound)...)
		}
		c.merge(part)
		if len(part.refusals) > 0 {
			refused = append(refused, g.Name)
		}
	}
	if imageIsSound {
		markRefused(c.regions, func(g RegionResult) bool { return slices.Contains(refused, g.Name) })
	}
	if p := c.recipe.Outdated(); !p.IsZero() && len(c.refusals) == 0 { // The outdated tool checks another view.
		c.refuseFor(ReasonImageLimits, p)
	}
	c.lighting = commonLighting(c.recipe, regions, o.Regions)
	c.checkMaxCounts(counted)
	c.suppressOverlaps(0)
	c.putNamedFaultsFirst(regions)
}

// checkView keeps the frame from passing if the recipe does not say how to check its view, which has these regions.
func (c *evaluation) checkView(regions []Region) {
	if len(regions) == 0 {
		p := Problemf(CauseUnknownView,
			"no tool checks view %q: correct the frame's view, or give it a region", c.view)
		c.refuseFor(ReasonReference, p.With("view", c.view))
	} else if !c.recipe.knowsView(c.view) {
		p := Problemf(CauseUnknownView, "the tools differ by view, and the recipe does not name view %q: "+
			"correct the frame's view, or add it to views", c.view)
		c.refuseFor(ReasonReference, p.With("view", c.view))
	}
}

// forRegion returns an empty evaluation for one region of the same frame.
func (c *evaluation) forRegion(g *Region) *evaluation {
	return &evaluation{
		recipe:        c.recipe,
		tool:          c.recipe.Tools[g.Tool],
		region:        g,
		view:          c.view,
		facts:         c.facts,
		scale:         c.scale,
		geometryValid: c.geometryValid,
		codes:         c.codes,
	}
}

// evaluateOutput judges the output of the tool for c's region or object. It returns the defects that count towards
// max_count.
func (c *evaluation) evaluateOutput(output Observation, stated Identity, imageIsSound bool) (counted []Defect) {
	result := c.tool.judge(*c.region, output, stated)
	if scored := result.Scored; scored != nil {
		c.checkInput(scored.InputMismatch)
		c.evaluateCandidates(*scored)
		counted = slices.Clone(c.called)
		c.completeOutput(*scored)
	}
	c.discardIfUnusable(result, imageIsSound)
	c.evaluateResult(result, stated)
	return counted
}

// discardIfUnusable applies ToolResult.NeedsUsableImage to the region that c evaluates.
func (c *evaluation) discardIfUnusable(result ToolResult, imageIsSound bool) {
	if result.NeedsUsableImage && !imageIsSound {
		c.invalidateGeometry()
	}
}

// merge adds one region's evaluation to the frame's evaluation.
func (c *evaluation) merge(part *evaluation) {
	name := part.region.Name
	c.regions = append(c.regions, part.regionResult())
	c.called = append(c.called, part.called...)
	c.kept = append(part.withoutObjects(c.kept), part.kept...)
	c.codes = part.codes
	if len(part.refusals) > 0 {
		if c.refused == nil {
			c.refused = map[string]string{}
		}
		c.refused[name] = part.refusals[0].problem.Text
	}
	for _, r := range part.refusals {
		r.region = name
		r.problem = r.problem.Prefixed("region " + name + ": ")
		c.refusals = append(c.refusals, r)
	}
	for _, note := range part.notes {
		c.notes = append(c.notes, fmt.Sprintf("region %s: %s", name, note))
	}
}

// commonLighting returns a lighting warning if most of the regions inspected by a model have one. It requires a
// majority because a single dark region is more likely a missing component, such as a screw.
func commonLighting(r *Recipe, regions []Region, outputs map[string]Observation) (note string) {
	majority := 0
	for _, g := range regions {
		crops := []Observation{outputs[g.Name]}
		if g.Each != nil {
			crops = outputs[g.Name].OfObjects
		}
		for _, crop := range crops {
			if crop.Lighting != "" {
				note = cmp.Or(note, crop.Lighting)
				majority++
			} else if r.Tools[g.Tool].Model.Name != "" {
				majority--
			}
		}
	}
	if majority <= 0 {
		return ""
	}
	return note
}

// regionResult returns the verdict, score and measurements of the region that c has evaluated.
func (c *evaluation) regionResult() RegionResult {
	crop := c.region.Rect()
	out := RegionResult{
		Name:    c.region.Name,
		Tool:    c.region.Tool,
		Box:     c.regionBox(),
		Crop:    BoxOf(crop),
		Verdict: Pass,
		Values:  c.values,
		Edges:   c.edges,
		Warning: c.warning,
		Cause:   c.cause(),
		Objects: c.objects,

		ClassEvidence: c.classEvidence,
	}
	if len(c.refusals) > 0 || !c.geometryValid {
		out.Verdict = Undetermined
	}
	for _, d := range slices.Concat(c.called, c.kept) {
		out.Verdict = Strictest(out.Verdict, d.Verdict)
		if rule, _ := c.tool.Rule(d.Class); d.Called || !rule.Ignore && c.admits(d, rule) {
			out.Score = max(out.Score, d.Score)
		}
	}
	return out
}

// regionBox returns the bounding box of c.object or else of c.region, in frame pixels. If both are nil, it returns the
// whole image.
func (c *evaluation) regionBox() Box {
	if c.object != nil {
		return c.object.Box
	}
	if c.facts == nil {
		return Box{}
	}
	frame := Placement{Width: c.facts.Width, Height: c.facts.Height}
	if c.region == nil {
		return Box{X2: float64(frame.Width), Y2: float64(frame.Height)}
	}
	return frame.Clip(c.facts.aroundInFrame(c.region.Polygon))
}

// frameTolerance is how far a region may extend beyond the frame, in pixels. It allows for small errors in the part's
// measured position.
const frameTolerance = 1

// checkInFrame reports whether the region lies completely within the frame. If not, it also records that the region
// cannot be judged.
func (c *evaluation) checkInFrame(g Region) bool {
	if c.facts == nil { // The image was not measured. checkImageFacts has already recorded the problem.
		return false
	}
	frame := Box{
		X1: -frameTolerance,
		Y1: -frameTolerance,
		X2: float64(c.facts.Width) + frameTolerance,
		Y2: float64(c.facts.Height) + frameTolerance,
	}
	switch {
	case frame.encloses(c.facts.aroundInFrame(g.Polygon)):
		return true
	// A silhouette lies wholly within the frame, and a model sees the background's colour in the rest of its crop.
	case c.recipe.Reference.Align == AlignSilhouette && c.recipe.Tools[g.Tool].Model.Name != "":
		return true
	case c.recipe.Reference.Align == AlignNone:
		c.refuseFor(ReasonImageLimits, Problemf(CauseRegionOutside, "it reaches beyond the image of %v: draw it inside",
			Size{c.facts.Width, c.facts.Height}))
	default:
		c.refuseFor(ReasonAlignment, Problemf(CauseRegionOutside,
			"it reaches beyond the image: place the part so that the camera sees all of it"))
	}
	return false
}

// blameImageSize replaces the refusal of a region that reaches beyond the image, if one of the frame's refusals says that
// the image has the wrong size. The region is then drawn rightly, and the image is at fault.
func (c *evaluation) blameImageSize(ofFrame []refusal) {
	at := slices.IndexFunc(ofFrame, func(r refusal) bool { return r.problem.Code == CauseImageSize })
	if at >= 0 && len(c.refusals) > 0 {
		c.refusals[0] = ofFrame[at]
		c.refusals[0].problem.Text = "it does not fit an image of this size"
	}
}

// evaluateResult adds a tool's barcode, measurements and defects to the evaluation. It ignores result.Scored, which
// evaluateCandidates handles.
func (c *evaluation) evaluateResult(result ToolResult, stated Identity) {
	switch {
	case result.Undetermined != "":
		c.refuseFor(ReasonImageLimits, Problemf(cmp.Or(result.Cause, CauseCheckRefused), "%s", result.Undetermined))
	case result.isEmpty() || !c.tool.Identity.isAnsweredBy(result.Reading):
		c.refuse(ReasonModelOutput, "tool %s gave no result", c.region.Tool)
	}
	if result.Reading != nil {
		reading := c.tool.Identity.Apply(*result.Reading, stated, c.codes)
		reading.Tool = c.region.Tool
		reading.Region = c.region.Name
		c.codes = append(c.codes, reading)
		if reading.Fault != "" && c.geometryValid {
			c.call(c.regionDefect(reading.Fault), reading.Detail)
		}
	}
	// Ignore the measurements and defects, because the tool may have inspected the wrong area.
	if !c.geometryValid {
		return
	}
	c.edges = result.Edges
	c.warning = result.Warning
	c.classEvidence = result.ClassEvidence
	for _, v := range result.Values {
		if !v.isValid() {
			c.refuse(ReasonModelOutput, "%s is not a finite number", v.Name)
			continue
		}
		c.values = append(c.values, v)
	}
	c.callPlaces(result)
}

// admits reports whether detection d reaches the minimum size and lies in an area that is inspected.
func (c *evaluation) admits(d Defect, rule ClassRule) bool {
	return c.largeEnough(rule, d) && c.assignRegion(&d)
}

// containsCentre reports whether the detection d belongs to c.region rather than to a neighbouring region. It does if
// the centre of its box is inside the region. It also does if the box encloses the whole region, as a classifier's box
// does: the centre of an L-shaped region's box, say, can be outside the region.
func (c *evaluation) containsCentre(d Defect) bool {
	b := c.facts.templateShape(d).Box
	return c.region == nil || c.region.touches(b.centre()) || b.encloses(c.region.Box())
}

// regionDefect returns a defect that fails the whole region.
func (c *evaluation) regionDefect(class string) Defect {
	k := Candidate{Class: class, Score: 1, Box: c.regionBox()}
	if c.region != nil && c.recipe.Reference.Align != AlignNone {
		k.TemplateBox = new(c.region.Box())
		if c.object != nil {
			k.TemplateBox = new(c.facts.toTemplate(k.Box))
		}
	}
	d := c.newDefect(k)
	d.Called = true
	d.Verdict = Fail
	return d
}

// defectAt is like regionDefect, but places the defect at a box given in frame pixels. If the box is empty, not finite
// or outside the frame, the whole region is used, so that the defect is never lost.
func (c *evaluation) defectAt(class string, place Box) Defect {
	d := c.regionDefect(class)
	place = Placement{Width: c.facts.Width, Height: c.facts.Height}.Clip(place)
	if place.W() > 0 && place.H() > 0 {
		d.Box = place
		d.BoxMM = c.newDefect(Candidate{Box: place}).BoxMM
		if d.TemplateBox != nil {
			d.TemplateBox = new(c.facts.toTemplate(place))
		}
	}
	return d
}

// call adds d to the sorted list of defects that count against the part, and records the explanation.
func (c *evaluation) call(d Defect, note string) {
	d.Code = cmp.Or(d.Code, c.tool.Faults[c.tool.FaultOf(d)].Code)
	at, _ := slices.BinarySearchFunc(c.called, d, compareDefects)
	c.called = slices.Insert(c.called, at, d)
	c.notes = append(c.notes, note)
}

// checkTruncation keeps the frame from passing if the model's list of detections was cut short and may have lost a
// defect or an object to be counted.
//
// A frame that already fails needs this check only if it shows several units, such as a panel of boards. There, the
// lost defect could be on a unit that would otherwise pass.
func (c *evaluation) checkTruncation(truncationScore float64) {
	fails := func(d Defect) bool { return d.Verdict == Fail }
	if truncationScore <= 0 || len(c.recipe.Units()) < 2 && slices.ContainsFunc(c.called, fails) {
		return
	}
	for _, class := range slices.Sorted(maps.Keys(c.tool.Classes)) {
		rule := c.tool.Classes[class]
		from, matters := rule.ReviewAt, !rule.Ignore
		if rule.Expect != nil {
			from, matters = cmp.Or(rule.DoubtfulAt, rule.PresentAt), rule.Expect.Max != NoMaximum
		}
		if total := c.tool.Objects.Total; rule.Ignore && total != nil && total.Max != NoMaximum {
			counting := c.tool.countingRule(class)
			from, matters = cmp.Or(counting.DoubtfulAt, counting.PresentAt), true
		}
		if matters && reaches(truncationScore, from) {
			c.refuse(ReasonModelOutput,
				"the model's list is full, down to score %.3f: a weaker %s may be missing, which is called from %g",
				truncationScore, class, from)
			return
		}
	}
}

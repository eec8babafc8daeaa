package inspection

import (
	"fmt"
	"slices"
)

// ClassUnknownObject is the defect class for something that is too large to be dust, but is none of the objects.
const ClassUnknownObject = "unknown_object"

// MaxForeignContrast is the highest value of the key foreign_contrast. Beyond it, hardly any wrong part would be seen.
const MaxForeignContrast = 150

// DetectorRules says what a taught detector of parts checks besides the number of objects in each class. The zero value
// checks nothing. See ADR 0196.
type DetectorRules struct {
	// Total limits the number of objects of all classes together. OfferedTotal is to Total what ClassRule.Offered is to
	// ClassRule.Expect. Either may be nil.
	Total, OfferedTotal *Count

	// IgnoreBorder, MaxLengthPx and Ranges have the same meaning as in ObjectRule. A finder has them in that rule instead.
	IgnoreBorder Sides
	MaxLengthPx  float64
	Ranges       []ObjectRanges

	// Background is nil if the pixels are not measured at all.
	Background *Background
	// IgnoreRanges and IgnoreForeign switch the two guards off. Teaching leaves both fields alone.
	IgnoreRanges, IgnoreForeign bool
}

// Background describes what lies between the objects of a taught detector.
type Background struct {
	// Colour is the background's red, green and blue. Grey levels and contrasts refer to the light in which it has this
	// colour.
	Colour [3]int
	// ForeignContrast is the contrast, in grey levels, from which something between the boxes is a foreign object. It is
	// 0 if the background is not plain enough to tell.
	ForeignContrast float64
	MaxDustPx       float64 // MaxDustPx is the area up to which a blob is ignored, in square px.
}

// Scene is the image that a detector has seen, with a fitted background. It is the Observation.Output of a detector whose
// rules have a Background.
type Scene interface {
	// Colour returns the background's red, green and blue at the centre of the scene.
	Colour() [3]int
	// Subtract removes the background. It does not change the scene.
	Subtract(Background) Foreground
}

// Foreground is what stands out from the background of a Scene. All coordinates are in pixels of the frame.
type Foreground interface {
	// Measure returns Object.GreyLevel and Object.Silhouette for the object in a box, and whether that object reaches the
	// border of the scene.
	Measure(Box) (greyLevel, silhouette float64, isCut bool)
	// Between returns what stands out between the boxes, the largest first.
	Between(boxes []Box) []Object
}

// foreground subtracts the background from the scene of c's detector. It returns nil if there is nothing to measure.
func (c *evaluation) foreground(output Observation) Foreground {
	scene, hasScene := output.Output.(Scene)
	if b := c.tool.Objects.Background; b != nil && hasScene {
		return scene.Subtract(*b)
	}
	return nil
}

// measure gives an object the measures that its pixels show. The foreground may be nil.
//
// An object that may be cut gets none, because its box may contain mostly background. On a plain background, the pixels
// say whether it is cut. That matters for a broken part, whose box reaches further than the part does.
func (c *evaluation) measure(o *Object, f Foreground) {
	if f == nil {
		return
	}
	grey, silhouette, isCut := f.Measure(o.Box)
	isNearBorder := o.AtBorder || o.MayBeCut
	switch isPlain := c.tool.Objects.Background.ForeignContrast > 0; {
	case isPlain && !(isNearBorder && isCut):
		o.GreyLevel = grey
		o.Silhouette = silhouette
	case !isNearBorder:
		o.GreyLevel = grey
	}
}

// searchedArea returns the area that c's detector sees. That is the whole rectangle around its region, or the image.
func (c *evaluation) searchedArea() Region {
	switch {
	case c.region != nil:
		return Region{Polygon: BoxOf(c.region.Rect()).Polygon()}
	case c.recipe.Reference.Align != AlignNone: // Only the image's border is known, so the area must reach beyond it.
		const far = 1 << 20
		return Region{Polygon: Box{X1: -far, Y1: -far, X2: far, Y2: far}.Polygon()}
	}
	return Region{Polygon: c.regionBox().Polygon()}
}

// detectedPart is one of a detector's boxes that is no defect by itself.
type detectedPart struct {
	Defect
	object Object
	// fault is the first measure that is outside the ranges of the part's class. It is nil if there is none.
	fault *Value
}

// detectedParts measures the boxes of the classes that are no defects. The foreground may be nil.
func (c *evaluation) detectedParts(output Observation, f Foreground) (parts []detectedPart) {
	for _, d := range c.kept {
		if rule, _ := c.tool.Rule(d.Class); rule.Ignore {
			parts = append(parts, c.measurePart(d, output, f))
		}
	}
	return parts
}

// measurePart applies a count's rules for the border and for the ranges to one box. A finder leaves both to its
// ObjectRule.
func (c *evaluation) measurePart(d Defect, output Observation, f Foreground) detectedPart {
	p := detectedPart{Defect: d, object: Object{Box: d.Box, Class: d.Class, Score: d.Score}}
	if c.tool.Detector != DetectorCount {
		return p
	}
	rules := c.tool.Objects
	o := &p.object
	o.markBorder(c.searchedArea(), c.facts, output.InputPixel, rules.IgnoreBorder, rules.MaxLengthPx)
	c.measure(o, f)
	if d.TemplateBox != nil { // The box in the frame grows when a located part turns.
		o.Box = *d.TemplateBox
	}
	ranges := rules.RangesOf(d.Class)
	// A box may end a few pixels before the border that cuts its object. The object's size then gives it away.
	if v := ranges.FaultOf(Object{Box: o.Box}); o.MayBeCut && v != nil && v.Fault() == ClassBelowLimit {
		o.Ignored = true
	}
	if !rules.IgnoreRanges {
		p.fault = ranges.FaultOf(*o)
	}
	return p
}

// RangesOf returns the ranges for one of the detector's classes. They limit nothing if the class has none.
func (r DetectorRules) RangesOf(class string) ObjectRanges {
	for _, name := range []string{class, ""} {
		if at := slices.IndexFunc(r.Ranges, func(e ObjectRanges) bool { return e.Label == name }); at >= 0 {
			return r.Ranges[at]
		}
	}
	return ObjectRanges{}
}

// checkParts applies the rules for the boxes that are no defects by themselves. It must run after suppressOverlaps, so
// that one object is not counted in two classes.
func (c *evaluation) checkParts(output Observation) {
	if !c.geometryValid || c.facts == nil && c.tool.Detector != "" {
		return
	}
	f := c.foreground(output)
	if f == nil && c.tool.Objects.Background != nil {
		c.refuse(ReasonModelOutput, "the pixels of the detector's objects were not measured")
	}
	parts := c.detectedParts(output, f)
	c.checkCounts(output, parts)
	for _, p := range parts {
		if p.fault != nil && c.isCounted(p) {
			c.callOutOfRange(c.defectAt(p.fault.Fault(), p.Box), *p.fault)
		}
	}
	var foreign ToolResult
	for _, o := range c.foreignObjects(f, c.explainedBoxes(parts)) {
		detail := fmt.Sprintf("something with the grey level %.0f stands out between the boxes", o.GreyLevel)
		foreign.Defects = append(foreign.Defects,
			RegionDefect{Class: ClassUnknownObject, Detail: detail, Review: true, Place: o.Box})
	}
	c.callPlaces(foreign)
}

// explainedBoxes returns the boxes whose contents some rule checks. A doubtful box of a count explains its contents only
// if they have the measures of a good object, because nothing else would look at them.
func (c *evaluation) explainedBoxes(parts []detectedPart) (boxes []Box) {
	for _, d := range c.called {
		if d.Count == nil && d.Value == nil {
			boxes = append(boxes, d.Box)
		}
	}
	for _, p := range parts {
		if p.fault == nil || p.object.Ignored || c.isCounted(p) {
			boxes = append(boxes, p.Box)
		}
	}
	return boxes
}

// foreignObjects returns what stands out between the boxes, where defects count. The foreground may be nil.
func (c *evaluation) foreignObjects(f Foreground, boxes []Box) []Object {
	rules := c.tool.Objects
	if f == nil || rules.Background.ForeignContrast == 0 || rules.IgnoreForeign {
		return nil
	}
	return slices.DeleteFunc(f.Between(boxes), func(o Object) bool {
		_, counts := c.locate(Candidate{Box: o.Box})
		return !counts || c.mayBeCutPart(o)
	})
}

// mayBeCutPart reports whether a blob may be the end of a good part that is entering or leaving the image. A detector
// gives no box to such a sliver.
func (c *evaluation) mayBeCutPart(blob Object) bool {
	own := c.tool.Objects
	rules := []ObjectRule{{IgnoreBorder: own.IgnoreBorder, MaxLengthPx: own.MaxLengthPx, Ranges: own.Ranges}}
	for _, g := range c.recipe.Regions {
		if g.Each != nil && c.region != nil && g.Each.Of == c.region.Name {
			rules = append(rules, *g.Each)
		}
	}
	area := c.searchedArea()
	if c.region != nil {
		area = *c.region
	}
	// A blob is found in a reduced image, so it may end a little before the border.
	const reachShare = 0.005
	reach := max(borderReach, reachShare*max(c.regionBox().W(), c.regionBox().H()))
	sides := blob.sidesReached(area, c.facts, Point{X: reach, Y: reach})
	return sides != 0 && slices.ContainsFunc(rules, func(rule ObjectRule) bool {
		hasItsGrey := func(r ObjectRanges) bool {
			grey, isLimited := r.Limits[MeasureGreyLevel]
			return !isLimited || grey.Min <= blob.GreyLevel && blob.GreyLevel <= grey.Max
		}
		looksGood := len(rule.Ranges) == 0 || slices.ContainsFunc(rule.Ranges, hasItsGrey)
		return max(blob.Box.W(), blob.Box.H()) <= rule.MaxLengthPx && (sides&^rule.IgnoreBorder == 0 || looksGood)
	})
}

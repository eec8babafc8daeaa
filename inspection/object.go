package inspection

import (
	"cmp"
	"image"
	"maps"
	"math"
	"slices"
)

// MaxObjects is the highest value of ObjectRule.Max. Each object adds a sample to the inference queue and an entry to
// the result.
const MaxObjects = 256

// ClassObjectAtBorder is the defect class for an object that the camera sees only in part, and that is therefore not
// checked. It gives REVIEW.
const ClassObjectAtBorder = "object_at_border"

// ClassAmbiguousObject is the defect class for an object to which a detector has given boxes of different classes. It
// gives REVIEW.
const ClassAmbiguousObject = "ambiguous_object"

// The names of the values that are recorded for a region with an ObjectRule. See also ObjectsOfClass.
const (
	ValueObjects        = "objects"         // the number of objects, without the ignored ones
	ValueFailedObjects  = "failed_objects"  // the number of objects that did not pass
	ValueIgnoredObjects = "ignored_objects" // absent if the rule ignores no border
)

// ObjectsOfClass returns the name of the value that counts the objects of a class, such as "objects_screw".
func ObjectsOfClass(class string) string { return ValueObjects + "_" + class }

// Sides is a set of the sides of a region.
type Sides uint8

// The four sides.
const (
	SideLeft Sides = 1 << iota
	SideTop
	SideRight
	SideBottom
)

// ObjectRule makes a region stand for each object that the tool of another region finds. That other region is the
// finder. See ADR 0180.
type ObjectRule struct {
	Of string // Of is the name of the finder.
	// Min and Max limit the number of objects. With too few objects the frame fails. With too many, none is checked.
	Min, Max int
	// Classes lists the classes that a detector hands on. If it is empty, the detector hands on every class.
	Classes []string

	MarginPx float64 // MarginPx is added to each side of an object when it is cut out.
	// Size is the least size of a crop, which keeps small and large objects at one scale. It may be zero.
	Size    Size
	Upright bool // Upright turns each object so that its long axis is vertical.

	// IgnoreBorder has the sides at which a partly visible object is ignored, unless it is longer than MaxLengthPx.
	IgnoreBorder Sides
	MaxLengthPx  float64

	// Ranges describes the good objects. It is empty if the size of an object is not checked.
	Ranges []ObjectRanges
}

// Object is something that a finder has found. All coordinates are in pixels of the frame.
type Object struct {
	Box Box
	// Outline is the object's outer boundary, which may be concave. It is nil if the finder gives only upright boxes.
	Outline []Point
	// Angle is how far the object is turned from upright, in degrees, clockwise on the screen. It is 0 if the object
	// has no long axis.
	Angle float64
	// Class and Score are a detector's answer. An object from a count has no class, and the score 1.
	Class string
	Score float64
	// OtherClass is a second class that the detector has given to the same object. It is usually empty.
	OtherClass string
	// GreyLevel is the object's typical grey level, from 1 to 255, in the light for which the finder was set up. It is 0
	// if the finder does not measure it.
	GreyLevel float64
	// Silhouette is the area of the convex hull of what stands out within a taught detector's box, in square px. It is 0
	// for other finders, and if the background is not plain.
	Silhouette float64
	// Touches is true if the finder has separated the object from a neighbour that it touches.
	Touches bool

	// AtBorder is true if the object reaches the border of the image or of the finder's region. Ignored is true if the
	// ObjectRule ignores the object for that reason. Recipe.ObjectsOf sets both fields.
	AtBorder, Ignored bool
	// MayBeCut is true if a detector's box ends just before a side at which objects are ignored. Such an object is
	// checked, because the next frame may not show it whole either. Recipe.ObjectsOf sets this field too.
	MayBeCut bool
}

// Finder is a Checker without a model that can hand objects on to a region with an ObjectRule.
type Finder interface {
	// Objects returns the objects in the output of Checker.Run, including those that the region's border cuts. Whatever
	// the tool has seen and does not return here, Checker.Judge must report as a defect.
	Objects(output any) []Object
}

// ObjectResult is the result for one object of a region with an ObjectRule.
type ObjectResult struct {
	// Number counts the objects of the frame from 1, row by row. Defect.Object refers to it. The same number in
	// another frame is another object.
	Number int `json:"number"`
	Box    Box `json:"box"` // in frame pixels, without the margin
	// Class is a classifier's answer. For other models it is the class of the object's worst defect, or FinderClass if
	// the object has no defect.
	Class string `json:"class,omitempty"`
	// Score, Verdict and Values have the same meaning as in RegionResult.
	Score   float64 `json:"score"`
	Verdict Verdict `json:"verdict"`
	Values  []Value `json:"values,omitempty"`
	// FinderClass and FinderScore are Object.Class and Object.Score.
	FinderClass string  `json:"finder_class,omitempty"`
	FinderScore float64 `json:"finder_score,omitempty"`
	// ClassEvidence is nil unless a classifier has flagged the object.
	ClassEvidence *ClassEvidence `json:"class_evidence,omitempty"`
}

// Finds reports whether a region of the named tool is the finder of another region.
func (r *Recipe) Finds(tool string) bool {
	return slices.ContainsFunc(r.Regions, func(g Region) bool { return g.Each != nil && r.FinderOf(g).Tool == tool })
}

// FinderOf returns the finder of region g, which must have an ObjectRule.
func (r *Recipe) FinderOf(g Region) Region { return r.regionNamed(g.Each.Of) }

// WithObjectChecks returns the named tools together with the tools that check the objects which they find in a view.
func (r *Recipe) WithObjectChecks(view string, tools []string) []string {
	all := slices.Clone(tools)
	for _, g := range r.ToolRegions(view) {
		if g.Each != nil && slices.Contains(tools, r.FinderOf(g).Tool) && !slices.Contains(all, g.Tool) {
			all = append(all, g.Tool)
		}
	}
	return all
}

// HandsOn reports whether a detector's boxes of the given class become objects.
func (e *ObjectRule) HandsOn(class string) bool {
	return len(e.Classes) == 0 || slices.Contains(e.Classes, class)
}

// cutsLike reports whether two rules give the same crop of an object. Either may be nil.
func (e *ObjectRule) cutsLike(other *ObjectRule) bool {
	if e == nil || other == nil {
		return e == other
	}
	return e.Of == other.Of && e.MarginPx == other.MarginPx && e.Size == other.Size && e.Upright == other.Upright
}

// ObjectsOf returns the objects for which region g stands, row by row. The region must have an ObjectRule, and o
// must contain the frame's facts and the output of the finder. There may be more objects than ObjectRule.Max.
func (r *Recipe) ObjectsOf(g Region, o Observation) (objects []Object) {
	finder := r.FinderOf(g)
	output := o.Regions[finder.Name]
	if !output.Completed || o.Facts == nil {
		return nil
	}
	tool := r.Tools[finder.Tool]
	var foreground Foreground
	c := &evaluation{recipe: r, tool: tool, region: &finder, view: o.View, facts: o.Facts, scale: r.Scale(o.View)}
	if checker, finds := tool.Checker.(Finder); finds {
		objects = slices.Clone(checker.Objects(output.Output))
	} else {
		objects = c.detectedObjects(g.Each, output)
		foreground = c.foreground(output)
		finder = c.searchedArea()
	}
	for i := range objects {
		objects[i].markBorder(finder, o.Facts, output.InputPixel, g.Each.IgnoreBorder, g.Each.MaxLengthPx)
		c.measure(&objects[i], foreground)
	}
	sortIntoRows(objects)
	return objects
}

// markBorder sets the fields AtBorder, Ignored and MayBeCut for an object that was found in the given area. The argument
// inputPixel is Observation.InputPixel, and the last two arguments are as in ObjectRule.
func (o *Object) markBorder(area Region, facts *ImageFacts, inputPixel Point, ignored Sides, maxLengthPx float64) {
	reach := Point{X: max(borderReach, detectorReach*inputPixel.X), Y: max(borderReach, detectorReach*inputPixel.Y)}
	cut := o.sidesReached(area, facts, Point{X: borderReach, Y: borderReach})
	near := cut | o.sidesReached(area, facts, reach)
	onlyIgnoredSides := near&^ignored == 0
	o.AtBorder = cut != 0 || !onlyIgnoredSides
	o.Ignored = cut != 0 && onlyIgnoredSides && o.Extent() <= maxLengthPx
	o.MayBeCut = near != 0 && !o.AtBorder
}

// sortIntoRows sorts objects in reading order. An object continues the row of the next higher object if the two share
// half of their height, so that a row may be tilted. An object that lies below one of the row's objects starts a new row.
func sortIntoRows(objects []Object) {
	slices.SortStableFunc(objects, func(a, b Object) int { return cmp.Compare(a.Box.Y1+a.Box.Y2, b.Box.Y1+b.Box.Y2) })
	continuesRow := func(row []Object, b Box) bool {
		last := row[len(row)-1].Box
		isAbove := func(o Object) bool { return o.Box.X1 < b.X2 && b.X1 < o.Box.X2 && o.Box.Y2 <= b.centre().Y1 }
		return min(last.Y2, b.Y2)-max(last.Y1, b.Y1) >= min(last.H(), b.H())/2 && !slices.ContainsFunc(row, isAbove)
	}
	for len(objects) > 0 {
		n := 1
		for n < len(objects) && continuesRow(objects[:n], objects[n].Box) {
			n++
		}
		slices.SortStableFunc(objects[:n], func(a, b Object) int {
			return cmp.Compare(a.Box.X1+a.Box.X2, b.Box.X1+b.Box.X2)
		})
		objects = objects[n:]
	}
}

// corners returns the object's outline, or the corners of its box if the outline is unknown.
func (o Object) corners() Polygon {
	if len(o.Outline) == 0 {
		return o.Box.Polygon()
	}
	return o.Outline
}

// Extent returns the largest diameter of the object's outline, or else the longer side of its box, in pixels. It is what
// ObjectRule.MaxLengthPx limits.
func (o Object) Extent() float64 {
	length := max(o.Box.W(), o.Box.H())
	if len(o.Outline) == 0 {
		return length
	}
	hull := ConvexHull(o.Outline)
	for i, p := range hull {
		for _, q := range hull[:i] {
			length = max(length, math.Hypot(p.X-q.X, p.Y-q.Y))
		}
	}
	return length
}

const (
	// borderReach is the distance from a border, in pixels of the frame, within which an object counts as cut by that
	// border. It allows for an outline that has been simplified.
	borderReach = 2
	// detectorReach is the distance from a border, in pixels of a detector's input, within which an object may be cut.
	// A trained YOLO26n ended its boxes of cut bottles up to this far before the border.
	detectorReach = 4
)

// sidesReached returns the sides at which the object comes within `reach` of the border of the finder's region or of the
// image. A point on a slanted border belongs to the nearest side of the region's bounding box.
func (o Object) sidesReached(finder Region, facts *ImageFacts, reach Point) (sides Sides) {
	frame := Box{X2: float64(facts.Width), Y2: float64(facts.Height)}
	region := finder.Box()
	for _, p := range o.corners() {
		around := Box{X1: p.X - reach.X, Y1: p.Y - reach.Y, X2: p.X + reach.X, Y2: p.Y + reach.Y}
		if !frame.encloses(around) {
			sides |= frame.nearestSide(around)
		} else if around = facts.toTemplate(around); !finder.covers(around) {
			sides |= region.nearestSide(around)
		}
	}
	return sides
}

// nearestSide returns the side of b that is nearest to the box `inner`.
func (b Box) nearestSide(inner Box) Sides {
	distances := []float64{inner.X1 - b.X1, inner.Y1 - b.Y1, b.X2 - inner.X2, b.Y2 - inner.Y2}
	return SideLeft << max(slices.Index(distances, slices.Min(distances)), 0)
}

// CropOf returns the area that is cut out for an object, and the pose that maps this area to the frame. The pose is
// zero unless the object is turned upright. The area is never empty.
//
// The area may reach beyond the frame, so that the object stays in its centre. The exception is a detector's plain box
// without ObjectRule.Size, whose area is clipped to the frame, as is usual for the crops on which a model was trained.
func (e *ObjectRule) CropOf(o Object, frame Size) (area image.Rectangle, pose Pose) {
	b := o.Box
	if e.Upright && o.Angle != 0 {
		centre := b.centre()
		pose = Pose{X: centre.X1, Y: centre.Y1, Angle: o.Angle}
		b = o.corners().Map(pose.ToTemplate).Bounds()
	}
	b = Box{X1: b.X1 - e.MarginPx, Y1: b.Y1 - e.MarginPx, X2: b.X2 + e.MarginPx, Y2: b.Y2 + e.MarginPx}
	if e.Size == (Size{}) && len(o.Outline) == 0 {
		b = Placement{Width: frame.Width, Height: frame.Height}.Clip(b)
	}
	area = Region{Polygon: b.Polygon()}.Rect()
	size := image.Pt(max(area.Dx(), 1), max(area.Dy(), 1))
	if least := e.Size; least != (Size{}) {
		scale := max(1, float64(size.X)/float64(least.Width), float64(size.Y)/float64(least.Height))
		size = image.Pt(int(math.Round(scale*float64(least.Width))), int(math.Round(scale*float64(least.Height))))
	}
	origin := area.Min.Sub(size.Sub(area.Size()).Div(2))
	return image.Rectangle{Min: origin, Max: origin.Add(size)}, pose
}

// objectClasses returns the sorted classes whose objects are counted in every frame, even if there are none. These are
// the classes that the recipe names, either for the finder or for the tool of region g.
func (r *Recipe) objectClasses(g Region) []string {
	classes := slices.Clone(g.Each.Classes)
	if len(classes) == 0 {
		classes = slices.Collect(maps.Keys(r.Tools[r.FinderOf(g).Tool].Classes))
	}
	tool := r.Tools[g.Tool]
	for class, rule := range tool.Classes {
		if rule.Expect == nil {
			classes = append(classes, class)
		}
	}
	if tool.Classifier != nil {
		classes = append(classes, ClassUnsure)
		for _, class := range tool.Classifier.Classes {
			classes = append(classes, class.Name)
		}
	}
	slices.Sort(classes)
	return slices.DeleteFunc(slices.Compact(classes), func(class string) bool { return class == "*" })
}

// NumberNames returns the names of the numbers that are measured in region g, or nil if there are none.
func (r *Recipe) NumberNames(g Region) []string {
	if g.Each == nil {
		return r.Tool(g.Tool).NumberNames()
	}
	names := []string{ValueObjects, ValueFailedObjects}
	if g.Each.IgnoreBorder != 0 {
		names = append(names, ValueIgnoredObjects)
	}
	for _, class := range r.objectClasses(g) {
		names = append(names, ObjectsOfClass(class))
	}
	return names
}

// ForFinding returns a copy of the recipe that runs only the finder of region g. The copy can be prepared although the
// model of g does not exist yet. It decodes frames in colour, as a taught model does.
func (r *Recipe) ForFinding(g Region) *Recipe {
	finder := r.FinderOf(g)
	return r.onlyRegions(finder.Tool, finder.Name, func(other Region) bool { return other.Name == finder.Name })
}

// onlyRegions returns a copy of the recipe in which only the wanted regions of one tool are checked. The suffix tells
// the copy's digest from that of r.
func (r *Recipe) onlyRegions(name, suffix string, isWanted func(Region) bool) *Recipe {
	one := *r
	one.Digest += "/" + suffix
	one.Keep = KeepPolicy{}
	if name == "" {
		return &one
	}
	tool := r.Tools[name]
	tool.Colour = true
	one.Tools = map[string]Tool{name: tool}
	one.Regions = slices.DeleteFunc(
		slices.Clone(r.Regions),
		func(g Region) bool { return g.Tool != "" && !isWanted(g) },
	)
	return &one
}

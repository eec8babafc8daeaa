package teach

import (
	"context"
	"fmt"
	"image"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
)

const (
	// clumpArea is the multiple of the median area from which a blob counts as several objects that touch. Two objects
	// have twice the area of one, or somewhat less if they overlap.
	clumpArea = 1.5
	// cropStep rounds the size of the crops up, in px, so that one more image seldom changes all crops.
	cropStep = 8
)

// The reasons for which teaching leaves an object out.
var (
	objectAtBorder = inspection.Problem{Code: "TEACH_OBJECT_AT_BORDER", Text: "the object is cut off by the border"}
	objectTouches  = inspection.Problem{
		Code: "TEACH_OBJECT_TOUCHES",
		Text: "the object touches another one, or is much larger than the others",
	}
	objectUnmarked = inspection.Problem{
		Code: "TEACH_OBJECT_UNMARKED",
		Text: "the image is bad, and this object is not marked, so it is taught neither as good nor as bad",
	}
)

// ObjectFinder finds the objects of one region as inspection does. It is implemented by inference.ObjectFinder.
type ObjectFinder interface {
	Find(ctx context.Context, f inspection.Frame) ([]inspection.Object, inspection.Size, error)
	Close()
}

// objectRule returns the rule of the named region, or nil unless the region stands for each object.
func objectRule(r *inspection.Recipe, region string) *inspection.ObjectRule {
	for _, g := range r.Regions {
		if g.Name == region {
			return g.Each
		}
	}
	return nil
}

// findObjects runs the finders on those frames whose regions stand for each object, and stores what they find in
// t.Objects. This happens in the node, because a worker can run neither a count nor a detector.
func (s *Service) findObjects(
	ctx context.Context,
	t *worker.TrainTask,
	req Request,
	frames []worker.Frame,
	images worker.Source,
) error {
	if t.Objects == nil {
		t.Objects = map[string]worker.FoundObjects{}
	}
	for _, g := range t.For.Regions {
		own := slices.DeleteFunc(slices.Clone(frames), func(f worker.Frame) bool {
			_, known := t.Objects[f.Key()]
			return known || f.Region != g.Name
		})
		if g.Each == nil || len(own) == 0 {
			continue
		}
		finder, err := s.deps.NewObjectFinder(ctx, withVersions(t.For, req.Versions), g.Name)
		if err != nil {
			return fmt.Errorf("find the objects of region %s: %w", g.Name, err)
		}
		for i := 0; i < len(own) && err == nil; i++ {
			t.Objects[own[i].Key()], err = findIn(ctx, finder, own[i], g.Each.Max, images)
		}
		finder.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// findIn finds the objects of one frame. A fault of the image is no error, so that the other images are still taught.
func findIn(
	ctx context.Context,
	finder ObjectFinder,
	f worker.Frame,
	maxObjects int,
	images worker.Source,
) (found worker.FoundObjects, _ error) {
	im, err := images(ctx, string(f.ID))
	if err == nil {
		frame := inspection.Frame{Recipe: f.Recipe, View: f.View, Reference: f.Reference, Image: im}
		found.Objects, found.Frame, err = finder.Find(ctx, frame)
	}
	if isFaultOfImage(err) {
		return worker.FoundObjects{Problem: err.Error()}, nil
	}
	if inspection.CountObjects(found.Objects) > maxObjects {
		found = worker.FoundObjects{
			Problem: fmt.Sprintf("the image has more than the %d objects of each.max", maxObjects),
		}
	}
	return found, err
}

// withVersions returns a copy of a recipe whose tools are pinned to the given model versions.
func withVersions(r *inspection.Recipe, versions []inspection.ModelSelector) *inspection.Recipe {
	pinned := *r
	pinned.Tools = maps.Clone(r.Tools)
	for name, tool := range pinned.Tools {
		for _, v := range versions {
			if tool.Model == (inspection.ModelSelector{Name: v.Name}) {
				tool.Model = v
				pinned.Tools[name] = tool
			}
		}
	}
	return &pinned
}

// objectChoice decides which objects of a task's images are taught (ADR 0180).
type objectChoice struct {
	rules objectRules
	task  *worker.TrainTask
	req   Request
	// maxArea is the area, in square pixels, above which a blob counts as several objects.
	maxArea float64
	shown   []worker.ScreenedImage // shown lists the objects that are left out.
	leftOut omissions
	// isExplained has the indices of the images for which leftOut has a reason.
	isExplained map[int]bool
}

func (c *objectChoice) leaveOutImage(e worker.Example, why string) {
	c.leftOut.add(why, c.req.items[e.Image].Name())
	c.isExplained[e.Image] = true
}

// splitIntoObjects replaces each example whose region stands for each object with one example for each object that is
// to be taught. The result says what is left out.
func (s *Service) splitIntoObjects(
	ctx context.Context,
	rules objectRules,
	t *worker.TrainTask,
	req Request,
	images worker.Source,
) (*objectChoice, error) {
	var frames []worker.Frame
	for _, e := range t.New {
		frames = append(frames, e.Frame)
	}
	if err := s.findObjects(ctx, t, req, frames, images); err != nil {
		return nil, err
	}
	c := &objectChoice{rules: rules, task: t, req: req, leftOut: omissions{}, isExplained: map[int]bool{}}
	c.split()
	if len(t.New) == 0 {
		const remedy = "check on the product's page that the finder sees the objects, and lay them apart"
		return nil, withOmissions(refusal("no image shows an object that can be taught: %s", remedy), c.leftOut.notes())
	}
	return c, nil
}

func (c *objectChoice) split() {
	t := c.task
	c.measureGoodImages()
	var examples []worker.Example
	for _, e := range t.New {
		found, hasObjects := t.Objects[e.Key()]
		switch {
		case !hasObjects:
			examples = append(examples, e)
		case found.Problem != "":
			c.leaveOutImage(e, "of this problem ("+found.Problem+")")
		case len(found.Objects) == 0:
			c.leaveOutImage(e, "the finder sees no object in the image")
		default:
			examples = append(examples, c.examplesOf(e, found.Objects)...)
		}
	}
	t.New = examples
}

// measureGoodImages sets c.maxArea and the task's ExtraRuns from the whole objects of the ordinary images.
func (c *objectChoice) measureGoodImages() {
	t := c.task
	var areas []float64
	counts := map[string][]float64{}
	for _, e := range t.New {
		found := t.Objects[e.Key()]
		if len(found.Objects) == 0 || !c.rules.isTypical(e) {
			continue
		}
		whole := 0.0
		for _, o := range found.Objects {
			if !o.AtBorder {
				whole++
				areas = append(areas, inspection.Polygon(o.Outline).Area())
			}
		}
		counts[e.Region] = append(counts[e.Region], whole)
	}
	for _, inImages := range counts {
		sum := 0.0
		for _, n := range inImages {
			sum += n
		}
		t.ExtraRuns += max(int(math.Round(sum/float64(len(inImages))))-1, 0)
	}
	c.maxArea = c.rules.maxArea(areas)
}

// examplesOf returns the examples for the objects of one region of an image.
func (c *objectChoice) examplesOf(whole worker.Example, objects []inspection.Object) (examples []worker.Example) {
	t := c.task
	it := c.req.items[whole.Image]
	boxes := boxesOf(objects)
	isBad := c.rules.isBad(whole)
	marks := marksByObject(it.Boxes, objects)
	// A dry run saves nothing, and scores all objects of an unmarked image in order to suggest the bad one.
	isGuessed := t.DryRun && len(it.Boxes) == 0
	if isBad && len(marks) == 0 && !isGuessed {
		c.leaveOutImage(whole, "no object is marked in these bad images (click the bad objects on the teaching page, "+
			"or give their boxes in annotations.json)")
	}
	isWanted := c.rules.wantedObjects(c, whole, boxes)
	for i, o := range objects {
		e := whole
		e.Object = i + 1
		e.Origin.Object = models.CornersOf([]inspection.Box{o.Box})[0]
		defects, isMarked := marks[i]
		e.Origin.Defects = models.CornersOf(defects)
		switch {
		case !isBad && !isWanted(i):
		case o.AtBorder || o.MayBeCut:
			c.leaveOut(e, objectAtBorder)
		case isBad && !isMarked && !isGuessed:
			c.leaveOut(e, objectUnmarked)
		// A marked object is taught even if it touches another one, because the defect may be that two are stuck together.
		case !isBad && (o.Touches || inspection.Polygon(o.Outline).Area() > c.maxArea):
			c.leaveOut(e, objectTouches)
		default:
			t.Parts[e.Key()] = t.Parts[whole.Key()]
			examples = append(examples, e)
		}
	}
	return examples
}

// objectClass returns the labelled class of an example that shows an object of the image `it`.
func objectClass(t *worker.TrainTask, e worker.Example, it inspection.TestItem) inspection.SortClass {
	boxes := boxesOf(t.Objects[e.WholeRegion().Key()].Objects)
	label := testset.MatchLabels(testset.ObjectLabels(it, t.For, e.Region), boxes)[e.Object-1]
	return inspection.SortClass{Name: label.Name, Number: label.Number}
}

func boxesOf(objects []inspection.Object) (boxes []inspection.Box) {
	for _, o := range objects {
		boxes = append(boxes, o.Box)
	}
	return boxes
}

// clearedObjects returns the boxes of the objects in which operators have dismissed a false call. If the result has
// expired, only an earlier version that has learned these objects still knows them.
func (c choice) clearedObjects(it inspection.TestItem, region string) (boxes []inspection.Box) {
	result, known := c.labels.results[it.Result]
	if !known {
		return c.learnedObjects[it.Result]
	}
	for _, d := range truth.Defects(&result) {
		if d.Decision != inspection.FalseCall || d.Region != region || d.Object == 0 {
			continue
		}
		for _, g := range result.Judgements[d.Judgement].Regions {
			if g.Name == region {
				boxes = append(boxes, g.OfObject(d.Object).Box)
			}
		}
	}
	return boxes
}

func (c *objectChoice) leaveOut(e worker.Example, why inspection.Problem) {
	if c.task.Classes != nil { // The report on a classifier has no list of images.
		c.leftOut.add(why.Text, e.Key())
	}
	c.shown = append(c.shown, worker.ScreenedImage{
		Name:      e.Key(),
		Image:     e.Image,
		Object:    e.Origin.ObjectBox(),
		Defective: e.Origin.Defective(),
		Warnings:  []worker.ImageWarning{worker.WarnUnusable},
		Detail:    why.Text,
		Guard:     why.Code,
	})
}

// marksByObject returns an entry for each marked object, by its index. The entry lists the boxes of the object's
// defects, and is empty if the object is marked as a whole. A mark that may mean several objects, or none, is dropped,
// so that no good object is taught as bad.
func marksByObject(marks []inspection.Box, objects []inspection.Object) map[int][]inspection.Box {
	boxes := boxesOf(objects)
	byObject := map[int][]inspection.Box{}
	for _, mark := range marks {
		if at := testset.ObjectAt(boxes, mark); at >= 0 {
			if _, isMarked := byObject[at]; !isMarked {
				byObject[at] = nil
			}
			continue
		}
		centre := inspection.Point{X: (mark.X1 + mark.X2) / 2, Y: (mark.Y1 + mark.Y2) / 2}
		var around, inside []int
		for i, o := range objects {
			// A much larger mark, such as that of a wrong number of objects, does not mean the object in its middle.
			if mark.W()*mark.H() > 4*o.Box.W()*o.Box.H() || !inspection.BoxArea(o.Box).Contains(centre) {
				continue
			}
			around = append(around, i)
			if len(o.Outline) > 0 && (inspection.Area{Polygon: o.Outline}).Contains(centre) {
				inside = append(inside, i)
			}
		}
		if len(around) > 1 { // The boxes of slanted objects overlap, and only their outlines tell them apart.
			around = inside
		}
		if len(around) == 1 {
			byObject[around[0]] = append(byObject[around[0]], mark)
		}
	}
	return byObject
}

// fitCrops gives t a copy of its recipe in which the crops of objects have room for every good object, and returns
// their size. The result is zero if t has no objects.
//
// A size that the recipe states is never reduced. Teaching again does not enlarge it either, because the reduced images
// of known defects contain only the crops of that size.
func fitCrops(rules objectRules, t *worker.TrainTask, req Request) (size inspection.Size) {
	for _, e := range t.New {
		if e.Object == 0 || !rules.isTypical(e) {
			continue
		}
		rule := *objectRule(t.For, e.Region)
		stated := rule.Size
		rule.Size = inspection.Size{}
		crop, _ := rule.CropOf(t.ObjectOf(e.Frame))
		needed := crop.Size().Add(image.Pt(cropStep-1, cropStep-1)).Div(cropStep).Mul(cropStep)
		if crop.Dx() <= stated.Width && crop.Dy() <= stated.Height || req.Base != nil && stated.Width > 0 {
			needed = image.Point{}
		}
		size.Width = max(size.Width, stated.Width, needed.X)
		size.Height = max(size.Height, stated.Height, needed.Y)
	}
	if size.Width == 0 {
		return size
	}
	fitted := *t.For
	fitted.Regions = slices.Clone(fitted.Regions)
	for i, g := range fitted.Regions {
		if g.Each != nil && fitted.Tool(g.Tool).Model.Name == t.Model {
			fitted.Regions[i].Each = new(*g.Each)
			fitted.Regions[i].Each.Size = size
		}
	}
	t.For = &fitted
	t.Recipes[fitted.Name] = t.For
	return size
}

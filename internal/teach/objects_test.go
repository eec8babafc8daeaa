package teach

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/worker"
)

func objectAt(x, width, height float64) inspection.Object {
	box := inspection.Box{X1: x, Y1: 100, X2: x + width, Y2: 100 + height}
	return inspection.Object{Box: box, Outline: box.Polygon()}
}

// chooseObjects splits images into examples. The map has each image's objects, by the item's ID.
func chooseObjects(items []inspection.TestItem, objects map[string][]inspection.Object, dryRun bool) *objectChoice {
	r := &inspection.Recipe{
		Name:    "nuts",
		Tools:   map[string]inspection.Tool{"surface": {Model: inspection.ModelSelector{Name: "nuts"}}},
		Regions: []inspection.Region{{Name: "nut", Tool: "surface", Each: &inspection.ObjectRule{MarginPx: 5}}},
	}
	task := &worker.TrainTask{Model: "nuts", For: r, Objects: map[string]worker.FoundObjects{}}
	task.DryRun = dryRun
	task.Recipes = map[string]*inspection.Recipe{r.Name: r}
	req := Request{items: items}
	(&Service{}).addExamples(task, req)
	for id, found := range objects {
		task.Objects[id+"/nut"] = worker.FoundObjects{Objects: found, Frame: inspection.Size{Width: 999, Height: 999}}
	}
	c := &objectChoice{rules: surface{}, task: task, req: req, leftOut: omissions{}, isExplained: map[int]bool{}}
	c.split()
	return c
}

func (c *objectChoice) String() string {
	var words []string
	for _, e := range c.task.New {
		label := "good"
		if e.Origin.Defective() {
			label = fmt.Sprint("bad:", len(e.Origin.Defects))
		}
		words = append(words, fmt.Sprintf("%s%d=%s", e.ID, e.Object, label))
	}
	for _, im := range c.shown {
		name := strings.Replace(im.Name, "/nut#", "", 1)
		words = append(words, name+"="+strings.TrimPrefix(string(im.Guard), "TEACH_OBJECT_"))
	}
	return strings.Join(words, " ")
}

func TestOnlyWholeSingleObjectsAreTaughtAsGood(t *testing.T) {
	cut := objectAt(0, 80, 20)
	cut.AtBorder = true
	separated := objectAt(500, 40, 40)
	separated.Touches = true
	c := chooseObjects(
		[]inspection.TestItem{{ID: "a", Kind: inspection.TestGood}, {ID: "b", Kind: inspection.TestGood}},
		map[string][]inspection.Object{
			"a": {cut, objectAt(100, 40, 40), objectAt(200, 42, 38), objectAt(300, 40, 40)},
			"b": {objectAt(100, 40, 44), objectAt(200, 80, 40), separated},
		}, false)
	if got, want := c.String(), "a2=good a3=good a4=good b1=good a1=AT_BORDER b2=TOUCHES b3=TOUCHES"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	task := c.task
	if p := task.Parts; p["a/nut#2"] != p["a/nut#4"] || p["a/nut#2"] == p["b/nut#1"] || task.ExtraRuns != 2 {
		t.Errorf("got the parts %v and %d extra runs, want one part of three objects for each image", p, task.ExtraRuns)
	}
	// The objects that are left out must enlarge neither the crops nor the length up to which objects are ignored.
	size := fitCrops(surface{}, task, Request{})
	sizes := measureObjects(*task, size, func(int) bool { return true })
	length := sizes.MaxLength
	if len(sizes.Ranges) != 1 || sizes.Ranges[0].Limits[inspection.MeasureArea].Max > 1.2*42*42+1 {
		t.Errorf("got the ranges %v, want one that excludes the objects that are left out", sizes.Ranges)
	}
	if size != (inspection.Size{Width: 56, Height: 56}) || task.For.Regions[0].Each.Size != size || length != 63 {
		t.Errorf("got crops of %v and the length %g, want 56 x 56 and 63", size, length)
	}
}

func TestOnlyMarkedObjectsAreTaughtAsBad(t *testing.T) {
	plain := []inspection.Object{objectAt(100, 40, 40), objectAt(200, 40, 40)}
	// The boxes of these two slanted objects overlap from x = 130 to 160.
	slanted := []inspection.Object{objectAt(100, 60, 60), objectAt(130, 60, 60)}
	for i, x := range []float64{100, 130} {
		slanted[i].Outline = []inspection.Point{
			{X: x, Y: 100},
			{X: x + 10, Y: 100},
			{X: x + 60, Y: 160},
			{X: x + 50, Y: 160},
		}
	}
	spot := func(x, y float64) []inspection.Box {
		return []inspection.Box{{X1: x - 2, Y1: y - 2, X2: x + 2, Y2: y + 2}}
	}
	for name, tc := range map[string]struct {
		objects []inspection.Object
		marks   []inspection.Box
		dryRun  bool
		want    string
	}{
		"a whole object":      {plain, []inspection.Box{plain[1].Box}, false, "x2=bad:0 x1=UNMARKED"},
		"a spot":              {plain, spot(110, 110), false, "x1=bad:1 x2=UNMARKED"},
		"a spot on the belt":  {plain, spot(170, 110), false, "x1=UNMARKED x2=UNMARKED"},
		"the whole region":    {plain, []inspection.Box{{X2: 240, Y2: 240}}, false, "x1=UNMARKED x2=UNMARKED"},
		"no mark":             {plain, nil, false, "x1=UNMARKED x2=UNMARKED"},
		"no mark, one object": {plain[:1], nil, false, "x1=UNMARKED"},
		"no mark, dry run":    {plain, nil, true, "x1=bad:0 x2=bad:0"},
		"within two boxes":    {slanted, spot(140, 106), false, "x2=bad:1 x1=UNMARKED"},
		"between two objects": {slanted, spot(145, 130), false, "x1=UNMARKED x2=UNMARKED"},
	} {
		item := inspection.TestItem{ID: "x", Kind: inspection.TestDefect, Boxes: tc.marks}
		c := chooseObjects([]inspection.TestItem{item}, map[string][]inspection.Object{"x": tc.objects}, tc.dryRun)
		if got := c.String(); got != tc.want {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
		if notes := fmt.Sprint(c.leftOut.notes()); strings.Contains(notes, "click the bad") != (len(c.task.New) == 0) {
			t.Errorf("%s: got the notes %s, want a remedy exactly if nothing is taught", name, notes)
		}
	}
}

func TestRangesLeaveRoomForFurtherGoodObjects(t *testing.T) {
	wheel := objectAt(0, 60, 80)
	wheel.GreyLevel = 200
	const want = "map[object_area:{4000 5760} object_grey_level:{153 255} object_length:{83 120} object_solidity:{0.97 1}]"
	if got := fmt.Sprint(limitsOf([]inspection.Object{wheel})); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	// These are the plain boxes of one rod at two angles. Its box is far smaller when the rod happens to lie level.
	turning := []inspection.Object{{Box: inspection.Box{X2: 96, Y2: 28}}, {Box: inspection.Box{X2: 80, Y2: 60}}}
	if got, want := fmt.Sprint(limitsOf(turning)), "map[object_area:{0 5760} object_length:{83 120}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

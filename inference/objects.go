package inference

import (
	"context"
	"fmt"
	"image"
	"math"
	"slices"
	"sync"

	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// objectSet contains the objects for which one region stands in one frame. See ADR 0180.
type objectSet struct {
	region  inspection.Region
	found   bool // found is true if the finder has finished.
	objects []inspection.Object
	// tasks[i] checks objects[i]. It is nil for an object at the border, and for all objects if there are too many.
	tasks []*regionTask
}

// objectCrop says which object a regionTask cuts out, and how.
type objectCrop struct {
	set   *objectSet
	index int
	rule  *inspection.ObjectRule // rule is the region's rule, with any room that the model's own cropping needs.
	pose  inspection.Pose        // pose maps regionTask.area to the frame.
}

// runObjects checks the objects that the frame's finders have found. The crops of all objects are planned like regions,
// so those with the same model share batches.
func (f *toolFrame) runObjects(ctx context.Context) {
	seen := inspection.Observation{View: f.opts.Source.View, Facts: &f.facts, Regions: f.finderOutputs()}
	var tasks []*regionTask
	for _, set := range f.objectSets {
		set.found = seen.Regions[set.region.Each.Of].Completed
		set.objects = f.in.recipe.ObjectsOf(set.region, seen)
		own := f.planObjects(set)
		if set.found && f.trial == nil {
			f.in.objectLoads.observe(set.region.Name, own)
		}
		tasks = append(tasks, own...)
	}
	groups := groupTasks(tasks, f.opts)
	release := f.in.reserveGroups(groups)
	defer release()
	f.regions = append(f.regions, tasks...)
	f.groups = append(f.groups, groups...)
	f.runGroups(ctx, groups)
}

// finderOutputs returns the output of each finder that has finished, by the name of its region.
func (f *toolFrame) finderOutputs() map[string]inspection.Observation {
	outputs := map[string]inspection.Observation{}
	for _, t := range f.regions {
		finds := func(set *objectSet) bool { return set.region.Each.Of == t.region.Name }
		if t.err == nil && slices.ContainsFunc(f.objectSets, finds) {
			outputs[t.region.Name] = t.output
		}
	}
	return outputs
}

// planObjects creates and returns the tasks for a set's objects. The rule's limit bounds the work and the memory that a
// frame can take.
func (f *toolFrame) planObjects(set *objectSet) (tasks []*regionTask) {
	set.tasks = make([]*regionTask, len(set.objects))
	if inspection.CountObjects(set.objects) > set.region.Each.Max {
		return nil
	}
	model := f.in.tools[set.region.Tool]
	frame := inspection.Size{Width: f.facts.Width, Height: f.facts.Height}
	for i, o := range set.objects {
		if o.AtBorder {
			continue
		}
		rule := withRoomForRim(set.region.Each, o, frame, &model.Source.Manifest)
		area, pose := rule.CropOf(o, frame)
		window := locate.ObjectWindow(area, pose).Intersect(image.Rect(0, 0, f.facts.Width, f.facts.Height))
		set.tasks[i] = &regionTask{
			region: set.region,
			area:   area,
			model:  model,
			object: &objectCrop{set: set, index: i, rule: rule, pose: pose},
			beyond: []image.Rectangle{window},
		}
		tasks = append(tasks, set.tasks[i])
	}
	return tasks
}

// withRoomForRim returns a rule whose crop of object o is so large that the object lies within what the model inspects.
// That is the given rule, unless the model's graph cuts a rim off its input.
func withRoomForRim(
	rule *inspection.ObjectRule, o inspection.Object, frame inspection.Size, m *models.Manifest,
) *inspection.ObjectRule {
	across, down := inspectedShare(m)
	if across == 1 && down == 1 {
		return rule
	}
	area, _ := rule.CropOf(o, frame)
	wider := *rule
	wider.Size.Width = int(math.Ceil(float64(area.Dx()) / across))
	wider.Size.Height = int(math.Ceil(float64(area.Dy()) / down))
	return &wider
}

// inspectedShare returns the shares of the width and of the height of a model's input that its graph inspects around
// the input's centre.
func inspectedShare(m *models.Manifest) (across, down float64) {
	area := m.MapArea()
	w, h := float64(m.Inputs[0].Width), float64(m.Inputs[0].Height)
	return 1 - 2*max(area.X1, w-area.X2)/w, 1 - 2*max(area.Y1, h-area.Y2)/h
}

// observation returns the set's objects with their models' outputs, for the recipe to judge.
func (set *objectSet) observation() inspection.Observation {
	o := inspection.Observation{Completed: set.found, Objects: set.objects}
	for _, t := range set.tasks {
		var output inspection.Observation
		if t != nil {
			output, _ = t.observation() // toolFrame.judge collects the errors of all tasks.
		}
		o.OfObjects = append(o.OfObjects, output)
	}
	return o
}

// taskOf returns the task of the object that has the given ObjectResult.Number, or nil if the object was not checked.
func (set *objectSet) taskOf(number int) *regionTask {
	for i, o := range set.objects {
		if !o.Ignored {
			number--
		}
		if number == 0 {
			return set.tasks[i]
		}
	}
	return nil
}

// objectLoads remembers how many objects the frames of a recipe have had, because a forecast is needed before a frame
// has been searched. It is safe for concurrent use.
type objectLoads struct {
	mu       sync.Mutex
	byRegion map[string]objectLoad
}

// objectLoad is a moving average over the frames of one region.
type objectLoad struct {
	objects float64
	crop    image.Rectangle // crop is the area of a recent object.
}

func (l *objectLoads) observe(region string, tasks []*regionTask) {
	const weight = 0.25
	l.mu.Lock()
	defer l.mu.Unlock()
	load, known := l.byRegion[region]
	if !known {
		load.objects = float64(len(tasks))
	}
	load.objects += weight * (float64(len(tasks)) - load.objects)
	if len(tasks) > 0 {
		load.crop = tasks[len(tasks)/2].area
	}
	if l.byRegion == nil {
		l.byRegion = map[string]objectLoad{}
	}
	l.byRegion[region] = load
}

// expectedObjects returns stand-ins for the tasks that the next frame will probably have. They must not be run.
func (in *instance) expectedObjects(sets []*objectSet) (tasks []*regionTask) {
	for _, set := range sets {
		in.objectLoads.mu.Lock()
		load := in.objectLoads.byRegion[set.region.Name]
		in.objectLoads.mu.Unlock()
		t := &regionTask{region: set.region, area: load.crop, model: in.tools[set.region.Tool]}
		tasks = append(tasks, slices.Repeat([]*regionTask{t}, int(load.objects+0.5))...)
	}
	return tasks
}

// checkObjectModels checks that the models suit their roles in the recipe's regions with an ObjectRule. The slice
// `sources` contains the recipe's models, in the order of Recipe.Models.
func checkObjectModels(r *inspection.Recipe, sources []*models.Model) (errs []error) {
	for _, g := range r.Regions {
		if g.Each == nil {
			continue
		}
		fail := func(format string, args ...any) {
			errs = append(
				errs,
				fmt.Errorf("%w: region %s: %s", inspection.ErrInvalid, g.Name, fmt.Sprintf(format, args...)),
			)
		}
		check := sources[slices.Index(r.Models(), r.Tools[g.Tool].Model)]
		for _, in := range check.Manifest.Inputs {
			if in.NeedsReference() || in.Resize == models.ResizeNone {
				fail("model %s needs a template or a fixed image size, and objects have neither: name another model",
					check.Ref.Label())
				break
			}
		}
		const leastShare = 0.25
		if across, down := inspectedShare(&check.Manifest); min(across, down) < leastShare {
			fail("model %s inspects too little of its input to see a whole object: export it without its crop",
				check.Ref.Label())
		}
		at := slices.Index(r.Models(), r.Tools[r.FinderOf(g).Tool].Model)
		if at < 0 {
			continue
		}
		finder := sources[at]
		if finder.Manifest.Task == models.TaskClassify {
			fail("model %s is a classifier, and finds no objects: name a detector", finder.Ref.Label())
		}
		if m := &finder.Manifest; g.Each.Upright && !m.Output.Rotated && m.Task != models.TaskSegment {
			fail("each.upright: model %s gives neither rotated boxes nor masks, so its objects have no angle: "+
				"remove the key", finder.Ref.Label())
		}
		for _, class := range g.Each.Classes {
			if !slices.Contains(finder.Manifest.Labels, class) {
				fail("each.classes: model %s has no label %q: correct it", finder.Ref.Label(), class)
			}
		}
	}
	return errs
}

// ObjectFinder finds the objects for which a region stands, exactly as inspection does, but without checking them. It
// is for teaching, and works beside a running line. locate.Cutter.ObjectCrops cuts the objects out. An ObjectFinder is
// safe for concurrent use.
type ObjectFinder struct {
	*Observer
	recipe *inspection.Recipe
	region inspection.Region
}

// NewObjectFinder prepares the finder of the named region. The region's own model need not exist. The error wraps
// inspection.ErrInvalid if the region has no ObjectRule, and is otherwise that of Engine.Prepare. The caller must close
// the result.
func NewObjectFinder(
	ctx context.Context, engine FinderEngine, r *inspection.Recipe, region string,
) (_ *ObjectFinder, err error) {
	at := slices.IndexFunc(r.Regions, func(g inspection.Region) bool { return g.Name == region && g.Each != nil })
	if at < 0 {
		return nil, fmt.Errorf(
			"%w: recipe %s has no region %s with the key each",
			inspection.ErrInvalid,
			r.Name,
			region,
		)
	}
	f := &ObjectFinder{recipe: r, region: r.Regions[at]}
	if f.Observer, err = NewObserver(ctx, engine, r.ForFinding(f.region)); err != nil {
		return nil, err
	}
	return f, nil
}

// Find returns the objects of a frame as Recipe.ObjectsOf does, and the size of the frame. It returns the errors of
// Engine.Inspect. If the finder could not search the frame, as for a wrong image size, the error wraps
// inspection.ErrNotLocated.
func (f *ObjectFinder) Find(ctx context.Context, frame inspection.Frame) ([]inspection.Object, inspection.Size, error) {
	o, j, err := f.Observe(ctx, frame)
	if err != nil {
		return nil, inspection.Size{}, err
	}
	if len(j.Regions) == 0 || j.Regions[0].Verdict == inspection.Undetermined {
		return nil, inspection.Size{}, fmt.Errorf("%w: %s", inspection.ErrNotLocated, j.Detail)
	}
	return f.recipe.ObjectsOf(f.region, o), inspection.Size{Width: j.Facts.Width, Height: j.Facts.Height}, nil
}

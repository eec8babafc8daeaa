package inference

import (
	"cmp"
	"context"
	"errors"
	"image"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inspection"
)

// toolFrame is a frame whose regions are inspected separately, each by a tool such as a model or a barcode reader. One
// worker first decodes the frame and locates the part. Each region then runs as its own task.
// The frame is reference counted, because workers may still use it after the caller has returned.
type toolFrame struct {
	engine    *Engine
	in        *instance
	reference *reference
	opts      batch.Options
	// image is the frame's image as received. The toolFrame keeps a reference to its buffer.
	image     inspection.Image
	optics    inspection.Optics
	pixels    *imaging.Image
	reduction reduction
	// trial collects each tool's input and output when a user is trying out a recipe. It is nil in production.
	trial *inspection.Trial
	// refs is the frame's reference count. The caller and each unfinished task own one reference.
	refs atomic.Int64

	// regions and groups start with the regions that have a fixed place. The objects follow once they have been found.
	regions    []*regionTask
	groups     []*toolGroup
	objectSets []*objectSet

	facts inspection.ImageFacts
	// pose is the part's position and angle. It converts the recipe's coordinates to frame coordinates.
	pose       inspection.Pose
	foreground *locate.Foreground // foreground is nil unless the recipe paints the background.
	notLocated error
	// misshapen is set if the part has a wrong shape, for example a wrong length. Such a part cannot pass.
	misshapen error
	timings   inspection.Timings // time spent decoding and locating
}

// toolGroup contains the regions that use the same model. Regions without a model are grouped by tool.
type toolGroup struct {
	model      *loadedModel
	regions    []*regionTask
	opts       batch.Options // scheduling options for the first region
	dispatcher *device.Dispatcher
}

// planTools creates a task for each region of the view that has a fixed place, and an empty objectSet for each other.
func planTools(in *instance, view string) (regions []*regionTask, sets []*objectSet) {
	for _, g := range in.recipe.ToolRegions(view) {
		if g.Each != nil {
			sets = append(sets, &objectSet{region: g})
		} else {
			regions = append(regions, &regionTask{region: g, area: g.Rect(), model: in.tools[g.Tool]})
		}
	}
	return regions, sets
}

// groupTasks groups a frame's tasks by model or tool.
func groupTasks(tasks []*regionTask, frame batch.Options) (groups []*toolGroup) {
	for _, t := range tasks {
		g := &t.region
		at := slices.IndexFunc(groups, func(other *toolGroup) bool {
			return other.model == t.model && (t.model != nil || other.opts.Source.Tool == g.Tool)
		})
		if at < 0 {
			at = len(groups)
			opts := frame.OfFrame()
			opts.Source = frame.Source
			opts.Source.Format = inspection.FormatRaw
			opts.Source.Tool = g.Tool
			opts.Trial = frame.Trial
			groups = append(groups, &toolGroup{model: t.model, opts: opts})
		}
		groups[at].regions = append(groups[at].regions, t)
	}
	for _, g := range groups {
		g.opts.Following = len(g.regions) - 1
		for _, t := range g.regions {
			g.opts.Bytes += t.bytes() / len(g.regions)
		}
	}
	return groups
}

// forecastTools estimates how long a recipe with tools would take for one frame. It adds up the time for decoding and
// for each group of regions. The result is zero until every model in the recipe has been timed.
func (e *Engine) forecastTools(in *instance, opts batch.Options) inspection.Forecast {
	total := e.devices.CPU().Forecast(batch.NoModel, opts, batch.Reservation{})
	regions, sets := planTools(in, opts.Source.View)
	for _, g := range append(groupTasks(regions, opts), groupTasks(in.expectedObjects(sets), opts)...) {
		var f inspection.Forecast
		if following := g.opts.ReservationOf(g.opts.Following); g.model == nil {
			f = e.devices.CPU().Forecast(batch.NoModel, g.opts, following)
		} else {
			f = in.forecast(g.model, g.opts, following)
		}
		if !f.Known() {
			return f
		}
		total.Wait = max(total.Wait, f.Wait)
		total.Takes += f.Takes
		total.Each += f.Each
		total = total.WithGuestLimitOf(f)
	}
	return total
}

// inspectTools judges a frame by running the recipe's tools on their regions. It takes over the caller's reference to
// `in`, the loaded recipe, and releases it when done.
func (e *Engine) inspectTools(
	ctx context.Context,
	job *inspection.Job,
	opts batch.Options,
	in *instance,
	ref *reference,
	reduction reduction,
) (inspection.Judgement, error) {
	enqueued := time.Now()
	f := &toolFrame{engine: e, in: in, reference: ref, opts: opts, image: job.Frame.Image}
	f.reduction = reduction
	if job.Trial != DiscardTrial {
		f.trial = job.Trial
	}
	f.optics = job.Frame.Optics()
	f.regions, f.objectSets = planTools(in, f.opts.Source.View)
	f.groups = groupTasks(f.regions, f.opts)
	for _, g := range f.groups {
		g.opts.Continues = len(f.objectSets) > 0
	}
	endReservations := in.reserveGroups(f.groups)
	defer endReservations()
	if err := e.tileSlots.Acquire(ctx, f.opts, f.latestAdmission); err != nil {
		e.metrics.batches.CountRejection(job.Priority, err)
		e.releaseInstance(in)
		return inspection.Judgement{}, err
	}
	admitted := time.Now()
	f.image.Data.Ref()
	f.pixels = e.frameImages.get()
	f.refs.Store(1)
	defer f.release()

	f.refs.Add(1)
	locating := &locateTask{frame: f, enqueued: enqueued}
	if err := e.devices.CPUFor(opts).Do(ctx, batch.NoModel, f.locateOptions(), locating); err != nil {
		return inspection.Judgement{}, err
	}
	if f.notLocated == nil {
		f.runGroups(ctx, f.groups)
		if len(f.objectSets) > 0 && ctx.Err() == nil {
			f.runObjects(ctx)
		}
	}
	// After a cancellation, return without reading the results, because workers may still be writing them.
	if err := ctx.Err(); err != nil {
		return inspection.Judgement{}, err
	}
	if err := f.checkKept(); err != nil {
		return inspection.Judgement{}, err
	}
	j, err := f.judge(job)
	if !wasRefused(&j, err) {
		e.tileSlots.Observe(opts, time.Since(admitted))
	}
	return j, err
}

// reserveGroups chooses a device for each model, and reserves time on that device for the model's regions. The returned
// function cancels the reservations.
func (in *instance) reserveGroups(groups []*toolGroup) (release func()) {
	var releases []func()
	for _, g := range groups {
		if g.model != nil {
			g.dispatcher = in.dispatch(g.model, g.opts, g.opts.ReservationOf(g.opts.Following))
			g.opts.Reservation, release = g.dispatcher.Reserve(g.opts.ReservationOf(len(g.regions)))
			releases = append(releases, release)
		}
	}
	return func() {
		for _, end := range releases {
			end()
		}
	}
}

// locateOptions returns the scheduling options for decoding the frame and finding the part. This step gets an earlier
// deadline than the frame, to leave enough time for the slowest model.
func (f *toolFrame) locateOptions() batch.Options {
	opts := f.opts
	opts.Continues = true
	for _, g := range f.groups {
		if g.dispatcher == nil {
			continue
		}
		if last, ok := g.dispatcher.LatestAdmission(g.opts); ok && last.Before(opts.Deadline) {
			opts.Deadline = last
		}
	}
	return opts
}

func (f *toolFrame) latestAdmission() (time.Time, bool) {
	return f.engine.devices.CPU().LatestAdmission(batch.NoModel, f.locateOptions())
}

// runGroups runs the tools on all regions that may be visible in the frame, and sets err on each region that did not
// finish.
func (f *toolFrame) runGroups(ctx context.Context, groups []*toolGroup) {
	var wg sync.WaitGroup
	for _, g := range groups {
		visible := slices.DeleteFunc(slices.Clone(g.regions), func(t *regionTask) bool { return !f.mayShow(t.area) })
		wg.Go(func() {
			if err := inspection.CatchPanic(func() error { return f.runGroup(ctx, g, visible) }); err != nil {
				for _, t := range visible {
					t.err = cmp.Or(t.err, err)
				}
			}
		})
	}
	wg.Wait()
}

// mayShow reports whether the area is small enough that it could lie within the frame. This rough check only prevents
// huge allocations. The exact check comes when the frame is judged.
func (f *toolFrame) mayShow(area image.Rectangle) bool {
	const rounding = 4 // margin for rounding, in pixels
	return area.Dx()*area.Dy() <= 4*(f.facts.Width+rounding)*(f.facts.Height+rounding)
}

// runGroup inspects regions that share a model or tool, in chunks large enough to keep the device busy. Errors are
// stored in each region's task. If a region fails before the last chunk, runGroup also stops early and returns that
// error.
func (f *toolFrame) runGroup(ctx context.Context, g *toolGroup, regions []*regionTask) error {
	atOnce := 2 * f.engine.threads
	if g.dispatcher != nil {
		atOnce = f.engine.threads * max(g.dispatcher.LargestBatch(), 2)
	}
	following := len(regions)
	for chunk := range slices.Chunk(regions, max(atOnce, minRegionsAtOnce)) {
		tasks := make([]batch.Queued, len(chunk))
		for i, t := range chunk {
			following--
			t.frame = f
			t.dispatcher = g.dispatcher
			tasks[i] = batch.Queued{Task: t, Options: g.opts}
			tasks[i].Options.Following = following
			tasks[i].Options.Bytes = t.bytes()
		}
		f.refs.Add(int64(len(tasks)))
		if g.dispatcher == nil {
			f.engine.devices.CPUFor(g.opts).DoAll(ctx, batch.NoModel, tasks)
		} else {
			g.dispatcher.DoAll(ctx, tasks)
		}
		var failed error
		for i, t := range chunk {
			if t.err = tasks[i].Err; !errors.Is(t.err, inspection.ErrNotLocated) {
				failed = cmp.Or(failed, t.err)
			}
		}
		if failed != nil && following > 0 {
			return failed
		}
	}
	return nil
}

// minRegionsAtOnce is a lower bound on runGroup's chunk size. It ensures that all regions of a typical part are queued
// at once, even on a node with few threads.
const minRegionsAtOnce = 16

// judge turns the tools' results into a verdict. A FAIL from any tool always stands. Otherwise, if a tool did not
// finish, the frame gets the recipe's fallback verdict for errors.
func (f *toolFrame) judge(job *inspection.Job) (inspection.Judgement, error) {
	start := time.Now()
	// Copy the facts, because a pointer into f would keep the whole frame from being garbage collected.
	facts := f.facts
	facts.Repeated = job.Repeated
	o := inspection.Observation{
		Completed:  true,
		View:       job.Frame.View,
		Facts:      &facts,
		Compared:   f.in.usesReference,
		NotLocated: f.notLocated,
		Misshapen:  f.misshapen,
		Stated:     job.Frame.Identity(),
		Marking:    inspection.Marking{Time: job.Frame.LocalTime, Expiry: job.Frame.Expiry},
		Regions:    make(map[string]inspection.Observation, len(f.regions)),
	}
	timings := f.timings
	var unfinished error
	for _, t := range f.regions {
		output, err := t.observation()
		o.Regions[t.region.Name] = output
		unfinished = cmp.Or(unfinished, err)
		timings.ComputeInput += t.timings.ComputeInput
		timings.ComputeOutput += t.timings.ComputeOutput
	}
	for _, set := range f.objectSets {
		o.Regions[set.region.Name] = set.observation()
	}
	timings.ComputeInfer = f.inferenceTime()
	ruling := job.Recipe.Judge(o)
	if unfinished != nil && ruling.Verdict != inspection.Fail {
		if len(ruling.Codes) == 0 || errors.Is(unfinished, inspection.ErrClosed) {
			return inspection.Judgement{}, unfinished
		}
		j := inspection.ErrorJudgement(*job, unfinished, f.engine.node, time.Now())
		// Keep any barcodes that were read. They may contain the serial number, which links the failed inspection to
		// the part.
		j.Codes = ruling.Codes
		j.Facts = &facts
		return j, nil
	}
	var err error
	if ruling.Heatmap, err = encodeHeatmap(f.heatmap(ruling.Regions)); err != nil {
		return inspection.Judgement{}, err
	}
	timings.ComputeOutput += time.Since(start)
	f.engine.observe(job, timings)
	j := ruling.Judgement(*job, f.engine.node, &facts, timings, time.Now())
	j.Device = f.device()
	j.Variant = f.variants()
	if f.in.secondLook != nil && f.in.needsSecondLook(job.Recipe, o, f.groups...) {
		return j, errCloseCall
	}
	if showsLighting(&ruling) {
		f.observeLighting(&job.Frame, start)
	}
	f.engine.observeScore(job, &o, &ruling)
	if ruling.Verdict == inspection.Pass { // A frame that did not pass is always stored whole.
		j.Reduced = f.reduce()
	}
	if f.trial != nil {
		f.fillTrial(o, ruling.Refusals)
	}
	return j, nil
}

// inferenceTime returns the total time that models and tools spent on the frame's regions. Regions in the same batch
// report the same time, so each batch is counted once.
func (f *toolFrame) inferenceTime() (sum time.Duration) {
	for i, t := range f.regions {
		if !slices.ContainsFunc(f.regions[:i], func(other *regionTask) bool { return other.started.Equal(t.started) }) {
			sum += t.timings.ComputeInfer
		}
	}
	return sum
}

// heatmap combines the regions' anomaly maps into one map for the frame. Scores from different models are not
// comparable, so it uses only one tool: the one whose region or object had the worst result.
//
// If that region did not pass, the map omits the regions that passed, to show the defects in more detail.
func (f *toolFrame) heatmap(regions []inspection.RegionResult) *decode.Map {
	type mapped struct {
		inspection.RegionResult
		scores cropMap
	}
	var results []mapped
	add := func(g inspection.RegionResult, t *regionTask) {
		if t != nil && t.answer.Heatmap != nil {
			results = append(results, mapped{g, cropMap{t.answer.Heatmap, t.view()}})
		}
	}
	for _, g := range regions {
		at := slices.IndexFunc(f.objectSets, func(set *objectSet) bool { return set.region.Name == g.Name })
		if at < 0 {
			add(g, f.regions[slices.IndexFunc(f.regions, func(t *regionTask) bool { return t.region.Name == g.Name })])
		}
		for _, o := range g.Objects {
			add(g.OfObject(o.Number), f.objectSets[at].taskOf(o.Number))
		}
	}
	if len(results) == 0 {
		return nil
	}
	worst := results[0]
	for _, g := range results {
		if g.Verdict.StricterThan(worst.Verdict) || g.Verdict == worst.Verdict && g.Score > worst.Score {
			worst = g
		}
	}
	var shown []cropMap
	for _, g := range results {
		if g.Tool == worst.Tool && (g.Verdict != inspection.Pass || worst.Verdict == inspection.Pass) {
			shown = append(shown, g.scores)
		}
	}
	return composeMaps(shown)
}

// observeLighting records, for each model, whether the frame's lighting differs from the model's training images.
// Models with no recorded training lighting are skipped.
func (f *toolFrame) observeLighting(frame *inspection.Frame, now time.Time) {
	for _, g := range f.groups {
		if g.model == nil || !g.model.lighting.IsSet() || f.notLocated != nil {
			continue
		}
		deviation := ""
		for _, t := range g.regions {
			deviation = cmp.Or(deviation, t.lighting)
		}
		g.model.lightingMonitor.observe(frame, deviation, now)
	}
}

// device returns Judgement.Device for the frame, which is "" if no model ran.
func (f *toolFrame) device() (id string) {
	accelerators := make([][]string, len(f.in.models))
	for _, g := range f.groups {
		if g.dispatcher == nil || f.notLocated != nil {
			continue
		}
		id = backend.CPU
		if i, ran := slices.Index(f.in.models, g.model), g.dispatcher.Device(); ran != backend.CPU {
			accelerators[i] = append(accelerators[i], ran)
		}
	}
	return cmp.Or(inspection.JoinDevices(f.in.ref.Members(), accelerators), id)
}

// variants returns the name of the graph that ran for each of the recipe's models, or "" if no model ran.
func (f *toolFrame) variants() string {
	if f.device() == "" {
		return ""
	}
	names := make([]string, len(f.in.models))
	for i, l := range f.in.models {
		for _, g := range f.groups {
			if t := g.dispatcher; t != nil && g.model == l && (names[i] == "" || t.FailedOver()) {
				names[i] = t.Variant()
			}
		}
	}
	return strings.Join(names, inspection.ModelSeparator)
}

// release decrements the frame's reference count. At zero, it releases the frame's images, semaphore slot and recipe
// instance.
func (f *toolFrame) release() {
	if f.refs.Add(-1) > 0 {
		return
	}
	f.engine.frameImages.put(f.pixels)
	f.engine.tileSlots.Release(f.opts)
	f.image.Data.Release()
	f.engine.releaseInstance(f.in)
}

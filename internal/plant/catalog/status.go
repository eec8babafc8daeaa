package catalog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/models"
)

// Recipes implements server.Catalog.
func (c *Catalog) Recipes() []inspection.RecipeStatus {
	steps := c.loadSteps()
	c.mu.RLock()
	defer c.mu.RUnlock()
	var list []inspection.RecipeStatus
	for _, name := range c.names() {
		list = append(list, c.status(c.entryOf(name), steps))
	}
	return list
}

// ReadsSerials reports whether any recipe reads a part's serial number from a code in the image.
func (c *Catalog) ReadsSerials() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, name := range c.names() {
		r := c.entryOf(name).recipe
		for _, region := range r.Regions {
			if r.ReadsSerial(region.View) {
				return true
			}
		}
	}
	return false
}

// StatusForFrames returns the status of the recipe revision that would judge a frame arriving now. It leaves the field
// Revision unset, and returns the zero value for an unknown recipe.
func (c *Catalog) StatusForFrames(name string) (s inspection.RecipeStatus) {
	if name == "" {
		return s
	}
	r, model, err := c.Resolve(name)
	if r == nil {
		return s
	}
	s = inspection.RecipeStatus{Recipe: r, Model: model, Ready: err == nil, Loading: errors.Is(err, errLoading)}
	if err != nil {
		s.Message = err.Error()
	}
	return s
}

// status returns the status of the recipe in `entry`. The caller must hold mu.
func (c *Catalog) status(entry *recipeEntry, steps loadSteps) inspection.RecipeStatus {
	var problems []inspection.Problem
	if entry.err != nil && !entry.isUnloaded() {
		problems = append(problems, entry.notReadyReason(steps))
	}
	problems = append(problems, c.warnings(entry)...)
	return inspection.RecipeStatus{
		Recipe:   entry.recipe,
		Model:    c.modelOf(entry),
		Ready:    entry.err == nil || entry.isUnloaded(),
		Unloaded: entry.isUnloaded(),
		Loading:  entry.isDue(),
		Message:  strings.Join(inspection.ProblemTexts(problems), "\n"),
		Problems: problems,
		Revision: entry.revision,
	}
}

// loadSteps maps the name of each loading model to its current loading step.
type loadSteps map[string]string

func (c *Catalog) loadSteps() loadSteps {
	byModel := loadSteps{}
	for _, m := range c.engine.Models() {
		if m.State == inference.StateLoading && m.Message != "" {
			byModel[m.Model.Name] = m.Message
		}
	}
	return byModel
}

// notReadyReason returns why a recipe is not ready, and what it waits for.
func (entry *recipeEntry) notReadyReason(steps loadSteps) inspection.Problem {
	reason := inspection.Problemf("RECIPE_UNUSABLE", "%v", entry.err)
	if errors.Is(entry.err, models.ErrOutdated) {
		reason = inspection.Problemf("MODEL_OUTDATED", "%v", entry.err)
	}
	if entry.isDue() {
		reason = inspection.Problemf("RECIPE_LOADING", "%v", entry.err)
	}
	for _, m := range entry.recipe.Models() {
		if step := steps[m.Name]; step != "" && errors.Is(entry.err, errLoading) {
			reason.Text += ": " + step
			break
		}
	}
	return reason.With("recipe", entry.recipe.Name)
}

// warnings returns the warnings for one recipe, such as an unusable recipe file or unsafe settings. The caller must
// hold mu.
func (c *Catalog) warnings(entry *recipeEntry) (warnings []inspection.Problem) {
	for _, f := range c.files {
		// Revision 0 means that the recipe exists only as a file. In that case entry.err already reports the file's
		// problem, so do not repeat it.
		if f.Defines == entry.recipe.Name && f.problem != "" && entry.revision.Number != 0 {
			warnings = append(warnings, inspection.Problemf("RECIPE_FILE_UNUSED", "%s", f.problem).With("file", f.Name))
		}
	}
	warnings = inspection.SortProblems(warnings)
	if advice := c.sizes.missingSizeHint(entry.recipe); advice != "" {
		warnings = append(warnings, inspection.Problemf("RECIPE_WITHOUT_IMAGE_SIZE", "%s", advice))
	}
	warnings = slices.Concat(warnings, entry.recipe.Risks(), entry.recipe.ChallengePartWarnings(),
		entry.recipe.EjectWarnings(), entry.recipe.MarginWarnings())
	blind := c.blindModels(draft.ResolvedRecipe{Recipe: entry.recipe, Model: entry.model})
	for _, p := range withoutKnownTools(blind, nil) {
		warnings = append(warnings, p.Prefixed("the recipe "))
	}
	for i, warning := range warnings {
		warnings[i] = warning.With("recipe", entry.recipe.Name)
	}
	return warnings
}

// Recipe implements server.Catalog. For a revision that is no longer active, the template images are not loaded.
func (c *Catalog) Recipe(ctx context.Context, name string, revision int) (inspection.RecipeStatus, string, error) {
	if status, ok := c.currentStatus(name); ok && (revision == 0 || revision == status.Recipe.Revision) {
		return status, string(status.Revision.Body), nil
	}
	if revision == 0 {
		r, _, err := c.Resolve(name)
		if r == nil {
			return inspection.RecipeStatus{}, "", err
		}
	}
	rev, err := c.Revision(ctx, name, revision)
	if err != nil {
		return inspection.RecipeStatus{}, "", err
	}
	r, err := recipe.FromRevision(rev)
	if err != nil {
		return inspection.RecipeStatus{}, "", err
	}
	return inspection.RecipeStatus{
		Recipe:   r,
		Message:  "not active",
		Revision: rev,
	}, string(rev.Body), nil
}

func (c *Catalog) currentStatus(name string) (_ inspection.RecipeStatus, ok bool) {
	steps := c.loadSteps()
	c.mu.RLock()
	defer c.mu.RUnlock()
	entry := c.entryOf(name)
	if entry == nil {
		return inspection.RecipeStatus{}, false
	}
	return c.status(entry, steps), true
}

// Template implements server.Catalog. It takes the image from the revision's attachments instead of parsing the recipe,
// because an old revision may no longer parse.
func (c *Catalog) Template(ctx context.Context, name string, revision int, key string) (inspection.Template, error) {
	c.mu.RLock()
	entry := c.entryOf(name)
	c.mu.RUnlock()
	if entry != nil && (revision == 0 || revision == entry.recipe.Revision) {
		if t := entry.recipe.Reference.Templates[key]; t.Data != nil {
			return t, nil
		}
	}
	rev, err := c.Revision(ctx, name, revision)
	if err != nil {
		return inspection.Template{}, err
	}
	for _, a := range rev.Attachments {
		if a.Key == key {
			a.Data, err = c.plant.Attachment(ctx, a.Digest)
			return recipe.TemplateOf(a), err
		}
	}
	return inspection.Template{}, inspection.ErrNotFound
}

// Readiness returns the reasons why the node is not ready, and any warnings. After startup, a failed recipe is only a
// warning, provided that another recipe is ready. Otherwise one bad recipe would make a load balancer stop using the
// node for every production line.
func (c *Catalog) Readiness() (reasons, warnings []inspection.Problem) {
	warnings = append(c.Problems(), c.memoryWarnings()...)
	steps := c.loadSteps()
	c.mu.RLock()
	defer c.mu.RUnlock()
	names := c.names()
	switch {
	case !c.scanned:
		reasons = append(reasons, inspection.Problemf("RECIPES_BEING_READ", "recipes are being read"))
	case len(names) == 0 && c.scanErr != nil:
		reasons = append(reasons, inspection.Problemf("RECIPE_FOLDER_UNREADABLE",
			"there is no recipe: recipes.dir cannot be read: %v", c.scanErr))
	case len(names) == 0:
		reasons = append(reasons, inspection.Problemf("NO_RECIPE_YET", "there is no recipe: %s", howToAdd))
	}
	var notReady []inspection.Problem
	var anyLoaded, anyUnloaded, anyFailed bool
	for _, name := range names {
		entry := c.entryOf(name)
		prefix := fmt.Sprintf("recipe %q: ", name)
		switch {
		case entry.err == nil:
			anyLoaded = true
		case entry.isUnloaded():
			anyUnloaded = true
		default:
			anyFailed = anyFailed || !entry.isDue()
			notReady = append(notReady, entry.notReadyReason(steps).Prefixed(prefix))
		}
		for _, note := range c.warnings(entry) {
			warnings = append(warnings, note.Prefixed(prefix))
		}
	}
	// A recipe that was left unloaded to save memory might fail when it is loaded. Count it as ready only if no recipe
	// has failed so far.
	anyReady := anyLoaded || anyUnloaded && !anyFailed
	if anyReady && c.startupDone {
		return reasons, append(warnings, notReady...)
	}
	return append(reasons, notReady...), warnings
}

// Fresh reports whether this is a new installation: the plant has never had a recipe, and there are no recipe files.
func (c *Catalog) Fresh() bool {
	if len(c.plant.AllActive(inspection.RevisionRecipe)) > 0 { // includes retired recipes
		return false
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.scanned && c.scanErr == nil && len(c.files) == 0
}

// StartupDone reports whether every recipe that was known at the start is active or has failed.
func (c *Catalog) StartupDone() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.startupDone
}

// Problems implements server.Catalog.
func (c *Catalog) Problems() []inspection.Problem {
	c.mu.RLock()
	defer c.mu.RUnlock()
	var list []inspection.Problem
	if c.scanErr != nil {
		list = append(list,
			inspection.Problemf("RECIPE_FOLDER_UNREADABLE",
				"recipes.dir cannot be read, the active recipes stay as they are: %v", c.scanErr))
	}
	for _, name := range slices.Sorted(maps.Keys(c.files)) {
		if f := c.files[name]; f.problem != "" && c.entryOf(f.Defines) == nil {
			list = append(list,
				inspection.Problemf("RECIPE_FILE_UNUSED", "recipe file not taken: %s", f.problem).With("file", f.Name))
		}
	}
	return list
}

// Models implements server.Catalog.
func (c *Catalog) Models() []inspection.ModelStatus {
	loaded := map[inspection.ModelRef]inference.Status{}
	for _, s := range c.engine.Models() {
		loaded[s.Model] = s
	}
	var list []inspection.ModelStatus
	for _, e := range c.models.List() {
		status := modelStatus(e, loaded)
		status.Added = c.plant.Active(inspection.RevisionModel, e.Name+"@"+e.Version)
		list = append(list, status)
	}

	return list
}

func modelStatus(e models.Entry, loaded map[inspection.ModelRef]inference.Status) inspection.ModelStatus {
	s := inspection.ModelStatus{
		Ref: inspection.ModelRef{
			Name:    e.Name,
			Version: e.Version,
			Digest:  e.Digest,
		},
		Active: e.Active,
		State:  inspection.ModelUnloaded,
	}
	if errors.Is(e.Err, models.ErrFetching) {
		s.State = inspection.ModelLoading
		s.Message = strings.TrimSuffix("it is being fetched: "+e.Note, ": ")
		return s
	}
	if e.Err != nil {
		s.State = inspection.ModelFailed
		s.Message = e.Err.Error()
		return s
	}
	m := e.Model.Manifest
	s.Message = e.Note
	s.Ref = e.Model.Ref
	s.Task = string(m.Task)
	s.Description = m.Description
	s.Labels = m.Labels
	s.Decoder = m.Output.Decoder
	s.BatchSizes = m.BatchSizes
	for _, in := range m.Inputs {
		s.Inputs = append(s.Inputs, inspection.ModelInput{
			Name:     in.Name,
			Layout:   string(in.Layout),
			Type:     string(in.Type),
			Width:    in.Width,
			Height:   in.Height,
			Channels: in.Channels(),
		})
	}
	if l, ok := loaded[s.Ref]; ok {
		s.State = modelStates[l.State]
		s.Devices = l.Devices
		s.CPUOperators = l.CPUOperators
		s.Graph = l.Graph
		s.GraphReason = l.GraphReason
		messages := slices.Concat([]string{l.Message}, l.RejectedVariants, l.Fallbacks,
			[]string{l.Aliasing, m.CropWarning(), e.Note})
		s.Message = strings.Join(slices.DeleteFunc(messages, func(text string) bool {
			return text == ""
		}), "; ")
		if len(l.BatchSizes) > 0 {
			s.BatchSizes = l.BatchSizes
		}
	}
	return s
}

var modelStates = map[inference.State]inspection.ModelState{
	inference.StateLoading: inspection.ModelLoading,
	inference.StateReady:   inspection.ModelReady,
	inference.StateFailed:  inspection.ModelFailed,
}

// Model implements server.Catalog.
func (c *Catalog) Model(name, version string) (inspection.ModelStatus, string, error) {
	m, err := c.models.Get(name, version)
	if err != nil {
		return inspection.ModelStatus{}, "", err
	}
	for _, s := range c.Models() {
		if s.Ref == m.Ref {
			return s, string(m.Text()), nil
		}
	}
	return inspection.ModelStatus{}, "", fmt.Errorf("%w: %s", inspection.ErrUnknownModel, name)
}

// ProfileModel implements server.Catalog.
func (c *Catalog) ProfileModel(ctx context.Context, name, version string, again bool) (inspection.ModelProfile, error) {
	p, err := c.engine.Profile(ctx, name, version, again)
	if err != nil {
		return inspection.ModelProfile{}, err
	}
	out := inspection.ModelProfile{
		Model:      p.Model,
		Device:     p.Plan.Key.Device,
		Throughput: profilePoint(p.Plan.Choice.Throughput),
		Measured:   p.Plan.Measured,
		Took:       p.Plan.Took,
		Cached:     p.Plan.Cached,
		Complete:   p.Plan.Complete,
		Loaded:     p.Loaded,
		Waits:      p.NeedsReload,
		DriftRatio: p.Drift.Ratio,
		Drifted:    p.Drift.Drifted,
		Narrow:     inspection.RunEstimate(p.Drift.SingleThread),
		Wide:       inspection.RunEstimate(p.Drift.Parallel),
	}
	for _, q := range p.Plan.Surface {
		out.Surface = append(out.Surface, profilePoint(q))
	}
	for _, r := range p.Plan.Refused {
		out.Refused = append(
			out.Refused,
			fmt.Sprintf("graph %s was not measured, because %s: %s", r.Variant, r.Reason, r.Remedy()),
		)
	}
	if p.Plan.Choice.Idle != nil {
		notReady := profilePoint(*p.Plan.Choice.Idle)
		out.Idle = &notReady
	}
	return out, nil
}

func profilePoint(p plan.Point) inspection.ProfilePoint {
	return inspection.ProfilePoint{
		Variant: p.Variant,
		Threads: p.Threads,
		Callers: p.Callers,
		Batch:   p.Batch,
		Median:  p.Median,
		P99:     p.P99,
		Rate:    p.Rate(),
		Runs:    p.Runs,
	}
}

// EachReady calls `visit` with the recipe digest and model digest of each ready recipe. The callback must not call the
// catalog. The returned channel is closed when the set of ready recipes may have changed.
func (c *Catalog) EachReady(visit func(recipe, model string)) (changed <-chan struct{}) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, r := range c.active {
		if r.err == nil {
			visit(r.recipe.Digest, r.model.Digest)
		}
	}
	return c.changed.Next()
}

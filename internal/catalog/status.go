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
	"github.com/assay-vision/assay/models"
)

// Recipes implements server.Catalog.
func (c *Catalog) Recipes() []inspection.RecipeStatus {
	files := c.fileStatuses()
	steps := c.loadSteps()
	c.mu.RLock()
	defer c.mu.RUnlock()
	var list []inspection.RecipeStatus
	for _, name := range slices.Sorted(maps.Keys(c.active)) {
		list = append(list, c.active[name].status(files, steps))
	}
	return list
}

func (r *binding) status(files fileStatuses, steps loadSteps) inspection.RecipeStatus {
	var messages []string
	if r.err != nil {
		messages = append(messages, r.notReadyReason(steps))
	}
	messages = append(messages, r.warnings(files)...)
	return inspection.RecipeStatus{
		Recipe:   r.recipe,
		Model:    r.model,
		Ready:    r.err == nil,
		Loading:  errors.Is(r.err, errLoading),
		Message:  strings.Join(messages, "\n"),
		Imported: r.imported,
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
func (r *binding) notReadyReason(steps loadSteps) string {
	if step := steps[r.recipe.Model.Name]; step != "" && errors.Is(r.err, errLoading) {
		return fmt.Sprintf("%v: %s", r.err, step)
	}
	return r.err.Error()
}

// warnings lists where the active revision differs from its file or needs attention.
func (r *binding) warnings(files fileStatuses) []string {
	var messages []string
	if r.upgradeErr != nil {
		messages = append(messages, fmt.Sprintf("%v; revision %d stays active", r.upgradeErr, r.recipe.Revision))
	}
	if r.restored {
		messages = append(messages, r.restoreMessage(files))
	}
	if fileError := files.errorsOf(r.recipe.Name); fileError != "" {
		messages = append(messages, fileError)
	}
	if advice := r.sizes.missingSizeHint(r.recipe); advice != "" {
		messages = append(messages, advice)
	}
	return messages
}

// restoreMessage explains why a recipe was restored from the store.
func (r *binding) restoreMessage(files fileStatuses) string {
	from := fmt.Sprintf("revision %d was restored from the store when the node started, because ", r.recipe.Revision)
	if len(r.brokenFiles) == 0 {
		return from + "recipes.dir could not be read"
	}
	from += strings.Join(r.brokenFiles, ", ") + " could not be taken"
	var fileErrors []string
	for _, s := range files {
		if s.Error != "" && slices.Contains(r.brokenFiles, s.File) {
			fileErrors = append(fileErrors, s.Error)
		}
	}
	if len(fileErrors) == 0 {
		return from + "; no file states it now: it stays active until the node is restarted"
	}
	return from + ":\n" + strings.Join(fileErrors, "\n")
}

// fileStatuses holds the status of each file in the recipe directory.
type fileStatuses []recipe.Status

func (c *Catalog) fileStatuses() fileStatuses {
	if c.folder == nil {
		return nil
	}
	return c.folder.Status()
}

// errorsOf returns why a recipe's current file is not active.
func (fs fileStatuses) errorsOf(name string) string {
	var messages []string
	for _, s := range fs {
		switch {
		case s.Name != name:
		case s.Error != "":
			messages = append(messages, s.Error)
		case s.Removed:
			messages = append(messages, "its file was removed; it stays active until the node is restarted")
		}
	}
	return strings.Join(messages, "\n")
}

// unnamedErrors returns the faults of files that never held a recipe.
func (fs fileStatuses) unnamedErrors() []string {
	var messages []string
	for _, s := range fs {
		if s.Name == "" && s.Error != "" {
			messages = append(messages, s.Error)
		}
	}
	return messages
}

// Recipe implements server.Catalog. The text comes from the store, which keeps every revision.
func (c *Catalog) Recipe(ctx context.Context, name string, revision int) (inspection.RecipeStatus, string, error) {
	files := c.fileStatuses()
	steps := c.loadSteps()
	c.mu.RLock()
	current := c.active[name]
	unknown := c.unknownRecipeError(name)
	c.mu.RUnlock()
	if revision == 0 {
		if current == nil {
			return inspection.RecipeStatus{}, "", unknown
		}
		revision = current.recipe.Revision
	}
	stored, err := c.store.RecipeRevision(ctx, name, revision)
	if errors.Is(err, inspection.ErrNotFound) && current == nil {
		return inspection.RecipeStatus{}, "", unknown
	}
	if err != nil {
		return inspection.RecipeStatus{}, "", fmt.Errorf("read recipe %q revision %d: %w", name, revision, err)
	}
	if current != nil && current.recipe.Revision == revision {
		return current.status(files, steps), string(stored.YAML), nil
	}
	r, err := recipe.Parse(name, stored.YAML, stored.Templates)
	if err != nil {
		return inspection.RecipeStatus{}, "", fmt.Errorf("read recipe %q revision %d: %w", name, revision, err)
	}
	r.Revision = revision
	status := inspection.RecipeStatus{
		Recipe:   r,
		Message:  "not active",
		Imported: stored.ImportedAt,
	}
	return status, string(stored.YAML), nil
}

// Template implements server.Catalog. It does not parse an old revision, which this program version might reject.
func (c *Catalog) Template(ctx context.Context, name string, revision int, key string) (inspection.Template, error) {
	c.mu.RLock()
	current := c.active[name]
	unknown := c.unknownRecipeError(name)
	c.mu.RUnlock()
	switch {
	case current != nil && (revision == 0 || revision == current.recipe.Revision):
		if t, ok := current.recipe.Reference.Templates[key]; ok {
			return t, nil
		}
		return inspection.Template{}, inspection.ErrNotFound
	case revision == 0:
		return inspection.Template{}, unknown
	}
	return c.store.RecipeTemplate(ctx, name, revision, key)
}

// Readiness returns the reasons why the node is not ready, and warnings. A failed recipe is only a warning, unless no
// recipe is ready or startup loading is still in progress.
func (c *Catalog) Readiness() (reasons, warnings []string) {
	warnings = c.Problems()
	files := c.fileStatuses()
	steps := c.loadSteps()
	c.mu.RLock()
	defer c.mu.RUnlock()
	switch {
	case !c.scanned:
		reasons = append(reasons, "recipes are being read")
	case len(c.active) == 0 && c.scanErr != nil:
		reasons = append(reasons, fmt.Sprintf("there is no recipe: recipes.dir cannot be read: %v", c.scanErr))
	case len(c.active) == 0:
		reasons = append(reasons, "there is no recipe: put one into recipes.dir")
	}
	var notReady []string
	anyReady := false
	for _, name := range slices.Sorted(maps.Keys(c.active)) {
		r := c.active[name]
		if r.err == nil {
			anyReady = true
		} else {
			notReady = append(notReady, fmt.Sprintf("recipe %q: %s", name, r.notReadyReason(steps)))
		}
		for _, note := range r.warnings(files) {
			warnings = append(warnings, fmt.Sprintf("recipe %q: %s", name, note))
		}
	}
	if anyReady && c.startupDone {
		return reasons, append(warnings, notReady...)
	}
	return append(reasons, notReady...), warnings
}

// StartupDone reports whether every recipe that was known at the start is active or has failed.
func (c *Catalog) StartupDone() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.startupDone
}

// Problems implements server.Catalog.
func (c *Catalog) Problems() []string {
	files := c.fileStatuses()
	c.mu.RLock()
	defer c.mu.RUnlock()
	var list []string
	if c.scanErr != nil {
		list = append(
			list,
			fmt.Sprintf("recipes.dir cannot be read, the active recipes stay as they are: %v", c.scanErr),
		)
	}
	for _, fileError := range files.unnamedErrors() {
		list = append(list, "recipe file not taken: "+fileError)
	}
	for _, name := range slices.Sorted(maps.Keys(c.restoreErrors)) {
		if name == "" {
			list = append(list, c.restoreErrors[name].Error())
			continue
		}
		list = append(list, fmt.Sprintf("recipe %q: %v", name, c.restoreErrors[name]))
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
		list = append(list, modelStatus(e, loaded))
	}

	return list
}

func modelStatus(e models.Entry, loaded map[inspection.ModelRef]inference.Status) inspection.ModelStatus {
	s := inspection.ModelStatus{
		Ref:    inspection.ModelRef{Name: e.Name, Version: e.Version},
		Active: e.Active,
		State:  inspection.ModelUnloaded,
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
		messages := slices.Concat(
			[]string{l.Message},
			l.RejectedVariants,
			l.Fallbacks,
			[]string{l.Aliasing, m.CropWarning(), e.Note},
		)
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
			fmt.Sprintf(
				"graph %s was not measured, because %s: correct it, or take it out of the manifest",
				r.Variant,
				r.Reason,
			),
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

// EachReady calls visit with the digests of each recipe that can judge now and of its model. visit must not call the
// catalog. The returned channel is closed when the set may have changed.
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

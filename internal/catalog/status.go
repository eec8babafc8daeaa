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
	files, steps := c.files(), c.steps()
	c.mu.RLock()
	defer c.mu.RUnlock()
	var list []inspection.RecipeStatus
	for _, name := range slices.Sorted(maps.Keys(c.active)) {
		list = append(list, c.active[name].status(files, steps))
	}
	return list
}

func (r *binding) status(files files, steps steps) inspection.RecipeStatus {
	var messages []string
	if r.err != nil {
		messages = append(messages, r.reason(steps))
	}
	messages = append(messages, r.notes(files)...)
	return inspection.RecipeStatus{
		Recipe:   r.recipe,
		Model:    r.model,
		Ready:    r.err == nil,
		Loading:  errors.Is(r.err, errLoading),
		Message:  strings.Join(messages, "\n"),
		Imported: r.imported,
	}
}

// steps says what the engine does with each model that it loads, by the model's name.
type steps map[string]string

func (c *Catalog) steps() steps {
	doing := steps{}
	for _, m := range c.engine.Models() {
		if m.State == inference.StateLoading && m.Message != "" {
			doing[m.Model.Name] = m.Message
		}
	}
	return doing
}

// reason says why a recipe does not judge, and what it waits for.
func (r *binding) reason(steps steps) string {
	if step := steps[r.recipe.Model.Name]; step != "" && errors.Is(r.err, errLoading) {
		return fmt.Sprintf("%v: %s", r.err, step)
	}
	return r.err.Error()
}

// notes says what is not as the files say, although what is in force may judge.
func (r *binding) notes(files files) []string {
	var messages []string
	if r.newer != nil {
		messages = append(messages, fmt.Sprintf("%v; revision %d stays in force", r.newer, r.recipe.Revision))
	}
	if r.restored {
		messages = append(messages, r.origin(files))
	}
	if fault := files.errorsOf(r.recipe.Name); fault != "" {
		messages = append(messages, fault)
	}
	if advice := r.sizes.advice(r.recipe); advice != "" {
		messages = append(messages, advice)
	}
	return messages
}

// origin says of a restored recipe where it comes from and what to do.
func (r *binding) origin(files files) string {
	from := fmt.Sprintf("revision %d was restored from the store when the node started, because ", r.recipe.Revision)
	if len(r.suspects) == 0 {
		return from + "recipes.dir could not be read"
	}
	from += strings.Join(r.suspects, ", ") + " could not be taken"
	var faults []string
	for _, s := range files {
		if s.Error != "" && slices.Contains(r.suspects, s.File) {
			faults = append(faults, s.Error)
		}
	}
	if len(faults) == 0 {
		return from + "; no file states it now: it stays in force until the node is restarted"
	}
	return from + ":\n" + strings.Join(faults, "\n")
}

// files is how the directory's files stand.
type files []recipe.Status

func (c *Catalog) files() files {
	if c.folder == nil {
		return nil
	}
	return c.folder.Status()
}

// errorsOf says why a recipe's file, as it is now, is not in force.
func (fs files) errorsOf(name string) string {
	var messages []string
	for _, s := range fs {
		switch {
		case s.Name != name:
		case s.Error != "":
			messages = append(messages, s.Error)
		case s.Removed:
			messages = append(messages, "its file was removed; it stays in force until the node is restarted")
		}
	}
	return strings.Join(messages, "\n")
}

// unnamedErrors returns the faults of files that never held a recipe.
func (fs files) unnamedErrors() []string {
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
	files, steps := c.files(), c.steps()
	c.mu.RLock()
	current := c.active[name]
	unknown := c.unknown(name)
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
	return inspection.RecipeStatus{
		Recipe:   r,
		Message:  "not in force",
		Imported: stored.ImportedAt,
	}, string(
		stored.YAML,
	), nil
}

// Template implements server.Catalog. The text of an old revision is not read: its images outlast what this program
// takes.
func (c *Catalog) Template(ctx context.Context, name string, revision int, key string) (inspection.Template, error) {
	c.mu.RLock()
	current := c.active[name]
	unknown := c.unknown(name)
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

// Readiness says why the node is of no use, empty when it is, and what is not as its file says all the same. A recipe
// that cannot judge takes the node from no other one: it is a reason only where none judges, or while those of the
// start are still being loaded.
func (c *Catalog) Readiness() (reasons, warnings []string) {
	warnings = c.Problems()
	files, steps := c.files(), c.steps()
	c.mu.RLock()
	defer c.mu.RUnlock()
	switch {
	case !c.scanned:
		reasons = append(reasons, "recipes are being read")
	case len(c.active) == 0 && c.unreadable != nil:
		reasons = append(reasons, fmt.Sprintf("there is no recipe: recipes.dir cannot be read: %v", c.unreadable))
	case len(c.active) == 0:
		reasons = append(reasons, "there is no recipe: put one into recipes.dir")
	}
	var idle []string
	judges := false
	for _, name := range slices.Sorted(maps.Keys(c.active)) {
		r := c.active[name]
		if r.err == nil {
			judges = true
		} else {
			idle = append(idle, fmt.Sprintf("recipe %q: %s", name, r.reason(steps)))
		}
		for _, note := range r.notes(files) {
			warnings = append(warnings, fmt.Sprintf("recipe %q: %s", name, note))
		}
	}
	if judges && c.startupDone {
		return reasons, append(warnings, idle...)
	}
	return append(reasons, idle...), warnings
}

// Problems implements server.Catalog.
func (c *Catalog) Problems() []string {
	files := c.files()
	c.mu.RLock()
	defer c.mu.RUnlock()
	var list []string
	if c.unreadable != nil {
		list = append(
			list,
			fmt.Sprintf("recipes.dir cannot be read, recipes stay in force as they are: %v", c.unreadable),
		)
	}
	for _, fault := range files.unnamedErrors() {
		list = append(list, "recipe file not taken: "+fault)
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
		s.Provider = l.Device
		messages := slices.Concat([]string{l.Message}, l.Refused, l.Fallbacks, []string{l.Skips, m.UnseenRim(), e.Note})
		s.Message = strings.Join(slices.DeleteFunc(messages, func(text string) bool {
			return text == ""
		}), "; ")
		if len(l.BatchSizes) > 0 {
			s.BatchSizes = l.BatchSizes
		}
	}
	for _, p := range m.Providers {
		wanted := p.Name
		if p.Device != "" {
			wanted += ":" + p.Device
		}
		s.ProvidersWanted = append(s.ProvidersWanted, wanted)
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
		Waits:      p.Waits,
		DriftRatio: p.Reality.Ratio,
		Drifted:    p.Reality.Drifted,
		Narrow:     inspection.RunEstimate(p.Reality.Narrow),
		Wide:       inspection.RunEstimate(p.Reality.Wide),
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
		idle := profilePoint(*p.Plan.Choice.Idle)
		out.Idle = &idle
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

package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// SaveDraft stores a change without making it active. Saving the same change twice gives the same draft. A draft that
// is based on an outdated revision can be saved and tested, but cannot be made active. Errors wrap
// inspection.ErrInvalid or ErrUnknownModel.
func (c *Catalog) SaveDraft(ctx context.Context, req draft.Request) (draft.Draft, error) {
	d, err := c.newDraft(ctx, req)
	if err != nil {
		return d, err
	}
	return c.save(ctx, d, req.By, req.Reason)
}

func (c *Catalog) save(ctx context.Context, d draft.Draft, by, reason string) (draft.Draft, error) {
	d.Author, d.Authenticated = access.Caller(ctx).Identity()
	d.Author = cmp.Or(d.Author, by)
	d.Reason = reason
	return c.store.SaveDraft(ctx, d)
}

// Draft returns a stored draft, or inspection.ErrNotFound.
func (c *Catalog) Draft(ctx context.Context, id string) (draft.Draft, error) {
	return c.store.Draft(ctx, id)
}

// DiscardDraft discards a stored draft. See draft.SQLStore.DiscardDraft.
func (c *Catalog) DiscardDraft(ctx context.Context, id, by, reason string) (draft.Draft, error) {
	return c.store.DiscardDraft(ctx, id, by, reason)
}

// CheckDraft is a dry run of the checks that draft d must pass to go into production.
//
// The error wraps inspection.ErrRefused if d was already released or discarded, and ErrStale if one of its recipes has
// changed since d was made. It may also be any error of Effects.
func (c *Catalog) CheckDraft(ctx context.Context, d draft.Draft) (none draft.GateResult, _ error) {
	if d.State != draft.Open {
		return none, fmt.Errorf("%w: draft %s is %s", inspection.ErrRefused, d.ID, d.State)
	}
	effects, err := c.Effects(ctx, d)
	if err != nil {
		return none, err
	}
	for _, r := range d.Recipes {
		change := inspection.ConfigChange{Kind: inspection.RevisionRecipe, Name: r.Name, Base: r.Base}
		if active := c.plant.Active(change.Kind, r.Name); active.Digest != r.Digest {
			err = cmp.Or(err, change.CheckBase(active))
		}
	}
	if err != nil || c.gate == nil {
		return none, err
	}
	r := &releaseAttempt{draft: d}
	pre, err := c.checkPreflight(ctx, r, effects)
	if err != nil || len(pre.Objections) > 0 {
		return pre.GateResult, err
	}
	result, err := c.gate.DryRun(ctx, d, c.toCheck(r, effects, pre))
	if err != nil {
		return none, err
	}
	return c.withRejectNotes(result, effects), nil
}

// newDraft parses a request into a draft, and loads the template images that the draft's recipes refer to.
func (c *Catalog) newDraft(ctx context.Context, req draft.Request) (none draft.Draft, _ error) {
	if err := c.Sync(ctx); err != nil {
		return none, err
	}
	var recipes []draft.Recipe
	var models []inspection.ModelRef
	named := map[string]bool{}
	for _, change := range req.Recipes {
		r, err := c.parseChange(ctx, change)
		if err != nil {
			return none, err
		}
		recipes = append(recipes, r)
		named["recipe "+r.Name] = true
	}
	for _, s := range req.Models {
		ref, err := c.version(s)
		if err != nil {
			return none, err
		}
		models = append(models, ref)
		named["model "+ref.Name] = true
	}
	if len(named) == 0 || len(named) < len(recipes)+len(models) {
		return none, fmt.Errorf("%w: a draft needs a recipe or a model version, and can have each name only once",
			inspection.ErrInvalid)
	}
	return draft.New(recipes, models), nil
}

func (c *Catalog) parseChange(
	ctx context.Context,
	req inspection.RecipeChange,
) (none draft.Recipe, err error) {
	templates := slices.Clone(req.Templates)
	total := 0
	for i, t := range templates {
		if len(t.Data) == 0 {
			templates[i].Data, err = c.plant.Attachment(ctx, t.Digest)
		}
		if errors.Is(err, inspection.ErrNotFound) {
			err = fmt.Errorf("%w: the plant has no image with the SHA-256 %.80q: send the data of template %.80q",
				inspection.ErrInvalid, t.Digest, t.Path)
		}
		if err != nil {
			return none, err
		}
		total += len(templates[i].Data)
		if err := recipe.CheckTemplateSizes(len(templates), len(templates[i].Data), total); err != nil {
			return none, err
		}
	}
	r, err := recipe.Parse("the recipe", req.YAML, templates)
	if err != nil {
		return none, err
	}
	change := recipe.Change(r, req.YAML)
	base := cmp.Or(req.Base, change.Base)
	if active := c.plant.Active(inspection.RevisionRecipe, r.Name); base == 0 && recipe.IsRetirement(active) {
		base = active.Number // a retired recipe's name may be reused
	}
	return draftOfChange(change, base), nil
}

func draftOfChange(c inspection.ConfigChange, base int) draft.Recipe {
	return draft.Recipe{Name: c.Name, Base: base, Digest: c.Digest, Body: c.Body, Attachments: c.Attachments}
}

func draftRecipe(r inspection.ConfigRevision, base int) draft.Recipe {
	return draft.Recipe{Name: r.Name, Base: base, Digest: r.Digest, Body: r.Body, Attachments: r.Attachments}
}

// withData returns a copy of the draft with all its template images loaded.
func (c *Catalog) withData(ctx context.Context, d draft.Draft) (draft.Draft, error) {
	d.Recipes = slices.Clone(d.Recipes)
	for i, r := range d.Recipes {
		if !slices.ContainsFunc(r.Attachments, func(a inspection.Attachment) bool { return a.Data == nil }) {
			continue
		}
		full, err := c.plant.WithData(ctx, r.Revision())
		if err != nil {
			return d, err
		}
		d.Recipes[i].Attachments = full.Attachments
	}
	return d, nil
}

// Sync reads the changes that other nodes have made.
func (c *Catalog) Sync(ctx context.Context) error {
	if c.versions == nil {
		return c.plant.Sync(ctx)
	}
	return c.versions.registry.Sync(ctx)
}

// resolve returns the model version that a selector currently refers to, or the zero value.
func (c *Catalog) resolve(s inspection.ModelSelector) inspection.ModelRef {
	if c.versions == nil {
		return inspection.ModelRef{}
	}
	return c.versions.registry.Resolve(s)
}

// version is like resolve, but returns an error that lists the available versions if there is no match.
func (c *Catalog) version(s inspection.ModelSelector) (inspection.ModelRef, error) {
	ref := c.resolve(s)
	if ref.Name != "" {
		return ref, nil
	}
	_, err := c.models.Get(s.Name, s.Version)
	return ref, cmp.Or(err, inspection.ErrUnknownModel)
}

package learn

import (
	"context"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/catalog/registry"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/plant/revisions"
)

// fakeCatalog is a catalog with a single recipe, named "part".
type fakeCatalog struct {
	status   inspection.RecipeStatus
	text     string
	versions fakeVersions
	draft    draft.Request
}

const recipeHead = "name: part\nmodel: part\nbudget: 1s\nclasses: "

func (p *serviceFixture) setRules(classes string) {
	change := inspection.RecipeChange{YAML: []byte(recipeHead + classes), Base: p.catalog.status.Revision.Number}
	_, _, err := p.catalog.ApplyRecipe(p.t.Context(), change)
	p.check(err)
}

func (p *serviceFixture) rules() string { return strings.TrimPrefix(p.catalog.text, recipeHead) }

func (c *fakeCatalog) Recipes() []inspection.RecipeStatus { return []inspection.RecipeStatus{c.status} }

func (c *fakeCatalog) Recipe(context.Context, string, int) (inspection.RecipeStatus, string, error) {
	return c.status, c.text, nil
}

func (c *fakeCatalog) ApplyRecipe(
	_ context.Context,
	to inspection.RecipeChange,
) (inspection.ConfigRevision, bool, error) {
	r, err := recipe.Parse("part", to.YAML, nil)
	if err == nil && to.Base != c.status.Revision.Number {
		err = inspection.ErrStale
	}
	if err != nil {
		return inspection.ConfigRevision{}, false, err
	}
	r.Revision = to.Base + 1
	c.text = string(to.YAML)
	c.status = inspection.RecipeStatus{
		Recipe:   r,
		Model:    inspection.ModelRef{Name: "part", Version: "1"},
		Revision: inspection.ConfigRevision{Number: r.Revision, At: time.Now().Add(time.Second)},
	}
	return c.status.Revision, true, nil
}

func (c *fakeCatalog) SaveDraft(_ context.Context, r draft.Request) (draft.Draft, error) {
	c.draft = r
	return draft.Draft{ID: r.Models[0].Version}, nil
}

func (*fakeCatalog) DiscardDraft(context.Context, string, string, string) (draft.Draft, error) {
	return draft.Draft{}, nil
}

func (c *fakeCatalog) Release(
	ctx context.Context, _ draft.Draft, a draft.ReleaseRequest,
) ([]inspection.ConfigRevision, error) {
	m := c.draft.Models[0]
	_, _, err := c.versions.Activate(ctx, inspection.Activation{Model: m.Name, To: m.Version, By: a.By})
	for _, change := range c.draft.Recipes {
		if err == nil {
			_, _, err = c.ApplyRecipe(ctx, change)
		}
	}
	return nil, err
}

// fakeVersions activates a version without loading it.
type fakeVersions struct {
	*registry.Registry
	plant *revisions.Log
}

func (v fakeVersions) Activate(ctx context.Context, by inspection.Activation) (inspection.Activation, bool, error) {
	ref := v.Resolve(inspection.ModelSelector{Name: by.Model, Version: by.To})
	changes, err := v.ActivationChanges(v.Active(by.Model), ref, by)
	if err == nil {
		_, err = v.plant.Submit(ctx, changes...)
	}
	v.Refresh()
	return v.Active(by.Model), true, err
}

func (v fakeVersions) RemoveModel(ctx context.Context, by inspection.Activation) error {
	return v.Remove(ctx, by)
}

package collection

import (
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// dependent is a taught check of the objects that a finder finds. Each version of a finder draws its boxes a little
// differently, so a check that has learned the crops of one version would stop good objects of the next.
type dependent struct {
	tool string
	base *models.Model // base is the version that the check has so far.
	made teach.Taught
}

type dependents []dependent

// teachWithDependents is like teachTool, but if the tool is a finder, it then teaches its dependents on the new boxes.
// The recipe in `made` has the changes of all of them.
func (d Deps) teachWithDependents(
	ctx context.Context,
	r *teachRequest,
	req teach.Request,
	edited draft.Request,
) (made teach.Taught, all dependents, err error) {
	if made, err = d.teachTool(ctx, r, req, edited); err != nil || made.Detector == nil {
		return made, nil, err
	}
	edited.Recipes = []inspection.RecipeChange{made.Recipe}
	edited.Models = withVersions(edited.Models, made.Model)
	v, _, err := d.Catalog.Unsaved(ctx, edited)
	if err != nil {
		return made, nil, err
	}
	req.Options = train.Options{CycleTime: req.CycleTime} // The grade and the size were meant for the finder.
	all = d.dependentsOf(v.Recipe, made.Model.Name, edited.Models, r.GetLaterTools())
	for i := range all {
		check := &all[i]
		if len(r.GetItems()) > 0 { // The request names the finder's images, and must take no others by surprise.
			if req.Only, err = d.learnedItems(ctx, r.GetRecipe(), check.base); err != nil {
				return made, nil, err
			}
		}
		check.made, err = d.teachTool(ctx, &teachRequest{Recipe: r.GetRecipe(), Tool: check.tool}, req, edited)
		if err != nil {
			return made, nil, fmt.Errorf("the check %s depends on the finder's boxes, and must be taught again too: %w",
				check.tool, err)
		}
		made.Recipe = check.made.Recipe
		edited.Recipes[0] = made.Recipe
		edited.Models = withVersions(edited.Models, check.made.Model)
	}
	return made, all, nil
}

// dependentsOf returns one dependent for each taught model that checks the objects of the named finder's model, unless
// one of the tools in `later` has that model. `versions` has the model versions that replace the active ones.
func (d Deps) dependentsOf(
	r *inspection.Recipe,
	finder string,
	versions []inspection.ModelSelector,
	later []string,
) (all dependents) {
	isSkipped := map[string]bool{}
	for _, tool := range later {
		isSkipped[r.Tools[tool].Model.Name] = true
	}
	for _, g := range r.Regions {
		model := r.Tools[g.Tool].Model
		if g.Each == nil || r.Tools[r.FinderOf(g).Tool].Model.Name != finder || isSkipped[model.Name] ||
			model.Name == "" || model.Version != "" {
			continue
		}
		isSkipped[model.Name] = true
		if at := slices.IndexFunc(
			versions,
			func(m inspection.ModelSelector) bool { return m.Name == model.Name },
		); at >= 0 {
			model = versions[at]
		}
		if base, err := d.Models.Get(model.Name, model.Version); err == nil && len(base.TrainingImages()) > 0 {
			all = append(all, dependent{tool: g.Tool, base: base})
		}
	}
	return all
}

// learnedItems returns the IDs of the collection's images that model m has learned.
func (d Deps) learnedItems(ctx context.Context, recipe string, m *models.Model) (ids []string, _ error) {
	isLearned := map[string]bool{}
	for _, im := range m.TrainingImages() {
		for _, key := range teach.TrainingKeys(im) {
			isLearned[key] = true
		}
	}
	_, items, err := d.Sets.Items(ctx, recipe)
	for _, it := range items {
		if isLearned[it.ID] ||
			slices.ContainsFunc(models.ImageKeys(it.Image), func(key string) bool { return isLearned[key] }) {
			ids = append(ids, it.ID)
		}
	}
	return ids, err
}

// versions returns the new versions of the dependents' models.
func (all dependents) versions() (refs []inspection.ModelRef) {
	for _, check := range all {
		refs = append(refs, check.made.Model)
	}
	return refs
}

// addTo adds the dependents' results to the response for their finder, and returns that response.
func (all dependents) addTo(resp *teachResponse) *teachResponse {
	for _, check := range all {
		resp.Dependents = append(
			resp.Dependents,
			&assayv1.TaughtDependent{Tool: check.tool, Result: teach.FromTaught(check.made)},
		)
	}
	return resp
}

// withVersions returns a copy of `selectors` in which the given versions replace any others of their models.
func withVersions(selectors []inspection.ModelSelector, versions ...inspection.ModelRef) []inspection.ModelSelector {
	selectors = slices.Clone(selectors)
	for _, v := range versions {
		selectors = slices.DeleteFunc(selectors, func(m inspection.ModelSelector) bool { return m.Name == v.Name })
		selectors = append(selectors, inspection.ModelSelector{Name: v.Name, Version: v.Version})
	}
	return selectors
}

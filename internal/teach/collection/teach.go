package collection

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/editor"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/eval"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type (
	teachRequest  = assayv1.TeachCollectionRequest
	teachResponse = assayv1.TeachCollectionResponse
)

func (s handlers) TeachCollection(ctx context.Context, r *teachRequest) (*teachResponse, error) {
	return s.teach(ctx, r, api.FormFiles{})
}

// handleTeach is TeachCollection over HTTP, where the templates of an edited recipe may come as the files of a form.
func (s handlers) handleTeach(h *http.Request, r *teachRequest, files api.FormFiles) (*teachResponse, error) {
	r.Recipe = h.PathValue("recipe")
	return s.teach(h.Context(), r, files)
}

func (s handlers) teach(ctx context.Context, r *teachRequest, files api.FormFiles) (*teachResponse, error) {
	req := teach.Request{
		Options:   toOptions(r),
		Only:      r.GetItems(),
		Decisions: r.GetDecisions(),
		Job:       r.GetJob(),
		By:        api.AuthorName(ctx, r.GetBy()),

		AcceptOutliers: r.GetAcceptOutliers(),
		AcceptEscapes:  r.GetAcceptEscapes(),
		Unsaved:        r.GetEdited() != nil,
	}
	if err := api.ValidateAuthor(req.By, ""); err != nil {
		return nil, err
	}
	return api.AbortOnDrain(req.Context(ctx), s.Drain, func(ctx context.Context) (*teachResponse, error) {
		switch {
		case r.GetNewProduct() != nil && (r.GetEdited() != nil || r.GetDraft()+r.GetTool() != ""):
			return nil, fmt.Errorf("%w: a new product has no recipe yet: leave out draft, edited and tool",
				inspection.ErrInvalid)
		case r.GetEdited() != nil && (r.GetDraft() != "" || r.WholeCrop != nil):
			return nil, fmt.Errorf("%w: an edited recipe is taught as it is written: leave out draft and whole_crop",
				inspection.ErrInvalid)
		case r.GetNewProduct() != nil:
			return s.deps.teachNewProduct(ctx, r, req)
		case r.GetEdited() != nil:
			return s.deps.teachEdited(ctx, r, req, files)
		}
		return s.deps.teachVersion(ctx, r, req)
	})
}

// toOptions converts the options that apply to every teaching. teachNewProduct adds those of a new product.
func toOptions(r *teachRequest) train.Options {
	o := train.Options{
		Grade:     graph.Grade(r.GetGrade()),
		Side:      int(r.GetSize()),
		CycleTime: r.GetCycleTime().AsDuration(),
		DryRun:    r.GetDryRun(),
	}
	if r.IgnoreColour != nil {
		o.Colour = train.ColourUseFor(r.GetIgnoreColour())
	}
	return o
}

func wantsDraft(r *teachRequest, made teach.Taught) bool {
	return !r.GetDryRun() && !r.GetNoDraft() && (len(made.Outliers) == 0 || r.GetAcceptOutliers())
}

func (d Deps) teachNewProduct(ctx context.Context, r *teachRequest, req teach.Request) (*teachResponse, error) {
	req.Name = r.GetRecipe()
	req.ReviewShare = r.GetReviewShare()
	req.Align.WholeCrop = r.GetWholeCrop()
	if err := setAreas(&req, r.GetNewProduct()); err != nil {
		return nil, err
	}
	made, err := d.Learner.Teach(ctx, nil, req)
	if belt := r.GetNewProduct().GetBelt(); err == nil && belt != "" {
		made.Recipe.YAML, err = recipe.SetBelt(made.Recipe.YAML, belt)
	}
	if err != nil || !wantsDraft(r, made) {
		return teach.FromTaught(made), err
	}
	if made.Hidden > 0 && !r.GetNewProduct().GetAcceptHidden() {
		return nil, fmt.Errorf(
			"%w: the regions to ignore hide %.0f %% of what the images show, and no defect is found "+
				"there: mark only what differs from part to part, or set accept_hidden",
			inspection.ErrRefused,
			100*made.Hidden,
		)
	}
	return d.saveDraft(ctx, draft.Request{By: req.By}, made)
}

// setAreas copies the choices about what a new product's model sees. The error wraps inspection.ErrInvalid.
func setAreas(req *teach.Request, m *assayv1.NewProduct) error {
	const minBoxSide, maxCoordinate = 16, 100_000
	req.Align.Choice = cmp.Or(train.AlignChoice(m.GetAlign()), train.AlignAuto)
	if m.GetBelt() != "" && m.GetAlign() == "" { // The belt's detector has located the part already.
		req.Align.Choice = train.AlignNone
	}
	req.Align.AnyAngle = m.GetAnyAngle()
	req.Ignore = proto.MapSlice(m.GetIgnore(), proto.ToBox)
	for _, p := range m.GetOutline() {
		req.Outline = append(req.Outline, inspection.Point{X: p.GetX(), Y: p.GetY()})
	}
	isOutside := func(p inspection.Point) bool { return !(min(p.X, p.Y) >= 0 && max(p.X, p.Y) <= maxCoordinate) }
	isInvalid := func(b inspection.Box) bool {
		return min(b.W(), b.H()) < 1 || slices.ContainsFunc(b.Polygon(), isOutside)
	}
	if slices.ContainsFunc(req.Ignore, isInvalid) || slices.ContainsFunc(req.Outline, isOutside) {
		return fmt.Errorf("%w: ignore or outline has an area that is empty or outside the image: "+
			"give pixels of the image, with x1 < x2 and y1 < y2", inspection.ErrInvalid)
	}
	if b := proto.ToBox(m.GetBox()); m.GetBox() != nil {
		if isInvalid(b) || min(b.W(), b.H()) < minBoxSide {
			return fmt.Errorf("%w: the box is too small or outside the image: give it sides of at least %d px",
				inspection.ErrInvalid, minBoxSide)
		}
		req.Align.Box = inspection.Region{Polygon: b.Polygon()}.Rect()
	}
	if err := req.Align.Choice.Validate(); err != nil {
		return fmt.Errorf("%w: align %.40q: %w", inspection.ErrInvalid, m.GetAlign(), err)
	}
	return nil
}

func (d Deps) teachEdited(
	ctx context.Context,
	r *teachRequest,
	req teach.Request,
	files api.FormFiles,
) (*teachResponse, error) {
	edited, err := editor.EditedDraft(files, r.GetEdited())
	if err != nil {
		return nil, err
	}
	made, checks, err := d.teachWithDependents(ctx, r, req, edited)
	if err != nil || !wantsDraft(r, made) {
		return checks.addTo(teach.FromTaught(made)), err
	}
	edited.By = req.By
	edited.Models = withVersions(edited.Models, checks.versions()...)
	resp, err := d.saveDraft(ctx, edited, made)
	return checks.addTo(resp), err
}

// teachVersion teaches a model of the active version or of a saved draft again.
func (d Deps) teachVersion(ctx context.Context, r *teachRequest, req teach.Request) (*teachResponse, error) {
	v, err := d.version(ctx, r)
	if err != nil {
		return nil, err
	}
	tool, err := d.toolToTeach(v.ResolvedRecipe, r.GetTool())
	if err != nil {
		return nil, err
	}
	edited := v
	var notes []string
	if edited.Source.Body, notes, err = d.withWholeCrop(v, tool, r.WholeCrop); err != nil {
		return nil, err
	}
	made, checks, err := d.teachWithDependents(ctx, r, req, asEdited(edited))
	made.Notes = slices.Concat(made.Notes, notes)
	resp := checks.addTo(teach.FromTaught(made))
	if err != nil || !wantsDraft(r, made) {
		return resp, err
	}
	saved, err := d.Catalog.Amend(ctx, v, draft.Amendment{
		YAML:   made.Recipe.YAML,
		Models: append(checks.versions(), made.Model),
		By:     req.By,
		Reason: "taught again from the collection",
	})
	resp.Draft = saved.ID
	return resp, err
}

// teachTool teaches one model of the recipe in `edited`. The result has that recipe as the new version needs it.
func (d Deps) teachTool(
	ctx context.Context,
	r *teachRequest,
	req teach.Request,
	edited draft.Request,
) (made teach.Taught, err error) {
	change := &edited.Recipes[0]
	if share := r.GetReviewShare(); share != 0 {
		if change.YAML, err = recipe.SetReviewShare(change.YAML, share); err != nil {
			return made, fmt.Errorf("%w: review_share %g cannot be written into the recipe (%s): give 0 to 0.5",
				inspection.ErrInvalid, share, err.Error())
		}
	}
	resolved, missing, err := d.Catalog.Unsaved(ctx, edited)
	if err != nil {
		return made, err
	}
	if resolved.Recipe.Name != r.GetRecipe() {
		return made, fmt.Errorf("%w: the edited recipe is named %s, and the collection %.80q: give both one name",
			inspection.ErrInvalid, resolved.Recipe.Name, r.GetRecipe())
	}
	tool, err := d.toolToTeach(resolved, r.GetTool())
	if err != nil {
		return made, err
	}
	req.Name = resolved.Recipe.Tool(tool).Model.Name
	// The version that is replaced may be that of a draft, and not the active one.
	ref := resolved.Recipe.ModelOf(tool, resolved.Model)
	if m, err := d.Models.Get(req.Name, ref.Version); err == nil {
		req.Base = m
		req.Colour = cmp.Or(req.Colour, train.ColourUseFor(m.Manifest.Training.Colour == models.ColourIgnored))
	}
	req.Versions = edited.Models
	if made, err = d.Learner.Teach(ctx, resolved.Recipe, req); err != nil {
		return made, err
	}
	made.Recipe = *change
	if err := d.stateSharpnessScale(ctx, &made, resolved.Recipe, req.Base); err != nil {
		return made, err
	}
	if err := writeObjectSizes(&made, resolved.Recipe, req.Name); err != nil {
		return made, err
	}
	if err := widenMargins(&made, resolved.Recipe, tool, req.Base); err != nil {
		return made, err
	}
	if err := d.fitGuards(ctx, &made, resolved.Recipe, req); err != nil {
		return made, err
	}
	fitImageLimits(&made, resolved.Recipe, tool, req.Base == nil)
	if slices.Contains(missing, req.Name) {
		return made, fitToFirstVersion(&made, resolved.Recipe)
	}
	for _, c := range made.Changes {
		if made.Recipe.YAML, err = recipe.ChangeRule(made.Recipe.YAML, c); err != nil {
			return made, fmt.Errorf(`%w: recipe %s: %s: give it the one rule "*": {review_at: 0.5}, and teach again`,
				inspection.ErrRefused, c.Recipe, err.Error())
		}
	}
	return made, nil
}

// writeObjectSizes writes the sizes of the good objects into each region of recipe r whose objects the named model
// checks.
func writeObjectSizes(made *teach.Taught, r *inspection.Recipe, model string) (err error) {
	sizes := made.Objects
	crop := []float64{float64(sizes.Crop.Width), float64(sizes.Crop.Height)}
	for _, g := range r.Regions {
		if g.Each == nil || r.Tool(g.Tool).Model.Name != model || sizes.Crop.Width == 0 {
			continue
		}
		if g.Each.Size != sizes.Crop {
			made.Recipe.YAML, err = recipe.SetObjectKey(made.Recipe.YAML, g.Name, "size_px", crop...)
		}
		if err == nil && sizes.MaxLength > 0 && g.Each.MaxLengthPx != sizes.MaxLength {
			made.Recipe.YAML, err = recipe.SetObjectKey(made.Recipe.YAML, g.Name, "max_length_px", sizes.MaxLength)
		}
		if err == nil && len(sizes.Ranges) > 0 && !reflect.DeepEqual(g.Each.Ranges, sizes.Ranges) {
			made.Recipe.YAML, err = recipe.SetObjectRanges(made.Recipe.YAML, g.Name, sizes.Ranges)
		}
		if err != nil {
			return fmt.Errorf("%w: the sizes of the objects cannot be written into region %s (%s): "+
				"write its key each without anchors and aliases, and teach again",
				inspection.ErrRefused, g.Name, err.Error())
		}
	}
	return nil
}

// fitToFirstVersion adapts recipe r to a model that had no version yet. The thresholds stay, because they were not
// chosen on an earlier version's scale. The budget is raised if necessary, because nobody could know the model's speed.
func fitToFirstVersion(made *teach.Taught, r *inspection.Recipe) (err error) {
	made.Changes = nil
	made.RejectNotes = nil
	if made.Report == nil || r.Budget >= min(2*made.Report.Choice.PartTime, made.Report.Choice.Budget) {
		return nil
	}
	made.Recipe.YAML, err = recipe.SetBudget(made.Recipe.YAML, made.Report.Choice.Budget)
	return err
}

// toolToTeach returns the named tool, or else a tool of the recipe's only model that is taught or still missing.
func (d Deps) toolToTeach(v draft.ResolvedRecipe, named string) (string, error) {
	r := v.Recipe
	tools := slices.DeleteFunc(r.ModelTools(), func(tool string) bool {
		if named != "" || len(r.Tools) == 0 { // Teaching explains why it refuses an imported model.
			return tool != named
		}
		if r.Finds(tool) { // A finder is taught only if it is named. It may be an imported detector that is missing.
			return true
		}
		m, err := d.Models.Get(r.Tool(tool).Model.Name, r.ModelOf(tool, v.Model).Version)
		return err == nil && len(m.TrainingImages()) == 0
	})
	switch {
	case len(tools) == 0 && named == "":
		return "", fmt.Errorf("%w: recipe %s has no taught model: add a check for surface defects first",
			inspection.ErrRefused, r.Name)
	case len(tools) == 0 || r.Tool(tools[0]).Model.Version != "":
		return "", fmt.Errorf("%w: the recipe has no tool %.80q with a model that may change: "+
			"name one whose model has no @VERSION", inspection.ErrInvalid, named)
	case slices.ContainsFunc(tools, func(tool string) bool { return r.Tool(tool).Model != r.Tool(tools[0]).Model }):
		return "", fmt.Errorf("%w: recipe %s has several taught models: name one of the tools %q",
			inspection.ErrInvalid, r.Name, tools)
	}
	return tools[0], nil
}

// saveDraft saves a draft with the recipe and the model version that teaching has made, and with the other model
// versions of req.
func (d Deps) saveDraft(ctx context.Context, req draft.Request, made teach.Taught) (*teachResponse, error) {
	req.Models = withVersions(req.Models, made.Model)
	req.Recipes = []inspection.RecipeChange{made.Recipe}
	req.Reason = fmt.Sprintf("taught from %d images", len(made.Items))
	if r := made.Report; r.BadParts > 0 {
		noun := "parts"
		if r.OfObjects {
			noun = "objects"
		}
		req.Reason += fmt.Sprintf("; found %d of %d bad %s, so up to %s could be missed",
			r.Found, r.BadParts, noun, eval.UpperLimit(r.BadParts-r.Found, r.BadParts))
	}
	if made.Hidden > 0 {
		req.Reason += fmt.Sprintf("; accepted that regions hide %.0f %% of them", 100*made.Hidden)
	}
	saved, err := d.Catalog.SaveDraft(ctx, req)
	resp := teach.FromTaught(made)
	resp.Draft = saved.ID
	return resp, err
}

package editor

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxUnfinishedText limits the recipe's text and the editor's state of an unfinished product, each by itself.
const maxUnfinishedText = 256 << 10

// unfinishedHandlers serves the products that are begun, but not created yet.
type unfinishedHandlers struct {
	assayv1.UnsafeUnfinishedProductServiceServer
	handlers
}

func (s unfinishedHandlers) isActive(name string) bool {
	return slices.ContainsFunc(
		s.Catalog.Recipes(),
		func(r inspection.RecipeStatus) bool { return r.Recipe.Name == name },
	)
}

func (s unfinishedHandlers) ListUnfinishedProducts(
	ctx context.Context,
	_ *assayv1.ListUnfinishedProductsRequest,
) (*assayv1.ListUnfinishedProductsResponse, error) {
	all, err := s.trials.listUnfinished(ctx)
	all = slices.DeleteFunc(all, func(p unfinished) bool { return s.isActive(p.name) })
	return &assayv1.ListUnfinishedProductsResponse{Products: proto.MapSlice(all, fromUnfinished)}, err
}

func (s unfinishedHandlers) RemoveUnfinishedProduct(
	ctx context.Context,
	r *assayv1.RemoveUnfinishedProductRequest,
) (*assayv1.RemoveUnfinishedProductResponse, error) {
	by := api.AuthorName(ctx, r.GetBy())
	if err := errors.Join(inspection.ValidName("name", r.GetName()), api.ValidateAuthor(by, "")); err != nil {
		return nil, err
	}
	return &assayv1.RemoveUnfinishedProductResponse{}, s.trials.removeUnfinished(ctx, r.GetName(), by)
}

func (s unfinishedHandlers) save(
	r *http.Request,
	m *assayv1.SaveUnfinishedProductRequest,
	files api.FormFiles,
) (*assayv1.SaveUnfinishedProductResponse, error) {
	p := unfinished{
		name:        r.PathValue("name"),
		yaml:        m.GetEdited().GetYaml(),
		templates:   map[string]string{},
		models:      m.GetEdited().GetModels(),
		editorState: m.GetEditorState(),
		by:          api.AuthorName(r.Context(), m.GetBy()),
	}
	edited, err := EditedDraft(files, m.GetEdited())
	switch err = errors.Join(err, inspection.ValidName("name", p.name), api.ValidateAuthor(p.by, "")); {
	case err != nil:
		return nil, err
	case max(len(p.yaml), len(p.editorState)) > maxUnfinishedText:
		return nil, fmt.Errorf("%w: the product is too large: give at most %d KiB each in yaml and in editor_state",
			inspection.ErrInvalid, maxUnfinishedText>>10)
	case s.isActive(p.name):
		return nil, fmt.Errorf("%w: the product %s has been created: change it with a draft",
			inspection.ErrStale, p.name)
	}
	var added []inspection.Attachment
	for _, t := range edited.Recipes[0].Templates {
		if len(t.Data) > 0 {
			t.Digest = fmt.Sprintf("%x", sha256.Sum256(t.Data))
			added = append(added, inspection.Attachment{Path: t.Path, Digest: t.Digest, Data: t.Data})
		}
		p.templates[t.Path] = t.Digest
	}
	p, err = s.trials.saveUnfinished(r.Context(), p, m.Base, added)
	return &assayv1.SaveUnfinishedProductResponse{Product: fromUnfinished(p)}, err
}

func fromUnfinished(p unfinished) *assayv1.UnfinishedProduct {
	edited := &assayv1.EditedRecipe{Yaml: p.yaml, Models: p.models}
	for _, name := range slices.Sorted(maps.Keys(p.templates)) {
		edited.Templates = append(edited.Templates, &assayv1.TemplateFile{Name: name, Sha256: p.templates[name]})
	}
	return &assayv1.UnfinishedProduct{
		Name:        p.name,
		Revision:    proto.FromInt(p.revision),
		Edited:      edited,
		EditorState: p.editorState,
		By:          p.by,
		Time:        proto.FromTime(p.at),
	}
}

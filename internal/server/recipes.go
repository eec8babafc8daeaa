package server

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type recipeService struct {
	assayv1.UnimplementedRecipeServiceServer
	srv *Server
}

func (g *recipeService) ListRecipes(
	context.Context,
	*assayv1.ListRecipesRequest,
) (*assayv1.ListRecipesResponse, error) {
	resp := &assayv1.ListRecipesResponse{Problems: g.srv.deps.Catalog.Problems()}
	for _, r := range g.srv.deps.Catalog.Recipes() {
		resp.Recipes = append(resp.Recipes, fromRecipe(r))
	}
	return resp, nil
}

func (g *recipeService) GetRecipe(
	ctx context.Context,
	r *assayv1.GetRecipeRequest,
) (*assayv1.GetRecipeResponse, error) {
	resp, err := g.srv.recipe(ctx, r)
	if err != nil {
		return nil, g.srv.fail(ctx, "GetRecipe", err)
	}
	return resp, nil
}

// recipe serves gRPC and HTTP.
func (s *Server) recipe(ctx context.Context, r *assayv1.GetRecipeRequest) (*assayv1.GetRecipeResponse, error) {
	if err := validateRevision(r.GetName(), int(r.GetRevision())); err != nil {
		return nil, err
	}
	st, text, err := s.deps.Catalog.Recipe(ctx, r.GetName(), int(r.GetRevision()))
	if err != nil {
		return nil, fmt.Errorf("recipe %q: %w", r.GetName(), err)
	}
	return &assayv1.GetRecipeResponse{Recipe: fromRecipe(st), Yaml: text}, nil
}

// validateRevision checks the name of a recipe and its revision.
func validateRevision(name string, revision int) error {
	if revision < 0 {
		return fmt.Errorf(
			"%w: revision is %d: count from 1, or give 0 for the current one",
			inspection.ErrInvalid,
			revision,
		)
	}
	return validateName(name, "")
}

func fromRecipe(st inspection.RecipeStatus) *assayv1.Recipe {
	r := st.Recipe
	out := &assayv1.Recipe{
		Ref:           proto.FromRecipeRef(r.Ref()),
		ModelSelector: r.Model.String(),
		Model:         proto.FromModelRef(st.Model),
		Fallback:      proto.FromVerdict(r.Fallback),
		Budget:        proto.FromDuration(r.Budget),
		Views:         r.Views,
		ReportAt:      r.ReportAt,
		References:    slices.Sorted(maps.Keys(r.Reference.Templates)),
		Ready:         st.Ready,
		Loading:       st.Loading,
		Message:       st.Message,
		Imported:      proto.FromTime(st.Imported),
		PxPerMm:       r.PxPerMM,
		Noun:          r.Noun,
		Classes:       map[string]*assayv1.ClassRule{},
	}
	for class, c := range r.Classes {
		out.Classes[class] = &assayv1.ClassRule{
			Ignore:    c.Ignore,
			ReviewAt:  c.ReviewAt,
			RejectAt:  c.RejectAt,
			MinSizePx: c.MinSizePx,
			MinSizeMm: c.MinSizeMM,
			MaxCount:  int32(c.MaxCount),
			Severity:  int32(c.Severity),
			Code:      c.Code,
			Labels:    c.Labels,
		}
	}
	for _, g := range r.Regions {
		region := &assayv1.Region{
			Name:    g.Name,
			View:    g.View,
			Exclude: g.Exclude,
			Unit:    g.Unit,
		}
		for _, p := range g.Polygon {
			region.Polygon = append(region.Polygon, &assayv1.Point{X: p.X, Y: p.Y})
		}
		out.Regions = append(out.Regions, region)
	}
	return out
}

// routeRecipes adds the REST endpoints of RecipeService, and the templates.
func (s *Server) routeRecipes(mux *router) {
	recipes := &recipeService{srv: s}
	mux.HandleFunc("GET /v1/recipes", func(w http.ResponseWriter, r *http.Request) {
		resp, _ := recipes.ListRecipes(r.Context(), &assayv1.ListRecipesRequest{}) // never fails
		s.writeMessage(w, r, resp)
	})
	mux.HandleFunc("GET /v1/recipes/{name}/revisions/{revision}", func(w http.ResponseWriter, r *http.Request) {
		revision, err := revisionOf(r)
		var resp *assayv1.GetRecipeResponse
		if err == nil {
			resp, err = s.recipe(r.Context(), &assayv1.GetRecipeRequest{Name: r.PathValue("name"), Revision: revision})
		}
		if err != nil {
			s.failHTTP(w, r, err)
			return
		}
		s.writeMessage(w, r, resp)
	})
	mux.HandleFunc("GET /v1/recipes/{name}/revisions/{revision}/references/{key}", s.handleReference)
}

func revisionOf(r *http.Request) (int32, error) {
	text := r.PathValue("revision")
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return 0, fmt.Errorf(
			"%w: revision %q is not a number: count from 1, or give 0 for the current one",
			inspection.ErrInvalid,
			text,
		)
	}
	return int32(n), nil
}

// handleReference sends the image that frames were compared with under a recipe revision.
func (s *Server) handleReference(w http.ResponseWriter, r *http.Request) {
	t, revision, err := s.template(r)
	if err != nil {
		s.failHTTP(w, r, err)
		return
	}
	imageHeader(w.Header(), t.Digest, inspection.ImageInfo{Format: t.Format, SHA256: t.Digest})
	if revision == 0 {
		w.Header().Set("Cache-Control", "private, no-cache") // the current revision may change
	}
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(t.Data))
}

// template returns the image that a request's path names, and the revision of the recipe: 0 is the current one.
func (s *Server) template(r *http.Request) (inspection.Template, int32, error) {
	name := r.PathValue("name")
	key := r.PathValue("key")
	revision, err := revisionOf(r)
	if err == nil {
		err = validateRevision(name, int(revision))
	}
	if err != nil {
		return inspection.Template{}, 0, err
	}
	t, err := s.deps.Catalog.Template(r.Context(), name, int(revision), key)
	if err != nil {
		return t, 0, fmt.Errorf("reference %q of recipe %q revision %d: %w", key, name, revision, err)
	}
	return t, revision, nil
}

package api

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// RecipeCatalog provides the node's recipes. Returned values are read-only.
type RecipeCatalog interface {
	RecipeLister
	RecipeChanges
	// Problems lists the rejected files in the recipe directory, each with the reason.
	Problems() []inspection.Problem
	// Recipe returns a revision and its text, or ErrNotFound or ErrUnknownRecipe. Revision 0 selects the current
	// revision.
	Recipe(ctx context.Context, name string, revision int) (inspection.RecipeStatus, string, error)
	// Template returns a revision's template image with the given key, or ErrNotFound or ErrUnknownRecipe. Revision 0
	// selects the current revision.
	Template(ctx context.Context, name string, revision int, key string) (inspection.Template, error)
}

// RecipeService serves and changes recipes and their templates.
type RecipeService struct {
	assayv1.UnsafeRecipeServiceServer
	*Env
	Catalog RecipeCatalog
}

// Register adds the gRPC service, and the HTTP routes that serve template images and save recipes.
func (s *RecipeService) Register(server grpc.ServiceRegistrar, mux transport.Router) {
	assayv1.RegisterRecipeServiceServer(server, s)
	const reference = "GET /v1/recipes/{name}/revisions/{revision}/references/{key}"
	mux.HandleFunc(reference, s.handleReference)
	s.Viewer.RegisterRoutes(mux, reference, s.referenceSource)
	mux.Handle("POST /v1/recipes", httpjson.LongRunning(s.Errors, httpjson.Answer(s.Errors, s.handleApply)))
}

// ListRecipes implements assayv1.RecipeServiceServer.
func (s *RecipeService) ListRecipes(
	context.Context,
	*assayv1.ListRecipesRequest,
) (*assayv1.ListRecipesResponse, error) {
	problems := s.Catalog.Problems()
	resp := &assayv1.ListRecipesResponse{
		Problems:      inspection.ProblemTexts(problems),
		CodedProblems: proto.MapSlice(problems, proto.FromProblem),
	}
	for _, r := range s.Catalog.Recipes() {
		resp.Recipes = append(resp.Recipes, FromRecipe(r))
	}
	return resp, nil
}

// GetRecipe implements assayv1.RecipeServiceServer.
func (s *RecipeService) GetRecipe(
	ctx context.Context,
	r *assayv1.GetRecipeRequest,
) (*assayv1.GetRecipeResponse, error) {
	if err := validateRevision(r.GetName(), int(r.GetRevision())); err != nil {
		return nil, err
	}
	st, text, err := s.Catalog.Recipe(ctx, r.GetName(), int(r.GetRevision()))
	if err != nil {
		return nil, fmt.Errorf("recipe %q: %w", r.GetName(), err)
	}
	resp := &assayv1.GetRecipeResponse{Recipe: FromRecipe(st), Yaml: text}
	for _, a := range st.Revision.Attachments {
		resp.Templates = append(resp.Templates, FromAttachment(a))
	}
	return resp, nil
}

// validateRevision checks the name of a recipe and its revision.
func validateRevision(name string, revision int) error {
	if revision < 0 {
		return fmt.Errorf("%w: revision is %d: count from 1, or give 0 for the current one",
			inspection.ErrInvalid, revision)
	}
	return ValidateName(name, "")
}

// FromRecipe converts a recipe and its status to the API message.
func FromRecipe(st inspection.RecipeStatus) *assayv1.Recipe {
	r := st.Recipe
	out := &assayv1.Recipe{
		Ref:           proto.FromRecipeRef(r.Ref()),
		Number:        uint32(r.Number),
		ModelSelector: r.Model.String(),
		Model:         proto.FromModelRef(st.Model),
		Fallback:      proto.FromVerdict(r.Fallback),
		Budget:        proto.FromDuration(r.Budget),
		Views:         r.Views,
		ReportAt:      r.ReportAt,
		EjectOnly:     r.EjectOnly,
		References:    slices.Sorted(maps.Keys(r.Reference.Templates)),
		Ready:         st.Ready,
		Loading:       st.Loading,
		Message:       st.Message,
		Problems:      proto.MapSlice(st.Problems, proto.FromProblem),
		PxPerMm:       r.PxPerMM,
		Noun:          r.Noun,
		Classes:       fromClasses(r.Classes),
		Sort:          fromSortClasses(r.Classifier),
		Tools:         fromTools(st),
		PlcValues:     proto.MapSlice(r.PLCValues, inspection.ValueRef.String),
	}
	if st.Revision.Number != 0 {
		out.Revision = proto.FromRevision(st.Revision)
	}
	for _, tool := range r.ModelTools() {
		out.HasDetector = out.HasDetector || r.Tool(tool).Detector != ""
		for _, class := range cmp.Or(r.Tool(tool).Classifier, &inspection.ClassifierRules{}).Classes {
			out.ClassifierClasses = append(out.ClassifierClasses, class.Name)
		}
	}
	for _, g := range r.Regions {
		region := &assayv1.Region{
			Name:    g.Name,
			View:    g.View,
			Exclude: g.Exclude,
			Unit:    g.Unit,
			Tool:    g.Tool,
			Demand:  g.Demand,
		}
		if e := g.Each; e != nil {
			region.Each = &assayv1.ObjectRule{
				Of:       e.Of,
				Min:      proto.FromInt(e.Min),
				Max:      proto.FromInt(e.Max),
				MarginPx: e.MarginPx,
				Upright:  e.Upright,
			}
		}
		for _, p := range g.Polygon {
			region.Polygon = append(region.Polygon, &assayv1.Point{X: p.X, Y: p.Y})
		}
		out.Regions = append(out.Regions, region)
	}
	return out
}

func fromTools(st inspection.RecipeStatus) map[string]*assayv1.Tool {
	tools := map[string]*assayv1.Tool{}
	for name, t := range st.Recipe.Tools {
		tools[name] = &assayv1.Tool{
			Kind:          t.Kind,
			ModelSelector: t.Model.String(),
			Model:         proto.FromModelRef(st.Recipe.ModelOf(name, st.Model)),
			Classes:       fromClasses(t.Classes),
			Sort:          fromSortClasses(t.Classifier),
			Bit:           uint32(t.Bit),
			SetsSerial:    t.Identity.Serial == inspection.IdentitySets,
			Faults:        fromFaults(t.Faults),
			NamedValues:   t.NamedValues(),
			NumberNames:   t.NumberNames(),
		}
	}
	for _, g := range st.Recipe.Regions {
		if g.Each != nil {
			tools[g.Tool].NumberNames = st.Recipe.NumberNames(g)
		}
	}
	return tools
}

func fromSortClasses(rules *inspection.ClassifierRules) []*assayv1.SortClass {
	if rules == nil {
		return nil
	}
	return proto.MapSlice(rules.Classes, func(c inspection.SortClass) *assayv1.SortClass {
		return &assayv1.SortClass{Name: c.Name, Number: proto.FromInt(c.Number), Pass: c.Pass}
	})
}

func fromFaults(names map[inspection.Fault]inspection.FaultName) map[string]*assayv1.FaultName {
	out := map[string]*assayv1.FaultName{}
	for fault, name := range names {
		out[string(fault)] = &assayv1.FaultName{Code: name.Code, Labels: name.Labels}
	}
	return out
}

func fromClasses(rules map[string]inspection.ClassRule) map[string]*assayv1.ClassRule {
	out := map[string]*assayv1.ClassRule{}
	for class, c := range rules {
		out[class] = &assayv1.ClassRule{
			Ignore:     c.Ignore,
			ReviewAt:   c.ReviewAt,
			RejectAt:   c.RejectAt,
			MinSizePx:  c.MinSizePx,
			MinSizeMm:  c.MinSizeMM,
			MaxCount:   int32(c.MaxCount),
			Severity:   int32(c.Severity),
			Code:       c.Code,
			Labels:     c.Labels,
			PresentAt:  c.PresentAt,
			DoubtfulAt: c.DoubtfulAt,
		}
		if c.Expect != nil {
			out[class].Expect = proto.FromCount(*c.Expect)
		}
	}
	return out
}

func parseRevision(r *http.Request) (int32, error) {
	text := r.PathValue("revision")
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return 0, fmt.Errorf("%w: revision %q is not a number: count from 1, or give 0 for the current one",
			inspection.ErrInvalid, text)
	}
	return int32(n), nil
}

// handleReference sends one of a recipe's template images. A template shows a good part, with which frames are
// compared.
func (s *RecipeService) handleReference(w http.ResponseWriter, r *http.Request) {
	t, revision, err := s.getTemplate(r)
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	SetImageHeaders(w.Header(), t.Digest, inspection.ImageInfo{Format: t.Format, SHA256: t.Digest})
	if revision == 0 {
		// Revision 0 means the current revision, so the image at this URL can change.
		w.Header().Set("Cache-Control", "private, no-cache")
	}
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(t.Data))
}

// getTemplate returns the template and the revision number given in the request's path. Revision 0 means the current
// revision.
func (s *RecipeService) getTemplate(r *http.Request) (inspection.Template, int32, error) {
	name := r.PathValue("name")
	key := r.PathValue("key")
	revision, err := parseRevision(r)
	if err == nil {
		err = validateRevision(name, int(revision))
	}
	if err != nil {
		return inspection.Template{}, 0, err
	}
	t, err := s.Catalog.Template(r.Context(), name, int(revision), key)
	if err != nil {
		return t, 0, fmt.Errorf("reference %q of recipe %q revision %d: %w", key, name, revision, err)
	}
	return t, revision, nil
}

func (s *RecipeService) referenceSource(r *http.Request) (ImageSource, error) {
	t, _, err := s.getTemplate(r)
	return TemplateSource(t), err
}

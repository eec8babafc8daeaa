package api

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Trials works on recipes that are not saved. trial.Service implements it, and documents the methods.
type Trials interface {
	Check(ctx context.Context, edited inspection.DraftRequest) (_ recipe.Errors, missingModels []string, _ error)
	Try(
		ctx context.Context, edited inspection.DraftRequest, f inspection.Frame, result inspection.ResultID,
	) (inspection.Judgement, *inspection.Recipe, error)
	Teach(
		ctx context.Context,
		edited inspection.DraftRequest,
		tool string,
		req inspection.NewProduct,
		files inspection.Frame,
	) (inspection.TaughtProduct, error)
	Template(ctx context.Context, digest string) ([]byte, error)
}

// TrialService serves the editing of a recipe, over HTTP only.
type TrialService struct {
	Trials        Trials
	MaxImageBytes int64
	Drain         *transport.Drain
	Errors        *apierror.Reporter
}

// Register adds the routes. Each may wait for the line, or for a model to load.
func (s *TrialService) Register(_ grpc.ServiceRegistrar, mux transport.Router) {
	mux.Handle("POST /v1/recipes/check", httpjson.LongRunning(s.Errors, withForm(s.Errors, 0, s.check)))
	mux.Handle("POST /v1/try", httpjson.LongRunning(s.Errors, withForm(s.Errors, s.MaxImageBytes, s.try)))
	mux.Handle("POST /v1/recipes/teach", httpjson.LongRunning(s.Errors, withForm(s.Errors, s.MaxImageBytes, s.teach)))
	mux.HandleFunc("GET /v1/templates/{sha256}", s.handleTemplate)
}

// edited returns the draft that would save an edited recipe.
func (f formFiles) edited(m *assayv1.EditedRecipe) (inspection.DraftRequest, error) {
	if m.GetYaml() == "" {
		return inspection.DraftRequest{}, fmt.Errorf("%w: edited.yaml is empty: give the recipe's text",
			inspection.ErrInvalid)
	}
	u, err := f.draft(&assayv1.SaveDraftRequest{
		Recipes: []*assayv1.ApplyRecipeRequest{{Yaml: m.GetYaml(), Templates: m.GetTemplates()}},
		Models:  m.GetModels(),
	})
	return u.DraftRequest, err
}

func (s *TrialService) check(
	r *http.Request,
	m *assayv1.CheckRecipeRequest,
	files formFiles,
) (*assayv1.CheckRecipeResponse, error) {
	edited, err := files.edited(m.GetEdited())
	if err != nil {
		return nil, err
	}
	return abortOnDrain(r.Context(), s.Drain, func(ctx context.Context) (*assayv1.CheckRecipeResponse, error) {
		faults, missing, err := s.Trials.Check(ctx, edited)
		resp := &assayv1.CheckRecipeResponse{MissingModels: missing}
		for _, f := range faults {
			resp.Problems = append(resp.Problems, &assayv1.RecipeProblem{
				Line:    int32(f.Line),
				Column:  int32(f.Column),
				Field:   f.Field,
				Problem: f.Problem,
				Remedy:  f.Remedy,
			})
		}
		return resp, err
	})
}

func (s *TrialService) try(
	r *http.Request,
	m *assayv1.TryImageRequest,
	files formFiles,
) (_ *assayv1.TryImageResponse, err error) {
	result := inspection.ResultID(m.GetResult())
	frame := inspection.Frame{
		Recipe:    m.GetRecipe(),
		View:      m.GetView(),
		Reference: m.GetReference(),
		Serial:    m.GetSerial(),
		Lot:       m.GetLot(),
	}
	var edited inspection.DraftRequest
	switch {
	case (m.GetRecipe() == "") == (m.GetEdited() == nil):
		err = fmt.Errorf("%w: give either recipe or edited", inspection.ErrInvalid)
	case m.GetRecipe() == "":
		edited, err = files.edited(m.GetEdited())
	}
	if err = errors.Join(err, validateFrameNames(frame)); err != nil {
		return nil, err
	}
	switch {
	case result != "" && len(files.images) == 0:
		err = validateID(result)
	case result == "" && len(files.images) == 1:
		frame.Image, err = files.images[0].Image()
	default:
		err = fmt.Errorf("%w: give either result, or one file in the field image", inspection.ErrInvalid)
	}
	if err != nil {
		return nil, err
	}
	return abortOnDrain(r.Context(), s.Drain, func(ctx context.Context) (*assayv1.TryImageResponse, error) {
		j, judgedBy, err := s.Trials.Try(ctx, edited, frame, result)
		if err != nil {
			return nil, err
		}
		shown := fromRecipe(inspection.RecipeStatus{Recipe: judgedBy})
		return &assayv1.TryImageResponse{
			Judgement: proto.FromJudgement(j),
			Regions:   shown.GetRegions(),
			Budget:    shown.GetBudget(),
		}, nil
	})
}

func validateFrameNames(f inspection.Frame) error {
	return errors.Join(
		inspection.ValidName("recipe", f.Recipe),
		inspection.ValidName("view", f.View),
		inspection.ValidName("reference", f.Reference),
		inspection.ValidName("serial", f.Serial),
		inspection.ValidName("lot", f.Lot),
	)
}

func (s *TrialService) teach(
	r *http.Request,
	m *assayv1.TeachToolRequest,
	files formFiles,
) (*assayv1.TeachToolResponse, error) {
	req := inspection.NewProduct{
		Grade: m.GetGrade(),
		Files: files.images,
		By:    authorName(r.Context(), m.GetBy()),
		Peer:  r.RemoteAddr,
	}
	like := inspection.Frame{View: m.GetView(), Reference: m.GetReference()}
	edited, err := files.edited(m.GetEdited())
	if err = errors.Join(err, validateAuthor(req.By, ""), validateFrameNames(like)); err != nil {
		return nil, err
	}
	for _, id := range m.GetResults() {
		if err := validateID(inspection.ResultID(id)); err != nil {
			return nil, err
		}
		req.Results = append(req.Results, inspection.ResultID(id))
	}
	return abortOnDrain(r.Context(), s.Drain, func(ctx context.Context) (*assayv1.TeachToolResponse, error) {
		taught, err := s.Trials.Teach(ctx, edited, m.GetTool(), req, like)
		all := proto.FromTaughtProduct(taught)
		for _, crop := range all.GetImages() {
			crop.Heatmap = nil
			crop.HeatmapWidth = 0
		}
		return &assayv1.TeachToolResponse{Model: all.GetModel(), Crops: all.GetImages()}, err
	})
}

func (s *TrialService) handleTemplate(w http.ResponseWriter, r *http.Request) {
	digest := r.PathValue("sha256")
	if sum, err := hex.DecodeString(digest); err != nil || len(sum) != sha256.Size {
		s.Errors.WriteHTTP(w, r, fmt.Errorf("%w: %.80q is no SHA-256: give 64 hexadecimal digits",
			inspection.ErrInvalid, digest))
		return
	}
	data, readErr := s.Trials.Template(r.Context(), digest)
	im, err := inspection.ImageFile{Read: func() ([]byte, error) { return data, readErr }}.Image()
	if err != nil {
		s.Errors.WriteHTTP(w, r, fmt.Errorf("template %s: %w", digest, err))
		return
	}
	setImageHeaders(w.Header(), digest, inspection.ImageInfo{Format: im.Format, SHA256: digest})
	_, _ = w.Write(im.Data.Bytes())
}

package editor

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/plant/draft/draftservice"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Feature returns the API for the recipe editor. Most of it is HTTP only, because the requests are multipart forms.
func (s *Service) Feature() api.Feature {
	return api.Feature{Mount: s.mount}
}

func (s *Service) mount(host *api.Host) {
	h := handlers{Host: host, trials: s}
	// These requests can be slow, because production frames have priority and a model may need loading.
	slow := func(pattern string, next http.Handler) { h.HTTP.Handle(pattern, httpjson.LongRunning(h.Errors, next)) }
	slow("POST /v1/recipes/check", api.WithForm(h.Errors, 0, h.check))
	slow("POST /v1/try", api.WithForm(h.Errors, h.MaxImageBytes, h.try))
	slow("POST /v1/recipes/fit", api.WithForm(h.Errors, h.MaxImageBytes, h.fitSettings))
	slow("POST /v1/recipes/limits", api.WithForm(h.Errors, 0, h.proposeLimits))
	slow("POST /v1/part-box", api.WithForm(h.Errors, h.MaxImageBytes, h.findPart))
	slow("POST /v1/images/png", http.HandlerFunc(h.handleConvert))
	h.HTTP.HandleFunc("GET /v1/templates/{sha256}", h.handleTemplate)
	begun := unfinishedHandlers{handlers: h}
	assayv1.RegisterUnfinishedProductServiceServer(h.GRPC, begun)
	slow("POST /v1/unfinished-products/{name}", api.WithForm(h.Errors, 0, begun.save))
}

type handlers struct {
	*api.Host
	trials *Service
}

// EditedDraft converts a recipe from the editor, and the files uploaded with it, to a draft.Request.
func EditedDraft(f api.FormFiles, m *assayv1.EditedRecipe) (draft.Request, error) {
	if m.GetYaml() == "" {
		return draft.Request{}, fmt.Errorf("%w: edited.yaml is empty: give the recipe's text",
			inspection.ErrInvalid)
	}
	return draftservice.FromForm(&assayv1.SaveDraftRequest{
		Recipes: []*assayv1.ApplyRecipeRequest{{Yaml: m.GetYaml(), Templates: m.GetTemplates()}},
		Models:  m.GetModels(),
	}, f)
}

func (s handlers) check(
	r *http.Request,
	m *assayv1.CheckRecipeRequest,
	files api.FormFiles,
) (*assayv1.CheckRecipeResponse, error) {
	last, err := s.trials.lastClassNumber(r.Context(), m.GetClassNumbersOf())
	if err != nil || m.GetClassNumbersOf() != "" && m.GetEdited() == nil {
		return &assayv1.CheckRecipeResponse{LastClassNumber: int32(last)}, err
	}
	edited, err := EditedDraft(files, m.GetEdited())
	if err != nil {
		return nil, err
	}
	return api.AbortOnDrain(r.Context(), s.Drain, func(ctx context.Context) (*assayv1.CheckRecipeResponse, error) {
		faults, missing, err := s.trials.Check(ctx, edited)
		resp := &assayv1.CheckRecipeResponse{MissingModels: missing, LastClassNumber: int32(last)}
		if m.GetCheckCameras() && err == nil && len(faults)+len(missing) == 0 {
			resp.StoppedCameras, err = s.trials.StoppedCameras(ctx, edited)
		}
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

func (s handlers) try(
	r *http.Request,
	m *assayv1.TryImageRequest,
	files api.FormFiles,
) (_ *assayv1.TryImageResponse, err error) {
	result := inspection.ResultID(m.GetResult())
	frame := inspection.Frame{
		Recipe:    m.GetRecipe(),
		View:      m.GetView(),
		Reference: m.GetReference(),
		Serial:    m.GetSerial(),
		Lot:       m.GetLot(),
	}
	var edited draft.Request
	switch {
	case (m.GetRecipe() == "") == (m.GetEdited() == nil):
		err = fmt.Errorf("%w: give either recipe or edited", inspection.ErrInvalid)
	case m.GetRecipe() == "":
		edited, err = EditedDraft(files, m.GetEdited())
	}
	if err = errors.Join(err, validateFrameNames(frame), setOptics(&frame, m.GetOptics())); err != nil {
		return nil, err
	}
	var unreadable error
	switch {
	case m.GetItem() != "" && (result != "" || len(files.Images) > 0):
		err = fmt.Errorf("%w: the request names two images: give item without result or image", inspection.ErrInvalid)
	case m.GetItem() != "":
		err = errors.Join(
			inspection.ValidName("test_set", m.GetTestSet()),
			api.ValidateID(inspection.ResultID(m.GetItem())),
		)
		if err == nil {
			frame, err = s.trials.itemFrame(r.Context(), m.GetTestSet(), m.GetItem(), frame)
		}
	case result != "" && len(files.Images) == 0:
		err = api.ValidateID(result)
	case result == "" && len(files.Images) == 1:
		frame.Image, err = files.Images[0].Image()
		if errors.Is(err, inspection.ErrImage) {
			unreadable = err
			err = nil
		}
	default:
		err = fmt.Errorf("%w: give either result, or one file in the field image", inspection.ErrInvalid)
	}
	if err != nil {
		return nil, err
	}
	return api.AbortOnDrain(r.Context(), s.Drain, func(ctx context.Context) (*assayv1.TryImageResponse, error) {
		resp, err := s.trials.Answer(ctx, m, edited, &frame)
		if err == nil && unreadable != nil { // The recipe has refused the empty image, but the converter knows why.
			resp.Judgement.Reason = string(inspection.ReasonFor(unreadable))
			resp.Judgement.Detail = unreadable.Error()
		}
		return resp, err
	})
}

// Answer calls Try, and returns the response with the drawings or the proposals that m asks for.
func (s *Service) Answer(
	ctx context.Context,
	m *assayv1.TryImageRequest,
	edited draft.Request,
	frame *inspection.Frame,
) (*assayv1.TryImageResponse, error) {
	var seen *inspection.Trial
	if m.GetSketch() || m.GetPropose() || m.GetReadings() {
		seen = &inspection.Trial{Colour: m.GetPropose()}
	}
	j, judgedBy, err := s.Try(ctx, edited, frame, inspection.ResultID(m.GetResult()), seen)
	if err != nil {
		return nil, err
	}
	if m.GetResult() != "" && j.Verdict == inspection.Pass {
		if err := s.noteSettings(ctx, judgedBy, frame); err != nil {
			return nil, err
		}
	}
	shown := api.FromRecipe(inspection.RecipeStatus{Recipe: judgedBy})
	resp := &assayv1.TryImageResponse{
		Judgement: proto.FromJudgement(j),
		Regions:   shown.GetRegions(),
		Tools:     shown.GetTools(),
		Budget:    shown.GetBudget(),
		Optics:    proto.FromOptics(frame.Optics()),
	}
	if j.Facts != nil && j.Facts.Width > 0 {
		resp.ImageLimits = inspection.LimitsFor([]inspection.ImageFacts{*j.Facts}, judgedBy.ImageNeeds()).NumbersByKey()
	}
	if m.GetItem() != "" {
		it, err := s.deps.Sets.Item(ctx, m.GetTestSet(), m.GetItem())
		if err != nil {
			return nil, err
		}
		counted, err := s.deps.CountedVerdict(judgedBy, it, j)
		if err != nil {
			return nil, err
		}
		resp.CountedVerdict = assayv1.Verdict(counted.Verdict)
		resp.NotHeldOut = counted.NotHeldOut
		resp.MarkedObjects = proto.FromInt(counted.MarkedObjects)
		resp.MissedObjects = proto.FromInt(counted.MissedObjects)
		resp.CountedLabel = proto.EnumByName[assayv1.Truth](it.Kind.Truth())
	}
	if m.GetReadings() {
		resp.Readings = proto.MapSlice(readingsOf(judgedBy, j, seen), fromReading)
	}
	if m.GetSketch() || m.GetPropose() {
		resp.Sketches, err = s.sketches(ctx, judgedBy, frame, seen, m)
	}
	return resp, err
}

// setOptics makes an uploaded image appear to come from the given camera, with its sensor and calibration.
func setOptics(f *inspection.Frame, o *assayv1.Optics) error {
	if o.GetCamera() == "" {
		return nil
	}
	names := strings.Split(o.GetCamera(), "/")
	if len(names) != 3 {
		return fmt.Errorf("%w: optics.camera is %.80q: write LINE/STATION/CAMERA", inspection.ErrInvalid, o.GetCamera())
	}
	f.Key.Line = names[0]
	f.Key.Station = names[1]
	f.Key.Camera = names[2]
	f.Sensor = o.GetSensor()
	f.Calibration = int(o.GetCalibration())
	return nil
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

func (s handlers) handleTemplate(w http.ResponseWriter, r *http.Request) {
	digest := r.PathValue("sha256")
	if sum, err := hex.DecodeString(digest); err != nil || len(sum) != sha256.Size {
		s.Errors.WriteHTTP(w, r, fmt.Errorf("%w: %.80q is not a SHA-256: give 64 hexadecimal digits",
			inspection.ErrInvalid, digest))
		return
	}
	data, err := s.trials.deps.Catalog.TemplateData(r.Context(), digest)
	if err != nil {
		s.Errors.WriteHTTP(w, r, fmt.Errorf("template %s: %w", digest, err))
		return
	}
	info := inspection.ImageInfo{Format: inspection.FormatJPEG, SHA256: digest}
	if formats.KindOf(data) == formats.PNG {
		info.Format = inspection.FormatPNG
	}
	api.SetImageHeaders(w.Header(), digest, info)
	_, _ = w.Write(data)
}

// handleConvert returns an uploaded image as a JPEG or PNG, which the page can show or use as a template.
func (s handlers) handleConvert(w http.ResponseWriter, r *http.Request) {
	data, err := s.convert(w, r)
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	w.Header().Set("Content-Type", http.DetectContentType(data))
	_, _ = w.Write(data)
}

func (s handlers) convert(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	removeFiles, err := api.ParseForm(w, r)
	if err != nil {
		return nil, err
	}
	defer removeFiles()
	files := r.MultipartForm.File["image"]
	if len(files) != 1 || files[0].Size > s.MaxImageBytes {
		return nil, fmt.Errorf("%w: the form does not fit: send one file of at most %d bytes in the field image",
			inspection.ErrInvalid, s.MaxImageBytes)
	}
	im, err := api.UploadedFile(files[0], s.MaxImageBytes).Image()
	if err != nil {
		return nil, err
	}
	return s.Viewer.Encode(r.Context(), im)
}

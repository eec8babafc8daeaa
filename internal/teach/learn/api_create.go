package learn

import (
	"context"
	"errors"
	"fmt"
	"mime/multipart"
	"net/http"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// productForm is the body of POST /v1/products.
type productForm struct {
	NewProduct
	// station optionally names a station that should start using the new recipe. Only its Line and Station fields are
	// set.
	station inspection.JobOrder
}

func (s handlers) handleCreateProduct(w http.ResponseWriter, r *http.Request) {
	removeFiles, err := api.ParseForm(w, r)
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	defer removeFiles()
	form, err := readProductForm(r.MultipartForm, s.MaxImageBytes)
	form.By = api.AuthorName(r.Context(), form.By)
	form.Peer = r.RemoteAddr
	if err == nil {
		err = api.ValidateAuthor(form.By, "")
	}
	// Reject query parameters, because silently ignoring ?dry_run=true would create the product.
	if err == nil && r.URL.RawQuery != "" {
		err = fmt.Errorf("%w: the URL has parameters: send them as fields of the form", inspection.ErrInvalid)
	}
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	ctx := form.Context(r.Context())
	created, err := api.AbortOnDrain(ctx, s.Drain, func(ctx context.Context) (TaughtProduct, error) {
		return s.learner.Create(ctx, form.NewProduct)
	})
	switch {
	case err != nil:
		s.Errors.WriteHTTP(w, r, err)
	case form.DryRun, form.Evaluate:
		httpjson.Write(s.Errors, w, r, http.StatusOK, FromTaughtProduct(created))
	default:
		if err := s.assignStation(ctx, form); err != nil {
			created.Notes = append(created.Notes, "The station was not changed: "+apierror.From(err).Message)
		}
		httpjson.Write(s.Errors, w, r, http.StatusCreated, FromTaughtProduct(created))
	}
}

// assignStation makes the station named in the form use the new recipe. It fails if the station already uses a
// different recipe, because switching products is the job of the factory's control system (MES).
func (s handlers) assignStation(ctx context.Context, f productForm) error {
	if f.station.Line == "" {
		return nil
	}
	o := s.Jobs.JobOrders.Order(f.station.Line, f.station.Station)
	if o.Recipe != "" && o.Recipe != f.Name {
		return fmt.Errorf("%w: its job order names the recipe %s: change over in the MES, or with 'assay job'",
			inspection.ErrRefused, o.Recipe)
	}
	_, err := s.Jobs.SetJob(ctx, &assayv1.SetJobRequest{
		Line:      f.station.Line,
		Station:   f.station.Station,
		Recipe:    f.Name,
		By:        f.By,
		Lot:       o.Lot,
		WorkOrder: o.WorkOrder,
		Product:   o.Product,
		Expected:  int32(o.Expected),
		Expiry:    o.Expiry,
	})
	return err
}

func readProductForm(m *multipart.Form, maxImage int64) (f productForm, err error) {
	for key, values := range m.Value {
		for _, v := range values {
			if err := f.set(key, v); err != nil {
				return f, fmt.Errorf("%w: field %.40q: %w", inspection.ErrInvalid, key, err)
			}
		}
	}
	for key, files := range m.File {
		for _, h := range files {
			if key != "image" || h.Size > maxImage {
				return f, fmt.Errorf("%w: file %.80q: send it in the field image, with at most %d bytes",
					inspection.ErrInvalid, h.Filename, maxImage)
			}
			f.Files = append(f.Files, api.UploadedFile(h, maxImage))
		}
	}
	f.station.CleanNames()
	if f.station.Line+f.station.Station != "" {
		err = f.station.Validate()
	}
	return f, err
}

func (f *productForm) set(key, value string) (err error) {
	switch key {
	case "name":
		f.Name = value
	case "grade":
		f.Grade = value
	case "ignore_colour":
		f.IgnoreColour = new(bool)
		*f.IgnoreColour, err = strconv.ParseBool(value)
	case "size":
		f.Size, err = strconv.Atoi(value)
	case "by":
		f.By = value
		err = inspection.ValidName("by", value)
	case "line":
		f.station.Line = value
	case "station":
		f.station.Station = value
	case "dry_run":
		f.DryRun, err = strconv.ParseBool(value)
	case "evaluate":
		f.Evaluate, err = strconv.ParseBool(value)
	case "cycle_time":
		f.CycleTime, err = time.ParseDuration(value)
	case "review_share":
		f.ReviewShare, err = strconv.ParseFloat(value, 64)
	case "label":
		l := &assayv1.SampleLabel{}
		err = protojson.Unmarshal([]byte(value), l)
		f.Labels = append(f.Labels, ToSampleLabel(l))
	case "accept_warnings":
		f.AcceptWarnings, err = strconv.ParseBool(value)
	case "accept_hidden":
		f.AcceptHidden, err = strconv.ParseBool(value)
	case "result":
		f.Results = append(f.Results, inspection.ResultID(value))
		err = api.ValidateID(inspection.ResultID(value))
	default:
		err = f.setAreaOrJob(key, value)
	}
	return err
}

func (f *productForm) setAreaOrJob(key, value string) (err error) {
	switch key {
	case "job":
		f.Job = value
	case "align":
		f.Align.Choice = teach.AlignChoice(value)
		err = f.Align.Choice.Validate()
	case "whole_crop":
		f.Align.WholeCrop, err = strconv.ParseBool(value)
	case "any_angle":
		f.Align.AnyAngle, err = strconv.ParseBool(value)
	case "box":
		f.Align.Box, err = teach.ParseBox(value)
	case "ignore":
		err = f.addIgnore(value)
	case "outline":
		var x, y uint32
		if _, err := fmt.Sscanf(value+"\n", "%d,%d\n", &x, &y); err != nil {
			return errors.New("want x,y in whole px")
		}
		f.Outline = append(f.Outline, inspection.Point{X: float64(x), Y: float64(y)})
	default:
		err = errors.New("use name, grade, size, cycle_time, review_share, by, line, station, result, label, ignore, " +
			"ignore_colour, outline, align, whole_crop, any_angle, box, " +
			"job, dry_run, evaluate, accept_warnings, accept_hidden, or image for files")
	}
	return err
}

func (f *productForm) addIgnore(value string) error {
	var x1, y1, x2, y2 uint32
	if _, err := fmt.Sscanf(value+"\n", "%d,%d,%d,%d\n", &x1, &y1, &x2, &y2); err != nil || x1 >= x2 || y1 >= y2 {
		return errors.New("want left,top,right,bottom in whole px, with left < right and top < bottom")
	}
	f.Ignore = append(f.Ignore, inspection.Box{X1: float64(x1), Y1: float64(y1), X2: float64(x2), Y2: float64(y2)})
	return nil
}

func (s handlers) GetTeachingProgress(
	_ context.Context,
	r *assayv1.GetTeachingProgressRequest,
) (*assayv1.GetTeachingProgressResponse, error) {
	p := s.learner.teaching.progressOf(r.GetName())
	return &assayv1.GetTeachingProgressResponse{
		Candidates: proto.MapSlice(p.Candidates, fromTeachingCandidate),
		Done:       int32(p.Done),
		Total:      int32(p.Total),
	}, nil
}

func (s handlers) CancelTeaching(
	_ context.Context,
	r *assayv1.CancelTeachingRequest,
) (*assayv1.CancelTeachingResponse, error) {
	s.learner.jobs.cancel(r.GetName(), r.GetJob())
	return &assayv1.CancelTeachingResponse{}, nil
}

// ToSampleLabel converts a protobuf message to a SampleLabel.
func ToSampleLabel(m *assayv1.SampleLabel) SampleLabel {
	return SampleLabel{
		Image:     int(m.GetImage()),
		Defective: m.GetDefective(),
		Boxes:     proto.MapSlice(m.GetBoxes(), proto.ToBox),
		Serial:    m.GetSerial(),
	}
}

// FromTaughtProduct converts a TaughtProduct to its protobuf response.
func FromTaughtProduct(p TaughtProduct) *assayv1.CreateProductResponse {
	m := &assayv1.CreateProductResponse{
		Recipe:      p.Recipe,
		Images:      proto.MapSlice(p.Images, fromScreenedImage),
		Notes:       p.Notes,
		HiddenShare: p.Hidden,
	}
	if p.Model.Name != "" {
		m.Model = proto.FromModelRef(p.Model)
	}
	if r := p.Report; r != nil {
		m.Report = &assayv1.TeachingReport{
			BadParts:       int32(r.BadParts),
			Found:          int32(r.Found),
			Selected:       int32(r.Selected),
			GoodParts:      int32(r.GoodParts),
			FalseCalls:     int32(r.FalseCalls),
			Boxes:          int32(r.Boxes),
			Classifier:     r.Classifier,
			Candidates:     proto.MapSlice(r.Choice.Candidates, fromTeachingCandidate),
			PartsPerSecond: r.Choice.PartsPerSecond(),
			Fallback:       string(r.Choice.Fallback),
			Budget:         durationpb.New(r.Choice.Budget),

			PixelSize:        r.PixelSize,
			PixelSizeMm:      r.PixelSizeMM,
			InputImage:       r.InputImage,
			BackgroundVaries: r.BackgroundVaries,
			Outline:          proto.MapSlice(r.Outline, proto.FromPoint),
			Align:            r.Align.String(),
			Inspected:        proto.MapSlice(r.Inspected, proto.FromPoint),
			InspectedImage:   int32(r.InspectedImage),

			BackgroundPainted: r.Painted,
			MaxAngleDeg:       r.MaxAngleDeg,
		}
		if r.Rise.Regions > 0 {
			m.Report.ThresholdRise = &assayv1.ThresholdRise{Regions: int32(r.Rise.Regions), Factor: r.Rise.Factor}
		}
	}
	return m
}

func fromScreenedImage(im worker.ScreenedImage) *assayv1.ScreenedImage {
	m := &assayv1.ScreenedImage{
		Name:         im.Name,
		Learned:      im.Learned,
		Score:        im.Score,
		Warnings:     proto.MapSlice(im.Warnings, proto.EnumByName[assayv1.ImageWarning, worker.ImageWarning]),
		Detail:       im.Detail,
		Guard:        string(im.Guard),
		Heatmap:      im.Heat,
		HeatmapWidth: int32(im.HeatWidth),
		Image:        int32(im.Image),
		Defective:    im.Defective,
		Misjudged:    im.Misjudged,
		Doubtful:     im.Doubtful,
		SmallDefect:  im.SmallDefect,
	}
	if im.Guess.W() > 0 {
		m.Guess = proto.FromBox(im.Guess)
		m.GuessOnBackground = im.GuessOnBackground
	}
	return m
}

func fromTeachingCandidate(c teach.Candidate) *assayv1.TeachingCandidate {
	return &assayv1.TeachingCandidate{
		Grade:    string(c.Grade),
		Width:    int32(c.Size.Width),
		Height:   int32(c.Size.Height),
		PartTime: durationpb.New(c.PartTime),
		TooSlow:  c.TooSlow,
		Auroc:    c.AUROC,
		Chosen:   c.Chosen,
	}
}

// handleSample serves a rendered sample image, so that a user without images can try out teaching. It records nothing.
func (s handlers) handleSample(w http.ResponseWriter, r *http.Request) {
	image, err := drawSample(r.PathValue("kind"), r.PathValue("number"))
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "image/jpeg")
	_, _ = w.Write(image) //nolint:gosec // a drawing, without any byte of the request
}

func drawSample(kind, number string) ([]byte, error) {
	n, err := strconv.ParseUint(number, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("%w: number %.20q: give 0 to 65535", inspection.ErrInvalid, number)
	}
	switch defects := parts.Defects(); kind {
	case "good":
		return parts.JPEG(int(n), parts.Good)
	case "bad":
		return parts.JPEG(int(n), defects[int(n)%len(defects)])
	default:
		return nil, fmt.Errorf("%w: kind %.20q: give good or bad", inspection.ErrInvalid, kind)
	}
}

package teach

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func (s handlers) GetTeachingProgress(
	_ context.Context,
	r *assayv1.GetTeachingProgressRequest,
) (*assayv1.GetTeachingProgressResponse, error) {
	p := s.learner.teaching.progressOf(r.GetName())
	return &assayv1.GetTeachingProgressResponse{
		Done:  int32(p.Done),
		Total: int32(p.Total),
	}, nil
}

func (s handlers) CancelTeaching(
	_ context.Context,
	r *assayv1.CancelTeachingRequest,
) (*assayv1.CancelTeachingResponse, error) {
	s.learner.jobs.cancel(r.GetName(), r.GetJob())
	return &assayv1.CancelTeachingResponse{}, nil
}

// FromTaught converts a Taught to its protobuf response.
func FromTaught(p Taught) *assayv1.TeachCollectionResponse {
	m := &assayv1.TeachCollectionResponse{
		Yaml:        string(p.Recipe.YAML),
		Items:       p.Items,
		Images:      proto.MapSlice(p.Images, fromScreenedImage),
		Notes:       p.Notes,
		Changes:     proto.MapSlice(p.Changes, FromRuleChange),
		RejectNotes: proto.MapSlice(p.RejectNotes, proto.FromProblem),
		Classes:     p.Classes,
		Detector:    p.Detector,
		HiddenShare: p.Hidden,
		Comparison:  p.Comparison,
		Outliers:    p.Outliers,
	}
	if p.Model.Name != "" {
		m.Model = proto.FromModelRef(p.Model)
	}
	if r := p.Report; r != nil {
		m.Report = &assayv1.TeachingReport{
			OfObjects:      r.OfObjects,
			BadParts:       int32(r.BadParts),
			Found:          int32(r.Found),
			Selected:       int32(r.Selected),
			GoodParts:      int32(r.GoodParts),
			FalseCalls:     int32(r.FalseCalls),
			Boxes:          int32(r.Boxes),
			DefectHead:     r.DefectHead,
			Grade:          string(r.Choice.Grade),
			Width:          int32(r.Choice.Size.Width),
			Height:         int32(r.Choice.Size.Height),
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
		if r.Choice.Fallback == train.TooSlow {
			m.Report.FineCycleTime = durationpb.New(r.Choice.FineCycleTime)
		}
		if c := r.Choice.Multiscale; c != nil {
			m.Report.Multiscale = &assayv1.MultiscaleCost{
				PartTime:     durationpb.New(c.PartTime),
				FinePartTime: durationpb.New(c.FinePartTime),
				ImageFactor:  c.ImageFactor,
			}
			if c.TooSlowFor > 0 {
				m.Report.Multiscale.TooSlowFor = durationpb.New(c.TooSlowFor)
			}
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
	if im.Object.W() > 0 {
		m.Object = proto.FromBox(im.Object)
	}
	if im.Guess.W() > 0 {
		m.Guess = proto.FromBox(im.Guess)
		m.GuessOnBackground = im.GuessOnBackground
	}
	return m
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

package calibration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/semaphore"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/plant/calibration/dotgrid"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// ImageReader fetches a result's image from whichever node stores it.
type ImageReader func(context.Context, inspection.ResultID) (inspection.Image, error)

// Feature returns the API feature that serves CameraCalibrationService.
func (r *Revisions) Feature(st *store.Store, images ImageReader) api.Feature {
	return api.Feature{Mount: func(host *api.Host) {
		h := handlers{Host: host, Revisions: r, store: st, images: images, fitting: semaphore.NewWeighted(1)}
		assayv1.RegisterCameraCalibrationServiceServer(host.GRPC, h)
	}}
}

type handlers struct {
	assayv1.UnsafeCameraCalibrationServiceServer
	*api.Host
	*Revisions
	store  *store.Store
	images ImageReader
	// fitting lets only one calibration be computed at a time, because each uses a core and 10 bytes per pixel.
	fitting *semaphore.Weighted
}

func (handlers) GetDotGrid(_ context.Context, r *assayv1.GetDotGridRequest) (*assayv1.DotGrid, error) {
	pdf, err := dotgrid.PDF(r.GetPitchMm())
	return &assayv1.DotGrid{Pdf: pdf}, err
}

func (s handlers) CalibrateCamera(
	ctx context.Context,
	r *assayv1.CalibrateCameraRequest,
) (*assayv1.Calibration, error) {
	id := inspection.ResultID(r.GetResult())
	if err := api.ValidateID(id); err != nil {
		return nil, err
	}
	result, err := api.ScopeResults(s.store).Get(ctx, id)
	if err != nil {
		return nil, err
	}
	b := body{Camera: result.Frame.Key.CameraName()}
	if b.Name, err = storedName(r.GetName()); err != nil {
		return nil, err
	}
	if b.Fit, err = s.fit(ctx, id, r.GetPitchMm()); err != nil {
		return refusal(r, err)
	}
	b.Fit.Sensor = result.Frame.Sensor
	if r.GetDryRun() {
		return b.message(inspection.ConfigRevision{}), nil
	}
	return s.save(ctx, b, r.GetBy(), fmt.Sprintf("%d points fit within %.2f px", b.Fit.Count, b.Fit.ErrorPx))
}

// refusal builds the response to a failed calibration. For a dry run with ShowOutliers, it turns an OutlierError into a
// normal response that lists the outliers. In all other cases it returns err.
func refusal(r *assayv1.CalibrateCameraRequest, err error) (*assayv1.Calibration, error) {
	outliers, ok := errors.AsType[*dotgrid.OutlierError](err)
	if !ok || !r.GetDryRun() || !r.GetShowOutliers() {
		return nil, err
	}
	return &assayv1.Calibration{
		Refusal:  err.Error(),
		Width:    int32(outliers.Size.Width),
		Height:   int32(outliers.Size.Height),
		Outliers: proto.MapSlice(outliers.Places, proto.FromPoint),
	}, nil
}

func (s handlers) fit(ctx context.Context, id inspection.ResultID, pitchMM float64) (*dotgrid.Fit, error) {
	if err := s.fitting.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer s.fitting.Release(1)
	encoded, err := s.images(ctx, id)
	if err != nil {
		return nil, fmt.Errorf("image of result %s: %w", id, err)
	}
	defer encoded.Data.Release()
	worker, err := imaging.NewWorker(imaging.Limits{MaxPixels: int(s.MaxPixels)})
	if err != nil {
		return nil, err
	}
	defer worker.Close()
	pixels := imaging.NewImage()
	defer pixels.Close()
	if err := worker.Decode(encoded, imaging.Gray, pixels); err != nil {
		return nil, err
	}
	grey, err := worker.Grey(pixels)
	if err != nil {
		return nil, err
	}
	return dotgrid.Calibrate(grey, pitchMM)
}

func (s handlers) RemoveCalibration(
	ctx context.Context,
	r *assayv1.RemoveCalibrationRequest,
) (*assayv1.Calibration, error) {
	camera := inspection.CameraName{Line: r.GetLine(), Station: r.GetStation(), Camera: r.GetCamera()}
	name, err := storedName(r.GetName())
	if err != nil {
		return nil, err
	}
	exists := slices.ContainsFunc(s.history(camera.String()), func(revision inspection.ConfigRevision) bool {
		return nameOf(revision) == cmp.Or(name, inspection.DefaultCalibration)
	})
	if !access.Caller(ctx).CanAccessLine(camera.Line) || !exists {
		return nil, fmt.Errorf("calibration of camera %.200q: %w", camera, inspection.ErrNotFound)
	}
	return s.save(ctx, body{Camera: camera, Name: name}, r.GetBy(), r.GetReason())
}

func (s handlers) save(ctx context.Context, b body, by, reason string) (*assayv1.Calibration, error) {
	by = api.AuthorName(ctx, by)
	if err := api.ValidateAuthor(by, reason); err != nil {
		return nil, err
	}
	if !s.store.InSetup(b.Camera.Line, b.Camera.Station) {
		return nil, fmt.Errorf("%w: a change of the calibrations of camera %s can stop its line: "+
			"switch the station to setup mode first", inspection.ErrRefused, b.Camera)
	}
	revision, err := s.add(ctx, b, by, reason)
	if err != nil {
		return nil, err
	}
	m := b.message(revision)
	m.NodesBehind = s.Behind.Warning(ctx)
	m.Warning = m.GetNodesBehind().GetText()
	return m, nil
}

func (s handlers) ListCalibrations(
	ctx context.Context,
	r *assayv1.ListCalibrationsRequest,
) (*assayv1.ListCalibrationsResponse, error) {
	resp := &assayv1.ListCalibrationsResponse{}
	everywhere := r.GetLine() == "" && r.GetStation() == ""
	for _, active := range s.plant.AllActive(inspection.RevisionCalibration) {
		for _, revision := range slices.Backward(s.history(active.Name)) {
			b, err := s.read(revision)
			if err != nil {
				return nil, err
			}
			isAsked := everywhere || b.Camera.Line == r.GetLine() && b.Camera.Station == r.GetStation()
			if isAsked && access.Caller(ctx).CanAccessLine(b.Camera.Line) {
				resp.Calibrations = append(resp.Calibrations, b.message(revision))
			}
		}
	}
	return resp, nil
}

func (b body) message(r inspection.ConfigRevision) *assayv1.Calibration {
	m := &assayv1.Calibration{
		Line:     b.Camera.Line,
		Station:  b.Camera.Station,
		Camera:   b.Camera.Camera,
		Name:     cmp.Or(b.Name, inspection.DefaultCalibration),
		Revision: int32(r.Number),
		By:       r.Author,
		At:       proto.FromTime(r.At),
		Removed:  b.Fit == nil,
	}
	if f := b.Fit; f != nil {
		m.Sensor = f.Sensor
		m.Width = int32(f.Size.Width)
		m.Height = int32(f.Size.Height)
		m.PitchMm = f.PitchMM
		m.PxPerMm = f.PxPerMM
		m.Dots = int32(f.Count)
		m.ErrorPx = f.ErrorPx
		m.WorstPx = f.WorstPx
		m.Chessboard = f.Chessboard
		m.WidthMm, m.HeightMm = f.FieldOfView()
		m.Outliers = proto.MapSlice(f.Dropped, proto.FromPoint)
		m.Area = proto.MapSlice(f.Dots.Polygon, proto.FromPoint)
	}
	return m
}

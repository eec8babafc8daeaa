package optimize

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/optimize/proof"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxUploadedImages limits the files of one call. A node needs about an hour to compare so many.
const maxUploadedImages = 10_000

// Feature returns the API for optimising a model.
func (s *Service) Feature() api.Feature {
	return api.Feature{Mount: func(host *api.Host) {
		assayv1.RegisterOptimizationServiceServer(host.GRPC, handlers{Host: host, service: s})
	}}
}

type handlers struct {
	assayv1.UnsafeOptimizationServiceServer
	*api.Host
	service *Service
}

func (h handlers) newJob(ctx context.Context, r *assayv1.OptimizeModelRequest) (*job, error) {
	by := api.AuthorName(ctx, r.GetBy())
	if err := cmp.Or(api.ValidateName(r.GetName(), r.GetVersion()), api.ValidateAuthor(by, "")); err != nil {
		return nil, err
	}
	return h.service.newJob(ctx, r.GetName(), r.GetVersion(), by)
}

func (h handlers) OptimizeModel(ctx context.Context, r *assayv1.OptimizeModelRequest) (*assayv1.Optimization, error) {
	j, err := h.newJob(ctx, r)
	if err == nil {
		err = h.service.addCollections(ctx, j)
	}
	if err != nil {
		return nil, err
	}
	return h.start(ctx, j, r.GetBackground())
}

// start runs a job until the server shuts down, or until the caller of a job in the foreground leaves.
func (h handlers) start(ctx context.Context, j *job, background bool) (*assayv1.Optimization, error) {
	if background {
		ctx = context.WithoutCancel(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	if err := h.service.begin(j, cancel); err != nil {
		cancel(nil)
		return nil, err
	}
	run := func() (state, error) {
		defer cancel(nil)
		return api.AbortOnDrain(ctx, h.Drain, func(ctx context.Context) (state, error) { return h.service.run(ctx, j) })
	}
	if background {
		go run() //nolint:errcheck // GetOptimization reports the error
		return &assayv1.Optimization{Base: proto.FromModelRef(j.task.Model), Running: true}, nil
	}
	out, err := run()
	if err != nil {
		return nil, err
	}
	return fromState(out), nil
}

func (h handlers) OptimizeModelOnFiles(stream assayv1.OptimizationService_OptimizeModelOnFilesServer) error {
	resp, err := h.optimizeOnFiles(stream)
	if err != nil {
		return h.Errors.Status(stream.Context(), "OptimizeModelOnFiles", err)
	}
	return stream.SendAndClose(resp)
}

func (h handlers) optimizeOnFiles(
	stream assayv1.OptimizationService_OptimizeModelOnFilesServer,
) (*assayv1.Optimization, error) {
	first, err := stream.Recv()
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if r := first.GetRequest(); r == nil || r.GetBackground() {
		return nil, fmt.Errorf("%w: the first message must be a request without background", inspection.ErrInvalid)
	}
	j, err := h.newJob(stream.Context(), first.GetRequest())
	if err != nil {
		return nil, err
	}
	files := receiver{job: j, maxImageBytes: h.MaxImageBytes}
	defer files.close()
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return h.start(stream.Context(), j, false)
		}
		if err == nil {
			err = files.receive(m.GetUpload())
		}
		if err != nil {
			return nil, err
		}
	}
}

// receiver spools the images of a stream to disk, and adds them to a job.
type receiver struct {
	job           *job
	maxImageBytes int64
	header        *assayv1.TestFilesHeader
	uploads       []*api.FileUpload
}

func (r *receiver) receive(m *assayv1.AddTestFilesRequest) error {
	switch {
	case len(r.job.readers) == maxUploadedImages && m.GetChunk() == nil:
		return fmt.Errorf("%w: there are more than %d images: choose fewer", inspection.ErrInvalid, maxUploadedImages)
	case m.GetHeader() != nil:
		r.header = m.GetHeader()
		return nil
	case m.GetFile() != nil:
		return r.begin(m.GetFile())
	case len(r.uploads) == 0:
		return fmt.Errorf("%w: a message is out of order: send each file before its chunks", inspection.ErrInvalid)
	}
	_, err := r.uploads[len(r.uploads)-1].Write(m.GetChunk())
	return err
}

func (r *receiver) begin(f *assayv1.LabelledFile) error {
	// A further spool begins well before the limits of one api.FileUpload.
	const filesOfSpool, bytesOfSpool = 500, 256 << 20
	if last := len(r.uploads) - 1; last < 0 || len(r.uploads[last].Files) == filesOfSpool ||
		r.uploads[last].Size() > bytesOfSpool {
		upload, err := api.NewFileUpload(r.maxImageBytes)
		if err != nil {
			return err
		}
		r.uploads = append(r.uploads, upload)
	}
	upload := r.uploads[len(r.uploads)-1]
	if err := upload.Begin(f); err != nil {
		return err
	}
	file := upload.Files[len(upload.Files)-1]
	r.job.addImage(proof.Image{
		Name:      file.Name,
		Bad:       file.Defective,
		Part:      file.Serial,
		View:      r.header.GetView(),
		Reference: r.header.GetReference(),
	}, func(context.Context) (inspection.Image, error) { return file.Read() })
	return nil
}

func (r *receiver) close() {
	for _, upload := range r.uploads {
		upload.Close()
	}
}

func (h handlers) GetOptimization(_ context.Context, r *assayv1.GetOptimizationRequest) (*assayv1.Optimization, error) {
	return fromState(h.service.stateOf(r.GetName())), nil
}

func (h handlers) CancelOptimization(
	_ context.Context,
	r *assayv1.CancelOptimizationRequest,
) (*assayv1.CancelOptimizationResponse, error) {
	h.service.cancel(r.GetName())
	return &assayv1.CancelOptimizationResponse{}, nil
}

func fromState(s state) *assayv1.Optimization {
	m := &assayv1.Optimization{
		Running:           s.cancel != nil,
		Progress:          s.progress,
		FloatTime:         fromTime(s.report.FloatTime),
		Candidates:        proto.MapSlice(s.report.Candidates, fromCandidate),
		CalibrationImages: proto.FromInt(s.report.CalibrationImages),
		Draft:             s.draft,
		Notes:             proto.MapSlice(s.report.Notes, proto.FromProblem),
	}
	if s.base.Name != "" {
		m.Base = proto.FromModelRef(s.base)
	}
	if s.model.Name != "" {
		m.Model = proto.FromModelRef(s.model)
	}
	for _, r := range s.report.Recipes {
		m.Recipes = append(m.Recipes,
			&assayv1.ComparedRecipe{Recipe: r.Recipe, Bad: proto.FromInt(r.Bad), Good: proto.FromInt(r.Good)})
	}
	if known, ok := errors.AsType[*inspection.ProblemError](s.err); ok {
		m.Problem = proto.FromProblem(known.Problem)
	} else if s.err != nil {
		m.Problem = proto.FromProblem(inspection.Problemf("OPTIMIZE_FAILED", "%v", s.err))
	}
	return m
}

func fromCandidate(c proof.Candidate) *assayv1.OptimizationCandidate {
	m := &assayv1.OptimizationCandidate{
		Variant:         c.Variant.Name,
		Precision:       string(c.Variant.Precision),
		Time:            fromTime(c.Time),
		LargestChange:   c.LargestChange,
		Scores:          proto.FromInt(c.Scores),
		Band:            c.Variant.SecondLook.Band,
		SecondLookShare: c.Variant.SecondLook.Share,
		BadParts:        proto.FromInt(c.BadParts),
		WrongImages:     c.WrongImages,
	}
	if !c.Dropped.IsZero() {
		m.Dropped = proto.FromProblem(c.Dropped)
	}
	return m
}

func fromTime(d time.Duration) *durationpb.Duration {
	if d == 0 {
		return nil
	}
	return durationpb.New(d)
}

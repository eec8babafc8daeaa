package api

import (
	"context"
	"fmt"
	"log/slog"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// ModelCatalog provides the node's models. Returned values are read-only.
type ModelCatalog interface {
	// Models returns every version of every model, sorted by name and version.
	Models() []inspection.ModelStatus
	// Model returns a model version and its manifest text, or ErrNotFound or ErrUnknownModel. An empty version selects
	// the active version.
	Model(name, version string) (inspection.ModelStatus, string, error)
	// ProfileModel returns the measured performance of a model version. It takes a new measurement if there is none
	// yet, or if `again` is true. An empty version selects the active version.
	// The error may be ErrNotFound, ErrUnknownModel, or ErrOverloaded if the node is busy.
	ProfileModel(ctx context.Context, name, version string, again bool) (inspection.ModelProfile, error)
}

// Versions uploads and removes model versions. In each change, by.Model is the model and by.To is the
// version, while by.By and by.Reason are for the audit log. The errors are documented in
// proto/assay/v1/models.proto.
type Versions interface {
	// BeginUpload starts the upload of a version.
	BeginUpload(by inspection.Activation) (inspection.ModelUpload, error)
	// NextVersion returns a version number higher than any that the model has ever used.
	NextVersion(name string) string
	// RemoveModel removes an unused version.
	RemoveModel(ctx context.Context, by inspection.Activation) error
}

// ModelService lists, profiles, uploads and removes models.
type ModelService struct {
	assayv1.UnsafeModelServiceServer
	*Env
	Catalog  ModelCatalog
	Versions Versions
	Log      *slog.Logger

	MaxUploadBytes int64 // limit on the total size of an upload's files

	// graphMemory ensures that only one uploaded ONNX graph is in memory at a time, because a graph may take 1 GiB.
	graphMemory sync.Mutex
}

// Register adds the gRPC service, and the HTTP routes that import and upload models.
func (s *ModelService) Register(server grpc.ServiceRegistrar, mux transport.Router) {
	assayv1.RegisterModelServiceServer(server, s)
	mux.Handle(
		"POST /v1/models/{name}/import",
		httpjson.LongRunning(s.Errors, httpjson.Answer(s.Errors, s.handleImport)),
	)
	upload := httpjson.Answer(s.Errors, s.handleUpload)
	mux.Handle("PUT /v1/models/{name}/versions/{version}", httpjson.LongRunning(s.Errors, upload))
}

// ListModels implements assayv1.ModelServiceServer.
func (s *ModelService) ListModels(context.Context, *assayv1.ListModelsRequest) (*assayv1.ListModelsResponse, error) {
	resp := &assayv1.ListModelsResponse{}
	for _, m := range s.Catalog.Models() {
		resp.Models = append(resp.Models, fromModel(m))
	}
	return resp, nil
}

// GetModel implements assayv1.ModelServiceServer.
func (s *ModelService) GetModel(
	_ context.Context,
	r *assayv1.GetModelRequest,
) (*assayv1.GetModelResponse, error) {
	name := r.GetName()
	version := r.GetVersion()
	if err := ValidateName(name, version); err != nil {
		return nil, err
	}
	m, manifest, err := s.Catalog.Model(name, version)
	if err != nil {
		return nil, fmt.Errorf("model %q: %w", name, err)
	}
	return &assayv1.GetModelResponse{Model: fromModel(m), Manifest: manifest}, nil
}

// ProfileModel implements assayv1.ModelServiceServer.
func (s *ModelService) ProfileModel(
	ctx context.Context,
	r *assayv1.ProfileModelRequest,
) (*assayv1.ProfileModelResponse, error) {
	if err := ValidateName(r.GetName(), r.GetVersion()); err != nil {
		return nil, err
	}
	p, err := s.Catalog.ProfileModel(ctx, r.GetName(), r.GetVersion(), r.GetMeasure())
	if err != nil {
		return nil, fmt.Errorf("model %q: %w", r.GetName(), err)
	}
	out := &assayv1.ProfileModelResponse{
		Model:            proto.FromModelRef(p.Model),
		Device:           p.Device,
		Throughput:       fromProfilePoint(p.Throughput),
		Measured:         proto.FromTime(p.Measured),
		Elapsed:          durationpb.New(p.Took),
		Cached:           p.Cached,
		Complete:         p.Complete,
		Loaded:           p.Loaded,
		ReloadPending:    p.Waits,
		DriftRatio:       p.DriftRatio,
		Drifted:          p.Drifted,
		SingleThreaded:   fromRunEstimate(p.Narrow),
		MultiThreaded:    fromRunEstimate(p.Wide),
		RejectedVariants: p.Refused,
	}
	for _, q := range p.Surface {
		out.Points = append(out.Points, fromProfilePoint(q))
	}
	if p.Idle != nil {
		out.Idle = fromProfilePoint(*p.Idle)
	}
	return out, nil
}

func fromProfilePoint(p inspection.ProfilePoint) *assayv1.ProfilePoint {
	return &assayv1.ProfilePoint{
		Variant:          p.Variant,
		Threads:          int32(p.Threads),
		Concurrency:      int32(p.Callers),
		Batch:            int32(p.Batch),
		Median:           durationpb.New(p.Median),
		P99:              durationpb.New(p.P99),
		SamplesPerSecond: p.Rate,
		Runs:             int32(p.Runs),
	}
}

func fromRunEstimate(e inspection.RunEstimate) *assayv1.RunEstimate {
	return &assayv1.RunEstimate{
		Runs: int64(e.Runs),
		Mean: durationpb.New(e.Mean),
		P99:  durationpb.New(e.P99),
	}
}

// ValidateName checks the name of a recipe or a model, and its version.
func ValidateName(name, version string) error {
	if name == "" {
		return fmt.Errorf("%w: name is empty", inspection.ErrInvalid)
	}
	if err := inspection.ValidName("name", name); err != nil {
		return err
	}
	return inspection.ValidName("version", version)
}

func fromModel(m inspection.ModelStatus) *assayv1.Model {
	out := &assayv1.Model{
		Ref:          proto.FromModelRef(m.Ref),
		Task:         m.Task,
		Description:  m.Description,
		Labels:       m.Labels,
		Decoder:      m.Decoder,
		Active:       m.Active,
		State:        fromModelState(m.State),
		Message:      m.Message,
		Devices:      m.Devices,
		CpuOperators: m.CPUOperators,
		Graph:        m.Graph,
		GraphReason:  m.GraphReason,
	}
	if m.Added.Number != 0 {
		out.Added = proto.FromRevision(m.Added)
	}
	for _, n := range m.BatchSizes {
		out.BatchSizes = append(out.BatchSizes, int32(n))
	}
	for _, in := range m.Inputs {
		out.Inputs = append(out.Inputs, &assayv1.ModelInput{
			Name:     in.Name,
			Layout:   in.Layout,
			Type:     in.Type,
			Width:    int32(in.Width),
			Height:   int32(in.Height),
			Channels: int32(in.Channels),
		})
	}
	return out
}

func fromModelState(s inspection.ModelState) assayv1.ModelState {
	if _, ok := assayv1.ModelState_name[int32(s)]; !ok {
		return assayv1.ModelState_MODEL_STATE_UNSPECIFIED
	}
	return assayv1.ModelState(s)
}

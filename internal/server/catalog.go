package server

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type modelService struct {
	assayv1.UnimplementedModelServiceServer
	srv *Server
}

func (g *modelService) ListModels(context.Context, *assayv1.ListModelsRequest) (*assayv1.ListModelsResponse, error) {
	resp := &assayv1.ListModelsResponse{}
	for _, m := range g.srv.deps.Catalog.Models() {
		resp.Models = append(resp.Models, fromModel(m))
	}
	return resp, nil
}

func (g *modelService) GetModel(ctx context.Context, r *assayv1.GetModelRequest) (*assayv1.GetModelResponse, error) {
	if err := validateName(r.GetName(), r.GetVersion()); err != nil {
		return nil, g.srv.fail(ctx, "GetModel", err)
	}
	m, manifest, err := g.srv.deps.Catalog.Model(r.GetName(), r.GetVersion())
	if err != nil {
		return nil, g.srv.fail(ctx, "GetModel", fmt.Errorf("model %q: %w", r.GetName(), err))
	}
	return &assayv1.GetModelResponse{Model: fromModel(m), Manifest: manifest}, nil
}

func (g *modelService) ProfileModel(
	ctx context.Context,
	r *assayv1.ProfileModelRequest,
) (*assayv1.ProfileModelResponse, error) {
	if err := validateName(r.GetName(), r.GetVersion()); err != nil {
		return nil, g.srv.fail(ctx, "ProfileModel", err)
	}
	p, err := g.srv.deps.Catalog.ProfileModel(ctx, r.GetName(), r.GetVersion(), r.GetMeasure())
	if err != nil {
		return nil, g.srv.fail(ctx, "ProfileModel", fmt.Errorf("model %q: %w", r.GetName(), err))
	}
	out := &assayv1.ProfileModelResponse{
		Model:            proto.FromModelRef(p.Model),
		Device:           p.Device,
		Throughput:       fromPoint(p.Throughput),
		Measured:         proto.FromTime(p.Measured),
		Elapsed:          durationpb.New(p.Took),
		Cached:           p.Cached,
		Complete:         p.Complete,
		Loaded:           p.Loaded,
		ReloadPending:    p.Waits,
		DriftRatio:       p.DriftRatio,
		Drifted:          p.Drifted,
		SingleThreaded:   fromEstimate(p.Narrow),
		MultiThreaded:    fromEstimate(p.Wide),
		RejectedVariants: p.Refused,
	}
	for _, q := range p.Surface {
		out.Points = append(out.Points, fromPoint(q))
	}
	if p.Idle != nil {
		out.Idle = fromPoint(*p.Idle)
	}
	return out, nil
}

func fromPoint(p inspection.ProfilePoint) *assayv1.ProfilePoint {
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

func fromEstimate(e inspection.RunEstimate) *assayv1.RunEstimate {
	return &assayv1.RunEstimate{
		Runs: int64(e.Runs),
		Mean: durationpb.New(e.Mean),
		P99:  durationpb.New(e.P99),
	}
}

// validateName checks the name of a recipe or a model, and its version.
func validateName(name, version string) error {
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
		Ref:             proto.FromModelRef(m.Ref),
		Task:            m.Task,
		Description:     m.Description,
		Labels:          m.Labels,
		Decoder:         m.Decoder,
		Active:          m.Active,
		State:           fromModelState(m.State),
		Message:         m.Message,
		Provider:        m.Provider,
		ProvidersWanted: m.ProvidersWanted,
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

type nodeService struct {
	assayv1.UnimplementedNodeServiceServer
	srv *Server
}

func (g *nodeService) GetStatus(ctx context.Context, _ *assayv1.GetStatusRequest) (*assayv1.GetStatusResponse, error) {
	s := g.srv
	st := s.status(ctx)
	return &assayv1.GetStatusResponse{
		Node:           s.cfg.Node,
		Version:        st.Version,
		Uptime:         durationpb.New(time.Since(s.started)),
		Ready:          st.Ready,
		Reasons:        st.Reasons,
		Warnings:       st.Warnings,
		Frames:         st.Frames,
		DeadlineMisses: st.DeadlineMisses,
		Libraries:      st.Libraries,
		Streams:        uint32(max(s.streams.Load(), 0)),
		InFlight:       uint32(max(s.inFlight.Load(), 0)),
		Alarms:         s.activeAlarms(ctx, "", ""),
		Storage: &assayv1.Storage{
			Directory:        st.Storage.Directory,
			FreeBytes:        st.Storage.Free,
			UsedBytes:        st.Storage.Used,
			ImageBudgetBytes: st.Storage.ImageBudget,
			ImageBytes:       st.Storage.ImageBytes,
			Images:           st.Storage.Images,
			Results:          st.Storage.Results,
			DaysLeft:         st.Storage.DaysLeft,
			Full:             st.Storage.Full,
		},
		Waiting:  s.waiting.list(access.Caller(ctx)),
		Stations: s.readyFlags(ctx),
	}, nil
}

// status returns the node's status, which is not ready while the server drains.
func (s *Server) status(ctx context.Context) inspection.NodeStatus {
	return s.statusFor(ctx, s.deps.Status.Status(ctx))
}

// statusFor adds what the server knows to the node's status, and hides what the caller may not see.
func (s *Server) statusFor(ctx context.Context, st inspection.NodeStatus) inspection.NodeStatus {
	if s.isDraining() {
		st.Ready = false
		st.Reasons = append(slices.Clone(st.Reasons), "the node is shutting down")
	}
	if len(access.Caller(ctx).Lines) > 0 && len(st.Warnings) > 0 { // they name stations and serials of any line
		st.Warnings = []string{
			fmt.Sprintf("warnings of this node: %d; a credential without --line can read them", len(st.Warnings)),
		}
	}
	return st
}

func (s *Server) isDraining() bool {
	select {
	case <-s.draining:
		return true
	default:
		return false
	}
}

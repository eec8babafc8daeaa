package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Settings reads and changes the plant's settings. settings.Service documents the methods.
type Settings interface {
	Active() []inspection.ConfigRevision
	History(section string) ([]inspection.ConfigRevision, error)
	Apply(
		ctx context.Context,
		req inspection.SettingsRequest,
		texts ...inspection.SettingsText,
	) (active []inspection.ConfigRevision, added []bool, err error)
	Rollback(
		ctx context.Context,
		req inspection.SettingsRequest,
		section string,
		to, base int,
	) (active inspection.ConfigRevision, added bool, err error)
}

// SettingsService shows and changes the plant's settings.
type SettingsService struct {
	assayv1.UnsafeSettingsServiceServer
	*Env
	Settings Settings
}

// Register adds the service to the gRPC server.
func (s *SettingsService) Register(server grpc.ServiceRegistrar, _ transport.Router) {
	assayv1.RegisterSettingsServiceServer(server, s)
}

// GetSettings implements assayv1.SettingsServiceServer.
func (s *SettingsService) GetSettings(
	_ context.Context,
	r *assayv1.GetSettingsRequest,
) (*assayv1.GetSettingsResponse, error) {
	found := s.Settings.Active()
	if r.GetSection() != "" || r.GetRevision() != 0 {
		history, err := s.Settings.History(r.GetSection())
		if err != nil {
			return nil, err
		}
		number := cmp.Or(int(r.GetRevision()), history[len(history)-1].Number)
		i := slices.IndexFunc(history, func(r inspection.ConfigRevision) bool {
			return r.Number == number
		})
		if i < 0 {
			return nil, fmt.Errorf("revision %d of %s: %w: 'assay settings history %[2]s' lists all",
				number, r.GetSection(), inspection.ErrNotFound)
		}
		found = history[i : i+1]
	}
	resp := &assayv1.GetSettingsResponse{}
	for _, revision := range found {
		section := &assayv1.SettingsSection{Revision: proto.FromRevision(revision), Yaml: string(revision.Body)}
		resp.Sections = append(resp.Sections, section)
	}
	return resp, nil
}

// ListSettingsRevisions implements assayv1.SettingsServiceServer.
func (s *SettingsService) ListSettingsRevisions(
	_ context.Context,
	r *assayv1.ListSettingsRevisionsRequest,
) (*assayv1.ListSettingsRevisionsResponse, error) {
	section := r.GetSection()
	if section != "" {
		history, err := s.Settings.History(section)
		return &assayv1.ListSettingsRevisionsResponse{Revisions: proto.FromHistory(history)}, err
	}
	var all []inspection.ConfigRevision
	for _, active := range s.Settings.Active() {
		history, err := s.Settings.History(active.Name)
		if err != nil {
			return nil, err
		}
		all = append(all, history...)
	}
	slices.SortStableFunc(all, func(a, b inspection.ConfigRevision) int {
		return cmp.Compare(a.Since, b.Since)
	})
	return &assayv1.ListSettingsRevisionsResponse{Revisions: proto.FromHistory(all)}, nil
}

// settingsRequest exposes the fields common to ApplySettingsRequest and RollbackSettingsRequest.
type settingsRequest interface {
	GetBy() string
	GetReason() string
	GetDeleteHistory() bool
}

func toSettingsRequest(ctx context.Context, r settingsRequest) (inspection.SettingsRequest, error) {
	req := inspection.SettingsRequest{
		Author:        AuthorName(ctx, r.GetBy()),
		Reason:        r.GetReason(),
		DeleteHistory: r.GetDeleteHistory(),
	}
	return req, ValidateAuthor(req.Author, req.Reason)
}

// ApplySettings implements assayv1.SettingsServiceServer.
func (s *SettingsService) ApplySettings(
	ctx context.Context,
	r *assayv1.ApplySettingsRequest,
) (*assayv1.ApplySettingsResponse, error) {
	req, err := toSettingsRequest(ctx, r)
	if err != nil {
		return nil, err
	}
	var texts []inspection.SettingsText
	for _, c := range r.GetChanges() {
		texts = append(texts, inspection.SettingsText{YAML: []byte(c.GetYaml()), Base: int(c.GetBase())})
	}
	active, added, err := s.Settings.Apply(ctx, req, texts...)
	if err != nil {
		return nil, err
	}
	resp := &assayv1.ApplySettingsResponse{}
	warning := s.Behind.Warning(ctx)
	for i, revision := range active {
		outcome := &assayv1.SettingsOutcome{Revision: proto.FromRevision(revision), Changed: added[i]}
		outcome.Revision.Warning = warning.GetText()
		outcome.Revision.NodesBehind = warning
		resp.Outcomes = append(resp.Outcomes, outcome)
	}
	return resp, nil
}

// RollbackSettings implements assayv1.SettingsServiceServer.
func (s *SettingsService) RollbackSettings(
	ctx context.Context,
	r *assayv1.RollbackSettingsRequest,
) (*assayv1.RollbackSettingsResponse, error) {
	req, err := toSettingsRequest(ctx, r)
	if err != nil {
		return nil, err
	}
	active, added, err := s.Settings.Rollback(ctx, req, r.GetSection(), int(r.GetTo()), int(r.GetBase()))
	if err != nil {
		return nil, err
	}
	outcome := &assayv1.SettingsOutcome{Revision: s.Behind.revision(ctx, active), Changed: added}
	return &assayv1.RollbackSettingsResponse{Outcome: outcome}, nil
}

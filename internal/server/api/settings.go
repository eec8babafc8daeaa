package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Settings reads and changes the plant's settings. settings.Service documents the methods.
type Settings interface {
	Active() []inspection.Revision
	History(section string) ([]inspection.Revision, error)
	Apply(
		ctx context.Context,
		req inspection.SettingsRequest,
		texts ...inspection.SettingsText,
	) (active []inspection.Revision, added []bool, err error)
	Rollback(
		ctx context.Context,
		req inspection.SettingsRequest,
		section string,
		to, base int,
	) (active inspection.Revision, added bool, err error)
}

// SettingsService shows and changes the plant's settings.
type SettingsService struct {
	assayv1.UnsafeSettingsServiceServer
	Behind   NodesBehind
	Settings Settings
	Errors   *apierror.Reporter
}

// Register adds the service and its REST routes.
func (s *SettingsService) Register(server grpc.ServiceRegistrar, mux transport.Router) {
	assayv1.RegisterSettingsServiceServer(server, s)
	mux.Handle("GET /v1/settings", withoutBody(s.Errors, func(r *http.Request) (*assayv1.GetSettingsResponse, error) {
		req := &assayv1.GetSettingsRequest{}
		err := readQuery(r.URL.RawQuery, map[string]func(string) error{
			"section":  textField(&req.Section),
			"revision": numberField(&req.Revision),
		})
		if err != nil {
			return nil, err
		}
		return s.get(req)
	}))
	mux.Handle("GET /v1/settings/revisions", withoutBody(s.Errors,
		func(r *http.Request) (*assayv1.ListSettingsRevisionsResponse, error) {
			var section string
			err := readQuery(r.URL.RawQuery, map[string]func(string) error{"section": textField(&section)})
			if err != nil {
				return nil, err
			}
			return s.listRevisions(section)
		}))
	mux.Handle("POST /v1/settings", withBody(s.Errors, "changes and reason",
		func(r *http.Request, body *assayv1.ApplySettingsRequest) (*assayv1.ApplySettingsResponse, error) {
			return s.apply(r.Context(), body)
		}))
	mux.Handle("POST /v1/settings/rollback", withBody(s.Errors, "section and reason",
		func(r *http.Request, body *assayv1.RollbackSettingsRequest) (*assayv1.RollbackSettingsResponse, error) {
			return s.rollback(r.Context(), body)
		}))
}

// GetSettings implements assayv1.SettingsServiceServer.
func (s *SettingsService) GetSettings(
	ctx context.Context,
	r *assayv1.GetSettingsRequest,
) (*assayv1.GetSettingsResponse, error) {
	resp, err := s.get(r)
	if err != nil {
		return nil, s.Errors.Status(ctx, "GetSettings", err)
	}
	return resp, nil
}

// ListSettingsRevisions implements assayv1.SettingsServiceServer.
func (s *SettingsService) ListSettingsRevisions(
	ctx context.Context,
	r *assayv1.ListSettingsRevisionsRequest,
) (*assayv1.ListSettingsRevisionsResponse, error) {
	resp, err := s.listRevisions(r.GetSection())
	if err != nil {
		return nil, s.Errors.Status(ctx, "ListSettingsRevisions", err)
	}
	return resp, nil
}

// ApplySettings implements assayv1.SettingsServiceServer.
func (s *SettingsService) ApplySettings(
	ctx context.Context,
	r *assayv1.ApplySettingsRequest,
) (*assayv1.ApplySettingsResponse, error) {
	resp, err := s.apply(ctx, r)
	if err != nil {
		return nil, s.Errors.Status(ctx, "ApplySettings", err)
	}
	return resp, nil
}

// RollbackSettings implements assayv1.SettingsServiceServer.
func (s *SettingsService) RollbackSettings(
	ctx context.Context,
	r *assayv1.RollbackSettingsRequest,
) (*assayv1.RollbackSettingsResponse, error) {
	resp, err := s.rollback(ctx, r)
	if err != nil {
		return nil, s.Errors.Status(ctx, "RollbackSettings", err)
	}
	return resp, nil
}

func (s *SettingsService) get(r *assayv1.GetSettingsRequest) (*assayv1.GetSettingsResponse, error) {
	found := s.Settings.Active()
	if r.GetSection() != "" || r.GetRevision() != 0 {
		history, err := s.Settings.History(r.GetSection())
		if err != nil {
			return nil, err
		}
		number := cmp.Or(int(r.GetRevision()), history[len(history)-1].Number)
		i := slices.IndexFunc(history, func(r inspection.Revision) bool {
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

func (s *SettingsService) listRevisions(section string) (*assayv1.ListSettingsRevisionsResponse, error) {
	if section != "" {
		history, err := s.Settings.History(section)
		return &assayv1.ListSettingsRevisionsResponse{Revisions: proto.FromHistory(history)}, err
	}
	var all []inspection.Revision
	for _, active := range s.Settings.Active() {
		history, err := s.Settings.History(active.Name)
		if err != nil {
			return nil, err
		}
		all = append(all, history...)
	}
	slices.SortStableFunc(all, func(a, b inspection.Revision) int {
		return cmp.Compare(a.Since, b.Since)
	})
	return &assayv1.ListSettingsRevisionsResponse{Revisions: proto.FromHistory(all)}, nil
}

// settingsRequest is what the requests to apply and to roll back have in common.
type settingsRequest interface {
	GetBy() string
	GetReason() string
	GetDeleteHistory() bool
}

func toSettingsRequest(ctx context.Context, r settingsRequest) (inspection.SettingsRequest, error) {
	req := inspection.SettingsRequest{
		Author:        authorName(ctx, r.GetBy()),
		Reason:        r.GetReason(),
		DeleteHistory: r.GetDeleteHistory(),
	}
	return req, validateAuthor(req.Author, req.Reason)
}

func (s *SettingsService) apply(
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
	warning := s.Behind.warning(ctx)
	for i, revision := range active {
		outcome := &assayv1.SettingsOutcome{Revision: proto.FromRevision(revision), Changed: added[i]}
		outcome.Revision.Warning = warning
		resp.Outcomes = append(resp.Outcomes, outcome)
	}
	return resp, nil
}

func (s *SettingsService) rollback(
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

package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxDraftParts is how many recipes and model versions a draft may have.
const maxDraftParts = 100

// Drafts keeps and releases drafts. catalog.Catalog implements it, and documents the errors.
type Drafts interface {
	SaveDraft(ctx context.Context, r inspection.DraftRequest) (inspection.Draft, error)
	Draft(ctx context.Context, id string) (inspection.Draft, error)
	// ListDrafts returns at most limit drafts with a Seq below before, or the latest for 0. Without all, only open
	// ones.
	ListDrafts(ctx context.Context, all bool, before uint64, limit int) ([]inspection.Draft, error)
	// DiscardDraft closes an open draft. ErrNotFound, or ErrRefused if it was released.
	DiscardDraft(ctx context.Context, id, by, reason string) (inspection.Draft, error)
	Effects(ctx context.Context, d inspection.Draft) ([]inspection.DraftEffect, error)
	CheckDraft(ctx context.Context, d inspection.Draft) (inspection.GateResult, error)
	Release(ctx context.Context, d inspection.Draft, a inspection.ReleaseRequest) ([]inspection.Revision, error)
	RecipeHistory(name string) ([]inspection.Revision, error)
}

// DraftService keeps and releases drafts.
type DraftService struct {
	assayv1.UnsafeDraftServiceServer
	Behind   NodesBehind
	Drafts   Drafts
	Versions Versions
	Drain    *transport.Drain
	Errors   *apierror.Reporter
}

// Register adds the service, and the routes that are written by hand.
func (s *DraftService) Register(server grpc.ServiceRegistrar, mux transport.Router) {
	assayv1.RegisterDraftServiceServer(server, s)
	mux.Handle("POST /v1/drafts", withForm(s.Errors, 0, s.handleSave))
}

func (s *DraftService) handleSave(
	r *http.Request,
	body *assayv1.SaveDraftRequest,
	files formFiles,
) (*assayv1.SaveDraftResponse, error) {
	upload, err := files.draft(body)
	if err != nil {
		return nil, err
	}
	return s.save(r.Context(), upload)
}

// SaveDraft implements assayv1.DraftServiceServer.
func (s *DraftService) SaveDraft(
	stream grpc.ClientStreamingServer[assayv1.SaveDraftRequest, assayv1.SaveDraftResponse],
) error {
	ctx := stream.Context()
	var upload draftUpload
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		if err := upload.add(m); err != nil {
			return s.Errors.Status(ctx, "SaveDraft", err)
		}
	}
	resp, err := s.save(ctx, upload)
	if err != nil {
		return s.Errors.Status(ctx, "SaveDraft", err)
	}
	return stream.SendAndClose(resp)
}

// draftUpload joins the messages of a SaveDraft.
type draftUpload struct {
	inspection.DraftRequest
	last recipeUpload // its bytes count the templates of all recipes
}

func (u *draftUpload) add(m *assayv1.SaveDraftRequest) error {
	u.By = cmp.Or(u.By, m.GetBy())
	u.Reason = cmp.Or(u.Reason, m.GetReason())
	for _, text := range m.GetModels() {
		name, version, _ := strings.Cut(text, "@")
		if err := validateVersion(name, version); err != nil {
			return err
		}
		u.Models = append(u.Models, inspection.ModelSelector{Name: name, Version: version})
	}
	for _, r := range m.GetRecipes() {
		if r.GetYaml() != "" {
			u.last = recipeUpload{bytes: u.last.bytes}
			u.Recipes = append(u.Recipes, inspection.RecipeChange{})
		}
		if err := u.last.add(r); err != nil {
			return err
		}
		u.Recipes[len(u.Recipes)-1] = u.last.RecipeChange
	}
	if len(u.Recipes)+len(u.Models) > maxDraftParts {
		return fmt.Errorf("%w: the draft has more than %d recipes and models: split it",
			inspection.ErrInvalid, maxDraftParts)
	}
	return nil
}

func (s *DraftService) save(ctx context.Context, u draftUpload) (*assayv1.SaveDraftResponse, error) {
	u.By = authorName(ctx, u.By)
	if err := validateAuthor(u.By, u.Reason); err != nil {
		return nil, err
	}
	d, err := s.Drafts.SaveDraft(ctx, u.DraftRequest)
	return &assayv1.SaveDraftResponse{Draft: s.message(d, false)}, err
}

// ListDrafts implements assayv1.DraftServiceServer.
func (s *DraftService) ListDrafts(
	ctx context.Context,
	r *assayv1.ListDraftsRequest,
) (*assayv1.ListDraftsResponse, error) {
	size, before, err := parsePage(r)
	if err != nil {
		return nil, err
	}
	all, err := s.Drafts.ListDrafts(ctx, r.GetAll(), before, size+1)
	resp := &assayv1.ListDraftsResponse{}
	if len(all) > size {
		all = all[:size]
		resp.NextPageToken = pageToken(all[size-1].Seq)
	}
	for _, d := range all {
		resp.Drafts = append(resp.Drafts, s.message(d, false))
	}
	return resp, err
}

func validateDraftID(id string) error {
	if inspection.IsDraftID(id) {
		return nil
	}
	return fmt.Errorf("%w: %.40q is no id of a draft: see 'assay drafts'", inspection.ErrInvalid, id)
}

func (s *DraftService) find(ctx context.Context, id string) (inspection.Draft, error) {
	if err := validateDraftID(id); err != nil {
		return inspection.Draft{}, err
	}
	return s.Drafts.Draft(ctx, id)
}

// CheckDraft implements assayv1.DraftServiceServer.
func (s *DraftService) CheckDraft(
	ctx context.Context,
	r *assayv1.CheckDraftRequest,
) (*assayv1.CheckDraftResponse, error) {
	d, err := s.find(ctx, r.GetId())
	if err != nil {
		return nil, err
	}
	a, err := s.Drafts.CheckDraft(ctx, d)
	return proto.FromGateResult(a), err
}

// GetDraft implements assayv1.DraftServiceServer.
func (s *DraftService) GetDraft(
	ctx context.Context,
	r *assayv1.GetDraftRequest,
) (*assayv1.GetDraftResponse, error) {
	d, err := s.find(ctx, r.GetId())
	if err != nil {
		return nil, err
	}
	resp := &assayv1.GetDraftResponse{}
	if d.State == inspection.DraftOpen {
		effects, err := s.Drafts.Effects(ctx, d)
		if err != nil {
			resp.Problem = apierror.From(err).Message
		}
		for _, e := range effects {
			resp.Effects = append(resp.Effects, proto.FromDraftEffect(e))
		}
	}
	resp.Draft = s.message(d, true)
	return resp, nil
}

// message describes a draft. full adds the texts of its recipes.
func (s *DraftService) message(d inspection.Draft, full bool) *assayv1.Draft {
	m := proto.FromDraft(d)
	for i, r := range d.Recipes {
		var active inspection.Revision
		history, err := s.Drafts.RecipeHistory(r.Name)
		if err == nil { // else it is new
			active = history[len(history)-1]
		}
		out := m.GetRecipes()[i]
		out.Stale = d.State == inspection.DraftOpen && active.Number != r.Base && active.Digest != r.Digest
		if !full {
			continue
		}
		out.Yaml = string(r.Body)
		for _, a := range r.Attachments {
			out.Templates = append(out.Templates, fromAttachment(a))
		}
		base := active
		at := slices.IndexFunc(history, func(rev inspection.Revision) bool { return rev.Number == r.Base })
		if at >= 0 {
			base = history[at]
		} else if d.State == inspection.DraftReleased { // it made the recipe
			base = inspection.Revision{}
		}
		out.Diff = udiff.Unified(
			fmt.Sprintf("%s revision %d", r.Name, base.Number),
			fmt.Sprintf("%s draft %s", r.Name, d.ID),
			comparableText(base),
			comparableText(r.Revision()),
		)
	}
	return m
}

// comparableText returns a recipe's YAML with a line for each template.
func comparableText(r inspection.Revision) string {
	text := slices.Clone(r.Body)
	if len(text) > 0 && text[len(text)-1] != '\n' {
		text = append(text, '\n')
	}
	for _, a := range r.Attachments {
		text = fmt.Appendf(text, "# template %s: %.12s\n", a.Path, a.Digest)
	}
	return string(text)
}

// DiscardDraft implements assayv1.DraftServiceServer.
func (s *DraftService) DiscardDraft(
	ctx context.Context,
	r *assayv1.DiscardDraftRequest,
) (*assayv1.DiscardDraftResponse, error) {
	by := authorName(ctx, r.GetBy())
	if err := errors.Join(validateDraftID(r.GetId()), validateAuthor(by, r.GetReason())); err != nil {
		return nil, err
	}
	d, err := s.Drafts.DiscardDraft(ctx, r.GetId(), by, r.GetReason())
	return &assayv1.DiscardDraftResponse{Draft: s.message(d, false)}, err
}

// ReleaseDraft implements assayv1.DraftServiceServer.
func (s *DraftService) ReleaseDraft(
	ctx context.Context,
	r *assayv1.ReleaseDraftRequest,
) (*assayv1.ReleaseDraftResponse, error) {
	a := inspection.ReleaseRequest{By: authorName(ctx, r.GetBy()), Reason: r.GetReason(), Override: r.GetOverride()}
	if err := errors.Join(validateDraftID(r.GetId()), validateChange(a.By, a.Reason)); err != nil {
		return nil, err
	}
	d, err := s.Drafts.Draft(ctx, r.GetId())
	if err != nil {
		return nil, err
	}
	added, err := abortOnDrain(ctx, s.Drain, func(ctx context.Context) ([]inspection.Revision, error) {
		return s.Drafts.Release(ctx, d, a)
	})
	if err != nil {
		return nil, err
	}
	resp := &assayv1.ReleaseDraftResponse{}
	if warning := s.Behind.warning(ctx); warning != "" {
		resp.Warnings = append(resp.Warnings, warning)
	}
	for _, rev := range added {
		if rev.Kind == inspection.RevisionRecipe {
			resp.Recipes = append(resp.Recipes, proto.FromRevision(rev))
			continue
		}
		for _, done := range s.Versions.Activations(rev.Name, false) {
			if done.Revision != rev.Number {
				continue
			}
			resp.Models = append(resp.Models,
				&assayv1.ModelRef{Name: done.Model, Version: done.To, Digest: done.Digest})
			if done.Warning != "" {
				resp.Warnings = append(resp.Warnings, done.Warning)
			}
		}
	}
	return resp, nil
}

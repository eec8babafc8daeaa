package draftservice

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
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Catalog creates and releases drafts. It is implemented by catalog.Catalog, which in turn uses this package's
// SQLStore.
type Catalog interface {
	SaveDraft(ctx context.Context, r draft.Request) (draft.Draft, error)
	Effects(ctx context.Context, d draft.Draft) ([]draft.Effect, error)
	CheckDraft(ctx context.Context, d draft.Draft) (draft.GateResult, error)
	Release(ctx context.Context, d draft.Draft, r draft.ReleaseRequest) ([]inspection.ConfigRevision, error)
	Releases(ctx context.Context, name string) ([]draft.Release, error)
	RestoreRelease(
		ctx context.Context, name string, to, base int, r draft.ReleaseRequest,
	) ([]inspection.ConfigRevision, error)
}

// Feature returns the API feature that serves drafts over gRPC and HTTP.
func Feature(st *store.Store, drafts Catalog) api.Feature {
	return api.Feature{Mount: func(host *api.Host) {
		h := handlers{Host: host, store: SQLStore{st}, drafts: drafts}
		assayv1.RegisterDraftServiceServer(h.GRPC, h)
		h.HTTP.Handle("POST /v1/drafts", api.WithForm(h.Errors, 0, h.handleSave))
	}}
}

type handlers struct {
	assayv1.UnsafeDraftServiceServer
	*api.Host
	store  SQLStore
	drafts Catalog
}

// maxDraftParts is how many recipes and model versions a draft may have.
const maxDraftParts = 100

func (s handlers) handleSave(
	r *http.Request,
	body *assayv1.SaveDraftRequest,
	files api.FormFiles,
) (*assayv1.SaveDraftResponse, error) {
	upload, err := FromForm(body, files)
	if err != nil {
		return nil, err
	}
	return s.save(r.Context(), upload)
}

func (s handlers) SaveDraft(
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
	resp, err := s.save(ctx, upload.Request)
	if err != nil {
		return s.Errors.Status(ctx, "SaveDraft", err)
	}
	return stream.SendAndClose(resp)
}

// FromForm builds a draft request from a message and the files of a multipart form. The uploaded templates are added to
// the message's last recipe.
func FromForm(m *assayv1.SaveDraftRequest, f api.FormFiles) (none draft.Request, _ error) {
	var u draftUpload
	if err := u.add(m); err != nil {
		return none, err
	}
	for _, t := range f.Templates {
		if slices.ContainsFunc(u.last.Templates, func(had inspection.Template) bool { return had.Path == t.Name }) {
			return none, fmt.Errorf("%w: template %.80q is given twice: leave one out", inspection.ErrInvalid, t.Name)
		}
		data, err := t.Read()
		if err != nil {
			return none, err
		}
		more := &assayv1.ApplyRecipeRequest{Templates: []*assayv1.TemplateFile{{Name: t.Name, Data: data}}}
		if err := u.add(&assayv1.SaveDraftRequest{Recipes: []*assayv1.ApplyRecipeRequest{more}}); err != nil {
			return none, err
		}
	}
	return u.Request, nil
}

// draftUpload assembles a request from the messages of a SaveDraft stream.
type draftUpload struct {
	draft.Request
	// last is the recipe that is being received. Its Bytes field counts the bytes of all recipes so far.
	last api.RecipeUpload
}

func (u *draftUpload) add(m *assayv1.SaveDraftRequest) error {
	u.By = cmp.Or(u.By, m.GetBy())
	u.Reason = cmp.Or(u.Reason, m.GetReason())
	for _, text := range m.GetModels() {
		name, version, _ := strings.Cut(text, "@")
		if err := api.ValidateVersion(name, version); err != nil {
			return err
		}
		u.Models = append(u.Models, inspection.ModelSelector{Name: name, Version: version})
	}
	for _, r := range m.GetRecipes() {
		if r.GetYaml() != "" {
			u.last = api.RecipeUpload{Bytes: u.last.Bytes}
			u.Recipes = append(u.Recipes, inspection.RecipeChange{})
		}
		if err := u.last.Add(r); err != nil {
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

func (s handlers) save(ctx context.Context, u draft.Request) (*assayv1.SaveDraftResponse, error) {
	u.By = api.AuthorName(ctx, u.By)
	if err := api.ValidateAuthor(u.By, u.Reason); err != nil {
		return nil, err
	}
	d, err := s.drafts.SaveDraft(ctx, u)
	return &assayv1.SaveDraftResponse{Draft: s.message(d, false)}, err
}

func (s handlers) ListDrafts(
	ctx context.Context,
	r *assayv1.ListDraftsRequest,
) (*assayv1.ListDraftsResponse, error) {
	size, before, err := api.ParsePage(r)
	if err != nil {
		return nil, err
	}
	all, err := s.store.Drafts(ctx, r.GetAll(), before, size+1)
	resp := &assayv1.ListDraftsResponse{}
	if len(all) > size {
		all = all[:size]
		resp.NextPageToken = api.PageToken(all[size-1].Seq)
	}
	for _, d := range all {
		resp.Drafts = append(resp.Drafts, s.message(d, false))
	}
	return resp, err
}

func validateDraftID(id string) error {
	if draft.IsID(id) {
		return nil
	}
	return fmt.Errorf("%w: %.40q is not a draft id: see 'assay drafts'", inspection.ErrInvalid, id)
}

func (s handlers) find(ctx context.Context, id string) (draft.Draft, error) {
	if err := validateDraftID(id); err != nil {
		return draft.Draft{}, err
	}
	return s.store.Draft(ctx, id)
}

func (s handlers) CheckDraft(
	ctx context.Context,
	r *assayv1.CheckDraftRequest,
) (*assayv1.CheckDraftResponse, error) {
	d, err := s.find(ctx, r.GetId())
	if err != nil {
		return nil, err
	}
	a, err := s.drafts.CheckDraft(ctx, d)
	return fromGateResult(a), err
}

func (s handlers) GetDraft(
	ctx context.Context,
	r *assayv1.GetDraftRequest,
) (*assayv1.GetDraftResponse, error) {
	d, err := s.find(ctx, r.GetId())
	if err != nil {
		return nil, err
	}
	resp := &assayv1.GetDraftResponse{}
	if d.State == draft.Open {
		effects, err := s.drafts.Effects(ctx, d)
		if err != nil {
			resp.Problem = apierror.From(err).Message
		}
		for _, e := range effects {
			resp.Effects = append(resp.Effects, fromDraftEffect(e))
		}
	}
	resp.Draft = s.message(d, true)
	return resp, nil
}

// message converts a draft to its API message. If full is set, it includes each recipe's YAML, templates and diff.
func (s handlers) message(d draft.Draft, full bool) *assayv1.Draft {
	m := fromDraft(d)
	for i, r := range d.Recipes {
		var active inspection.ConfigRevision
		history, err := s.Catalog.RecipeHistory(r.Name)
		if err == nil { // an error means that the recipe is new
			active = history[len(history)-1]
		}
		out := m.GetRecipes()[i]
		out.Stale = d.State == draft.Open && active.Number != r.Base && active.Digest != r.Digest
		if !full {
			continue
		}
		out.Yaml = string(r.Body)
		for _, a := range r.Attachments {
			out.Templates = append(out.Templates, api.FromAttachment(a))
		}
		base := active
		at := slices.IndexFunc(history, func(rev inspection.ConfigRevision) bool { return rev.Number == r.Base })
		if at >= 0 {
			base = history[at]
		} else if d.State == draft.Released { // the draft created the recipe, so diff against nothing
			base = inspection.ConfigRevision{}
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

// comparableText returns the text from which a recipe's diff is made. This is the YAML, plus a comment line with the
// digest of each template image.
func comparableText(r inspection.ConfigRevision) string {
	text := slices.Clone(r.Body)
	if len(text) > 0 && text[len(text)-1] != '\n' {
		text = append(text, '\n')
	}
	for _, a := range r.Attachments {
		text = fmt.Appendf(text, "# template %s: %.12s\n", a.Path, a.Digest)
	}
	return string(text)
}

func (s handlers) DiscardDraft(
	ctx context.Context,
	r *assayv1.DiscardDraftRequest,
) (*assayv1.DiscardDraftResponse, error) {
	by := api.AuthorName(ctx, r.GetBy())
	if err := errors.Join(validateDraftID(r.GetId()), api.ValidateAuthor(by, r.GetReason())); err != nil {
		return nil, err
	}
	d, err := s.store.DiscardDraft(ctx, r.GetId(), by, r.GetReason())
	return &assayv1.DiscardDraftResponse{Draft: s.message(d, false)}, err
}

func (s handlers) ReleaseDraft(
	ctx context.Context,
	r *assayv1.ReleaseDraftRequest,
) (*assayv1.ReleaseDraftResponse, error) {
	a := draft.ReleaseRequest{By: api.AuthorName(ctx, r.GetBy()), Reason: r.GetReason(), Override: r.GetOverride()}
	a.Accept = r.GetAccept()
	if err := errors.Join(validateDraftID(r.GetId()), api.ValidateAuthor(a.By, a.Reason)); err != nil {
		return nil, err
	}
	d, err := s.store.Draft(ctx, r.GetId())
	if err != nil {
		return nil, err
	}
	return s.release(ctx, &a, func(ctx context.Context) ([]inspection.ConfigRevision, error) {
		return s.drafts.Release(ctx, d, a)
	})
}

// release calls commit, which must carry out req, and describes the revisions that have become active.
func (s handlers) release(
	ctx context.Context,
	req *draft.ReleaseRequest,
	commit func(context.Context) ([]inspection.ConfigRevision, error),
) (*assayv1.ReleaseDraftResponse, error) {
	resp := &assayv1.ReleaseDraftResponse{}
	req.OnNotes = func(notes []inspection.Problem) { resp.Notes = proto.MapSlice(notes, proto.FromProblem) }
	added, err := api.AbortOnDrain(ctx, s.Drain, commit)
	if err != nil {
		return nil, err
	}
	if warning := s.Behind.Warning(ctx); warning != nil {
		resp.NodesBehind = warning
		resp.Warnings = append(resp.Warnings, warning.GetText())
	}
	for _, rev := range added {
		if rev.Kind == inspection.RevisionRecipe {
			resp.Recipes = append(resp.Recipes, proto.FromRevision(rev))
			continue
		}
		done := rev.Activation()
		resp.Models = append(resp.Models, &assayv1.ModelRef{Name: rev.Name, Version: done.To, Digest: done.Digest})
		if done.Warning != "" {
			resp.Warnings = append(resp.Warnings, done.Warning)
		}
	}
	return resp, nil
}

var draftStates = map[draft.State]assayv1.DraftState{
	draft.Open:      assayv1.DraftState_DRAFT_STATE_OPEN,
	draft.Released:  assayv1.DraftState_DRAFT_STATE_RELEASED,
	draft.Discarded: assayv1.DraftState_DRAFT_STATE_DISCARDED,
}

// fromDraft returns the message for a draft, without the texts of its recipes.
func fromDraft(d draft.Draft) *assayv1.Draft {
	m := &assayv1.Draft{
		Id:            d.ID,
		Number:        uint32(d.Seq),
		Author:        d.Author,
		Authenticated: d.Authenticated,
		Reason:        d.Reason,
		Time:          proto.FromTime(d.At),
		State:         draftStates[d.State],
		Held:          d.BlockedReason,
		ClosedBy:      d.ClosedBy,
		CloseTime:     proto.FromTime(d.ClosedAt),
	}
	for _, r := range d.Recipes {
		m.Recipes = append(m.Recipes, &assayv1.DraftRecipe{Name: r.Name, Base: int32(r.Base), Digest: r.Digest})
	}
	for _, ref := range d.Models {
		m.Models = append(m.Models, proto.FromModelRef(ref))
	}
	return m
}

func fromDraftEffect(e draft.Effect) *assayv1.DraftEffect {
	m := &assayv1.DraftEffect{Recipe: e.Draft.Recipe.Name, DraftModel: proto.FromModelRef(e.Draft.Model)}
	if e.Active.Recipe != nil {
		m.ActiveRecipe = proto.FromRecipeRef(e.Active.Recipe.Ref())
		m.ActiveModel = proto.FromModelRef(e.Active.Model)
	}
	if r := e.Rule; r != nil {
		m.Rule = &assayv1.ReleaseRule{
			MaxEscapes:    int32(r.MaxEscapes),
			MaxFalseCalls: r.MaxFalseCalls,
			OtherApprover: r.OtherApprover,
		}
	}
	return m
}

func fromGateResult(a draft.GateResult) *assayv1.CheckDraftResponse {
	m := &assayv1.CheckDraftResponse{
		PendingTestSets:   a.Pending,
		Reports:           a.Reports,
		Unchecked:         inspection.ProblemTexts(a.Unchecked),
		UncheckedProblems: proto.MapSlice(a.Unchecked, proto.FromProblem),
		Notes:             proto.MapSlice(a.Notes, proto.FromProblem),
		Remedy:            a.Remedy,
	}
	for _, o := range a.Objections {
		m.Objections = append(m.Objections, &assayv1.Objection{
			Recipe:  o.Recipe,
			Cause:   proto.EnumByName[assayv1.ObjectionCause](o.Cause),
			Consent: o.Consent,
			Text:    o.Text,
			ByRule:  o.ByRule,
			Count:   int32(o.Count),
			Report:  o.Report,
			TestSet: o.TestSet,
			Items:   o.Items,
			Problem: proto.FromProblem(o.Problem),

			ItemNames: o.ItemNames,
		})
	}
	return m
}

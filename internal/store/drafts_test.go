package store_test

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/plant/draft/draftservice"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestDraftIsReleasedOnlyAsChecked(t *testing.T) {
	draftIsReleasedOnlyAsChecked(t, storetest.Open(t, t.TempDir()))
}

func TestIntegrationDraftIsReleasedOnlyAsChecked(t *testing.T) {
	t.Parallel()
	a := startNode(t, pgtest.Database(t), "a")
	draftIsReleasedOnlyAsChecked(t, a.store)
}

func draftIsReleasedOnlyAsChecked(t *testing.T, s *store.Store) {
	ctx := t.Context()
	plant, err := revisions.Open(ctx, s, t.TempDir(), slog.New(slog.DiscardHandler))
	noError(t, err)
	change := func(name, draft string) inspection.ConfigChange {
		return inspection.ConfigChange{
			Kind:     inspection.RevisionRecipe,
			Name:     name,
			Digest:   name,
			Body:     []byte(name),
			Author:   "bob",
			Reason:   "a test",
			Draft:    draft,
			Rollback: true,
		}
	}
	save := func(name string) draft.Draft {
		d := draft.New([]draft.Recipe{{Name: name, Digest: name}}, nil)
		d.Author = "ann"
		d.Authenticated = true
		d, err := drafts(s).SaveDraft(ctx, d)
		noError(t, err)
		return d
	}
	_, err = plant.Submit(ctx, change("first", ""))
	noError(t, err)
	d := save("r")
	_, err = drafts(s).DiscardDraft(ctx, save("other").ID, "ann", "")
	refused := &draft.GateError{Draft: d.ID, Summaries: []string{"no report"}, Remedy: "replay"}
	noError(t, errors.Join(err, drafts(s).RefuseDraft(ctx, refused)))

	_, err = plant.SubmitIf(ctx, func() error {
		_, err := s.AddRevisions(ctx, change("by another node", ""))
		return err
	}, change("r", d.ID))
	if !errors.Is(err, inspection.ErrStale) {
		t.Errorf("a revision came between check and commit: got %v, want ErrStale", err)
	}
	open, err := drafts(s).Drafts(ctx, false, 0, 10)
	if err != nil || len(open) != 1 || open[0].BlockedReason != refused.Why() {
		t.Errorf("got %+v, %v; want the one open draft, refused", open, err)
	}

	added, err := plant.SubmitIf(ctx, func() error { return nil }, change("r", d.ID))
	noError(t, err)
	if r, err := s.Revision(ctx, added[0].Key()); err != nil || r.Draft != d.ID || !r.Rollback {
		t.Errorf("got %+v, %v; want a rollback with its draft", r, err)
	}
	if _, err := drafts(s).DiscardDraft(ctx, d.ID, "ann", ""); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("discard a released draft: got %v, want ErrRefused", err)
	}
	wantSubjects(t, s, inspection.AuditQuery{Actor: "ann", Action: "draft.save", Subject: d.ID}, d.ID)
	wantSubjects(t, s, inspection.AuditQuery{Actor: "bob", Action: "draft.release"}, d.ID)
	if late := save("r"); late.State != draft.Released || late.ClosedBy != "bob" {
		t.Errorf("a released draft, saved by a slower node: got %+v, want it released by bob", late)
	}
	if again := save("other"); again.State != draft.Open || !again.Authenticated || !again.ClosedAt.IsZero() {
		t.Errorf("a discarded draft, saved again: got %+v, want it open", again)
	}
}

func drafts(s *store.Store) draftservice.SQLStore { return draftservice.SQLStore{Store: s} }

package testset

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// withoutLearned removes the items that an active model version, or the version of an open draft, has learned. Teaching
// starts from scratch, so the next version would forget an evicted item.
func (k *Keeper) withoutLearned(t *store.Tx, items []inspection.TestItem) ([]inspection.TestItem, error) {
	listModels := k.models.Load()
	if listModels == nil {
		return items, nil
	}
	drafts, err := store.SelectDrafts("WHERE state = 'open'").All(t.Context(), t)
	if err != nil {
		return nil, err
	}
	inDraft := map[inspection.ModelSelector]bool{}
	for _, d := range drafts {
		for _, m := range d.Models {
			inDraft[inspection.ModelSelector{Name: m.Name, Version: m.Version}] = true
		}
	}
	isLearned := map[string]bool{}
	for _, e := range (*listModels)() {
		if e.Model != nil && (e.Active || inDraft[inspection.ModelSelector{Name: e.Name, Version: e.Version}]) {
			for _, im := range e.Model.Manifest.Training.Images {
				isLearned[string(im.Result)] = true
			}
		}
	}
	return slices.DeleteFunc(items, func(it inspection.TestItem) bool { return isLearned[it.ID] }), nil
}

// WithdrawnSince returns the IDs of the images that people have removed from a collection since the given time, or have
// changed and left without the label bad. It reads the audit log, which is the only record of a removal.
func (s *Service) WithdrawnSince(ctx context.Context, since time.Time, recipes []string) (ids []string, _ error) {
	for _, set := range s.store.withInherited(recipes[0], recipes[1:]...) {
		q := inspection.AuditQuery{Action: "testset", Subject: set, Since: since, OldestFirst: true, Limit: 100}
		for {
			page, err := s.store.AuditEntries(ctx, q)
			if err != nil {
				return nil, err
			}
			for _, e := range page {
				ids = append(ids, withdrawnBy(e)...)
				q.After = e.Seq
			}
			if len(page) < q.Limit {
				break
			}
		}
	}
	return ids, nil
}

// withdrawnBy returns the IDs of the items that an audit entry removes, or leaves without the label bad.
func withdrawnBy(e inspection.AuditEntry) (ids []string) {
	isRemoval := e.Action == "testset.remove" || e.Action == "testset.delete"
	list := e.Before
	switch {
	case e.Action == "testset.relabel": // Its detail reads "result ID is ...".
		list = e.Detail
	case e.Action == "testset.update":
		list = e.After
	case !isRemoval:
		return nil
	}
	// Each line begins with an item's kind and its ID.
	for line := range strings.Lines(list) {
		words := strings.Fields(line)
		if len(words) > 1 && (isRemoval || inspection.TestKind(words[0]).Truth() != inspection.TruthDefective) {
			ids = append(ids, words[1])
		}
	}
	return ids
}

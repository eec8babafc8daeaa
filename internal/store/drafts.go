package store

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

func selectDrafts(terms string, args ...any) Query[inspection.Draft] {
	return SelectRows(func(d *inspection.Draft) []Column {
		return []Column{
			{"id", &d.ID},
			{"seq", unsignedColumn{&d.Seq}},
			{"recipes", JSONColumn{&d.Recipes}},
			{"models", JSONColumn{&d.Models}},
			{"author", &d.Author},
			{"authenticated", &d.Authenticated},
			{"reason", &d.Reason},
			{"at", TimeColumn{&d.At}},
			{"state", &d.State},
			{"held", &d.WhyRefused},
			{"closed_by", &d.ClosedBy},
			{"closed_at", TimeColumn{&d.ClosedAt}},
		}
	}, "drafts "+terms, args...)
}

func selectDraft(id string) Query[inspection.Draft] { return selectDrafts("WHERE id = $1", id) }

func noDraft(id string) error {
	return fmt.Errorf("draft %.40q: %w: see 'assay drafts --all'", id, inspection.ErrNotFound)
}

// Draft returns a draft without the data of its templates, or ErrNotFound.
func (s *Store) Draft(ctx context.Context, id string) (inspection.Draft, error) {
	d, err := ReadFirst(ctx, s.nodePool, selectDraft(id))
	if err == nil && d.ID == "" {
		err = noDraft(id)
	}
	return d, err
}

// Drafts returns at most limit drafts with a Seq below before, the latest first. before 0 starts at the latest. Without
// all, it returns only open ones.
func (s *Store) Drafts(ctx context.Context, all bool, before uint64, limit int) ([]inspection.Draft, error) {
	terms := "WHERE seq < $1"
	if !all {
		terms += " AND state = 'open'"
	}
	if before == 0 || before > math.MaxInt64 {
		before = math.MaxInt64
	}
	return ReadAll(ctx, s.nodePool, selectDrafts(terms+" ORDER BY seq DESC LIMIT $2", int64(before), limit))
}

// SaveDraft stores a draft with the data of its templates, and returns it as stored. One that exists is opened again,
// and keeps its author, unless d has the first authenticated one. A released one without models stays as it is: its
// base is gone for good, and a slower node with the same file may save it late.
func (s *Store) SaveDraft(ctx context.Context, d inspection.Draft) (stored inspection.Draft, _ error) {
	var attachments []inspection.Attachment
	for _, r := range d.Recipes {
		attachments = append(attachments, r.Attachments...)
	}
	if err := s.stageAttachments(ctx, attachments); err != nil {
		return stored, err
	}
	err := s.w.transact(ctx, func(t *Tx) (err error) {
		if stored, err = selectDraft(d.ID).First(t.ctx, t); err != nil {
			return err
		}
		if stored.State == inspection.DraftReleased && len(d.Models) == 0 {
			return nil
		}
		var set []Column
		if stored.State != inspection.DraftOpen {
			set = []Column{{"state", string(inspection.DraftOpen)}, {"held", ""}, {"closed_by", ""}, {"closed_at", nil}}
		}
		if d.Authenticated && !stored.Authenticated {
			set = append(set, Column{"author", d.Author}, Column{"authenticated", true})
		}
		switch {
		case stored.ID == "":
			err = t.insertDraft(d)
		case len(set) > 0:
			err = t.Update("drafts", set, Column{"id", d.ID})
		default:
			return nil
		}
		if err != nil {
			return err
		}
		if stored, err = selectDraft(d.ID).One(t.ctx, t); err != nil {
			return err
		}
		return t.Audit(inspection.AuditEntry{
			Action:  "draft.save",
			Subject: d.ID,
			Detail:  fmt.Sprintf("%s; author %s", d.Label(), stored.Author),
			Reason:  d.Reason,
			Actor:   inspection.Actor{Name: d.Author},
		})
	})
	return stored, err
}

func (t *Tx) insertDraft(d inspection.Draft) error {
	for _, r := range d.Recipes {
		if err := t.insertAttachments(r.Attachments); err != nil {
			return err
		}
	}
	last, err := SelectValues[int64]("SELECT coalesce(max(seq), 0) FROM drafts").One(t.ctx, t)
	if err != nil {
		return err
	}
	recipes, _ := json.Marshal(d.Recipes) // only strings, numbers and bytes
	models, _ := json.Marshal(d.Models)
	return t.Insert("drafts", []Column{
		{"id", d.ID},
		{"seq", last + 1},
		{"recipes", string(recipes)},
		{"models", string(models)},
		{"author", d.Author},
		{"authenticated", d.Authenticated},
		{"reason", d.Reason},
		{"at", Micros(t.w.wall())},
		{"state", string(inspection.DraftOpen)},
	})
}

// RefuseDraft notes why the gate has refused an open draft.
func (s *Store) RefuseDraft(ctx context.Context, refused *inspection.GateError) error {
	id := refused.Draft
	return s.w.transact(ctx, func(t *Tx) error {
		d, err := selectDraft(id).First(t.ctx, t)
		if err != nil || d.State != inspection.DraftOpen {
			return err
		}
		if err := t.Update("drafts", []Column{{"held", refused.Why()}}, Column{"id", id}); err != nil {
			return err
		}
		detail := strings.Join(refused.Summaries, "; ")
		return t.auditInJournal(inspection.AuditEntry{Action: "draft.refuse", Subject: id, Detail: detail})
	})
}

// WasRefused reports whether a draft was ever refused or discarded, also if a restore has lost the draft.
// ErrNotReady while a node that may know so has not been back since the shared database started.
func (s *Store) WasRefused(ctx context.Context, id string) (bool, error) {
	const query = "SELECT count(*) FROM audit_log WHERE subject = $1 AND action IN ('draft.refuse', 'draft.discard')"
	var refusals int
	var nodes clusterState
	err := s.nodePool.Snapshot(ctx, func(q Querier) error {
		reads := readBatch{SelectValues[int](query, id).oneInto(&refusals)}
		if s.cfg.shared() {
			reads = append(reads, nodes.reads(s.w.timeline, "WHERE false")...)
		}
		return reads.run(ctx, q)
	})
	if err != nil || refusals > 0 || !s.cfg.shared() {
		return refusals > 0, err
	}
	for _, j := range nodes.journals {
		isNew := j.generation == "" && j.dataLoss == 0
		if !isNew && !nodes.inCurrentGeneration(j) && !nodes.isReplaced(j) {
			return false, fmt.Errorf("%w: node %s has not been back since the database started, and may have refused "+
				"this text: start that node, or use 'assay recipes apply'", inspection.ErrNotReady, j.node)
		}
	}
	if nodes.now < nodes.server.dataLoss.Add(DefaultLease) { // it may even have lost a node's row
		return false, fmt.Errorf("%w: the database lost commits: wait for the nodes", inspection.ErrNotReady)
	}
	return false, nil
}

// DiscardDraft closes an open draft, and returns it. A discarded one stays as it is. Errors wrap ErrNotFound, or
// ErrRefused if it was released.
func (s *Store) DiscardDraft(ctx context.Context, id, by, reason string) (inspection.Draft, error) {
	err := s.w.transact(ctx, func(t *Tx) error {
		d, err := selectDraft(id).First(t.ctx, t)
		switch {
		case err != nil || d.State == inspection.DraftDiscarded:
			return err
		case d.ID == "":
			return noDraft(id)
		case d.State == inspection.DraftReleased:
			return fmt.Errorf("%w: %s has released draft %s: a rollback undoes that",
				inspection.ErrRefused, d.ClosedBy, id)
		}
		return t.closeDraft(d, inspection.DraftDiscarded, by,
			inspection.AuditEntry{Action: "draft.discard", Detail: d.Label(), Reason: reason})
	})
	if err != nil {
		return inspection.Draft{}, err
	}
	return s.Draft(ctx, id)
}

func (t *Tx) closeDraft(d inspection.Draft, state inspection.DraftState, by string, e inspection.AuditEntry) error {
	set := []Column{{"state", string(state)}, {"held", ""}, {"closed_by", by}, {"closed_at", Micros(t.w.wall())}}
	if err := t.Update("drafts", set, Column{"id", d.ID}); err != nil {
		return err
	}
	e.Subject = d.ID
	e.Actor.Name = by
	if state == inspection.DraftDiscarded {
		return t.auditInJournal(e)
	}
	return t.Audit(e)
}

// beginRelease refuses changes that were checked against another state of the configuration, and closes their draft if
// it is stored. The changes of one release have the same stamp and draft.
func (t *Tx) beginRelease(changes []inspection.ConfigChange) error {
	c := firstOrZero(changes)
	if c.Stamp == "" {
		return nil
	}
	state, err := configStateQuery.One(t.ctx, t)
	if err != nil {
		return err
	}
	if state.Stamp != c.Stamp {
		return fmt.Errorf("%w: somebody changed the configuration at the same time: try again", inspection.ErrStale)
	}
	d, err := selectDraft(c.Draft).First(t.ctx, t)
	if err != nil || d.State != inspection.DraftOpen {
		return err
	}
	return t.closeDraft(d, inspection.DraftReleased, c.Author, inspection.AuditEntry{
		Action:   "draft.release",
		Detail:   strings.TrimSuffix(fmt.Sprintf("%s; author %s; %s", d.Label(), d.Author, c.Detail), "; "),
		Reason:   c.Reason,
		Override: c.Override,
	})
}

package store

import (
	"fmt"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// SelectDrafts returns a query for rows of the drafts table. The argument `terms` is the SQL after the table's name,
// such as a WHERE clause.
func SelectDrafts(terms string, args ...any) Query[draft.Draft] {
	return SelectRows(func(d *draft.Draft) []Column {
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
			{"held", &d.BlockedReason},
			{"closed_by", &d.ClosedBy},
			{"closed_at", TimeColumn{&d.ClosedAt}},
		}
	}, "drafts "+terms, args...)
}

// CloseDraft gives a proposed configuration change its final state, such as released or discarded. It also adds e to
// the audit log.
func (t *Tx) CloseDraft(d draft.Draft, state draft.State, by string, e inspection.AuditEntry) error {
	set := []Column{{"state", string(state)}, {"held", ""}, {"closed_by", by}, {"closed_at", Micros(t.w.wall())}}
	if err := t.Update("drafts", set, Column{"id", d.ID}); err != nil {
		return err
	}
	e.Subject = d.ID
	e.Actor.Name = by
	if state == draft.Discarded {
		return t.AuditInJournal(e)
	}
	return t.Audit(e)
}

// beginRelease starts the release of a set of configuration changes. It returns ErrStale if someone has modified the
// configuration since they were checked. Otherwise it marks their draft, if any, as released. All the changes must have
// the same Stamp and Draft.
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
	d, err := SelectDrafts("WHERE id = $1", c.Draft).First(t.ctx, t)
	if err != nil || d.State != draft.Open {
		return err
	}
	return t.CloseDraft(d, draft.Released, c.Author, inspection.AuditEntry{
		Action:   "draft.release",
		Detail:   strings.TrimSuffix(fmt.Sprintf("%s; author %s; %s", d.Label(), d.Author, c.Detail), "; "),
		Reason:   c.Reason,
		Override: c.Override,
	})
}

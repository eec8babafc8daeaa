package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// AppendAudit adds entries to the audit log, all or none. It is for changes that have no transaction of their own.
func (s *Store) AppendAudit(ctx context.Context, entries ...inspection.AuditEntry) error {
	if err := s.w.transact(ctx, func(t *tx) error { return t.audit(entries...) }); err != nil {
		return fmt.Errorf("store: append to the audit log: %w", err)
	}
	return nil
}

var auditHeadQuery = selectRows(func(h *inspection.AuditHead) []column {
	return []column{{"seq", &h.Seq}, {"hash", &h.Hash}}
}, "audit_log ORDER BY seq DESC LIMIT 1")

// audit adds entries to the audit log, so that they are recorded if and only if the transaction's change is. The write
// lock orders the chain: it must not be called in transactUnordered.
func (t *tx) audit(entries ...inspection.AuditEntry) error {
	if len(entries) == 0 {
		return nil
	}
	head, err := auditHeadQuery.first(t.ctx, t)
	if err != nil {
		return fmt.Errorf("read the head of the audit log: %w", err)
	}
	known, err := t.knownAuditIDs(entries)
	if err != nil {
		return err
	}
	for _, e := range entries {
		e = t.completeAuditEntry(e)
		if slices.Contains(known, e.ID) {
			continue
		}
		known = append(known, e.ID)
		e.Seq = head.Seq + 1
		e.Prev = head.Hash
		e.Hash = e.Digest()
		head = e.Head()
		if err := t.insertAuditEntry(e); err != nil {
			return fmt.Errorf("write audit entry %s: %w", e.Action, err)
		}
	}
	return nil
}

func (t *tx) knownAuditIDs(entries []inspection.AuditEntry) ([]string, error) {
	var ids []string
	for _, e := range entries {
		if e.ID != "" {
			ids = append(ids, e.ID)
		}
	}
	if len(ids) == 0 {
		return nil, nil
	}
	known := "SELECT id FROM audit_log WHERE " + t.dialect().inStrings("id", "$1")
	return selectValues[string](known, jsonList(ids)).all(t.ctx, t)
}

// completeAuditEntry fills in the zero fields, and makes each text one that both databases and JSON return unchanged.
func (t *tx) completeAuditEntry(e inspection.AuditEntry) inspection.AuditEntry {
	system := inspection.Actor{Name: t.w.name, Role: inspection.RoleSystem}
	e.Actor = cmp.Or(e.Actor, inspection.ActorOf(t.ctx), system)
	e.ID = cmp.Or(e.ID, rand.Text())
	e.Node = cmp.Or(e.Node, t.w.name)
	e.Count = max(e.Count, 1)
	if e.At.IsZero() {
		e.At = t.w.wall()
	}
	e.At = e.At.UTC().Truncate(time.Microsecond)
	for _, text := range [...]*string{
		&e.ID, &e.Node, &e.Actor.Name, &e.Actor.Role, &e.Actor.From,
		&e.Action, &e.Subject, &e.Before, &e.After, &e.Detail, &e.Reason,
	} {
		*text = strings.ReplaceAll(strings.ToValidUTF8(*text, "\ufffd"), "\x00", "\ufffd")
	}
	return e
}

func (t *tx) insertAuditEntry(e inspection.AuditEntry) error {
	return t.insert("audit_log", []column{
		{"seq", int64(e.Seq)},
		{"id", e.ID},
		{"at", e.At.UnixMicro()},
		{"node", e.Node},
		{"actor", e.Actor.Name},
		{"role", e.Actor.Role},
		{"origin", e.Actor.From},
		{"action", e.Action},
		{"subject", e.Subject},
		{"before_text", e.Before},
		{"after_text", e.After},
		{"detail", e.Detail},
		{"reason", e.Reason},
		{"override", e.Override},
		{"count", e.Count},
		{"prev", e.Prev},
		{"hash", e.Hash},
	})
}

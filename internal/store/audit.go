package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// AppendAudit adds entries to the audit log in one new transaction. A change that already runs in a transaction should
// use Tx.Audit instead.
func (s *Store) AppendAudit(ctx context.Context, entries ...inspection.AuditEntry) error {
	if err := s.w.transact(ctx, func(t *Tx) error { return t.Audit(entries...) }); err != nil {
		return fmt.Errorf("store: append to the audit log: %w", err)
	}
	return nil
}

// AuditEntries returns a page of the audit log, the latest first unless q says otherwise.
func (s *Store) AuditEntries(ctx context.Context, q inspection.AuditQuery) (page []inspection.AuditEntry, err error) {
	if q.Limit, err = PageSize(q.Limit); err != nil {
		return nil, err
	}
	err = s.withQueryTimeout(ctx, func(ctx context.Context) error {
		page, err = ReadAll(ctx, s.queryPool, selectAuditEntries(q).Cancellable(s.dialect()))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("store: read the audit log: %w", err)
	}
	return page, nil
}

func selectAuditEntries(q inspection.AuditQuery) Query[inspection.AuditEntry] {
	var terms []string
	var args []any
	where := func(applies bool, term string, arg any) {
		if applies {
			args = append(args, arg)
			terms = append(terms, fmt.Sprintf("%s $%d", term, len(args)))
		}
	}
	action := StorableText(q.Action)
	isNoun := action != "" && !strings.Contains(action, ".")
	where(true, "seq >", int64(min(q.After, math.MaxInt64)))
	where(q.Before != 0, "seq <", int64(min(q.Before, math.MaxInt64)))
	where(action != "" && !isNoun, "action =", action)
	where(isNoun, "action >", action+".")
	// Match all actions with a prefix such as "station.". The upper bound works because "/" follows "." in ASCII.
	where(isNoun, "action <", action+"/")
	if actor := StorableText(q.Actor); actor != "" {
		args = append(args, actor, inspection.ActorKey+actor, inspection.ActorCertificate+actor)
		terms = append(terms, fmt.Sprintf("actor IN ($%d, $%d, $%d)", len(args)-2, len(args)-1, len(args)))
	}
	where(q.Subject != "", "subject =", StorableText(q.Subject))
	where(!q.Since.IsZero(), "at >=", q.Since.UnixMicro())
	where(!q.Until.IsZero(), "at <", q.Until.UnixMicro())
	where(q.Overrides, "override =", 1)
	order := "seq DESC"
	if q.OldestFirst {
		order = "seq"
	}
	from := fmt.Sprintf("audit_log WHERE %s ORDER BY %s LIMIT $%d", strings.Join(terms, " AND "), order, len(args)+1)
	return SelectRows(func(e *inspection.AuditEntry) []Column {
		columns := []Column{
			{"seq", &e.Seq},
			{"id", &e.ID},
			{"at", TimeColumn{&e.At}},
			{"node", &e.Node},
			{"actor", &e.Actor.Name},
			{"role", &e.Actor.Role},
			{"origin", &e.Actor.From},
			{"action", &e.Action},
			{"subject", &e.Subject},
			{"detail", &e.Detail},
			{"reason", &e.Reason},
			{"override", &e.Override},
			{"count", &e.Count},
			{"prev", &e.Prev},
			{"hash", &e.Hash},
		}
		if q.Brief {
			return columns
		}
		return append(columns, Column{"before_text", &e.Before}, Column{"after_text", &e.After})
	}, from, append(args, q.Limit)...)
}

var auditHeadQuery = SelectRows(func(h *inspection.AuditHead) []Column {
	return []Column{{"seq", &h.Seq}, {"hash", &h.Hash}}
}, "audit_log ORDER BY seq DESC LIMIT 1")

// Audit adds entries to the audit log as part of the transaction. Each entry contains the hash of the previous entry,
// so the write lock must be held. Audit must therefore not be called within transactUnordered.
func (t *Tx) Audit(entries ...inspection.AuditEntry) error {
	if len(entries) == 0 {
		return nil
	}
	head, err := auditHeadQuery.First(t.ctx, t)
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

// AuditInJournal is like Audit, but also writes the entry to the node's local journal. If a database restore loses the
// entry, the node ships the entry from the journal before renewing its lease.
func (t *Tx) AuditInJournal(e inspection.AuditEntry) error {
	e = t.completeAuditEntry(e)
	t.challengeTracker.command.Audit = append(t.challengeTracker.command.Audit, e)
	return t.Audit(e)
}

func (t *Tx) knownAuditIDs(entries []inspection.AuditEntry) ([]string, error) {
	var ids []string
	for _, e := range entries {
		if e.ID != "" {
			ids = append(ids, e.ID)
		}
	}
	if len(ids) == 0 {
		return nil, nil
	}
	known := "SELECT id FROM audit_log WHERE " + t.Dialect().InStrings("id", "$1")
	return SelectValues[string](known, JSONList(ids)).All(t.ctx, t)
}

// completeAuditEntry fills in defaults, and sanitises the strings so that they survive a round trip through SQLite,
// PostgreSQL and JSON.
func (t *Tx) completeAuditEntry(e inspection.AuditEntry) inspection.AuditEntry {
	// An actor without a role is filled in from t.ctx below, so take the default reason from t.ctx too.
	if e.Actor.Role == "" {
		e.Reason = cmp.Or(e.Reason, inspection.ReasonOf(t.ctx))
	}
	e.Actor = e.Actor.Complete(t.ctx, t.w.name)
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
		*text = StorableText(*text)
	}
	return e
}

// StorableText replaces NUL and invalid UTF-8 in s, so that both SQLite and PostgreSQL can store the text unchanged.
func StorableText(s string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(s, "\ufffd"), "\x00", "\ufffd")
}

// auditDatabase adds an audit entry for an event that may have lost commits, such as a database restore. The entry
// names this node as the actor, not the user whose request happened to detect the event.
func (t *Tx) auditDatabase(action, detail string) error {
	node := inspection.Actor{Name: t.w.name, Role: inspection.RoleSystem}
	return t.Audit(inspection.AuditEntry{Action: action, Subject: "database", Detail: detail, Actor: node})
}

func (t *Tx) insertAuditEntry(e inspection.AuditEntry) error {
	return t.Insert("audit_log", []Column{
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

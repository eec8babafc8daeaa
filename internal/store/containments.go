package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// containmentRow is a row of containments. Its State is never applying or undoing: complete derives those.
type containmentRow struct {
	inspection.Containment
	cursor uint64 // the changes of results up to this revision were searched for its frames
}

func (c *containmentRow) columns() []Column {
	return []Column{
		{"id", &c.ID},
		{"n", &c.Number},
		{"scope", JSONColumn{&c.Scope}},
		{"replays", JSONColumn{&c.Replays}},
		{"state", &c.State},
		{"detail", &c.Detail},
		{"holds_unjudged", &c.HoldsUnjudged},
		{"created", JSONColumn{&c.Created}},
		{"applied", JSONColumn{&c.Applied}},
		{"undone", JSONColumn{&c.Undone}},
		{"cursor", &c.cursor},
	}
}

// containmentJSON encodes a value that holds no number which JSON lacks.
func containmentJSON(v any) string {
	text, _ := json.Marshal(v)
	return string(text)
}

func selectContainments(where string, args ...any) Query[containmentRow] {
	return SelectRows((*containmentRow).columns, "containments WHERE "+where, args...)
}

func readContainment(ctx context.Context, q Querier, id string) (containmentRow, error) {
	c, err := selectContainments("id = $1", id).First(ctx, q)
	if err == nil && c.ID == "" {
		err = fmt.Errorf("%w: see 'assay containments'", inspection.ErrNotFound)
	}
	return c, err
}

// lockContainment reads a containment, and keeps other nodes from changing it or its list.
func (t *Tx) lockContainment(id string) (containmentRow, error) {
	if _, err := t.Exec("UPDATE containments SET cursor = cursor WHERE id = $1", id); err != nil {
		return containmentRow{}, err
	}
	return readContainment(t.ctx, t, id)
}

// dueTerm is the condition for the items that an applied containment has still to hold.
func (c *containmentRow) dueTerm() string {
	if c.HoldsUnjudged {
		return "state = 'listed'"
	}
	return "state = 'listed' AND optional = 0"
}

// complete adds the counts, and the state that follows from them.
func (c *containmentRow) complete(ctx context.Context, q Querier) error {
	type counted struct {
		inspection.ContainmentCount
		kind inspection.ContainmentKind
		due  int
	}
	counts, err := SelectRows(func(n *counted) []Column {
		return []Column{
			{"kind", &n.kind},
			{"count(*)", &n.Frames},
			{"count(DISTINCT part)", &n.Parts},
			{"count(DISTINCT CASE WHEN serial = '' THEN part END)", &n.NoSerial},
			{"count(CASE WHEN state = 'held' THEN 1 END)", &n.Held},
			{"count(CASE WHEN " + c.dueTerm() + " THEN 1 END)", &n.due},
		}
	}, "containment_items WHERE containment = $1 AND state <> 'clean' GROUP BY kind", c.ID).All(ctx, q)
	for _, n := range counts {
		switch n.kind {
		case inspection.Affected:
			c.Affected = n.ContainmentCount
		case inspection.Unjudged:
			c.Unjudged = n.ContainmentCount
		case inspection.Pending:
			c.Pending = n.ContainmentCount
		}
		switch {
		case c.State == inspection.ContainmentApplied && n.due > 0:
			c.State = inspection.ContainmentApplying
		case c.State == inspection.ContainmentUndone && n.Held > 0:
			c.State = inspection.ContainmentUndoing
		}
	}
	return err
}

// CreateContainment records the beginning of a dry run. It uses ID, Scope, Replays, HoldsUnjudged and Created of c.
func (s *Store) CreateContainment(ctx context.Context, c inspection.Containment) error {
	err := s.w.transact(ctx, func(t *Tx) error {
		last, err := SelectValues[int64]("SELECT coalesce(max(n), 0) FROM containments").One(t.ctx, t)
		if err != nil {
			return err
		}
		err = t.Insert("containments", []Column{
			{"id", c.ID},
			{"n", last + 1},
			{"scope", containmentJSON(c.Scope)},
			{"range_from", max(c.Scope.From.UnixMicro(), 0)},
			{"range_to", c.Scope.To.UnixMicro()},
			{"replays", JSONList(c.Replays)},
			{"state", inspection.ContainmentPlanning},
			{"holds_unjudged", c.HoldsUnjudged},
			{"created", containmentJSON(c.Created)},
		})
		if err != nil {
			return err
		}
		return t.auditContainment("containment.plan", c, c.Created)
	})
	if err != nil {
		return fmt.Errorf("store: create containment: %w", err)
	}
	return nil
}

func (t *Tx) auditContainment(action string, c inspection.Containment, step inspection.ContainmentStep) error {
	detail := fmt.Sprintf("%d affected parts", c.Affected.Parts)
	switch {
	case c.State == "":
		detail = strings.Join(append([]string{"a dry run"}, c.Replays...), ", replay ")
	case len(c.Replays) == 0:
		detail = fmt.Sprintf("%d parts, without looking", c.Unjudged.Parts)
	case c.HoldsUnjudged:
		detail += fmt.Sprintf(", and %d that were not judged again", c.Unjudged.Parts)
	case c.Unjudged.Parts > 0:
		detail += fmt.Sprintf(", but not the %d that were not judged again", c.Unjudged.Parts)
	}
	if c.Pending.Parts > 0 {
		detail += fmt.Sprintf("; %d are still to be judged", c.Pending.Parts)
	}
	return t.Audit(inspection.AuditEntry{
		Action:  action,
		Subject: c.ID,
		After:   inspection.AuditJSON(c.Scope),
		Detail:  detail,
		Reason:  step.Reason,
		Actor:   inspection.Actor{Name: step.By},
	})
}

// Containment returns a containment with its counts, or ErrNotFound.
func (s *Store) Containment(ctx context.Context, id string) (inspection.Containment, error) {
	var c containmentRow
	err := s.queryPool.Snapshot(ctx, func(q Querier) (err error) {
		if c, err = readContainment(ctx, q, id); err != nil {
			return err
		}
		return c.complete(ctx, q)
	})
	if err != nil {
		return inspection.Containment{}, fmt.Errorf("store: containment %q: %w", id, err)
	}
	away, err := s.AwayNodes(ctx)
	c.Away = slices.Sorted(maps.Keys(away))
	return c.Containment, err
}

// Containments returns at most limit containments that lie within lines, the newest first and without Away. before is
// the Number of the last one of the previous page, or 0.
func (s *Store) Containments(
	ctx context.Context,
	lines []string,
	before int64,
	limit int,
) (page []inspection.Containment, err error) {
	if before == 0 {
		before = math.MaxInt64
	}
	err = s.queryPool.Snapshot(ctx, func(q Querier) error {
		all, err := selectContainments("n < $1 ORDER BY n DESC", before).All(ctx, q)
		if err != nil {
			return err
		}
		all = slices.DeleteFunc(all, func(c containmentRow) bool { return !c.Scope.Within(lines) })
		page = nil
		for _, c := range all[:min(len(all), limit)] {
			if err := c.complete(ctx, q); err != nil {
				return err
			}
			page = append(page, c.Containment)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("store: list containments: %w", err)
	}
	return page, nil
}

// ContainmentItems returns at most limit frames of a containment, the last recorded first. An empty kind means all.
// before is the Number of the last one of the previous page, or 0.
func (s *Store) ContainmentItems(
	ctx context.Context,
	id string,
	kind inspection.ContainmentKind,
	before int64,
	limit int,
) ([]inspection.ContainmentItem, error) {
	if before == 0 {
		before = math.MaxInt64
	}
	const from = `containment_items WHERE containment = $1 AND result < $2 AND $3 IN ('', kind)
		AND state <> 'clean' ORDER BY result DESC LIMIT $4`
	items, err := ReadAll(ctx, s.queryPool, SelectRows(func(it *inspection.ContainmentItem) []Column {
		return []Column{
			{"id", &it.Result},
			{"result", &it.Number},
			{"kind", &it.Kind},
			{"why", &it.Why},
			{"line", &it.Line},
			{"station", &it.Station},
			{"serial", &it.Serial},
			{"run_id", &it.RunID},
			{"view", &it.View},
			{"received", TimeColumn{&it.Received}},
			{"CASE WHEN state = 'held' THEN 1 ELSE 0 END", &it.Held},
		}
	}, from, id, before, kind, limit))
	if err != nil {
		return nil, fmt.Errorf("store: frames of containment %q: %w", id, err)
	}
	return items, nil
}

// ApplyContainment decides that the affected frames of a dry run are held, and with unjudged the others too.
// The interlock refuses their parts at once, and WorkOnContainment records the holds.
// It may be called again to add the unjudged ones, and a repeat changes nothing.
//
// ErrNotFound; ErrRefused unless the dry run is complete, recent, and was not undone.
func (s *Store) ApplyContainment(ctx context.Context, id string, unjudged bool, step inspection.ContainmentStep) error {
	return s.decideContainment(ctx, id, "apply", step, func(c *containmentRow) ([]Column, error) {
		switch {
		case c.State == inspection.ContainmentApplied && (c.HoldsUnjudged || !unjudged):
			return nil, nil
		case c.State == inspection.ContainmentApplied:
		case c.State == inspection.ContainmentPlanning:
			return nil, fmt.Errorf("%w: its dry run is not complete: wait for it with 'assay containments %s'",
				inspection.ErrRefused, id)
		case c.State != inspection.ContainmentPlanned:
			return nil, fmt.Errorf("%w: it is %s: begin with a new dry run", inspection.ErrRefused, c.State)
		case c.expired(step.At):
			return nil, fmt.Errorf("%w: its dry run is more than a day old: make a new one", inspection.ErrRefused)
		}
		c.HoldsUnjudged = c.HoldsUnjudged || unjudged
		return []Column{
			{"state", inspection.ContainmentApplied},
			{"holds_unjudged", c.HoldsUnjudged},
			{"applied", containmentJSON(step)},
		}, nil
	})
}

// UndoContainment decides that the holds of a containment are withdrawn, which WorkOnContainment then does. A repeat
// changes nothing. ErrNotFound; ErrRefused if it was never applied.
func (s *Store) UndoContainment(ctx context.Context, id string, step inspection.ContainmentStep) error {
	return s.decideContainment(ctx, id, "undo", step, func(c *containmentRow) ([]Column, error) {
		if c.State == inspection.ContainmentUndone {
			return nil, nil
		}
		if c.State != inspection.ContainmentApplied {
			return nil, fmt.Errorf("%w: it is a dry run, which holds nothing and expires by itself",
				inspection.ErrRefused)
		}
		return []Column{{"state", inspection.ContainmentUndone}, {"undone", containmentJSON(step)}}, nil
	})
}

// decideContainment writes the columns that decide returns, if any, and the audit entry.
func (s *Store) decideContainment(
	ctx context.Context,
	id, verb string,
	step inspection.ContainmentStep,
	decide func(*containmentRow) ([]Column, error),
) error {
	counted, err := s.Containment(ctx, id) // counting must not keep frames waiting
	if err != nil {
		return err
	}
	err = s.w.transact(ctx, func(t *Tx) error {
		c, err := readContainment(t.ctx, t, id)
		if err != nil {
			return err
		}
		set, err := decide(&c)
		if len(set) == 0 {
			return err
		}
		if err := t.Update("containments", append(set, Column{"active", true}), Column{"id", id}); err != nil {
			return err
		}
		if err := t.assignSuspects(id); err != nil {
			return err
		}
		for _, replay := range c.Replays { // it shows why the parts were held
			if err := t.KeepReplay(replay); err != nil && !errors.Is(err, inspection.ErrNotFound) {
				return err
			}
		}
		t.checks.changed = true
		counted.HoldsUnjudged = c.HoldsUnjudged
		return t.auditContainment("containment."+verb, counted, step)
	})
	if err != nil {
		return fmt.Errorf("store: %s containment %s: %w", verb, id, err)
	}
	s.followOwnChange(ctx)
	return nil
}

// FailContainment ends a dry run that is under way.
func (s *Store) FailContainment(ctx context.Context, id, why string) error {
	return s.w.transact(ctx, func(t *Tx) error {
		failed := []Column{{"state", inspection.ContainmentFailed}, {"detail", why}}
		return t.Update("containments", failed, Column{"id", id}, Column{"state", inspection.ContainmentPlanning})
	})
}

// ActiveContainments returns the containments that may need work, without their counts. None is applying or undoing:
// those are applied and undone here.
func (s *Store) ActiveContainments(ctx context.Context) ([]inspection.Containment, error) {
	rows, err := ReadAll(ctx, s.nodePool, selectContainments("active = 1 ORDER BY n"))
	if err != nil {
		return nil, fmt.Errorf("store: list the active containments: %w", err)
	}
	active := make([]inspection.Containment, len(rows))
	for i, c := range rows {
		active[i] = c.Containment
	}
	return active, nil
}

// HasOpenContainment reports whether an applied containment may refuse parts that have no hold. It does no I/O, and
// learns of other nodes' decisions by RefreshChallenges.
func (s *Store) HasOpenContainment() bool { return s.w.challenges.Load().openContainments > 0 }

// KeepReplay exempts a replay that the transaction cites from deletion. The error wraps ErrNotFound.
func (t *Tx) KeepReplay(id string) error {
	n, err := t.ExecCounting("UPDATE replays SET kept = 1 WHERE id = $1 AND kept >= 0", id)
	if err == nil && n == 0 {
		return inspection.NoReplay(id)
	}
	return err
}

package containment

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
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/store"
)

// SQLStore extends the node's store with methods for containments. It can also read the outcomes of replays.
type SQLStore struct{ replay.SQLStore }

// NewSQLStore returns an SQLStore that uses s.
func NewSQLStore(s *store.Store) SQLStore { return SQLStore{replay.SQLStore{Store: s}} }

// containmentRow is a row of the containments table. The states Applying and Undoing are never stored, but are derived
// by containmentRow.complete.
type containmentRow struct {
	Containment
	// cursor is the store revision up to which results have been scanned for this containment.
	cursor uint64
}

func (c *containmentRow) columns() []store.Column {
	return []store.Column{
		{"id", &c.ID},
		{"n", &c.Number},
		{"scope", store.JSONColumn{&c.Scope}},
		{"replays", store.JSONColumn{&c.Replays}},
		{"state", &c.State},
		{"detail", &c.Detail},
		{"holds_unjudged", &c.HoldsUnjudged},
		{"created", store.JSONColumn{&c.Created}},
		{"applied", store.JSONColumn{&c.Applied}},
		{"undone", store.JSONColumn{&c.Undone}},
		{"cursor", &c.cursor},
		{"examined", &c.Examined},
	}
}

func (c *containmentRow) search() store.ContainmentSearch {
	return store.ContainmentSearch{ID: c.ID, Scope: c.Scope, Replays: c.Replays, Cursor: c.cursor}
}

// containmentJSON encodes v as JSON. v must not contain NaN or infinities, because errors are ignored.
func containmentJSON(v any) string {
	text, _ := json.Marshal(v)
	return string(text)
}

func selectContainments(where string, args ...any) store.Query[containmentRow] {
	return store.SelectRows((*containmentRow).columns, "containments WHERE "+where, args...)
}

func readContainment(ctx context.Context, q store.Querier, id string) (containmentRow, error) {
	c, err := selectContainments("id = $1", id).First(ctx, q)
	if err == nil && c.ID == "" {
		err = fmt.Errorf("%w: see 'assay containments'", inspection.ErrNotFound)
	}
	return c, err
}

// lockContainment reads a containment and locks its row. Until the transaction ends, no other node can change the
// containment or its list of frames.
func lockContainment(t *store.Tx, id string) (containmentRow, error) {
	if _, err := t.Exec("UPDATE containments SET cursor = cursor WHERE id = $1", id); err != nil {
		return containmentRow{}, err
	}
	return readContainment(t.Context(), t, id)
}

// dueTerm returns an SQL condition on containment_items. It selects the frames that still have to be put on hold.
func (c *containmentRow) dueTerm() string {
	if c.HoldsUnjudged {
		return "state = 'listed'"
	}
	return "state = 'listed' AND optional = 0"
}

// complete fills in c's counts of frames and parts. If holds remain to be placed or withdrawn, it also changes c.State
// to Applying or Undoing.
func (c *containmentRow) complete(ctx context.Context, q store.Querier) error {
	type counted struct {
		Count
		kind Kind
		due  int
	}
	counts, err := store.SelectRows(func(n *counted) []store.Column {
		return []store.Column{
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
		case Affected:
			c.Affected = n.Count
		case Unjudged:
			c.Unjudged = n.Count
		case Pending:
			c.Pending = n.Count
		}
		switch {
		case c.State == Applied && n.due > 0:
			c.State = Applying
		case c.State == Undone && n.Held > 0:
			c.State = Undoing
		}
	}
	return err
}

// CreateContainment stores a new containment. It uses only the fields ID, Scope, Replays, HoldsUnjudged, Created and
// Applied. The containment begins as a dry run, unless Applied is set. It is then in force at once, and nothing is
// stored if its ID already exists.
func (s SQLStore) CreateContainment(ctx context.Context, c Containment) error {
	isApplied := c.Applied.By != ""
	err := s.DB().Transact(ctx, func(t *store.Tx) error {
		if known, err := selectContainments("id = $1", c.ID).First(t.Context(), t); err != nil ||
			isApplied && known.ID != "" {
			return err
		}
		last, err := store.SelectValues[int64]("SELECT coalesce(max(n), 0) FROM containments").One(t.Context(), t)
		if err != nil {
			return err
		}
		err = t.Insert("containments", []store.Column{
			{"id", c.ID},
			{"n", last + 1},
			{"scope", containmentJSON(c.Scope)},
			{"range_from", max(c.Scope.From.UnixMicro(), 0)},
			{"range_to", c.Scope.To.UnixMicro()},
			{"replays", store.JSONList(c.Replays)},
			{"state", Planning},
			{"holds_unjudged", c.HoldsUnjudged},
			{"created", containmentJSON(c.Created)},
			{"examined", 0},
		})
		if err != nil {
			return err
		}
		if !isApplied {
			return auditContainment(t, "containment.plan", c, c.Created)
		}
		t.ContainmentChanged()
		// The row is active already, but only an update of that column makes the other nodes refresh their caches.
		applied := []store.Column{{"state", Applied}, {"applied", containmentJSON(c.Applied)}, {"active", true}}
		if err := t.Update("containments", applied, store.Column{"id", c.ID}); err != nil {
			return err
		}
		return auditContainment(t, "containment.apply", c, c.Applied)
	})
	if err != nil {
		return fmt.Errorf("store: create containment: %w", err)
	}
	if isApplied {
		s.DB().FollowOwnChange(ctx)
	}
	return nil
}

// setScope stores c.Scope, which may differ from the stored scope only by its end.
func (s SQLStore) setScope(ctx context.Context, c Containment) error {
	set := []store.Column{{"scope", containmentJSON(c.Scope)}, {"range_to", c.Scope.To.UnixMicro()}}
	err := s.DB().Transact(ctx, func(t *store.Tx) error {
		return t.Update("containments", set, store.Column{"id", c.ID})
	})
	if err != nil {
		return fmt.Errorf("store: end the time range of containment %s: %w", c.ID, err)
	}
	return nil
}

func auditContainment(t *store.Tx, action string, c Containment, step Step) error {
	detail := fmt.Sprintf("%d affected parts", c.Affected.Parts)
	switch {
	case c.State == "" && c.Scope.Expiry != "":
		detail = "the parts that have passed with the expiry " + c.Scope.Expiry
	case c.State == "" && c.Scope.Device != "":
		detail = "the parts " + passedByDevice(c.Scope)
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
func (s SQLStore) Containment(ctx context.Context, id string) (Containment, error) {
	var c containmentRow
	err := s.DB().Queries.Snapshot(ctx, func(q store.Querier) (err error) {
		if c, err = readContainment(ctx, q, id); err != nil {
			return err
		}
		return c.complete(ctx, q)
	})
	if err != nil {
		return Containment{}, fmt.Errorf("store: containment %q: %w", id, err)
	}
	away, err := s.AwayNodes(ctx)
	c.Away = slices.Sorted(maps.Keys(away))
	return c.Containment, err
}

// Containments returns up to `limit` containments whose scope lies within the given production lines, newest first. For
// paging, pass the Number of the previous page's last item as `before`, or 0 to start. The field Away is not filled in.
func (s SQLStore) Containments(
	ctx context.Context,
	lines []string,
	before int64,
	limit int,
) (page []Containment, err error) {
	if before == 0 {
		before = math.MaxInt64
	}
	err = s.DB().Queries.Snapshot(ctx, func(q store.Querier) error {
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

// ContainmentItems returns up to `limit` frames of a containment, newest first. An empty kind matches all kinds. The
// argument `before` is the last Number on the previous page, or 0 for the first page.
func (s SQLStore) ContainmentItems(
	ctx context.Context,
	id string,
	kind Kind,
	before int64,
	limit int,
) ([]Item, error) {
	if before == 0 {
		before = math.MaxInt64
	}
	const from = `containment_items WHERE containment = $1 AND result < $2 AND $3 IN ('', kind)
		AND state <> 'clean' ORDER BY result DESC LIMIT $4`
	items, err := store.ReadAll(ctx, s.DB().Queries, store.SelectRows(func(it *Item) []store.Column {
		return []store.Column{
			{"id", &it.Result},
			{"result", &it.Number},
			{"kind", &it.Kind},
			{"why", &it.Why},
			{"line", &it.Line},
			{"station", &it.Station},
			{"serial", &it.Serial},
			{"run_id", &it.RunID},
			{"view", &it.View},
			{"received", store.TimeColumn{&it.Received}},
			{"CASE WHEN state = 'held' THEN 1 ELSE 0 END", &it.Held},
			{
				"coalesce((SELECT r.effective_verdict FROM results r WHERE r.n = containment_items.result), 'UNDETERMINED')",
				store.TextColumn{&it.Verdict},
			},
		}
	}, from, id, before, kind, limit))
	if err != nil {
		return nil, fmt.Errorf("store: frames of containment %q: %w", id, err)
	}
	return items, nil
}

// ApplyContainment puts a planned containment into force. Its parts are refused at once, and WorkOnContainment later
// places a hold on each frame.
//
// If `unjudged` is true, frames that could not be inspected again are held too. Calling ApplyContainment again has no
// effect, except to add those frames.
//
// The error is ErrNotFound for an unknown ID. It is ErrRefused if the dry run is incomplete or has expired, or if the
// containment was undone.
func (s SQLStore) ApplyContainment(ctx context.Context, id string, unjudged bool, step Step) error {
	return s.decideContainment(ctx, id, "apply", step, func(c *containmentRow) ([]store.Column, error) {
		switch {
		case c.State == Applied && (c.HoldsUnjudged || !unjudged):
			return nil, nil
		case c.State == Applied:
		case c.State == Planning:
			return nil, fmt.Errorf("%w: its dry run is not complete: wait for it with 'assay containments %s'",
				inspection.ErrRefused, id)
		case c.State != Planned:
			return nil, fmt.Errorf("%w: it is %s: begin with a new dry run", inspection.ErrRefused, c.State)
		case c.expired(step.At):
			return nil, fmt.Errorf("%w: its dry run is more than a day old: make a new one", inspection.ErrRefused)
		}
		c.HoldsUnjudged = c.HoldsUnjudged || unjudged
		return []store.Column{
			{"state", Applied},
			{"holds_unjudged", c.HoldsUnjudged},
			{"applied", containmentJSON(step)},
		}, nil
	})
}

// UndoContainment records the decision to withdraw a containment's holds, which WorkOnContainment then carries out. It
// is idempotent. It returns ErrNotFound for an unknown ID, and ErrRefused if the containment was never applied.
func (s SQLStore) UndoContainment(ctx context.Context, id string, step Step) error {
	return s.decideContainment(ctx, id, "undo", step, func(c *containmentRow) ([]store.Column, error) {
		if c.State == Undone {
			return nil, nil
		}
		if c.State != Applied {
			return nil, fmt.Errorf("%w: it is a dry run, which holds nothing and expires by itself",
				inspection.ErrRefused)
		}
		return []store.Column{{"state", Undone}, {"undone", containmentJSON(step)}}, nil
	})
}

// decideContainment records a decision to apply or undo a containment, with an audit entry. The callback `decide`
// returns the columns to update. If it returns no columns, nothing is written.
func (s SQLStore) decideContainment(
	ctx context.Context,
	id, verb string,
	step Step,
	decide func(*containmentRow) ([]store.Column, error),
) error {
	// Count the frames before the transaction starts, because the transaction blocks the recording of new frames.
	counted, err := s.Containment(ctx, id)
	if err != nil {
		return err
	}
	err = s.DB().Transact(ctx, func(t *store.Tx) error {
		c, err := readContainment(t.Context(), t, id)
		if err != nil {
			return err
		}
		set, err := decide(&c)
		if len(set) == 0 {
			return err
		}
		set = append(set, store.Column{"active", true})
		if err := t.Update("containments", set, store.Column{"id", id}); err != nil {
			return err
		}
		if err := t.AssignSuspects(c.search(), verb == "undo"); err != nil {
			return err
		}
		// Protect the replays from deletion, because they show why the parts were put on hold.
		for _, replay := range c.Replays {
			if err := t.KeepReplay(replay); err != nil && !errors.Is(err, inspection.ErrNotFound) {
				return err
			}
		}
		t.ContainmentChanged()
		counted.HoldsUnjudged = c.HoldsUnjudged
		return auditContainment(t, "containment."+verb, counted, step)
	})
	if err != nil {
		return fmt.Errorf("store: %s containment %s: %w", verb, id, err)
	}
	s.DB().FollowOwnChange(ctx)
	return nil
}

// FailContainment marks a running dry run as failed.
func (s SQLStore) FailContainment(ctx context.Context, id, why string) error {
	return s.DB().Transact(ctx, func(t *store.Tx) error {
		failed := []store.Column{{"state", Failed}, {"detail", why}}
		return t.Update("containments", failed, store.Column{"id", id}, store.Column{"state", Planning})
	})
}

// ActiveContainments returns the containments that may need work. It does not count their frames, so it cannot tell
// whether a change has finished: Applying is reported as Applied, and Undoing as Undone.
func (s SQLStore) ActiveContainments(ctx context.Context) ([]Containment, error) {
	rows, err := store.ReadAll(ctx, s.DB().Node, selectContainments("active = 1 ORDER BY n"))
	if err != nil {
		return nil, fmt.Errorf("store: list the active containments: %w", err)
	}
	active := make([]Containment, len(rows))
	for i, c := range rows {
		active[i] = c.Containment
	}
	return active, nil
}

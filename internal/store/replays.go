package store

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Replays take no write lock of a shared database, except to be audited. Each write is a compare-and-swap, so a lease
// only saves double work. See ADR 0073.

// replayDeleteBatch is how many images of an old replay one transaction deletes.
const replayDeleteBatch = 1000

func replayColumns(r *inspection.Replay) []column {
	return []column{
		{"id", &r.ID},
		{"request", jsonColumn{&r.ReplayRequest}},
		{"set_digest", &r.SetDigest},
		{"defect_digest", &r.DefectDigest},
		{"state", &r.State},
		{"detail", &r.Detail},
		{"listed", &r.Listed},
		{"total", &r.Total},
		{"done", &r.Done},
		{"skipped", &r.Skipped},
		{"kept", &r.Kept},
		{"started", timeColumn{&r.Started}},
		{"ended", timeColumn{&r.Ended}},
		{"report", jsonColumn{&r.Report}},
	}
}

// CreateReplay stores a running replay without images. node leads it for ttl, see LeadReplay.
func (s *Store) CreateReplay(ctx context.Context, r inspection.Replay, node string, ttl time.Duration) error {
	request, err := json.Marshal(r.ReplayRequest)
	if err != nil {
		return fmt.Errorf("store: create replay: %w", err)
	}
	err = s.w.transact(ctx, func(t *tx) error {
		err := t.insert("replays", []column{
			{"id", r.ID},
			{"recipe", r.Recipe()},
			{"draft_id", r.DraftID},
			{"draft_key", r.Draft.Key()},
			{"request", string(request)},
			{"set_digest", r.SetDigest},
			{"defect_digest", r.DefectDigest},
			{"state", string(inspection.ReplayRunning)},
			{"leader", node},
			{"led_until", t.after(ttl)},
			{"started", micros(r.Started)},
		})
		if err != nil {
			return err
		}
		detail := fmt.Sprintf("recipe %s, %s", r.Recipe(), r.Source())
		if r.DraftID != "" {
			detail = "draft " + r.DraftID + ", " + detail
		}
		by := inspection.Actor{Name: r.By}
		return t.audit(inspection.AuditEntry{Action: "replay.start", Subject: r.ID, Detail: detail, Actor: by})
	})
	if err != nil {
		return fmt.Errorf("store: create replay: %w", err)
	}
	return nil
}

// after returns the instant at which d from now has passed, as it is stored.
func (t *tx) after(d time.Duration) int64 { return int64(t.w.timeline.now().Add(d)) }

// Replay returns one replay. The error wraps inspection.ErrNotFound.
func (s *Store) Replay(ctx context.Context, id string) (inspection.Replay, error) {
	r, err := readFirst(ctx, s, s.nodePool, selectRows(replayColumns, "replays WHERE id = $1 AND kept >= 0", id))
	if err != nil {
		return r, fmt.Errorf("store: read replay: %w", err)
	}
	if r.ID == "" {
		return r, errNoReplay(id)
	}
	return r, nil
}

func errNoReplay(id string) error {
	return fmt.Errorf("%w: there is no replay %.40q: see 'assay replay list'", inspection.ErrNotFound, id)
}

// Replays returns one page of replays, the newest first.
func (s *Store) Replays(ctx context.Context, q inspection.ReplayQuery) ([]inspection.Replay, error) {
	limit, err := pageSize(q.Limit)
	if err != nil {
		return nil, err
	}
	from := "replays WHERE kept >= 0"
	args := []any{limit}
	for _, term := range []struct{ format, value string }{
		{"recipe = $%d", q.Recipe},
		{"draft_id = $%d", q.DraftID},
		{"draft_key = $%d", q.DraftKey},
		{"state = $%d", string(q.State)},
		{"(started, id) < (SELECT started, id FROM replays WHERE id = $%d)", q.After},
	} {
		if term.value != "" {
			args = append(args, term.value)
			from += " AND " + fmt.Sprintf(term.format, len(args))
		}
	}
	from += " ORDER BY started DESC, id DESC LIMIT $1"
	all, err := readAll(ctx, s, s.queryPool, selectRows(replayColumns, from, args...))
	if err != nil {
		return nil, fmt.Errorf("store: list replays: %w", err)
	}
	return all, nil
}

// RunningReplay is a replay with what the nodes need to know to work on it.
type RunningReplay struct {
	inspection.Replay
	Cursor    string // of its filter's next page
	Leader    string // the node whose lease on it lasts; may be empty
	Claimable bool   // an image is due
}

// RunningReplays returns the replays that have not ended. Those with the fewest images left come first, so that a
// release does not wait for last month's frames.
func (s *Store) RunningReplays(ctx context.Context) ([]RunningReplay, error) {
	const due = "SELECT 1 FROM replay_images WHERE replay = replays.id AND state = 'open' AND due <= $1"
	columns := func(r *RunningReplay) []column {
		return append(replayColumns(&r.Replay),
			column{"cursor", &r.Cursor},
			column{"CASE WHEN led_until > $1 THEN leader ELSE '' END", &r.Leader},
			column{"EXISTS (" + due + ")", &r.Claimable})
	}
	const from = "replays WHERE state = 'running' ORDER BY listed DESC, total - done, started"
	all, err := readAll(ctx, s, s.nodePool, selectRows(columns, from, int64(s.w.timeline.now())))
	if err != nil {
		return nil, fmt.Errorf("store: list running replays: %w", err)
	}
	return all, nil
}

// LeadReplay takes or extends the lease under which one node lists a replay's images, or writes its report. It returns
// inspection.ErrStale if another node has it, or the replay has ended.
func (s *Store) LeadReplay(ctx context.Context, id, node string, ttl time.Duration) error {
	return s.writeReplay(ctx, id, func(t *tx) error {
		n, err := t.execCounting(`UPDATE replays SET leader = $2, led_until = $3
			WHERE id = $1 AND state = 'running' AND (leader = $2 OR led_until <= $4)`, id, node, t.after(ttl), t.after(0))
		return staleUnless(n > 0, err)
	})
}

// EnterReplay notes that a node begins work that may kill it, until LeaveReplay. It returns how often a node has come
// back to this replay without having left it.
func (s *Store) EnterReplay(ctx context.Context, id, node string) (deaths int, err error) {
	err = s.changeNodesAtRisk(ctx, id, func(nodes []string) []string {
		nodes = append(nodes, node)
		deaths = len(nodes) - len(slices.Compact(slices.Sorted(slices.Values(nodes))))
		return nodes
	})
	return deaths, err
}

// LeaveReplay undoes one EnterReplay.
func (s *Store) LeaveReplay(ctx context.Context, id, node string) error {
	return s.changeNodesAtRisk(ctx, id, func(nodes []string) []string {
		if at := slices.Index(nodes, node); at >= 0 {
			return slices.Delete(nodes, at, at+1)
		}
		return nodes
	})
}

func (s *Store) changeNodesAtRisk(ctx context.Context, id string, change func(nodes []string) []string) error {
	return s.writeReplay(ctx, id, func(t *tx) error {
		const lock = "UPDATE replays SET at_risk = at_risk WHERE id = $1 RETURNING at_risk"
		found, err := selectValues[string](lock, id).all(t.ctx, t)
		if err != nil || len(found) == 0 {
			return err
		}
		var nodes []string
		if err := json.Unmarshal([]byte(found[0]), &nodes); err != nil {
			return err
		}
		changed, err := json.Marshal(change(nodes))
		if err != nil {
			return err
		}
		return t.update("replays", []column{{"at_risk", string(changed)}}, column{"id", id})
	})
}

func staleUnless(found bool, err error) error {
	if err != nil || !found {
		return cmp.Or(err, inspection.ErrStale)
	}
	return nil
}

func (s *Store) writeReplay(ctx context.Context, id string, fn func(t *tx) error) error {
	if err := s.w.transactInTurn(ctx, fn); err != nil {
		return fmt.Errorf("store: replay %s: %w", id, err)
	}
	return nil
}

func runningReplay(id string) []column {
	return []column{{"id", id}, {"state", string(inspection.ReplayRunning)}}
}

// EndReplay stores the State, Detail and Report of a replay. It returns inspection.ErrStale if it has ended before.
func (s *Store) EndReplay(ctx context.Context, r inspection.Replay) error {
	report, err := json.Marshal(r.Report)
	if err != nil {
		return fmt.Errorf("store: end replay %s: %w", r.ID, err)
	}
	err = s.w.transact(ctx, func(t *tx) error {
		err := staleUnless(t.tryUpdate("replays", []column{
			{"state", string(r.State)},
			{"detail", r.Detail},
			{"report", string(report)},
			{"ended", micros(t.w.wall())},
		}, runningReplay(r.ID)...))
		if err == nil && r.Live() && r.State == inspection.ReplayDone {
			return t.audit(inspection.AuditEntry{Action: "replay.stop", Subject: r.ID, Detail: r.Detail})
		}
		if err != nil || r.State != inspection.ReplayCancelled {
			return err
		}
		return t.audit(inspection.AuditEntry{Action: "replay.cancel", Subject: r.ID, Detail: r.Detail})
	})
	if err != nil {
		return fmt.Errorf("store: end replay %s: %w", r.ID, err)
	}
	return nil
}

// KeepReplay exempts a replay from DeleteReplays. The error wraps inspection.ErrNotFound.
func (s *Store) KeepReplay(ctx context.Context, id string) error {
	return s.writeReplay(ctx, id, func(t *tx) error { return t.keepReplay(id) })
}

// keepReplay is KeepReplay for the transaction that cites the replay.
func (t *tx) keepReplay(id string) error {
	n, err := t.execCounting("UPDATE replays SET kept = 1 WHERE id = $1 AND kept >= 0", id)
	if err == nil && n == 0 {
		return errNoReplay(id)
	}
	return err
}

// DeleteReplays deletes the replays that ended before a time and that nothing cites, in small transactions.
func (s *Store) DeleteReplays(ctx context.Context, before time.Time) error {
	old := selectValues[string]("SELECT id FROM replays WHERE kept <= 0 AND ended < $1", before.UnixMicro())
	ids, err := readAll(ctx, s, s.queryPool, old)
	if err != nil {
		return fmt.Errorf("store: find old replays: %w", err)
	}
	for _, id := range ids {
		for more := true; more; {
			err := s.writeReplay(ctx, id, func(t *tx) (err error) {
				more, err = t.deleteSomeOfReplay(id)
				return err
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// deleteSomeOfReplay hides a replay first, so that nobody reads or cites half of it.
func (t *tx) deleteSomeOfReplay(id string) (more bool, err error) {
	hidden, err := t.execCounting("UPDATE replays SET kept = -1 WHERE id = $1 AND kept <= 0", id)
	if err != nil || hidden == 0 {
		return false, err
	}
	deleted, err := t.execCounting(`DELETE FROM replay_images
		WHERE replay = $1 AND n < $2 + (SELECT min(n) FROM replay_images WHERE replay = $1)`, id, replayDeleteBatch)
	if err != nil || deleted > 0 {
		return true, err
	}
	_, err = t.exec("DELETE FROM replays WHERE id = $1", id)
	return false, err
}

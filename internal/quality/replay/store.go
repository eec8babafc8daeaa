package replay

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/store"
)

// SQLStore extends the node's store with methods for replays and their images.
type SQLStore struct{ *store.Store }

// testImages returns the store for test set images, which all nodes can read. Live replays keep their images there too.
func (s SQLStore) testImages() testset.SQLStore { return testset.SQLStore{Store: s.Store} }

// Several nodes write to a replay concurrently. Every write is a compare-and-swap, so the leases serve only to avoid
// duplicate work. The database's global write lock is needed only for audit entries. See ADR 0177.

// replayDeleteBatch is how many images of an old replay one transaction deletes.
const replayDeleteBatch = 1000

func replayColumns(r *Replay) []store.Column {
	return []store.Column{
		{"id", &r.ID},
		{"request", store.JSONColumn{&r.Request}},
		{"set_digest", &r.SetDigest},
		{"defect_digest", &r.DefectDigest},
		{"state", &r.State},
		{"detail", &r.Detail},
		{"listed", &r.Listed},
		{"total", &r.Total},
		{"done", &r.Done},
		{"skipped", &r.Skipped},
		{"kept", &r.Kept},
		{"started", store.TimeColumn{&r.Started}},
		{"ended", store.TimeColumn{&r.Ended}},
		{"report", store.JSONColumn{&r.Report}},
	}
}

// CreateReplay stores a new, running replay with no images. It gives `node` a lease, valid for `ttl`, to add the
// images; see LeadReplay.
func (s SQLStore) CreateReplay(ctx context.Context, r Replay, node string, ttl time.Duration) error {
	request, err := json.Marshal(r.Request)
	if err != nil {
		return fmt.Errorf("store: create replay: %w", err)
	}
	err = s.DB().Transact(ctx, func(t *store.Tx) error {
		err := t.Insert("replays", []store.Column{
			{"id", r.ID},
			{"recipe", r.Recipe()},
			{"draft_id", r.DraftID},
			{"draft_key", r.Draft.Key()},
			{"score_key", r.ScoreKey},
			{"request", string(request)},
			{"set_digest", r.SetDigest},
			{"defect_digest", r.DefectDigest},
			{"state", string(Running)},
			{"leader", node},
			{"led_until", s.after(ttl)},
			{"started", store.Micros(r.Started)},
		})
		// An automatic test is not audited, because it follows from opening a page and decides nothing.
		if err != nil || r.Purpose == ForCollection {
			return err
		}
		detail := fmt.Sprintf("recipe %s, %s", r.Recipe(), r.Source())
		if r.DraftID != "" {
			detail = "draft " + r.DraftID + ", " + detail
		}
		by := inspection.Actor{Name: r.By}
		return t.Audit(inspection.AuditEntry{Action: "replay.start", Subject: r.ID, Detail: detail, Actor: by})
	})
	if err != nil {
		return fmt.Errorf("store: create replay: %w", err)
	}
	return nil
}

// Replay returns one replay. The error wraps inspection.ErrNotFound.
func (s SQLStore) Replay(ctx context.Context, id string) (Replay, error) {
	r, err := store.ReadFirst(
		ctx,
		s.DB().Node,
		store.SelectRows(replayColumns, "replays WHERE id = $1 AND kept >= 0", id),
	)
	if err != nil {
		return r, fmt.Errorf("store: read replay: %w", err)
	}
	if r.ID == "" {
		return r, inspection.NoReplay(id)
	}
	return r, nil
}

// Replays returns one page of replays, the newest first.
func (s SQLStore) Replays(ctx context.Context, q Query) ([]Replay, error) {
	limit, err := store.PageSize(q.Limit)
	if err != nil {
		return nil, err
	}
	from := "replays WHERE kept >= 0"
	if q.NoAutomatic {
		from += " AND score_key = ''"
	}
	args := []any{limit}
	for _, term := range []struct{ format, value string }{
		{"recipe = $%d", q.Recipe},
		{"draft_id = $%d", q.DraftID},
		{"draft_key = $%d", q.DraftKey},
		{"score_key = $%d", q.ScoreKey},
		{"state = $%d", string(q.State)},
		{"(started, id) < (SELECT started, id FROM replays WHERE id = $%d)", q.After},
	} {
		if term.value != "" {
			args = append(args, term.value)
			from += " AND " + fmt.Sprintf(term.format, len(args))
		}
	}
	from += " ORDER BY started DESC, id DESC LIMIT $1"
	all, err := store.ReadAll(ctx, s.DB().Queries, store.SelectRows(replayColumns, from, args...))
	if err != nil {
		return nil, fmt.Errorf("store: list replays: %w", err)
	}
	return all, nil
}

// RunningReplay is a Replay together with its scheduling state.
type RunningReplay struct {
	Replay
	Cursor string // the cursor for the next page of frames to list
	// Leader is the node that has the replay's lease, or "" if none has. The leader lists the images to judge and
	// writes the report.
	Leader    string
	Claimable bool // Claimable is true if at least one image is waiting for a node to judge it.
}

// RunningReplays returns the unfinished replays, those with the least work left first. This keeps a short test before a
// release from waiting behind a replay of a whole month's images.
func (s SQLStore) RunningReplays(ctx context.Context) ([]RunningReplay, error) {
	const due = "SELECT 1 FROM replay_images WHERE replay = replays.id AND state = 'open' AND due <= $1"
	columns := func(r *RunningReplay) []store.Column {
		return append(replayColumns(&r.Replay),
			store.Column{"cursor", &r.Cursor},
			store.Column{"CASE WHEN led_until > $1 THEN leader ELSE '' END", &r.Leader},
			store.Column{"EXISTS (" + due + ")", &r.Claimable})
	}
	const from = "replays WHERE state = 'running' ORDER BY listed DESC, total - done, started"
	all, err := store.ReadAll(ctx, s.DB().Node, store.SelectRows(columns, from, int64(s.Now())))
	if err != nil {
		return nil, fmt.Errorf("store: list running replays: %w", err)
	}
	return all, nil
}

// LeadReplay acquires or extends a replay's lease. Only the lease holder lists the replay's images and writes the
// report. The error is inspection.ErrStale if another node has the lease, or if the replay has ended.
func (s SQLStore) LeadReplay(ctx context.Context, id, node string, ttl time.Duration) error {
	return s.writeReplay(ctx, id, func(t *store.Tx) error {
		n, err := t.ExecCounting(`UPDATE replays SET leader = $2, led_until = $3
			WHERE id = $1 AND state = 'running' AND (leader = $2 OR led_until <= $4)`, id, node, s.after(ttl), s.after(0))
		return staleUnless(n > 0, err)
	})
}

// EnterReplay notes that a node is starting replay work that could crash it. Call LeaveReplay when the work ends.
//
// It returns the number of crashes in this replay so far. A crash is counted whenever a node enters again without
// having left.
func (s SQLStore) EnterReplay(ctx context.Context, id, node string) (deaths int, err error) {
	err = s.changeNodesAtRisk(ctx, id, func(nodes []string) []string {
		nodes = append(nodes, node)
		deaths = len(nodes) - len(slices.Compact(slices.Sorted(slices.Values(nodes))))
		return nodes
	})
	return deaths, err
}

// LeaveReplay undoes one EnterReplay.
func (s SQLStore) LeaveReplay(ctx context.Context, id, node string) error {
	return s.changeNodesAtRisk(ctx, id, func(nodes []string) []string {
		if at := slices.Index(nodes, node); at >= 0 {
			return slices.Delete(nodes, at, at+1)
		}
		return nodes
	})
}

func (s SQLStore) changeNodesAtRisk(ctx context.Context, id string, change func(nodes []string) []string) error {
	return s.writeReplay(ctx, id, func(t *store.Tx) error {
		const lock = "UPDATE replays SET at_risk = at_risk WHERE id = $1 RETURNING at_risk"
		found, err := store.SelectValues[string](lock, id).All(t.Context(), t)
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
		return t.Update("replays", []store.Column{{"at_risk", string(changed)}}, store.Column{"id", id})
	})
}

func staleUnless(found bool, err error) error {
	if err != nil || !found {
		return cmp.Or(err, inspection.ErrStale)
	}
	return nil
}

func (s SQLStore) writeReplay(ctx context.Context, id string, fn func(t *store.Tx) error) error {
	if err := s.DB().TransactInTurn(ctx, fn); err != nil {
		return fmt.Errorf("store: replay %s: %w", id, err)
	}
	return nil
}

func runningReplay(id string) []store.Column {
	return []store.Column{{"id", id}, {"state", string(Running)}}
}

// EndReplay stores the State, Detail and Report of a replay. It returns inspection.ErrStale if the replay has already
// ended.
func (s SQLStore) EndReplay(ctx context.Context, r Replay) error {
	report, err := json.Marshal(r.Report)
	if err != nil {
		return fmt.Errorf("store: end replay %s: %w", r.ID, err)
	}
	err = s.DB().Transact(ctx, func(t *store.Tx) error {
		err := staleUnless(t.TryUpdate("replays", []store.Column{
			{"state", string(r.State)},
			{"detail", r.Detail},
			{"report", string(report)},
			{"ended", store.Micros(t.WallClock())},
		}, runningReplay(r.ID)...))
		if err == nil && r.Live() && r.State == Done {
			return t.Audit(inspection.AuditEntry{Action: "replay.stop", Subject: r.ID, Detail: r.Detail})
		}
		if err != nil || r.State != Cancelled {
			return err
		}
		return t.Audit(inspection.AuditEntry{Action: "replay.cancel", Subject: r.ID, Detail: r.Detail})
	})
	if err != nil {
		return fmt.Errorf("store: end replay %s: %w", r.ID, err)
	}
	return nil
}

// KeepReplay exempts a replay from DeleteReplays. The error wraps inspection.ErrNotFound.
func (s SQLStore) KeepReplay(ctx context.Context, id string) error {
	return s.writeReplay(ctx, id, func(t *store.Tx) error { return t.KeepReplay(id) })
}

// DeleteReplays deletes the replays that ended before the given time and are not marked as kept. It uses small
// transactions.
func (s SQLStore) DeleteReplays(ctx context.Context, before time.Time) error {
	old := store.SelectValues[string]("SELECT id FROM replays WHERE kept <= 0 AND ended < $1", before.UnixMicro())
	ids, err := store.ReadAll(ctx, s.DB().Queries, old)
	if err != nil {
		return fmt.Errorf("store: find old replays: %w", err)
	}
	for _, id := range ids {
		for more := true; more; {
			err := s.writeReplay(ctx, id, func(t *store.Tx) (err error) {
				more, err = deleteSomeOfReplay(t, id)
				return err
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// deleteSomeOfReplay deletes one batch of a replay's images. When no images are left, it deletes the replay itself. The
// replay is hidden first, so that nobody sees a half-deleted replay.
func deleteSomeOfReplay(t *store.Tx, id string) (more bool, err error) {
	hidden, err := t.ExecCounting("UPDATE replays SET kept = -1 WHERE id = $1 AND kept <= 0", id)
	if err != nil || hidden == 0 {
		return false, err
	}
	deleted, err := t.ExecCounting(`DELETE FROM replay_images
		WHERE replay = $1 AND n < $2 + (SELECT min(n) FROM replay_images WHERE replay = $1)`, id, replayDeleteBatch)
	if err != nil || deleted > 0 {
		return true, err
	}
	_, err = t.Exec("DELETE FROM replays WHERE id = $1", id)
	return false, err
}

// after returns the current time plus d, in the database's representation.
func (s SQLStore) after(d time.Duration) int64 { return int64(s.Now().Add(d)) }

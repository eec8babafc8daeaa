package store

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// numberJump is the minimum gap left in revision numbers after possible data loss, such as a restore. It keeps new
// revisions from reusing the numbers of lost ones.
const numberJump = 1000

// ConfigState identifies a plant and the current version of its configuration.
type ConfigState struct {
	Plant string // the plant's ID, preserved by backups, replicas and imports
	// Stamp is a random string that changes whenever a revision is added. Restoring a backup brings back the backup's
	// stamp.
	Stamp string
}

var configStateQuery = SelectRows(func(c *ConfigState) []Column {
	return []Column{{"plant", &c.Plant}, {"stamp", &c.Stamp}}
}, "config_state WHERE one = 1")

// ConfigState returns the plant's ID and configuration version. It runs only one SQL statement.
func (s *Store) ConfigState(ctx context.Context) (ConfigState, error) {
	state, err := ReadFirst(ctx, s.nodePool, configStateQuery)
	if err != nil {
		return state, fmt.Errorf("store: read the state of the configuration: %w", err)
	}
	return state, nil
}

func selectRevisions(terms string, args ...any) Query[inspection.ConfigRevision] {
	return SelectRows(func(r *inspection.ConfigRevision) []Column {
		return []Column{
			{"kind", &r.Kind},
			{"name", &r.Name},
			{"revision", &r.Number},
			{"digest", &r.Digest},
			{"body", &r.Body},
			{"attachments", JSONColumn{&r.Attachments}},
			{"author", &r.Author},
			{"reason", &r.Reason},
			{"at", TimeColumn{&r.At}},
			{"since", &r.Since},
			{"draft", &r.Draft},
			{"is_rollback", &r.Rollback},
		}
	}, "config_revisions "+terms, args...)
}

func selectRevision(k inspection.RevisionKey) Query[inspection.ConfigRevision] {
	return selectRevisions("WHERE kind = $1 AND name = $2 AND revision = $3", string(k.Kind), k.Name, k.Number)
}

// RevisionDigests returns the digest of every revision.
func (s *Store) RevisionDigests(ctx context.Context) (map[inspection.RevisionKey]string, error) {
	all, err := ReadAll(ctx, s.nodePool, SelectRows(func(r *inspection.ConfigRevision) []Column {
		return []Column{{"kind", &r.Kind}, {"name", &r.Name}, {"revision", &r.Number}, {"digest", &r.Digest}}
	}, "config_revisions"))
	if err != nil {
		return nil, fmt.Errorf("store: list revisions: %w", err)
	}
	digests := make(map[inspection.RevisionKey]string, len(all))
	for _, r := range all {
		digests[r.Key()] = r.Digest
	}
	return digests, nil
}

// Revision returns a revision without the data of its attachments, or ErrNotFound.
func (s *Store) Revision(ctx context.Context, k inspection.RevisionKey) (inspection.ConfigRevision, error) {
	r, err := ReadFirst(ctx, s.nodePool, selectRevision(k))
	if err == nil && r.Number == 0 {
		err = inspection.ErrNotFound
	}
	if err != nil {
		return r, fmt.Errorf("store: %s: %w", k, err)
	}
	return r, nil
}

// Attachment returns the data with this SHA-256, or ErrNotFound.
func (s *Store) Attachment(ctx context.Context, digest string) ([]byte, error) {
	q := SelectValues[[]byte]("SELECT data FROM config_attachments WHERE digest = $1", digest)
	found, err := ReadAll(ctx, s.nodePool, q)
	if err == nil && len(found) == 0 {
		err = inspection.ErrNotFound
	}
	if err != nil {
		return nil, fmt.Errorf("store: attachment %s: %w", digest, err)
	}
	return found[0], nil
}

// AddRevisions stores configuration changes in one transaction, and returns the active revision of each changed recipe,
// model or other item.
//
// It returns ErrInvalid for an incomplete change, and ErrStale for a change whose base is no longer the active
// revision. To make retries safe, a change whose content is already active is skipped, whatever its base.
func (s *Store) AddRevisions(
	ctx context.Context,
	changes ...inspection.ConfigChange,
) ([]inspection.ConfigRevision, error) {
	var attachments []inspection.Attachment
	for _, c := range changes {
		if err := c.Validate(); err != nil {
			return nil, err
		}
		attachments = append(attachments, c.Attachments...)
	}
	if err := s.DB().StageAttachments(ctx, attachments); err != nil {
		return nil, err
	}
	active := make([]inspection.ConfigRevision, len(changes))
	err := s.w.transact(ctx, func(t *Tx) (err error) {
		if err := t.beginRelease(changes); err != nil {
			return err
		}
		for i, c := range changes {
			if active[i], err = t.addRevision(c); err != nil {
				return err
			}
		}
		return t.followRules()
	})
	if err != nil {
		return nil, err
	}
	s.DB().FollowOwnChange(ctx)
	return active, nil
}

func (t *Tx) addRevision(c inspection.ConfigChange) (inspection.ConfigRevision, error) {
	const latest = "WHERE kind = $1 AND name = $2 ORDER BY revision DESC LIMIT 1"
	active, err := selectRevisions(latest, string(c.Kind), c.Name).First(t.ctx, t)
	// Skip a change that equals the active revision. For a model activation, equal digests are not enough, because two
	// model versions can have identical files.
	same := active.Digest == c.Digest && (c.Kind != inspection.RevisionActivation || bytes.Equal(active.Body, c.Body))
	if err != nil || same {
		return active, err
	}
	if err := c.CheckBase(active); err != nil {
		return active, err
	}
	floor, err := t.revisionFloor()
	if err != nil {
		return active, err
	}
	r := inspection.ConfigRevision{
		Kind:        c.Kind,
		Name:        c.Name,
		Number:      max(active.Number, floor) + 1,
		Digest:      c.Digest,
		Body:        c.Body,
		Attachments: c.Attachments,
		Author:      c.Author,
		Reason:      c.Reason,
		At:          t.w.wall().UTC().Truncate(time.Microsecond),
		Since:       t.w.monotonic.now(),
		Draft:       c.Draft,
		Rollback:    c.Rollback,
	}
	if err := t.insertRevision(r); err != nil {
		return active, err
	}
	return r, t.Audit(c.AuditEntry(active, r))
}

// revisionFloor returns the number that all new revision numbers must exceed. If the database may have lost revisions
// since the floor was set, it first raises the floor, so that their numbers are not reused.
func (t *Tx) revisionFloor() (floor int, err error) {
	var raised inspection.Instant
	err = ReadRow(t.ctx, t, []Column{{"floor", &floor}, {"floor_since", &raised}}, "config_state WHERE one = 1")
	if err != nil {
		return 0, err
	}
	lost, err := t.revisionsLostAt()
	if err != nil || lost <= raised {
		return floor, err
	}
	return t.raiseRevisionFloor(lost)
}

// raiseRevisionFloor raises the minimum for new revision numbers, so that the numbers of lost revisions are not reused.
// The argument `lost` is the time of the data loss.
func (t *Tx) raiseRevisionFloor(lost inspection.Instant) (floor int, err error) {
	var highest int
	const last = "(SELECT coalesce(max(revision), 0) FROM config_revisions)"
	err = ReadRow(t.ctx, t, []Column{{"floor", &floor}, {last, &highest}}, "config_state WHERE one = 1")
	if err != nil {
		return 0, err
	}
	// Raise the floor to at least the current time, so that restoring the same backup twice does not give the same
	// revision numbers. Use seconds, because the numbers must fit in the API's int32.
	floor = max(max(floor, highest)+numberJump, int(clockAge(t.w.wall()).Seconds()))
	set := []Column{{"floor", floor}, {"floor_since", int64(lost)}}
	return floor, t.Update("config_state", set, Column{"one", 1})
}

// revisionsLostAt returns when the database may last have lost configuration revisions, or 0 if never. This is normally
// the time of the last restore.
//
// A restart of a shared database could be an undetected restore. So it is treated as one until all nodes have
// reconnected and written back any missing revisions.
func (t *Tx) revisionsLostAt() (inspection.Instant, error) {
	restored, err := SelectValues[inspection.Instant]("SELECT coalesce(max(instant), 0) FROM restores").One(t.ctx, t)
	if err != nil || !t.w.shared {
		return restored, err
	}
	var p clusterState
	if err := p.reads(t.w.monotonic, "").run(t.ctx, t); err != nil {
		return 0, err
	}
	isBehind := func(j journalRow) bool { return !p.inCurrentGeneration(j) && !p.isReplaced(j) }
	if slices.ContainsFunc(p.journals, isBehind) {
		return max(restored, t.server.since), nil
	}
	return restored, nil
}

// RestoreRevisions writes back revisions that the database has lost, including their attachments. Existing revisions
// are left unchanged.
func (s *Store) RestoreRevisions(ctx context.Context, lost ...inspection.ConfigRevision) error {
	err := s.w.transact(ctx, func(t *Tx) error {
		for _, r := range lost {
			if err := t.insertRevision(r); err != nil {
				return err
			}
		}
		return t.followRules()
	})
	if err != nil {
		return fmt.Errorf("store: write lost revisions back: %w", err)
	}
	return nil
}

func (t *Tx) insertRevision(r inspection.ConfigRevision) error {
	if err := t.InsertAttachments(r.Attachments); err != nil {
		return err
	}
	attachments, err := json.Marshal(r.Attachments)
	if err != nil {
		return err
	}
	err = t.InsertIfNew("config_revisions", []Column{
		{"kind", string(r.Kind)},
		{"name", r.Name},
		{"revision", r.Number},
		{"digest", r.Digest},
		{"body", r.Body},
		{"attachments", string(attachments)},
		{"author", r.Author},
		{"reason", r.Reason},
		{"at", r.At.UnixMicro()},
		{"since", int64(r.Since)},
		{"draft", r.Draft},
		{"is_rollback", r.Rollback},
	})
	if err != nil {
		return err
	}
	return t.Update("config_state", []Column{{"stamp", rand.Text()}}, Column{"one", 1})
}

package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/interlock"
)

// restoreWarningFor is how long the node's status shows a warning after a restore from backup. A permanent warning
// would tempt admins to unblock all earlier parts just to silence it.
const restoreWarningFor = 7 * 24 * time.Hour

// recordRestore records that the database was restored from a backup. Parts inspected before the restore are then
// refused, because their latest results may be lost. Call recordRestore after beginHistory.
func (t *Tx) recordRestore(evidence string, at time.Time) error {
	revision, err := t.nextRevision()
	if err != nil {
		return err
	}
	if err := t.skipLostRevisions(); err != nil {
		return err
	}
	return t.Insert("restores", restoreColumns(revision, at, t.w.monotonic.now(), evidence))
}

func restoreColumns(revision uint64, at time.Time, instant inspection.Instant, evidence string) []Column {
	return []Column{
		{"revision", int64(revision)},
		{"at", at.UnixMicro()},
		{"instant", int64(instant)},
		{"evidence", evidence},
	}
}

// unwaivedFor returns an SQL fragment that selects the latest database restore, unless it has a waiver for the serial,
// which is an SQL expression. A waiver frees a part that the restore would otherwise block. A waiver with an empty
// serial frees all parts.
func unwaivedFor(serial string) string {
	return `restores r WHERE r.revision = (SELECT max(revision) FROM restores) AND NOT EXISTS
	(SELECT 1 FROM restore_waivers w WHERE w.restore_revision = r.revision AND w.serial IN ('', ` + serial + "))"
}

var unwaived = unwaivedFor("$1")

// readRestored prepares the interlock's check for database restores. It sets *fact to a refusal if `run` may have been
// inspected before the last restore and has not been freed by a waiver.
func readRestored(run *runRow, fact *interlock.Fact) batchedRead {
	query := "SELECT 1 FROM " + unwaived + " AND (r.revision >= $2 OR r.instant > $3)"
	taken, _ := run.Order.StartTimes()
	return SelectValues[int](query, run.Serial, run.Number, int64(taken)).then(func(restores []int) {
		*fact = interlock.RefuseIf(len(restores) > 0)
	})
}

// FreeParts unblocks parts that are refused because they were inspected before the last database restore. The parts'
// verdicts do not change. Freeing a part again keeps the original author and reason.
// On error, no part is freed. The errors are:
//   - ErrInvalid if the author or reason is missing.
//   - ErrRefused if the store was never restored.
//   - ErrNotFound if a serial number was never inspected.
//   - ErrStale if the database was restored again after the call began.
func (s *Store) FreeParts(ctx context.Context, r trace.RestoreWaiver) error {
	if err := r.Validate(); err != nil {
		return err
	}
	serials := r.Serials
	if r.All {
		serials = []string{""}
	}
	err := s.w.transact(ctx, func(t *Tx) error {
		last, err := SelectValues[int64]("SELECT revision FROM restores ORDER BY revision DESC LIMIT 1").All(t.ctx, t)
		if err != nil {
			return err
		}
		if len(last) == 0 {
			return fmt.Errorf(
				"%w: the store was not restored, so there is no part to free: "+
					"'assay interlock' says why a part is refused",
				inspection.ErrRefused,
			)
		}
		restored, err := SelectValues[inspection.Instant]("SELECT max(instant) FROM restores").One(t.ctx, t)
		if err != nil {
			return err
		}
		if t.arrivedBefore(restored) {
			return fmt.Errorf("%w: the database was restored again after the waiver was received: "+
				"check the parts, and repeat it", inspection.ErrStale)
		}
		for _, serial := range serials {
			const hasRun = "SELECT 1 FROM parts WHERE serial = $1 AND serial <> '' LIMIT 1"
			runs, err := SelectValues[int](hasRun, serial).All(t.ctx, t)
			if err != nil {
				return err
			}
			if len(runs) == 0 && !r.All {
				return fmt.Errorf("serial %q: %w: check its spelling, or measure the part again",
					serial, inspection.ErrNotFound)
			}
			err = t.InsertIfNew("restore_waivers", []Column{
				{"restore_revision", last[0]},
				{"serial", serial},
				{"author", r.By},
				{"reason", r.Reason},
				{"at", s.cfg.Now().UnixMicro()},
			})
			if err != nil {
				return err
			}
		}
		return t.Audit(r.AuditEntry())
	})
	if err != nil {
		return fmt.Errorf("store: free parts: %w", err)
	}
	return nil
}

// RestoreWarnings returns a warning if the store was restored from a backup in the last seven days, unless FreeParts
// has since freed all parts from before the restore.
func (s *Store) RestoreWarnings(ctx context.Context) []inspection.Problem {
	var at time.Time
	var evidence string
	err := s.nodePool.Snapshot(ctx, func(q Querier) error {
		return ReadRow(ctx, q, []Column{{"r.at", TimeColumn{&at}}, {"r.evidence", &evidence}}, unwaived, "")
	})
	switch {
	case errors.Is(err, sql.ErrNoRows),
		errors.Is(err, inspection.ErrNotReady),
		err == nil && s.cfg.Now().Sub(at) > restoreWarningFor:
		return nil
	case err != nil:
		return []inspection.Problem{inspection.Problemf("STATUS_INCOMPLETE",
			"cannot read whether the store was restored: %v", err)}
	}
	return []inspection.Problem{inspection.Problemf("STORE_RESTORED",
		"the store was restored at %s (%s), so the interlock refuses all earlier parts: "+
			"measure them again, or see 'assay free --help'", at.Format(time.RFC3339), evidence).
		With("at", at)}
}

// OpenedRestored reports whether this is the first start since the data directory was restored from a backup. It is
// always false with PostgreSQL.
func (s *Store) OpenedRestored() bool { return s.openedRestored }

// recordStart records that the node has started. It also records a restore if the database turns out to be a copy.
//
// Some restores, such as from a disk image, cannot be detected here. So every start begins a new history (see
// beginHistory), which makes clients' cursors invalid if they point to lost revisions.
func (s *Store) recordStart(ctx context.Context) error {
	// The code below detects a restore from marker files in the data directory. That does not work for a shared
	// database, so return early.
	if s.cfg.shared() {
		return s.w.transact(ctx, (*Tx).beginHistory)
	}
	found, err := datadir.ReadMarkers(s.cfg.Dir)
	if err != nil {
		return err
	}
	var recorded datadir.Start
	var revision uint64
	err = s.nodePool.Snapshot(ctx, func(q Querier) (err error) {
		recorded, revision, err = readLastStart(ctx, q)
		return err
	})
	if err != nil {
		return err
	}
	evidence := found.RestoreEvidence(recorded)
	s.openedRestored = evidence != ""
	starts := max(found.Count, recorded.Count) + 1
	restored := evidence != "" && revision > 0
	err = s.w.transact(ctx, func(t *Tx) error {
		if err := t.beginHistory(); err != nil {
			return err
		}
		err := t.Update("database_file", []Column{{"file_id", found.FileID}, {"starts", starts}}, Column{"one", 1})
		if err == nil && restored {
			err = t.recordRestore(evidence, s.cfg.Now())
		} else if err == nil && evidence != "" {
			// The store was restored from an empty backup. Revision numbers issued since that backup must still not be
			// reused, because clients may have seen them.
			err = t.skipLostRevisions()
		}
		if err == nil && evidence != "" { // Do this after every restore, even if the backup contains no results.
			_, err = t.raiseRevisionFloor(t.w.monotonic.now())
			err = cmp.Or(err, t.endSessions(),
				t.auditDatabase(inspection.ActionRestore, "the store was restored: "+evidence))
		}
		return err
	})
	if err == nil {
		err = classify(found.Replace(starts))
	}
	switch {
	case err == nil && restored:
		s.log.Warn("the store was restored: earlier parts need a new measurement or 'assay free'",
			"evidence", evidence)
	// On a full disk, start anyway, so that the node can delete old images to free space.
	case errors.Is(err, inspection.ErrDiskFull) && !restored:
		s.log.Warn("this start is not recorded", "error", err)
		return nil
	}
	return err
}

// readLastStart reads the last recorded node start and the latest revision number from a SQLite database.
func readLastStart(ctx context.Context, q RowSource) (start datadir.Start, revision uint64, err error) {
	columns := []Column{{"file_id", &start.FileID}, {"starts", &start.Count}, {"revision", &revision}}
	err = ReadRow(ctx, q, columns, "database_file, revision_counter")
	return start, revision, err
}

// RestoreMarks lets a caller detect that the database has been restored from a backup. Its fields start at zero and
// change only on a restore, not on a restart or failover.
type RestoreMarks struct {
	// Revision is the database's revision number at the latest restore that blocked earlier parts.
	Revision int64 `json:"revision,omitempty"`
	// Opened is when a node last found at start-up that its SQLite database had been restored. Unlike Revision, it is
	// set even if the database contained no parts.
	Opened inspection.Instant `json:"opened,omitempty"`
	// Accepted is when an admin last accepted a restored PostgreSQL database, in microseconds since 1970.
	Accepted int64 `json:"accepted,omitempty"`
}

// RestoreMarks returns values that change whenever the database is restored from a backup. It costs one query.
func (s *Store) RestoreMarks(ctx context.Context) (RestoreMarks, error) {
	marks, err := ReadFirst(ctx, s.nodePool, SelectRows(func(m *RestoreMarks) []Column {
		own := Column{"floor_since", &m.Opened}
		if s.cfg.shared() { // Do not use floor_since on PostgreSQL, where a failover can also change it.
			own = Column{"(SELECT accepted - accepted_since_restore FROM server WHERE one = 1)", &m.Accepted}
		}
		return []Column{{"(SELECT coalesce(max(revision), 0) FROM restores)", &m.Revision}, own}
	}, "config_state WHERE one = 1"))
	if err != nil {
		return marks, fmt.Errorf("store: read whether the database was restored: %w", err)
	}
	return marks, nil
}

// RestoredSince compares m with marks that were read earlier, and reports whether the database was restored in between.
func (m RestoreMarks) RestoredSince(earlier RestoreMarks) bool {
	// Compare the Opened timestamps with != rather than >, because the backup may have been restored on a PC whose
	// clock is behind.
	return m.Revision > earlier.Revision || m.Accepted > earlier.Accepted || m.Opened != 0 && m.Opened != earlier.Opened
}

// Follow reports whether the last restore came after a result was recorded.
func (m RestoreMarks) Follow(r *inspection.Result) bool {
	return m.Revision != 0 && r.Number <= m.Revision || r.Received.UnixMicro() < m.Accepted
}

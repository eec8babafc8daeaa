package store

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/store/images"
)

// These constants control the partitions of the shared database. Each partition contains the results recorded in one
// period of time. See ADR 0065 and the SQL functions in migrations/postgres.

const (
	// partitionsKept is the number of partitions into which the retention period is divided. The number is small,
	// because a lookup must search the index of every partition.
	partitionsKept = 8
	// defaultPeriodDays is the time span of a partition when results are kept forever.
	defaultPeriodDays = 180
	// retainedBatch is how many newer results one call of the SQL function held_results examines. That function finds
	// the old results that must be kept because newer results depend on them.
	retainedBatch = 5000
	// cleanupInterval is the pause between two batches of deletions. The pause frees the write lock for recording
	// frames.
	cleanupInterval = 20 * time.Millisecond
	// shortLockTimeout keeps partition maintenance from waiting long for a table lock, for example during a backup. A
	// long wait would stall all nodes, because their queries queue behind the lock request.
	shortLockTimeout = "SET LOCAL lock_timeout = '200ms'"
)

// bounds describes the range that the shared database's partitions cover.
type bounds struct {
	next uint64 // next is the first row number that no partition covers yet.
	// horizon is the time before which results may have been deleted. It is 0 if nothing has been deleted.
	horizon inspection.Instant
}

const addPartition = "SELECT add_partition($1, $2, $3)"

var boundsQuery = SelectRows(func(b *bounds) []Column {
	return []Column{
		{"max(next)", &b.next},
		{"coalesce(max(closed_instant) FILTER (WHERE first = 0), 0)", &b.horizon},
	}
}, "partitions")

func (t *Tx) readBounds() (err error) {
	t.bounds, err = boundsQuery.One(t.ctx, t.pipeline())
	return err
}

// ensurePartition creates the partition for the current revision if it is missing. Recording therefore works even if
// background maintenance has not run.
func (t *Tx) ensurePartition() error {
	if !t.w.shared || t.revision < t.bounds.next {
		return nil
	}
	_, err := t.Exec(addPartition, t.revision, t.w.wall().UnixMicro(), int64(t.w.monotonic.now()))
	if err != nil {
		return err
	}
	return t.readBounds()
}

// flagExpired marks a newly recorded frame as UNDETERMINED if it was captured before the retention period. Such a frame
// must not pass, because a later FAIL of the same part may already have been deleted.
func (t *Tx) flagExpired(it *preparedEntry, now time.Time) error {
	if t.bounds.horizon == 0 || t.describeFrame(it, it.Frame, now).at.Taken >= t.bounds.horizon {
		return nil
	}
	j, err := encodeJudgement(inspection.Judgement{
		Kind:    inspection.JudgementDuplicate,
		Verdict: inspection.Undetermined,
		Source:  inspection.SourceRule,
		Reason:  inspection.ReasonExpired,
		Detail: "the image is older than retention.days, so a later result of the part may be deleted: " +
			"measure the part again",
		Recipe: it.Judgement.Recipe,
		Node:   it.Judgement.Node,
		At:     it.Judgement.At,
	})
	if err != nil {
		return err
	}
	r, err := t.loadForUpdate(it.id)
	if err != nil {
		return err
	}
	return t.appendJudgement(r, j)
}

// queryInt runs a query that selects one integer. It returns 0 if there is no row.
func (s *Store) queryInt(ctx context.Context, query string, args ...any) (int64, error) {
	return ReadFirst(ctx, s.nodePool, SelectValues[int64](query, args...))
}

// rotatePartition starts a new partition if the current one contains a result that was recorded at or before
// `revision`.
func (s *Store) rotatePartition(ctx context.Context, revision int64) error {
	next, err := s.queryInt(ctx,
		"SELECT next FROM partitions WHERE closed IS NULL AND first <= (SELECT max(n) FROM results WHERE n <= $1)",
		revision)
	if err != nil || next == 0 {
		return err
	}
	return s.w.transact(ctx, func(t *Tx) error {
		if t.bounds.next != uint64(next) {
			return nil // Another node has already started the new partition.
		}
		if _, err := t.Exec(shortLockTimeout); err != nil {
			return err
		}
		t.revision = max(t.revision, t.bounds.next-1)
		_, err := t.nextRevision()
		return err
	})
}

// retainedResults returns the row numbers below bound whose results are protected from deletion.
//
// It takes no lock, so more results may become protected while it runs. The list reflects all changes before revision
// upTo, and the caller must check the later ones.
func (s *Store) retainedResults(ctx context.Context, bound int64) (retained []int64, upTo int64, err error) {
	retained, upTo = []int64{}, bound
	for last := false; !last; {
		from := upTo
		upTo, err = s.queryInt(
			ctx,
			"SELECT n FROM results WHERE n >= $1 ORDER BY n LIMIT 1 OFFSET $2",
			from,
			retainedBatch,
		)
		if err == nil && upTo == 0 {
			last = true
			upTo, err = s.queryInt(ctx, "SELECT revision + 1 FROM revision_counter WHERE one = 1")
		}
		if err != nil {
			return nil, 0, err
		}
		query := SelectValues[int64]("SELECT held_results($1, $2, $3)", bound, from, upTo)
		more, err := ReadAll(ctx, s.queryPool, query)
		if err != nil {
			return nil, 0, err
		}
		retained = append(retained, more...)
	}
	return retained, upTo, nil
}

// detachPartitions removes the results with row numbers below `bound` in one transaction, except for those that are
// protected from deletion. `retained` lists the protected results as of revision `since`. Results that became protected
// later are looked up inside the transaction.
func (s *Store) detachPartitions(ctx context.Context, bound int64, retained []int64, since int64) error {
	kept := "SELECT value FROM " + s.dialect().IntegerTable("$2", "l") + " UNION SELECT held_results($1, $3, $4)"
	return s.w.transact(ctx, func(t *Tx) error {
		if _, err := t.Exec(shortLockTimeout); err != nil {
			return err
		}
		_, err := t.Exec(
			"SELECT detach_partitions($1, ARRAY("+kept+"))", bound, JSONList(retained), since, int64(math.MaxInt64))
		return err
	})
}

// dropDetached cleans up and drops the partitions that detachPartitions has detached. Any node can resume this work
// after an interruption.
func (s *Store) dropDetached(ctx context.Context) error {
	for {
		id, err := s.queryInt(ctx, "SELECT id FROM partitions WHERE cleaned IS NOT NULL LIMIT 1")
		if err != nil || id == 0 {
			return err
		}
		if !syncutil.Sleep(ctx, cleanupInterval) {
			return context.Cause(ctx)
		}
		clean := func(t *Tx) error {
			_, err := t.Exec("SELECT clean_partition()")
			return err
		}
		if err := s.w.transact(ctx, clean); err != nil {
			return err
		}
		if _, err := s.queryPool.db.ExecContext(ctx, "SELECT drop_partitions()"); err != nil {
			return err
		}
	}
}

// ExpireResults applies the retention policy to results. It starts a new partition when the current period is over, and
// drops the partitions that are too old.
func (s imageIndex) ExpireResults(ctx context.Context, ages images.ResultAges, mayDelete func() bool) error {
	if err := s.rotatePartition(ctx, ages.Rotate.Revision); err != nil {
		return fmt.Errorf("begin a partition: %w", err)
	}
	// Find the newest expired partition. A partition has expired if it was closed before the cutoff time ($2), and its
	// successor starts at or before the cutoff revision ($1).
	const newestExpired = `SELECT next FROM partitions WHERE first > 0 AND cleaned IS NULL AND closed < $2
		AND next <= (SELECT max(first) FROM partitions WHERE first <= $1) ORDER BY next DESC LIMIT 1`
	bound, err := s.queryInt(ctx, newestExpired, ages.Drop.Revision, ages.Drop.Wall)
	if err != nil {
		return err
	}
	if bound != 0 {
		retained, upTo, err := s.retainedResults(ctx, bound)
		if err != nil || !mayDelete() {
			return err
		}
		if err := s.detachPartitions(ctx, bound, retained, upTo); err != nil {
			return fmt.Errorf("detach old partitions, which a backup or a long query delays: %w", err)
		}
		s.log.Info("old results are deleted", "days", ages.Days, "below_number", bound)
	}
	if err := s.dropDetached(ctx); err != nil {
		return fmt.Errorf("drop old partitions: %w", err)
	}
	return nil
}

func (imageIndex) PartitionDays(resultDays int) int {
	if resultDays == 0 {
		return defaultPeriodDays
	}
	return max(resultDays/partitionsKept, 1)
}

func (s imageIndex) FilesOfDeletedResults(ctx context.Context, node string, limit int) ([]string, error) {
	const query = "SELECT ref FROM expired_images WHERE node = $1 LIMIT $2"
	return SelectValues[string](query, node, limit).All(ctx, s.nodePool.db)
}

func (s imageIndex) ForgetFiles(ctx context.Context, node string, refs []string) error {
	query := "DELETE FROM expired_images WHERE node = $1 AND " + s.dialect().InStrings("ref", "$2")
	_, err := s.nodePool.db.ExecContext(ctx, query, node, JSONList(refs))
	return err
}

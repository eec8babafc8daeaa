package store

import (
	"slices"
	"sync/atomic"
	"time"
)

// Restoring a backup rewinds the revision counter. Downstream systems keep only a part's highest revision, so they
// would ignore new changes. After a restore, the counter therefore jumps ahead to a value derived from the current
// time, which exceeds any number issued before. See ADR 0064.

const (
	// After a restore, the revision counter jumps to revisionsPerSecond times the seconds since numberEpoch. That
	// number is unused as long as the store averages fewer changes per second than this.
	revisionsPerSecond = 4000
	// A clock that shows maxClockAge or more after numberEpoch is taken to be wrong. This keeps revision numbers
	// derived from the clock below 2^43, so that revision<<judgementBits fits in a judgement's key.
	maxClockAge = 60 * 365 * 24 * time.Hour
	// maxLeadOverClock detects a clock that is behind. A burst of writes can push the revision counter slightly past
	// the revision number derived from the clock. If the counter leads by more than maxLeadOverClock, the clock is not
	// trusted.
	maxLeadOverClock = 60 * revisionsPerSecond
	// restoreGap is how many revision numbers are skipped after a restore if the clock cannot be trusted.
	restoreGap = 1_000_000_000
)

// numberEpoch is the origin for numbers that are derived from the clock, such as the first revision number after a
// restore.
var numberEpoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// clockAge returns the time since numberEpoch, or 0 for a clock that is obviously wrong.
func clockAge(now time.Time) time.Duration {
	if age := now.Sub(numberEpoch); age > 0 && age < maxClockAge {
		return age
	}
	return 0
}

// revisionAfterRestore returns the revision number from which to continue after a restore. `known` is the highest
// number known to have been used.
//
// If the clock is plausible, the number is derived from the time. Do not add a safety margin: a second restore soon
// afterwards could then derive a number that is already in use.
func revisionAfterRestore(known uint64, now time.Time) uint64 {
	byClock := uint64(clockAge(now) / (time.Second / revisionsPerSecond))
	if byClock == 0 || byClock+maxLeadOverClock < known {
		return known + restoreGap
	}
	return max(byClock, known)
}

// skipLostRevisions makes the counter jump over all revisions that the database may have lost.
func (t *Tx) skipLostRevisions() error {
	if _, err := t.nextRevision(); err != nil {
		return err
	}
	now := t.w.wall()
	if t.w.shared {
		now = t.server.clock // Use the database's clock, which is the same for all nodes.
	}
	t.revision = revisionAfterRestore(max(t.revision, t.w.seenRevision.Load()), now)
	return nil
}

// skipRevisionsOfAbsentNodes advances the revision counter if the whole cluster may have been rebuilt from a backup.
// Otherwise, the numbers issued since the backup would be reused, because no node is left that remembers them.
//
// It is called when a node with a new journal first connects. It assumes a rebuild if no previously known node has
// connected since the database started.
func (t *Tx) skipRevisionsOfAbsentNodes() error {
	former, err := selectJournals("generation <> ''").All(t.ctx, t)
	isBack := func(j journalRow) bool { return j.generation == t.server.generation }
	if err != nil || len(former) == 0 || slices.ContainsFunc(former, isBack) {
		return err
	}
	return t.skipLostRevisions()
}

// highWaterMark is the highest revision that this process has seen in the shared database.
type highWaterMark struct{ atomic.Uint64 }

func (m *highWaterMark) raise(revision uint64) {
	for {
		seen := m.Load()
		if revision <= seen || m.CompareAndSwap(seen, revision) {
			return
		}
	}
}
